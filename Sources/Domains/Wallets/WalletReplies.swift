public import EdgeMachine

/// The replies of the commands of wallets, gifts, payments and refunds.
public enum WalletReplies {
    static let holdState = ReplyField.word("state", "held", "captured", "voided", "expired")

    public static let wallet = ReplyType.map(
        "Wallet",
        [
            .integer("balance"), .integer("held"), .word("frozen", "wallet", "all").orAbsent,
            .integer("debt").orAbsent, .text("debt_wallet").orAbsent,
        ])

    public static let posting = ReplyType.map(
        "Posting",
        [
            .text("transfer"), .text("peer"), .integer("fen"), .text("kind"), .text("memo").orNull,
            .integer("at"), .integer("exported_before").orAbsent,
        ])

    private static let ofStatement: [ReplyField] = [
        .text("actor").orNull, .text("request").orNull, .integer("balance"), .text("date"),
    ]
    /// With `FORMAT csv`, the postings are one text.
    static let statement = ReplyField(
        "postings", .either(.list(.map("StatementLine", posting.fields + ofStatement)), .text))

    static let found = ReplyType.map(
        "FoundRequest",
        [
            .flag("found"), .text("transfer").orNull, .text("to").orNull, .integer("fen").orNull,
            .text("kind").orNull, .text("memo").orNull, .integer("at").orNull,
            .text("actor").orNull, .text("hold").orNull, .text("reversal").orNull,
            .integer("exported_before").orNull,
        ])

    static let hold = ReplyType.map(
        "Hold",
        [
            .text("from"), .text("to"), .integer("fen"), holdState, .integer("captured").orNull,
            .integer("created"), .integer("expires"), .integer("ended").orNull,
        ])

    private static let debtor = ReplyType.map(
        "Debtor", [.text("wallet"), .text("debt_wallet"), .integer("fen")])
    static let reversal: [ReplyField] = [
        .outcome("reversed", "repeat", "already"), .integer("fen"), .integer("debt"),
        .list("debtors", of: debtor), .text("to"),
    ]

    static let freeze = ReplyType.map(
        "FrozenWallet",
        [.text("wallet"), .text("reason").orNull, .text("actor").orNull, .integer("at")])

    static let gift = ReplyType.map(
        "Gift", [.text("id"), .text("name"), .integer("price"), .integer("share")])

    public static let trade = ReplyType.map(
        "Trade",
        [
            .text("id"), .text("kind"), .text("provider"),
            .init("state", .word(Trade.State.allCases.map(\.rawValue))), .text("wallet").orNull,
            .text("order").orNull, .text("transaction").orNull, .text("receipt").orNull,
            .text("qr").orNull, .text("url").orNull, .text("parameters").orNull,
            .text("reason").orNull, .integer("fen"), .integer("refunded"),
            .integer("created").orNull, .integer("expires").orNull,
        ])

    static let tradeCase = ReplyType.map(
        "Case",
        [
            .text("id"), .text("provider").orNull, .text("state"), .text("problem").orNull,
            .text("reason").orNull, .text("action").orNull, .text("trade").orNull,
            .text("transaction").orNull, .integer("fen"), .integer("created"), .integer("age"),
            .text("orders").orAbsent,
        ])

    private static let way = ReplyField.word("way", "wallet", "cashier", "outside")

    static let refund = ReplyType.map(
        "Refund",
        [
            .text("id"), .text("order"),
            .word("state", "pending", "succeeded", "recorded", "failed", "waived"), .integer("fen"),
            .integer("restock"), way, .text("from").orNull, .text("reason").orNull,
            .text("actor").orNull, .integer("created"), .integer("ended").orNull,
            .text("replaces").orAbsent,
        ])

    private static let detailState = ReplyField.word(
        "state", "reserved", "paying", "paid", "completed", "refunded", "cancelled", "expired")

    /// A refund that `PAYMENT.REFUND` has made is listed as a trade.
    static let orderDetails = ReplyType.map(
        "OrderDetails",
        [
            .text("order"), .text("reference").orNull, detailState, .text("sku").orNull,
            .text("user").orNull, .integer("qty"), .integer("restocked"),
            .integer("expires").orNull, .flag("priced"), .integer("fen"), .integer("goods"),
            .integer("shipping"), .integer("discount"), way.orNull, .text("provider").orNull,
            .text("payment").orNull, .text("receipt").orNull, .text("payee").orNull,
            .integer("waiting"), .integer("fee"), .integer("refunded"), .integer("refunding"),
            .integer("recorded"), .integer("refundable"), .integer("created").orNull,
            .integer("paid").orNull, .integer("completed").orNull,
            .list("refunds", of: .either(refund, trade)), .text("case").orAbsent,
            .text("problem").orAbsent, .integer("owed").orAbsent, .integer("waived").orAbsent,
        ])
}
