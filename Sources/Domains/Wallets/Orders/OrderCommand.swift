import EdgeMachine
import EdgeTypes
import EdgeWire

/// The commands about an order's money. A listener runs them, with changes of trades as their steps.
public enum OrderCommand: CaseIterable, Sendable {
    case price, charge, complete, details, refund

    private typealias Argument = CommandSpec.Argument

    public static let all = allCases.map { DeclaredCommand(inListener: $0.spec) }

    public var declared: DeclaredCommand { Self.all[Self.allCases.firstIndex(of: self) ?? 0] }

    public init?(_ command: DeclaredCommand) {
        guard let index = Self.all.firstIndex(where: { $0 === command }) else { return nil }
        self = Self.allCases[index]
    }

    /// The admin API's paths of orders all call it `id`.
    private static let order = Argument("id", .id, value: "order", help: "The order's id.")
    private static let request = Argument(
        "request", .request, help: "An id that makes a retry safe. It counts for good.")
    private static let detailsHelp =
        "The order's [details](../guides/PricedOrders.md#an-orders-details)."

    private static let priceArguments: [Argument] = [
        order,
        Argument(
            "to", .text, .keyword, value: "w", help: "The wallet that is paid at completion."
        ).withRegion(.inWallet),
        Argument(
            "goods", .text, .option, value: "fen", default: "the quantity times the SKU's price",
            help: "The price of the goods."),
        Argument("shipping", .text, .option, value: "fen", default: "0", help: "Is added."),
        Argument("discount", .text, .option, value: "fen", default: "0", help: "Is taken off."),
        Argument("fee", .text, .option, value: "wallet", help: "The wallet that gets a fee.")
            .withRegion(.inWallet),
        Argument(
            "points", .number(0...10_000), .second, value: "basis-points",
            help: "The fee, in 10,000ths of what is released."),
        Argument("reference", .id, .option, value: "r", help: "Your own number of the order."),
    ]

    private static let refundArguments: [Argument] = [
        Argument("order", .id, help: "The order's id."), request,
        Argument(
            "fen", .text, .optional,
            help: "The amount; by default all that is refundable, also of a whole cart."),
        Argument(
            "restock", .number(0...UInt64(Limits.unitsPerOrder)), .option, value: "n", default: "0",
            help: "The units that go back on sale."),
        Argument(
            "from", .text, .option, value: "w",
            help: "Pays in place of the payee and the fee's wallet, after ORDER.COMPLETE."
        ).withRegion(.inWallet),
        Argument(
            "payment", .label, .option, value: "id",
            help: "Records that you have returned this payment, which bought nothing."),
    ]

    private var spec: CommandSpec {
        var spec = declaration
        spec.inListener = .order
        switch self {
        case .charge: (spec.spending, spec.failures) = (.orderCharge, ["returned"])
        case .complete: (spec.staff, spec.spending) = ([.finance], .orderRelease)
        case .refund: (spec.staff, spec.spending) = ([.finance, .campaigns], .orderRefund)
        case .price: spec.redirection = .orderPayee
        case .details: break
        }
        spec.recordsActor = self != .details
        return spec
    }

    private var declaration: CommandSpec {
        switch self {
        case .price:
            CommandSpec(
                "order.price", Self.priceArguments, role: .pay,
                reply: .plain(WalletReplies.orderDetails),
                route: .post("/v1/orders/{id}/price"), effect: .exclusive,
                help: "Fixes an unpaid order's amount. Its money will wait for ORDER.COMPLETE.",
                replyHelp: Self.detailsHelp)
        case .charge:
            CommandSpec(
                "order.charge",
                [
                    Self.order, Self.request,
                    .region("wallet_region", help: "The region of the buyer's wallet."),
                ], role: .pay, reply: .array([.outcome("paid", "insufficient", "returned")]),
                route: .post("/v1/orders/{id}/charge"),
                effect: .exclusive, help: "Pays a priced order from its buyer's wallet.",
                replyHelp: "`[outcome]`: `paid`, `insufficient`, or `returned` if the order can no "
                    + "longer be paid.")
        case .complete:
            CommandSpec(
                "order.complete", [Self.order], role: .pay,
                reply: .plain(WalletReplies.orderDetails),
                route: .post("/v1/orders/{id}/complete"), effect: .exclusive,
                help: "Releases a priced order's money to its payee, less the fee.",
                replyHelp: Self.detailsHelp)
        case .details:
            CommandSpec(
                "order.details",
                [Argument("id", .id, value: "order", help: "The order's id, or its REFERENCE.")],
                role: .pay, reply: .plain(WalletReplies.orderDetails),
                route: .get("/v1/orders/{id}/details"),
                help: "Shows what an order costs, how it was paid, and its refunds.",
                replyHelp: Self.detailsHelp)
        case .refund:
            CommandSpec(
                "refund.create", Self.refundArguments, role: .pay,
                reply: .plain(WalletReplies.refund),
                route: .post("/v1/refunds"), effect: .keyed,
                help: "Gives an order's money back the way that it came, with the fee's share.",
                replyHelp: "A [refund](../guides/Refunds.md#the-reply).")
        }
    }
}
