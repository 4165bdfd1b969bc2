import EdgeMachine
import EdgeTypes
import EdgeWire

/// The commands of rains, SKUs, orders and carts. Help texts and the manual list them in this order.
///
/// A case has no number on the bus: it becomes a `Request`, whose `Operation` has one.
public enum PoolCommand: UInt8, CaseIterable, Sendable {
    case rainCreate, rainGrab, rainClaims, rainWarm, rainInfo, rainList, rainAlter, rainPause
    case rainResume, rainClose, rainResolve
    case stockCreate, stockReserve, stockOrders, stockWarm, stockInfo, stockList, stockAlter
    case stockPause, stockResume, stockClose, stockRefill, stockWithdraw, stockResolve
    case orderInfo, orderPay, orderCancel, orderExtend, orderRefund
    case cartReserve, cartInfo, cartPay, cartCancel

    public var declaration: PoolDeclaration { Self.declarations[Int(rawValue)] }

    private static let declarations = allCases.map { command in
        var declaration = command.declare()
        declaration.spec.staff = command.staff
        return declaration
    }

    /// Nil for a command about an order or a cart.
    public var poolFamily: PoolFamily? {
        switch self {
        case .rainCreate, .rainGrab, .rainClaims, .rainWarm, .rainInfo, .rainList, .rainAlter,
            .rainPause, .rainResume, .rainClose, .rainResolve:
            .rain
        case .stockCreate, .stockReserve, .stockOrders, .stockWarm, .stockInfo, .stockList,
            .stockAlter, .stockPause, .stockResume, .stockClose, .stockRefill, .stockWithdraw,
            .stockResolve:
            .stock
        case .orderInfo, .orderPay, .orderCancel, .orderExtend, .orderRefund: nil
        case .cartReserve, .cartInfo, .cartPay, .cartCancel: nil
        }
    }

    private var staff: Set<CommandSpec.StaffRole> {
        switch self {
        case .rainCreate, .rainAlter, .rainWarm, .rainPause, .rainResume, .rainClose, .rainResolve,
            .stockCreate, .stockAlter, .stockWarm, .stockPause, .stockResume, .stockClose,
            .stockResolve, .stockRefill, .stockWithdraw, .orderExtend:
            [.campaigns]
        case .orderCancel, .orderRefund, .cartCancel: [.campaigns, .finance]
        case .orderPay, .cartPay: [.finance]
        case .rainGrab, .rainClaims, .rainInfo, .rainList, .stockReserve, .stockOrders, .stockInfo,
            .stockList, .orderInfo, .cartReserve, .cartInfo:
            []
        }
    }

