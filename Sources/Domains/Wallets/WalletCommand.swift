import EdgeMachine
import EdgeTypes
import EdgeWire

/// The commands of wallets. A case's place is its number on the bus: add at the end.
public enum WalletCommand: UInt8, CaseIterable, Sendable {
    case transfer, hold, capture, void, info, history
    case giftSet, giftList, giftSend
    /// The second step of `GIFT.SEND`, once the listener knows the room's host.
    case giftPay
    /// Counts a provider's callback.
    case paymentTake
    /// See `RepairCall`.
    case suspend, resume, cut, repair
    /// See `Erasure`.
    case survey, erase
    /// See `FinanceCommand`.
    case find, holdInfo, statement, reverse, freeze, unfreeze, frozen
    case requestSeek, holdSeek, reversalBegin, reversalReport

    /// The steps of `TradeCommand`.
    case tradeGet, tradePut, paymentFind
    /// The first step of `PayeeFind`.
    case purchaseSeek
    /// See `StaffCommand`.
    case staffClaim, staffRelease, staffDecide, staffList
    /// The first step of `PurchaseFee`.
    case buyerSeek
    /// See `StaffCommand`.
    case staffMove, staffBind, staffUnbind, staffValue, staffPrizes
    /// The result of a `RequestCheck`.
    case requestChecked

    typealias Argument = CommandSpec.Argument

    public var spec: CommandSpec {
        var spec = declaration
        switch self {
        case .transfer, .hold, .freeze, .unfreeze: spec.staff = [.finance]
        case .capture: (spec.staff, spec.spending, spec.failures) = ([.finance], .hold, ["voided"])
        case .void: (spec.staff, spec.failures) = ([.finance], ["captured"])
        case .reverse: (spec.staff, spec.spending) = ([.finance], .transfer)
        case .giftSet: (spec.staff, spec.redirection) = ([.campaigns], .giftShare)
        case .giftSend: spec.spending = .gift
        default: break
        }
        switch self {
        case .transfer, .hold, .info, .history, .giftPay:
            let what: StaticString = self == .transfer || self == .hold ? "from" : "wallet"
            spec.locate = { given, shards throws(ArgumentError) in
                try given.wallet(at: 0, what, mayBeEscrow: true).shard(of: shards)
            }
        case .capture, .void:
            // Any shard can say that an id is not that of a hold.
            spec.locate = { given, shards in
                ShardID(Int(given["hold"].flatMap(HoldID.init)?.shard ?? 0) % shards)
            }
        case .giftList:
            // Every shard has a copy of the catalogue.
            spec.locate = { given, shards in
                given.region("region")?.group.shard(for: 0, of: shards) ?? Gift.catalogueShard
            }
        case .giftSet, .giftSend: spec.locate = { _, _ in Gift.catalogueShard }
        case .paymentTake: spec.locate = { given, shards in given.paymentName.shard(of: shards) }
        case .suspend, .resume, .cut, .repair:
            spec.locate = { given, shards in ShardID(Int(given.number("shard") ?? 0) % shards) }
        // Their declarations are complete.
        case .survey, .erase, .tradeGet, .tradePut, .paymentFind, .buyerSeek, .purchaseSeek, .find,
            .holdInfo, .statement, .reverse, .freeze, .unfreeze, .frozen, .requestSeek, .holdSeek,
            .reversalBegin, .reversalReport, .staffClaim, .staffRelease, .staffDecide, .staffList,
            .staffMove, .staffBind, .staffUnbind, .staffValue, .staffPrizes, .requestChecked:
            return spec
        }
        spec.recordsActor = [.transfer, .capture, .giftSend, .giftPay].contains(self)
        spec.isInternal = [.giftPay, .paymentTake, .suspend, .resume, .cut, .repair].contains(self)
        spec.inListener = [.history: .walletHistory, .giftSend: .giftSend][self]
        return spec
    }

    /// The command as a listener submits it.
    public var declared: DeclaredCommand { Self.commands[Int(rawValue)] }

