import EdgeTypes
import EdgeWire

/// The arguments that several commands of pools share.
extension CommandSpec.Argument {
    private static let unitCount = Kind.number(1...UInt64(Limits.unitsPerPool))

    fileprivate static let rain = Self("id", .id)
    fileprivate static let sku = Self("sku", .id)
    fileprivate static let order = Self("order", .text)
    fileprivate static let user = Self("user", .user)
    fileprivate static let request = Self("request", .request)
    fileprivate static let resolution = Self("resolution", .choice(["release", "return"]))
    static let region = Self("region", .id, .option, value: "r")

    fileprivate static let terms: [Self] = [
        Self("opens", .text, .option, value: "time", default: "now", help: "When the pool opens."),
        Self("closes", .text, .option, value: "time", default: "never", help: "When it closes."),
        Self(
            "limit", .number(1...UInt64(Limits.perUser)), .option, value: "k", default: "1",
            help: "The most packets or units for one user."),
    ]

    fileprivate static let offer: [Self] = [
        Self("price", .text, .option, value: "fen"), Self("hold", .text, .option, value: "seconds"),
    ]

    fileprivate static let listing: [Self] = [
        Self("cursor", .text, .option, value: "c"),
        Self("count", .number(1...UInt64(RESPRequests.listCount)), .option, value: "n"),
        Self("state", .text, .option, value: "s"),
    ]

    private static func placement(durabilities: [String]) -> [Self] {
        [
            Self(
                "slices", .text, .option, value: "n", default: "`auto`",
                help: "The number of [slices](Architecture.md#slices-and-treasuries)."),
            Self(
                "durability", .choice(durabilities), .option, default: "the node's",
                help: "See [what an acknowledgement means](Durability.md)."),
            Self(
                "regions", .text, .option, value: "a=60,b=40", default: "the cluster's",
                help: "Each region's share."),
        ]
    }

    fileprivate static var rainCreation: [Self] {
        let own: [Self] = [
            .rain, Self("amount", .text, .keyword, value: "fen"),
            Self("count", unitCount, .keyword, value: "n"),
            Self(
                "kind", .choice(["spread", "luck", "equal"]), .option, default: "`spread`",
                help: "How the amount is [divided](Rain.md#kinds-of-rain)."),
            Self("min", .text, .option, value: "fen", default: "1", help: "The smallest packet."),
            Self("max", .text, .option, value: "fen", default: "none", help: "The largest packet."),
            Self(
                "seed", .text, .option, value: "hex", default: "random",
                help: "64 hexadecimal digits. Anyone who knows the seed knows all amounts."),
            Self(
                "from", .text, .option, value: "wallet", default: "none",
                help: "The wallet that [pays for the rain](Wallets.md#rains-with-money)."),
        ]
        return own + terms + placement(durabilities: ["memory", "journal", "replicated"])
    }

    fileprivate static var stockCreation: [Self] {
        let own: [Self] = [
            .sku, Self("units", unitCount, .keyword, value: "n"),
            Self("price", .text, .option, value: "fen", default: "0", help: "The price of a unit."),
            Self(
                "hold", .text, .option, value: "seconds", default: "1800",
                help: "How long an unpaid order holds its units."),
        ]
        return own + terms + placement(durabilities: ["journal", "replicated"])
    }

    fileprivate static let refill = Self("n", unitCount)
    fileprivate static let quantity = Self("qty", .number(1...UInt64(Limits.unitsPerOrder)))
    fileprivate static let restock = Self(
        "restock", .number(0...UInt64(Limits.unitsPerOrder)), .option, value: "n")
}