    private func declare() -> PoolDeclaration {
        switch self {
        case .rainCreate: Family.rain.create(PoolArgument.creation(of: .rain))
        case .rainGrab:
            PoolDeclaration(
                "rain.grab", [.rain, .user, .request(.optional), .region, .walletRegion, .tags],
                role: .app,
                reply: .plain(.row("Grab", PoolReplies.grab)), route: .custom, effect: .take,
                help: "Grabs a packet for a user. Where LIMIT is above 1, it needs a request id.",
                replyHelp: "`[outcome, fen, packet, ms]`")
        case .rainClaims:
            PoolDeclaration(
                "rain.claims", [.rain, .user, .region], role: .app,
                reply: .plain(PoolReplies.claims),
                route: .get("/v1/rains/{id}/claims"), effect: .read,
                help: "Lists a user's packets.", replyHelp: "An array of `[packet, fen, ms]`.")
        case .rainWarm: Family.rain.warm
        case .rainInfo: Family.rain.info
        case .rainList: Family.rain.list
        case .rainAlter:
            Family.rain.alter(
                PoolArgument.terms, help: "Changes the times or the limit; give at least one.",
                summary: "Change times or limit.")
        case .rainPause: Family.rain.pause
        case .rainResume: Family.rain.resume
        case .rainClose: Family.rain.close("The remaining packets count as returned.")
        case .rainResolve: Family.rain.resolve

        case .stockCreate: Family.stock.create(PoolArgument.creation(of: .stock))
        case .stockReserve:
            PoolDeclaration(
                "stock.reserve",
                [.sku, .user, .quantity, .request(), .region, .note, .seenPrice, .tags],
                role: .app,
                reply: .plain(.row("Reservation", PoolReplies.reservation)), route: .custom,
                effect: .take,
                help: "Reserves units for a user, as a new order.",
                replyHelp: "`[outcome, order, expires-ms]`. The outcome `price` is followed by a "
                    + "fourth element, the SKU's price.")
        case .stockOrders:
            PoolDeclaration(
                "stock.orders", [.sku, .user, .region], role: .app,
                reply: .plain(PoolReplies.orders),
                route: .get("/v1/stock/{id}/claims"), effect: .read,
                help: "Lists a user's orders.",
                replyHelp: "An array of `[order, state, qty, expires-ms]`.",
                ifMissing: "a SKU's orders are listed by user; add ?user=ID")
        case .stockWarm: Family.stock.warm
        case .stockInfo: Family.stock.info
        case .stockList: Family.stock.list
        case .stockAlter:
            Family.stock.alter(
                PoolArgument.terms + PoolArgument.offer,
                help: "Changes the times, the limit, or the price and hold of new orders; "
                    + "give at least one.",
                summary: "Change times, limit, price or hold.")
        case .stockPause: Family.stock.pause
        case .stockResume: Family.stock.resume
        case .stockClose: Family.stock.close("Open orders can still be paid until they expire.")
        case .stockRefill:
            PoolDeclaration(
                "stock.refill", [.sku, .addedUnits, .idempotencyKey], role: .operator, reply: .ok,
                route: .post("/v1/stock/{id}/refill"), effect: .control, help: "Adds n units.",
                replyHelp: "`OK`", subcommand: ("refill", "Add units to a SKU."),
                ifMissing: "a refill needs units in the body and an Idempotency-Key header")
        case .stockWithdraw:
            PoolDeclaration(
                "stock.withdraw", [.sku, .withdrawnUnits, .idempotencyKey, .pending],
                role: .operator,
                reply: .value(.integer("withdrawn")), route: .post("/v1/stock/{id}/withdraw"),
                effect: .control, help: "Takes up to n unsold units out.",
                replyHelp: "The number of units taken out; see "
                    + "[corrections](../guides/FlashSale.md#correct-a-sale).",
                subcommand: ("withdraw", "Take unsold units out of a SKU."),
                ifMissing: "a withdrawal needs units in the body and an Idempotency-Key header")
        case .stockResolve: Family.stock.resolve

        case .orderInfo:
            PoolDeclaration(
                "order.info", [.order], role: .app, reply: .plain(PoolReplies.order),
                route: .get("/v1/orders/{id}"),
                effect: .read, help: "Shows an order.",
                replyHelp: "A map with the order's `state` (`reserved`, `paid`, `cancelled`, "
                    + "`expired` or `refunded`), `sku`, `user`, `qty`, `price`, `expires`, "
                    + "`payment`, `charged` (only if it is not quantity × price), `cart` (only in one), "
                    + "`payable` (only with `DUE`), "
                    + "`refunded` (fen), `restocked` (units) and `due`: "
                    + "the payments to give back, as maps of `payment` and `fen`.",
                subcommand: ("show", "Show an order."))
        case .orderPay:
            PoolDeclaration(
                "order.pay",
                [
                    .order, .payment, .paidFen, .payee, .walletRegion, .feeWallet, .feePoints,
                    .chargedFen,
                ],
                role: .pay,
                reply: .array([PoolReplies.payment]), route: .post("/v1/orders/{id}/pay"),
                effect: .take,
                help: "Reports a captured payment, or pays from the buyer's wallet into WALLET.",
                replyHelp: "`[outcome]`: `paid`, `repeat`, `late`, `refund` or `refunded`; see "
                    + "[payments](../guides/FlashSale.md#report-the-payment). With WALLET, `insufficient` or "
                    + "`returned` take the place of `refund`. "
                    + "`-MISMATCH` if `fen` is not quantity × price.",
                subcommand: (
                    "pay", "Report a captured payment, or pay an order from the buyer's wallet."
                ), otherKeys: ["request", "restock"])
        case .orderCancel:
            PoolDeclaration(
                "order.cancel", [.order, .unpaid], role: .app,
                reply: .array([PoolReplies.cancellation]),
                route: .post("/v1/orders/{id}/cancel"), effect: .release,
                help: "Cancels an unpaid order.",
                replyHelp: "`[outcome]`: `cancelled`. "
                    + "A paid order is not changed and replies `paid` or `refunded`.",
                otherKeys: ["payment", "fen", "request", "restock", "wallet"])
        case .orderExtend:
            PoolDeclaration(
                "order.extend", [.order, .addedSeconds, .request()], role: .pay,
                reply: .array([PoolReplies.extended, .integer("expires")]),
                route: .post("/v1/orders/{id}/extend"),
                effect: .take, help: "Lengthens the hold of an unpaid order or cart.",
                replyHelp: "`[outcome, expires-ms]`: `extended`, `repeat`, or the order's state if "
                    + "it is not `reserved`.",
                subcommand: ("extend", "Lengthen the hold of an unpaid order."))
        case .orderRefund:
            PoolDeclaration(
                "order.refund", [.order, .refundID, .refundedFen, .restock, .duePayment],
                role: .pay, reply: .array([.outcome("refunded", "repeat", "insufficient")]),
                route: .post("/v1/orders/{id}/refund"),
                effect: .release,
                help:
                    "Records a refund; REFUND.CREATE makes one. RESTOCK puts n units back on sale. "
                    + "PAYMENT names a payment that is due; by default it is the captured one.",
                replyHelp: "`[outcome]`: `refunded` or `repeat`; `insufficient` if the order was "
                    + "paid into a wallet that cannot cover the refund.",
                subcommand: (
                    "refund", "Record a refund of a paid order, or settle a refund that is due."
                ), otherKeys: ["wallet"])
        case .cartReserve:
            PoolDeclaration(
                "cart.reserve",
                [
                    .user, .request(), .cartItems, .seenTotal, .note, .region, .dueAmounts,
                    .replacedCart, .tags,
                ],
                role: .app, reply: .array(PoolReplies.cartReservation), route: .post("/v1/carts"),
                effect: .take,
                help: "Reserves units of up to \(Limits.cartLines) SKUs of one group: all or none.",
                replyHelp: "`[outcome, cart, expires-ms, fen, orders, sku]`, with the outcomes of "
                    + "`STOCK.RESERVE`. `fen` is the cart's total, `orders` has an order for each "
                    + "line, and `sku` names the line that failed. With `limit`, `sku` is the SKU "
                    + "whose `LIMIT` is reached, or `PRODUCT name`, `WINS n` or `UNPAID n`; and "
                    + "`orders` has the user's order that is in the way, if any.")
        case .cartInfo:
            PoolDeclaration(
                "cart.info", [.cart], role: .app, reply: .plain(PoolReplies.cart),
                route: .get("/v1/carts/{id}"), effect: .read, help: "Shows a cart.",
                replyHelp: "A map with `cart`, `fen` (its total), `orders` (the `ORDER.INFO` of "
                    + "each), and the `state`, `user`, `expires`, `payment`, `charged`, `payable`, "
                    + "`refunded` and `due` of them all.")
        case .cartPay:
            PoolDeclaration(
                "cart.pay", [.cart, .payment, .cartCharge], role: .pay,
                reply: .array([.outcome("paid", "repeat", "late", "refund", "refunded")]),
                route: .post("/v1/carts/{id}/pay"), effect: .take,
                help: "Reports a captured payment for a whole cart.",
                replyHelp: "`[outcome]`, as of `ORDER.PAY`. "
                    + "`-MISMATCH` if `CHARGED` is not the sum of `DUE`.")
        case .cartCancel:
            PoolDeclaration(
                "cart.cancel", [.cart, .unpaid], role: .app,
                reply: .array([PoolReplies.cancellation]), route: .post("/v1/carts/{id}/cancel"),
                effect: .release, help: "Cancels an unpaid cart.",
                replyHelp: "`[outcome]`, as of `ORDER.CANCEL`.")
        }
    }
}

