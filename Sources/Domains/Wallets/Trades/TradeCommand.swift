import EdgeMachine
import EdgeTypes
import EdgeWire

/// The cashier's commands. A listener runs them, with the internal commands below as their steps.
public enum TradeCommand: CaseIterable, Sendable {
    case create, info, check, close, refund, list, settle, payout, resolve
    case cases, decide, book

    private typealias Argument = CommandSpec.Argument

    public static let all = allCases.map { DeclaredCommand(inListener: $0.spec) }

    public var declared: DeclaredCommand { Self.all[Self.allCases.firstIndex(of: self) ?? 0] }

    public init?(_ command: DeclaredCommand) {
        guard let index = Self.all.firstIndex(where: { $0 === command }) else { return nil }
        self = Self.allCases[index]
    }

    private static let id = Argument("id", .id, help: "The id of a trade.")
    private static let provider = Argument(
        "provider", .id, help: "A name in DOWNPOUR_PAYMENT_PROVIDERS.")
    private static let request = Argument(
        "request", .request, help: "An id that makes a retry safe. It counts for good.")
    private static let fen = Argument("fen", .text, help: "The amount.")
    private static let subject = Argument(
        "subject", .text, .option, value: "text", help: "What the user's statement shows.")
    private static let paymentOptions: [Argument] = [
        .init("wallet", .text, .option, value: "w", help: "The wallet to top up."),
        .init("order", .id, .option, value: "o", help: "The order to pay."),
        .init(
            "to", .text, .option, value: "w", default: Trade.ordersWallet,
            help: "The wallet that gets an order's money."),
        .init(
            "method", .choice(["qr", "h5", "mini", "app", "page"]), .option, default: "qr",
            help: "A QR code, a phone's browser, a mini program, an app or a desktop browser."),
        .init("payer", .label, .option, value: "openid", help: "The payer, for the method mini."),
        subject,
        .init(
            "ttl", .number(60...7_200), .option, value: "seconds", default: "900",
            help: "When the payment is closed, unless it was paid."),
        .init("return", .text, .option, value: "url", help: "Where a browser goes after paying."),
        .init(
            "ip", .label, .option, value: "address",
            help: "The payer's, for WeChat Pay's method h5."),
        .init(
            "orders", .text, .option, value: "o,o",
            help: "Up to \(Trade.orderLimit) priced orders to pay, in place of ORDER."),
    ]

    private var spec: CommandSpec {
        var spec = declaration
        spec.inListener = .cashier
        switch self {
        // A payment brings money in.
        case .create:
            (spec.staff, spec.spending, spec.redirection) = ([.finance], .nothing, .orderPayee)
        case .check, .close, .payout: spec.staff = [.finance]
        case .refund: (spec.staff, spec.spending) = ([.finance, .campaigns], .paymentRefund)
        case .settle: (spec.staff, spec.spending) = ([.finance], .receipt)
        case .resolve, .decide: (spec.staff, spec.spending) = ([.finance], .trade)
        case .info, .list, .cases, .book: break
        }
        spec.recordsActor = [.create, .refund, .settle, .payout, .resolve, .decide, .book].contains(
            self)
        return spec
    }

    private var declaration: CommandSpec {
        switch self {
        case .create:
            Self.spec(
                "payment.create", [Self.provider, Self.request, Self.fen] + Self.paymentOptions,
                .post("/v1/payments"), "Starts a payment at a provider, for either WALLET or ORDER."
            )
        case .info:
            Self.spec(
                "payment.info", [Self.id], .get("/v1/payments/{id}"),
                "Shows a payment, receipt, refund or payout.")
        case .check:
            Self.spec(
                "payment.check", [Self.id], .post("/v1/payments/{id}/check"),
                "Queries the provider now about a trade that is pending.")
        case .close:
            Self.spec(
                "payment.close", [Self.id], .post("/v1/payments/{id}/close"),
                "Closes a payment, or cancels a payout at its provider, unless it has been paid.")
        case .refund:
            Self.spec(
                "payment.refund", [Self.id, Self.request, Self.fen],
                .post("/v1/payments/{id}/refund"),
                "Sends money of a payment or a receipt back to the payer.")
        case .settle:
            Self.spec(
                "payment.settle",
                [Self.id, .init("wallet", .text, help: "The wallet that gets the money.")],
                .post("/v1/payments/{id}/settle"),
                "Moves a receipt's money from suspense into a wallet.", role: .operator)
        case .payout:
            Self.spec(
                "payout.create",
                [
                    Self.provider, Self.request, Self.fen,
                    .init("wallet", .text, .keyword, value: "w", help: "The wallet that pays."),
                    .init(
                        "account", .label, .keyword,
                        help: "The payee's openid, user id or login id."),
                    .init("name", .text, .option, help: "The payee's real name."), Self.subject,
                ], .post("/v1/payouts"),
                "Holds a wallet's money, and sends it to an account at a provider.")
        case .resolve:
            Self.spec(
                "payment.resolve",
                [
                    Self.id,
                    .init(
                        "outcome", .choice(["succeeded", "failed"]),
                        help: "Whether the provider has sent the money."),
                    .init(
                        "transaction", .label, .option, value: "id",
                        help: "The provider's id of a trade that has succeeded."),
                ], .post("/v1/payments/{id}/resolve"),
                "Ends a refund or payout that is stuck, or that waits for a frozen wallet.",
                role: .operator)
        case .cases: Self.casesSpec
        case .decide: Self.decideSpec
        case .book: Self.bookSpec
        case .list:
            CommandSpec(
                "payment.list",
                [
                    .init(
                        "state",
                        .choice(Trade.State.allCases.filter { $0 != .open }.map(\.rawValue)),
                        .option, value: "s",
                        default: "suspense", help: "The state of the trades."),
                    .init(
                        "cursor", .id, .option, value: "c",
                        help: "The cursor of the last page; 0 begins and ends."),
                    .init(
                        "count", .number(1...1_000), .option, value: "n", default: "100",
                        help: "The size of the page."),
                ], role: .operator, reply: .page("trades", of: WalletReplies.trade),
                route: .get("/v1/payments"),
                help: "Lists the trades in one state from the store.",
                replyHelp: "`[cursor, trades]`")
        }
    }

    private static func spec(
        _ name: String, _ arguments: [Argument], _ route: CommandSpec.Route, _ help: String,
        role: RESPRole = .pay
    ) -> CommandSpec {
        // Calls to a provider are slow, so those of one connection must not wait for each other.
        CommandSpec(
            name, arguments, role: role, reply: .plain(WalletReplies.trade), route: route,
            effect: route == .get(route.path) ? .read : .keyed, help: help,
            replyHelp: "A [trade](../guides/Payments.md#trades).")
    }

    // MARK: Steps

    static let getSpec = step("trade.get", [id], .read)
    static let putSpec = step(
        "trade.put",
        [
            id, .init("change", .text), .init("checked", .number(0 ... .max)),
            .init("wallet", .text, .option).withRegion(.inWallet),
            .init("keep", .number(0...(1 << 62)), .option),
        ], .keyed)
    static let findSpec = step("payment.find", [provider, .init("payment", .label)], .read)

    private static func step(_ name: String, _ arguments: [Argument], _ effect: CommandSpec.Effect)
        -> CommandSpec
    {
        var spec = CommandSpec(
            name, arguments, role: .pay, reply: .custom, route: .custom, effect: effect, help: "",
            replyHelp: "")
        spec.isInternal = true
        spec.locate = { given, shards in
            given.text("id").map { Trade.shard(ofID: $0, of: shards) }
                ?? given.paymentName.shard(of: shards)
        }
        return spec
    }
}