/// The rows of rains, SKUs and orders.
extension RESPCommand {
    var poolSpec: CommandSpec? {
        let isRain = info.group == "rain"
        let pool: CommandSpec.Argument = isRain ? .rain : .sku
        let noun = isRain ? "rain" : "SKU"
        switch self {
        case .rainCreate, .stockCreate:
            return row(
                isRain ? CommandSpec.Argument.rainCreation : CommandSpec.Argument.stockCreation,
                .control, "Creates a \(noun).",
                reply: "`OK`, also if the same \(noun) exists. `-EXISTS` if its values differ.")
        case .rainGrab:
            return row(
                [pool, .user, .init("request", .request, .optional), .region], .take,
                "Grabs a packet for a user. Where LIMIT is above 1, it needs a request id.",
                reply: "`[outcome, fen, packet, ms]`")
        case .rainClaims:
            return row(
                [pool, .user, .region], .read, "Lists a user's packets.",
                reply: "An array of `[packet, fen, ms]`.")
        case .stockReserve:
            return row(
                [pool, .user, .quantity, .request, .region], .take,
                "Reserves units for a user, as a new order.",
                reply: "`[outcome, order, expires-ms]`")
        case .stockOrders:
            return row(
                [pool, .user, .region], .read, "Lists a user's orders.",
                reply: "An array of `[order, state, qty, expires-ms]`.")
        case .stockRefill:
            return row([pool, .refill, .request], .control, "Adds n units.", reply: "`OK`")
        case .stockWithdraw:
            return row(
                [pool, .refill, .request], .control, "Takes up to n unsold units out.",
                reply:
                    "The number of units taken out; see [corrections](FlashSale.md#correct-a-sale)."
            )
        case .rainInfo, .stockInfo:
            return row(
                [pool], .read, "Shows a \(noun).", reply: "A map: see [fields](#fields-of-info).")
        case .rainList, .stockList:
            return row(
                CommandSpec.Argument.listing, .read, "Lists a page of \(noun)s.",
                reply: "`[cursor, ids]`. Cursor `0` starts and ends the listing. "
                    + "`COUNT` is 100 by default and 1,000 at most.")
        case .rainWarm, .stockWarm:
            return row(
                [pool], .control, "Allocates every slice.",
                reply: "`OK` once every slice holds its \(isRain ? "packets" : "units").")
        case .stockAlter:
            return row(
                [pool, .request] + CommandSpec.Argument.terms + CommandSpec.Argument.offer,
                .control,
                "Changes the times, the limit, or the price and hold of new orders; give at least one.",
                reply: "`OK`")
        case .rainAlter:
            return row(
                [pool, .request] + CommandSpec.Argument.terms, .control,
                "Changes the times or the limit; give at least one.", reply: "`OK`")
        case .rainPause, .stockPause:
            return row(
                [pool], .control, "Pauses a \(noun).",
                reply: "`OK`. \(isRain ? "Grabs" : "Reservations") then get `paused`.")
        case .rainResume, .stockResume:
            return row([pool], .control, "Ends a pause.", reply: "`OK`")
        case .rainClose:
            return row(
                [pool], .control,
                "Closes a rain for good. The remaining packets count as returned.",
                reply: "`OK`")
        case .stockClose:
            return row(
                [pool], .control,
                "Closes a SKU for good. Open orders can still be paid until they expire.",
                reply: "`OK`")
        case .rainResolve, .stockResolve:
            return row(
                [pool, .request, .resolution], .control, "Releases or returns quarantined units.",
                reply: "`OK`. See [quarantined units](Durability.md#quarantined-units).")
        default: return nil
        }
    }

    var orderSpec: CommandSpec? {
        switch self {
        case .orderPay:
            return row(
                [
                    .order, .init("payment", .text), .init("fen", .text, .optional),
                    .init("wallet", .text, .option, value: "to"),
                ], .take,
                "Reports a captured payment, or pays from the buyer's wallet into WALLET.",
                reply: "`[outcome]`: `paid`, `repeat`, `late` or `refund`; see "
                    + "[payments](FlashSale.md#report-the-payment). With WALLET, `insufficient` or "
                    + "`returned` take the place of `refund`. "
                    + "`-MISMATCH` if `fen` is not quantity × price.")
        case .orderCancel:
            return row(
                [.order], .release, "Cancels an unpaid order.",
                reply: "`[outcome]`: `cancelled`. "
                    + "A paid order is not changed and replies `paid` or `refunded`.")
        case .orderRefund:
            return row(
                [
                    .order, .request, .init("fen", .text), .restock,
                    .init("payment", .text, .option, value: "id"),
                ], .release,
                "Records a refund. RESTOCK puts n units back on sale. "
                    + "PAYMENT names a payment that is due; by default it is the captured one.",
                reply: "`[outcome]`: `refunded` or `repeat`; `insufficient` if the order was paid "
                    + "into a wallet that cannot cover the refund.")
        case .orderExtend:
            return row(
                [.order, .init("seconds", .text), .request], .take,
                "Lengthens the hold of an unpaid order.",
                reply: "`[outcome, expires-ms]`: `extended`, `repeat`, or the order's state if it "
                    + "is not `reserved`.")
        case .orderInfo:
            return row(
                [.order], .read, "Shows an order.",
                reply: "A map with the order's `state` (`reserved`, `paid`, `cancelled`, "
                    + "`expired` or `refunded`), `sku`, `user`, `qty`, `price`, `expires`, "
                    + "`payment`, `refunded` (fen), `restocked` (units) and `due`: "
                    + "the payments to give back, as maps of `payment` and `fen`.")
        default: return nil
        }
    }
}
