import EdgeMachine
import EdgeTypes

extension Projection {
    /// Who asked for each pair of postings.
    static let transfers = Table(
        "transfers", schema: 16,
        [
            ("transfer", .id), ("payer", .wallet), ("actor", .text), ("request", .text),
            ("request_key", .integer), ("posted_at", .integer),
        ], indexes: [["request_key"]])

    static let reversals = Table(
        "reversals", schema: 16,
        [
            ("transfer", .id), ("reversal", .id), ("payee", .wallet), ("fen", .integer),
            ("debt", .integer), ("debt_wallet", .text), ("reversed_at", .integer),
        ])

    static let frozenWallets = Table(
        "frozen_wallets", schema: 16,
        [("wallet", .wallet), ("reason", .text), ("actor", .text), ("frozen_at", .integer)])
}

extension Projection.Cell {
    /// The cell in a reply.
    public var replyValue: Value { text.map(Value.text) ?? number.map(Value.integer) ?? .null }

    /// Null in place of an empty text.
    init(unlessEmpty bytes: [UInt8]) { self = bytes.isEmpty ? .null : Self(utf8: bytes) }
}

/// The store's queries for looking up and reversing, and what their rows mean.
public enum FinanceQueries {
    public typealias Row = [Projection.Cell]

    public static let foundKeys = WalletReplies.found.fields.map(\.name)
    static let holdKeys = WalletReplies.hold.fields.map(\.name)

    private static func row(of table: Projection.Table, _ key: String) -> RowQuery {
        let column = table.columns[0].name
        return RowQuery(
            table, where: [(column, .equal, .text(key))], order: column, isDescending: false,
            limit: 1)
    }

    private static func map(_ keys: [String], _ cells: Row) -> Value {
        .map(zip(keys, cells).map { .init($0, $1.replyValue) })
    }

    /// The store's notes of the times before which it has deleted rows, by table.
    public static let horizons = Projection.Table(
        "retention_horizons", schema: 11, [("name", .id), ("deleted_before", .integer)])

    /// Has a row once postings, transfers or holds may be in export files.
    public static var exportHorizon: RowQuery { row(of: horizons, "postings") }

    /// The time before which rows may be in export files.
    ///
    /// - Parameter rows: of `exportHorizon`.
    public static func exportedBeforeMs(_ rows: [Row]) -> UnixMs? { rows.first?[1].number }

    /// The words that an error about a missing row ends with; empty if nothing was exported.
    public static func exportedAdvice(_ rows: [Row]) -> String {
        exportedBeforeMs(rows).map {
            "; one from before \(ChinaTime.text($0)) (UTC+8) may be in the ledger's export files"
        } ?? ""
    }

    /// The field that an opening balance has in a listing of postings; none for other postings.
    public static func exportedField(kind: Projection.Cell, time: Projection.Cell) -> [Value.Field]
    {
        guard kind == .text("opening"), let timeMs = time.number else { return [] }
        return [.init("exported_before", .integer(timeMs &+ 1))]
    }

    public static func hold(_ id: String) -> RowQuery { row(of: Projection.holds, id) }

    /// - Parameter cells: a row of `holds` without its key.
    public static func holdInfo(_ cells: Row) -> Value { map(holdKeys, cells) }

    /// Its row begins with the id and the payer.
    public static func transfer(_ id: TransferID) -> RowQuery {
        var query = row(of: Projection.transfers, id.description)
        query.seen = (id.shard, id.sequence)
        return query
    }

    /// The latest transfer of a request. Its row begins with the id, the payer and the actor.
    public static func transfer(key: Int64, of payer: WalletName, sinceMs: UnixMs) -> RowQuery {
        RowQuery(
            Projection.transfers,
            where: [
                ("request_key", .equal, .integer(key)), ("payer", .equal, .text(payer.description)),
                ("posted_at", .atLeast, .integer(sinceMs)),
            ], order: "posted_at", isDescending: true, limit: 1)
    }

    /// Its row begins with the transfer's id and that of its reversal.
    public static func reversal(of id: String) -> RowQuery { row(of: Projection.reversals, id) }

    /// - Parameter row: of `reversals`.
    public static func reversal(_ row: Row) -> (id: TransferID, fen: Fen, debtFen: Fen)? {
        TransferID(row[1].text ?? "").map { ($0, row[3].number ?? 0, row[4].number ?? 0) }
    }

    /// - Parameter row: of `transfers`.
    public static func requestKey(_ row: Row) -> Int64? { row[4].number }

    /// A wallet's postings from the record of a transfer.
    public static func postings(of wallet: String, beside id: TransferID) -> RowQuery {
        let record = String(id.description.dropLast(2))
        return RowQuery(
            Projection.postings,
            where: [
                ("wallet", .equal, .text(wallet)), ("transfer", .atLeast, .text(record)),
                ("transfer", .below, .text(record + "g")),
            ], order: "transfer", isDescending: false, limit: 256)
    }

    /// A plain transfer of this amount from a top-up's wallet to its provider's, after the top-up.
    public static func transfer(of fen: Fen, backFrom receipt: PaymentReceipt) -> RowQuery {
        RowQuery(
            Projection.postings,
            where: [
                ("wallet", .equal, .text(receipt.wallet)),
                ("peer", .equal, .text("external:" + receipt.provider)),
                ("kind", .equal, .text(PostingKind.transfer.rawValue)),
                ("fen", .equal, .integer(-fen)),
                ("posted_at", .atLeast, .integer(receipt.createdMs)),
            ], order: "transfer", isDescending: true, limit: 1)
    }

    /// `WALLET.FROZEN`. It asks for one row more than the page has.
    public static func frozen(_ given: CommandArguments) -> RowQuery {
        // The cursor is the next page's first name, and "0" sorts before all names.
        RowQuery(
            Projection.frozenWallets,
            where: [("wallet", .atLeast, .text(given.text("cursor") ?? "0"))], order: "wallet",
            isDescending: false, limit: Int(given.number("count") ?? 100) + 1)
    }

    public static func frozenPage(_ rows: [Row], of query: RowQuery) -> Value {
        let page = rows.prefix(query.limit - 1).map {
            map(["wallet", "reason", "actor", "at"], $0)
        }
        let cursor = rows.count > page.count ? rows.last?[0].text : nil
        return .array([.text(cursor ?? "0"), .array(page)])
    }
}

/// A row of `postings`, seen from its payer.
public struct StoredPosting: Sendable {
    public let leg: ReversalLeg
    public let kind: String
    public let memo: Value

    /// Nil for an opening balance, which has no peer.
    public init?(_ row: FinanceQueries.Row) {
        guard let wallet = WalletName(row[0].text ?? ""), let peer = WalletName(row[2].text ?? ""),
            let id = Text64((row[1].text ?? "").utf8), let fen = row[3].number
        else { return nil }
        leg = ReversalLeg(
            transfer: id, payer: fen < 0 ? wallet : peer, payee: fen < 0 ? peer : wallet,
            fen: abs(fen))
        (kind, memo) = (row[4].text ?? "", row[5].replyValue)
    }

    public var isTopUp: Bool { kind == PostingKind.topUp.rawValue }

    /// True for both parts of a gift, which are reversed together.
    public var isGift: Bool { [.gift, .giftShare].contains(PostingKind(rawValue: kind)) }

    /// Orders and rains keep books of their own, which a reversal would contradict.
    public var isReversible: Bool {
        isGift || [.transfer, .topUp, .fee].contains(PostingKind(rawValue: kind))
    }
}