extension PoolDeclaration {
    /// Replacing takes several steps and copies a title in the store, so RESP does not have it.
    public static func replacement(of family: PoolFamily) -> Self {
        let words = family == .rain ? Family.rain : .stock
        let help = "Replace an unopened or paused \(words.noun) by a corrected one with a new id."
        var declaration = Self(
            "\(words.group).replace", [words.id] + PoolArgument.corrections(of: family),
            role: .operator, reply: .map([.outcome("replaced", "repeat"), .text("id")]),
            route: .post("\(words.path)/{id}/replace"), effect: .control, help: help,
            replyHelp: "The `id` of the new \(words.noun).", subcommand: ("replace", help),
            otherKeys: ["title"])
        declaration.spec.staff = [.campaigns]
        return declaration
    }

    public static let replacements = [replacement(of: .rain), replacement(of: .stock)]
}

/// Declares the commands that rains and SKUs both have, in the words of one of them.
private struct Family {
    static let rain = Family(
        group: "rain", path: "/v1/rains", id: .rain, noun: "rain", units: "packets",
        requests: "Grabs", serve: "Grant", serving: "granting", reply: PoolReplies.rain)
    static let stock = Family(
        group: "stock", path: "/v1/stock", id: .stockID, noun: "SKU", units: "units",
        requests: "Reservations", serve: "Reserve", serving: "reserving", reply: PoolReplies.stock)