    private static let commands = Domain.wallets(WalletSettings(), hasStore: false).commands

    private static let request = Argument(
        "request", .request, help: "An id that makes a retry safe. It is scoped to the payer.")
    private static let payment: [Argument] = [
        .init("from", .text, help: "The wallet that pays, such as user:42.").withRegion(.inWallet),
        .init("to", .text, help: "The wallet that is paid.").withRegion(.inWallet),
        .init("fen", .text, help: "The amount."), request,
    ]
    static let holdID = Argument("hold", .id, help: "The id that WALLET.HOLD gave.")
    static let wallet = Argument("wallet", .text, help: "A wallet, such as user:42.")
        .withRegion(.inWallet)
    private static let gift = Argument("gift", .id, help: "The gift's id.")
    private static let room = Argument("room", .id, help: "The room's id.").withRegion(.inID)
    private static let count = Argument(
        "count", .number(1...WalletLimits.giftCount), help: "How many of the gift.")
    private static let points = Argument.Kind.number(0...10_000)
    private static let price = Argument(
        "price", .text, .option, value: "fen",
        help: "The price of one that the user saw. Nothing is paid at another.")

    /// Released clients unpack arrays of two values, so a third one has to be asked for.
    private static func details(_ value: String) -> Argument {
        Argument(
            "details", .choice(["yes", "no"]), .option, default: "no",
            help: "Adds \(value) to the reply.")
    }

