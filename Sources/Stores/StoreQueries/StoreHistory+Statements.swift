import EdgeLedger
public import EdgeMachine
import EdgeStores
public import EdgeTypes
import StoreRetention
import Wallets

extension StoreHistory {
    /// A wallet's postings whose ids lie strictly between two texts, oldest first. Call it inside
    /// `asOfOneMoment`. O(`limit` + the wallet's postings between the last closing and `after`).
    ///
    /// If some of those postings may be in export files, the first page begins with the wallet's
    /// opening balance. Its `fen` is 0 unless the statement is from the beginning.
    ///
    /// - Parameter openingFen: the sum of the earlier postings; nil for the first page.
    /// - Returns: rows of transfer, peer, fen, kind, memo, time, actor, request and balance.
    public func statement(
        of wallet: WalletName, after: String, before: String, openingFen: Fen?, limit: Int
    ) throws -> [[Projection.Cell]] {
        let name = wallet.description
        var balanceFen = try openingFen ?? sum(of: name, through: after)
        var rows: [[Projection.Cell]] = []
        func read(after: String, before: String, isCounted: Bool) throws {
            try engine.read(
                """
                SELECT p.transfer, p.peer, p.fen, p.kind, p.memo, p.posted_at, t.actor, t.request
                FROM postings p\(engine.byKey) LEFT JOIN transfers t ON t.transfer = p.transfer
                WHERE p.wallet = ? AND p.transfer > ? AND p.transfer < ? ORDER BY p.transfer LIMIT ?
                """, [.text(name), .text(after), .text(before), .integer(Int64(limit))]
            ) { row in
                var cells = (0..<8).map { place -> Projection.Cell in
                    if row.isNull(place) { return .null }
                    let isNumber = place == 2 || place == 5
                    return isNumber ? .integer(row.integer(place)) : .text(row.text(place))
                }
                if isCounted { balanceFen &+= row.integer(2) } else { cells[2] = .integer(0) }
                rows.append(cells + [.integer(balanceFen)])
            }
        }
        if openingFen == nil, !after.isEmpty {
            try read(after: "", before: TransferID.bound(atMs: 1), isCounted: false)
            rows.removeAll { $0[5].number ?? 0 < PostingScan.timeMs(ofID: after.utf8) }
        }
        let firstFen = balanceFen
        try read(after: after, before: before, isCounted: true)
        guard openingFen == nil else { return rows }
        let opening = rows.prefix { $0[3] == .text("opening") }
        let fen = opening.last?[8].number ?? firstFen
        if let row = try gapRow(after: after, before: before, balanceFen: fen) {
            rows.insert(row, at: opening.count)
        }
        return rows
    }

    private func sum(of wallet: String, through id: String) throws -> Fen {
        if id.isEmpty { return 0 }
        let closing = try Closing.verified(atOrBeforeMs: PostingScan.timeMs(ofID: id.utf8), engine)
        let laterFen = try engine.integers(
            "SELECT CAST(coalesce(sum(fen), 0) AS SIGNED INTEGER) FROM postings\(engine.byKey) "
                + "WHERE wallet = ? AND transfer > ? AND transfer <= ?",
            [.text(wallet), .text(closing?.bound ?? ""), .text(id)])
        return try (closing?.sum(of: wallet, engine) ?? 0) &+ laterFen[0]
    }
}