    let group: String
    let path: String
    let id: PoolArgument
    let noun: String
    let units: String
    let requests: String
    let serve: String
    let serving: String
    /// Of `INFO`.
    let reply: ReplyType

    func create(_ arguments: [PoolArgument]) -> PoolDeclaration {
        PoolDeclaration(
            "\(group).create", arguments, role: .operator, reply: .ok, route: .post(path),
            effect: .control, help: "Creates a \(noun).",
            replyHelp: "`OK`, also if the same \(noun) exists. `-EXISTS` if its values differ, if "
                + "it is closed and `REQUEST` is not the id of its creation, or if it has given "
                + "anything and `REQUEST` is another id.",
            subcommand: ("create", "Create a \(noun)."), otherKeys: ["dryRun", "title", "attach"])
    }

    var info: PoolDeclaration {
        PoolDeclaration(
            "\(group).info", [id], role: .app, reply: .plain(reply), route: .get("\(path)/{id}"),
            effect: .read, help: "Shows a \(noun).",
            replyHelp: "A map: see [fields](#fields-of-info).",
            subcommand: ("show", "Show a \(noun)."))
    }

    var list: PoolDeclaration {
        PoolDeclaration(
            "\(group).list", PoolArgument.listing, role: .app, reply: .plain(PoolReplies.page),
            route: .get(path),
            effect: .read, help: "Lists a page of \(noun)s.",
            replyHelp: "`[cursor, ids]`. Cursor `0` starts and ends the listing. "
                + "`COUNT` is 100 by default and 1,000 at most.",
            subcommand: ("list", "List \(noun)s."))
    }

    func alter(_ options: [PoolArgument], help: String, summary: String) -> PoolDeclaration {
        var declaration = PoolDeclaration(
            "\(group).alter", [id, .idempotencyKey] + options, role: .operator, reply: .ok,
            route: .patch("\(path)/{id}"), effect: .control, help: help, replyHelp: "`OK`",
            subcommand: ("alter", summary),
            ifMissing: "send an Idempotency-Key header, so that a retry is not applied twice")
        // At least one option, with its value.
        declaration.spec.arity -= 2
        for place in declaration.spec.arguments.indices.suffix(options.count) {
            declaration.spec.arguments[place].defaultValue = "unchanged"
        }
        return declaration
    }

    var resolve: PoolDeclaration {
        PoolDeclaration(
            "\(group).resolve", [id, .idempotencyKey, .resolution], role: .operator, reply: .ok,
            route: .post("\(path)/{id}/resolve"), effect: .control,
            help: "Releases or returns quarantined units.",
            replyHelp:
                "`OK`. See [quarantined units](../concepts/Durability.md#quarantined-units).",
            ifMissing: "resolve needs \"resolution\": \"release\" or \"return\" in the body, "
                + "and an Idempotency-Key header")
    }

    var warm: PoolDeclaration {
        action(
            "warm", help: "Allocates every slice.", summary: "Allocate every slice now.",
            replyHelp: "`OK` once every slice holds its \(units).")
    }

    var pause: PoolDeclaration {
        action(
            "pause", help: "Pauses a \(noun).", summary: "Stop \(serving) for a while.",
            replyHelp: "`OK`. \(requests) then get `paused`.")
    }

    var resume: PoolDeclaration {
        action("resume", help: "Ends a pause.", summary: "\(serve) again.")
    }

    func close(_ consequence: String) -> PoolDeclaration {
        action(
            "close", help: "Closes a \(noun) for good. \(consequence)",
            summary: "Stop \(serving) for good; what is left returns.")
    }

    /// An operator's command whose only argument is the pool.
    private func action(
        _ verb: String, help: String, summary: String, replyHelp: String = "`OK`"
    ) -> PoolDeclaration {
        PoolDeclaration(
            "\(group).\(verb)", [id], role: .operator, reply: .ok,
            route: .post("\(path)/{id}/\(verb)"), effect: .control, help: help,
            replyHelp: replyHelp, subcommand: (verb, summary))
    }
}