    private var declaration: CommandSpec {
        switch self {
        case .transfer:
            CommandSpec(
                "wallet.transfer",
                Self.payment + [
                    .init(
                        "memo", .text, .option, value: "text",
                        help: "Up to \(WalletLimits.memoBytes) bytes for the postings."),
                    Self.details("the transfer's id"),
                ], role: .pay,
                reply: .array([
                    .outcome("transferred", "repeat", "insufficient"), .integer("balance"),
                    .text("transfer").orNull.orAbsent,
                ]),
                route: .post("/v1/transfers"), effect: .keyed,
                help:
                    "Moves money. The debit is durable at the reply, and the credit follows once.",
                replyHelp:
                    "`[outcome, balance of from]`: `transferred`, `repeat` or `insufficient`. "
                    + "With `DETAILS yes`, the [id](../guides/Finance.md#looking-up) follows.")
        case .hold:
            CommandSpec(
                "wallet.hold",
                Self.payment + [
                    .init(
                        "ttl", .number(1...WalletLimits.holdSeconds), .keyword, value: "seconds",
                        help: "When the hold is voided, unless it was captured."),
                    Self.details("the hold's state"),
                ], role: .pay,
                reply: .array([
                    .outcome("held", "repeat", "ended", "insufficient"), .text("hold").orNull,
                    WalletReplies.holdState.orNull.orAbsent,
                ]),
                route: .post("/v1/holds"), effect: .keyed,
                help: "Sets money aside for a later capture.",
                replyHelp: "`[outcome, hold]`: `held`, `repeat`, `insufficient`, or `ended` if the "
                    + "hold of a repeated request was voided or has expired. With "
                    + "`DETAILS yes`, the state follows: `held`, `captured`, `voided` or `expired`."
            )
        case .capture:
            CommandSpec(
                "wallet.capture",
                [
                    Self.holdID,
                    .init("fen", .text, .optional, help: "The part to pay; all by default."),
                    .init(
                        "fee", .text, .option, value: "wallet", help: "The wallet that gets a fee."
                    ).withRegion(.inWallet),
                    .init(
                        "points", Self.points, .second, value: "basis-points",
                        help: "The fee, in 10,000ths of the captured amount."),
                ], role: .pay, reply: .array([.outcome("captured", "repeat", "voided")]),
                route: .post("/v1/holds/{hold}/capture"),
                effect: .keyed, help: "Pays a hold, or a part of it. The rest goes back.",
                replyHelp: "`[outcome]`: `captured`, `repeat`, or `voided` if that came first.")
        case .void:
            CommandSpec(
                "wallet.void", [Self.holdID], role: .pay,
                reply: .array([.outcome("voided", "repeat", "captured")]),
                route: .post("/v1/holds/{hold}/void"), effect: .keyed,
                help: "Gives a hold's money back.",
                replyHelp: "`[outcome]`: `voided`, `repeat`, or `captured` if that came first.")
        case .info:
            CommandSpec(
                "wallet.info", [Self.wallet], role: .app, reply: .plain(WalletReplies.wallet),
                route: .get("/v1/wallets/{wallet}"), help: "Shows a wallet.",
                replyHelp: "A map: `balance`, which can be spent, and `held`, which is not in it. "
                    + "During a freeze, `frozen` is `wallet` or `all`. A debtor also has `debt` "
                    + "and `debt_wallet`.")
        case .history:
            CommandSpec(
                "wallet.history",
                [
                    Self.wallet,
                    .init(
                        "cursor", .id, .option, value: "c",
                        help: "The cursor of the last page; 0 begins and ends."),
                    .init(
                        "count", .number(1...WalletLimits.historyPage), .option, value: "n",
                        default: "100", help: "The size of the page."),
                ], role: .app, reply: .page("postings", of: WalletReplies.posting),
                route: .get("/v1/wallets/{wallet}/history"),
                help: "Lists a wallet's postings from the store, newest first.",
                replyHelp: "`[cursor, postings]`. A posting is a map: `transfer`, `peer`, `fen` "
                    + "(negative if the wallet paid), `kind`, `memo`, `at`.")
        case .find: FinanceCommand.find.spec
        case .holdInfo: FinanceCommand.holdInfo.spec
        case .statement: FinanceCommand.statement.spec
        case .reverse: FinanceCommand.reverse.spec
        case .freeze: FinanceCommand.freeze.spec
        case .unfreeze: FinanceCommand.unfreeze.spec
        case .frozen: FinanceCommand.frozen.spec
        case .requestSeek: FinanceCommand.requestSeek.spec
        case .requestChecked: FinanceCommand.requestChecked.spec
        case .holdSeek: FinanceCommand.holdSeek.spec
        case .reversalBegin: FinanceCommand.reversalBegin.spec
        case .reversalReport: FinanceCommand.reversalReport.spec
        case .staffClaim: StaffCommand.claim.spec
        case .staffRelease: StaffCommand.release.spec
        case .staffDecide: StaffCommand.decide.spec
        case .staffList: StaffCommand.list.spec
        case .staffMove: StaffCommand.move.spec
        case .staffBind: StaffCommand.bind.spec
        case .staffUnbind: StaffCommand.unbind.spec
        case .staffValue: StaffCommand.value.spec
        case .staffPrizes: StaffCommand.prizes.spec
        case .giftSet, .giftList, .giftSend, .giftPay: giftDeclaration
        case .suspend: Self.aboutLoss("wallet.suspend", [Self.number("end"), Self.number("since")])
        case .survey: Erasure.surveySpec("wallet.survey")
        case .erase: Erasure.eraseSpec("wallet.erase")
        case .tradeGet: TradeCommand.getSpec
        case .tradePut: TradeCommand.putSpec
        case .paymentFind: TradeCommand.findSpec
        case .purchaseSeek: WalletMachine.seekSpec("purchase.seek")
        case .buyerSeek: WalletMachine.seekSpec("buyer.seek")
        case .resume: Self.aboutLoss("wallet.resume", [Self.number("loss")])
        // It commits only a flush that was due anyway, and must leave no machine on an unused shard.
        case .cut: Self.aboutLoss("wallet.cut", [], effect: .read)
        case .repair:
            Self.aboutLoss(
                "wallet.repair", [Self.number("version"), .init("corrections", .text, .optional)])
        case .paymentTake:
            CommandSpec(
                "payment.take",
                [
                    .init("provider", .id), .init("payment", .label), .init("fen", .text),
                    .init("wallet", .text, .option).withRegion(.inWallet),
                    .init("order", .id, .option),
                    .init("checked", .number(0 ... .max), .option),
                ], role: .pay, reply: .custom, route: .custom, help: "",
                replyHelp:
                    "`[taken|repeat]`, or `[check, shard, sequence]`: look the payment up in a "
                    + "store that has this entry, then ask again with CHECKED sequence.")
        }
    }

