import EdgeMachine
import EdgeTypes
import EdgeWire

/// The declarations of the wallets' commands that look up, reverse and freeze.
enum FinanceCommand {
    case find, holdInfo, statement, reverse, freeze, unfreeze, frozen
    case requestSeek, holdSeek, reversalBegin, reversalReport, requestChecked

    private typealias Argument = CommandSpec.Argument

    var spec: CommandSpec {
        var spec = declaration
        spec.isInternal = spec.route == .custom
        spec.recordsActor = [.reverse, .reversalBegin, .freeze, .unfreeze].contains(self)
        switch self {
        case .find: spec.inListener = .walletFind
        case .holdInfo: spec.inListener = .walletHoldInfo
        case .statement: spec.inListener = .walletStatement
        case .reverse: spec.inListener = .walletReverse
        case .frozen: spec.inListener = .walletFrozen
        case .requestSeek: spec.locate = WalletCommand.info.spec.locate
        case .holdSeek: spec.locate = WalletCommand.void.spec.locate
        case .reversalBegin, .reversalReport, .requestChecked:
            spec.locate = WalletCommand.cut.spec.locate
        case .freeze, .unfreeze:
            spec.locate = { given, shards throws(ArgumentError) in
                try Freeze.wallet(given)?.shard(of: shards) ?? Freeze.leadingShard
            }
        }
        return spec
    }

    private static let payer = Argument("wallet", .text, help: "The wallet that paid.")
        .withRegion(.inWallet)
    private static let walletOrAll = Argument("wallet", .text, help: "A wallet, or all.")
        .withRegion(.inWallet)
    private static let request = Argument("request", .request, help: "The request's id.")
    private static let shard = Argument("shard", .number(0...UInt64(UInt16.max)))
    private static let page: [Argument] = [
        .init(
            "cursor", .text, .option, value: "c",
            help: "The cursor of the last page; 0 begins and ends."),
        .init(
            "count", .number(1...WalletLimits.historyPage), .option, value: "n", default: "100",
            help: "The size of the page."),
    ]
    private static let period: [Argument] = [
        .init("from", .text, .option, value: "day", help: "The first day, such as 2026-12-01."),
        .init("to", .text, .option, value: "day", help: "The last day."),
        .init("zone", .label, .option, default: "Asia/Shanghai", help: "The zone of the dates."),
        .init(
            "format", .choice(["maps", "csv"]), .option, default: "maps",
            help: "With csv, the postings are one text, and the pages join into a file."),
    ]
    private static let reversal: [Argument] = [
        .init("transfer", .id, help: "The id that its postings have."),
        .init("request", .request, help: "An id that makes a retry safe."),
        .init(
            "wallet", .text, .option,
            help: "One of its two wallets. Postings without an actor need it."),
        .init("fen", .text, .option, help: "The part to reverse; all that is left by default."),
    ]

    private var declaration: CommandSpec {
        switch self {
        case .find:
            CommandSpec(
                "wallet.find", [Self.payer, Self.request], role: .app,
                reply: .plain(WalletReplies.found), route: .get("/v1/wallets/{wallet}/find"),
                help: "Looks up the transfer, gift, top-up or hold that a request made.",
                replyHelp: "A map: `found` (1 or 0), `transfer`, `to`, `fen`, `kind`, `memo`, "
                    + "`at`, `actor`, `hold`, `reversal`, `exported_before` (an older request may be "
                    + "in export files). What does not apply is null.")
        case .holdInfo:
            CommandSpec(
                "wallet.holdinfo", [WalletCommand.holdID], role: .app,
                reply: .plain(WalletReplies.hold), route: .get("/v1/holds/{hold}"),
                help: "Shows a hold, open or ended.",
                replyHelp: "A map: `from`, `to`, `fen`, `state` (`held`, `captured`, `voided` or "
                    + "`expired`), `captured`, `created`, `expires`, `ended`.")
        case .statement:
            CommandSpec(
                "wallet.statement", [WalletCommand.wallet] + Self.period + Self.page, role: .app,
                reply: .array([.cursor, WalletReplies.statement]),
                route: .get("/v1/wallets/{wallet}/statement"),
                help: "Lists a wallet's postings with a running balance, oldest first.",
                replyHelp: "As `WALLET.HISTORY`, and each posting also has `date`, `balance` "
                    + "(with what is held), `actor` and `request`.")
        case .reverse:
            CommandSpec(
                "wallet.reverse", Self.reversal, role: .pay,
                reply: .map(WalletReplies.reversal),
                route: .post("/v1/transfers/{transfer}/reverse"),
                help: "Undoes a transfer, top-up, gift or fee. What is spent becomes a debt.",
                replyHelp: "A map: `outcome` (`reversed`, `repeat`, or `already` if other "
                    + "requests have left nothing), `fen`, `to` (the wallet that gets it back), `debt`, and "
                    + "`debtors`, which are maps of `wallet`, `debt_wallet` and `fen`.")
        case .freeze:
            CommandSpec(
                "wallet.freeze",
                [
                    Self.walletOrAll,
                    .init("reason", .text, .option, value: "text", help: "Up to 256 bytes."),
                ], role: .operator, reply: .ok, route: .post("/v1/wallets/{wallet}/freeze"),
                help: "Stops new debits of a wallet, or of all.", replyHelp: "`OK`")
        case .unfreeze:
            CommandSpec(
                "wallet.unfreeze", [Self.walletOrAll], role: .operator, reply: .ok,
                route: .post("/v1/wallets/{wallet}/unfreeze"),
                help: "Ends a freeze. Ending that of all leaves single wallets frozen.",
                replyHelp: "`OK`")
        case .frozen:
            CommandSpec(
                "wallet.frozen", Self.page, role: .operator,
                reply: .page("wallets", of: WalletReplies.freeze),
                route: .get("/v1/freezes"), help: "Lists the frozen wallets from the store.",
                replyHelp: "`[cursor, wallets]`, with maps of `wallet`, `reason`, `actor`, `at`.")
        case .requestSeek: Self.step("request.seek", [Self.payer, Self.request])
        case .requestChecked:
            Self.step(
                "request.checked",
                [
                    Self.shard, .init("key", .number(0 ... .max)),
                    .init("seen", .number(0 ... .max)),
                    .init("used", .number(0 ... .max), .option),
                ], .keyed)
        case .holdSeek: Self.step("hold.seek", [WalletCommand.holdID])
        case .reversalReport: Self.step("reversal.report", [Self.shard, .init("transfer", .id)])
        case .reversalBegin:
            Self.step(
                "reversal.begin",
                [
                    Self.shard, Self.request, .init("legs", .text),
                    .init("checked", .number(0 ... .max)),
                ],
                .keyed)
        }
    }

    /// A step that reads commits only what was due anyway.
    private static func step(
        _ name: String, _ arguments: [Argument], _ effect: CommandSpec.Effect = .read
    ) -> CommandSpec {
        CommandSpec(
            name, arguments, role: .pay, reply: .custom, route: .custom, effect: effect, help: "",
            replyHelp: "")
    }
}