    private static func number(_ name: String) -> Argument {
        Argument(name, .number(0...((1 << 62) - 1)))
    }

    private static func aboutLoss(
        _ name: String, _ arguments: [Argument], effect: CommandSpec.Effect = .exclusive
    ) -> CommandSpec {
        CommandSpec(
            name, [number("shard")] + arguments, role: .operator, reply: .custom, route: .custom,
            effect: effect, help: "", replyHelp: "")
    }

    private var giftDeclaration: CommandSpec {
        switch self {
        case .giftSet:
            CommandSpec(
                "gift.set",
                [
                    Self.gift,
                    .init("price", .text, .keyword, value: "fen", help: "The price of one."),
                    .init(
                        "name", .text, .option, value: "text", default: "the id",
                        help: "What viewers see, in up to \(WalletLimits.giftNameBytes) bytes."),
                    .init(
                        "share", Self.points, .option, value: "basis-points", default: "5000",
                        help: "The host's share, in 10,000ths. The rest goes to platform:gifts."),
                ], role: .operator, reply: .ok, route: .post("/v1/gifts/{gift}/set"),
                effect: .control,
                help: "Adds a gift to the catalogue, or changes the values that are given.",
                replyHelp: "`OK`")
        case .giftList:
            CommandSpec(
                "gift.list", [.region("region", help: "Read this region's copy.")], role: .app,
                reply: .value(.list("gifts", of: WalletReplies.gift)), route: .get("/v1/gifts"),
                help: "Lists the catalogue, cheapest first.",
                replyHelp: "An array of maps: `id`, `name`, `price`, `share`.")
        case .giftSend:
            CommandSpec(
                "gift.send",
                [
                    Self.room, .init("user", .user, help: "The user who pays."), Self.gift,
                    Self.count, Self.request,
                    .region("wallet_region", help: "The region of the user's wallet."), Self.price,
                ], role: .pay,
                reply: .array([
                    .outcome("sent", "repeat", "insufficient", "closed"), .integer("balance"),
                ]),
                route: .post("/v1/rooms/{room}/gifts"), effect: .message,
                help: "Pays for a gift from a user's wallet, and shows it in the room.",
                replyHelp: "`[outcome, balance]`: `sent`, `repeat`, `insufficient` or `closed`.")
        default:
            CommandSpec(
                "gift.pay",
                [
                    Self.wallet, Self.room, Self.gift, Self.request, Self.count,
                    .init("host", .user, .option), .init("opened", .number(0...(1 << 62)), .option),
                    .region("host_region"), Self.price, .init("crowded", .number(1...1), .option),
                    .init("deadline", .number(CallDeadline.rangeMs), .option),
                ], role: .pay, reply: .custom, route: .custom, help: "",
                replyHelp: "As GIFT.SEND. Without HOST the room is closed.")
        }
    }
}

extension Domain {
    /// - Parameter hasStore: without a store, providers' payments stay in memory for good.
    public static func wallets(_ settings: WalletSettings, hasStore: Bool) -> Domain {
        var domain = Domain(
            id: WalletRecordType.domain, name: "wallets",
            help: "Move and hold money, and show wallets.",
            commands: WalletCommand.allCases.map(\.spec), itemLimit: WalletLimits.itemsPerCore,
            byteLimit: settings.requestLimit * RequestLog.bytesPerRequest
        ) { WalletMachine(settings, hasStore: hasStore) }
        domain.holdsMoney = true
        return domain
    }
}
