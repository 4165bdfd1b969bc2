import EdgeLedger
import EdgeStores
import EdgeTypes
import Foundation

/// The rows of wallets and shows. No rebuild reads them, so they leave by their age alone.
extension PeriodExport {
    /// The `transfer` of the posting that stands for all of a wallet's exported postings.
    package static let openingID = String(repeating: "0", count: 29)

    /// The ids of transfers and gifts begin with their time. Those below this text are old.
    private var idBound: SQLValue { .text(String(format: "%011lx", beforeMs)) }

    func moveWalletRows() throws {
        try movePostings()
        for (table, id) in [("gifts", "id"), ("transfers", "transfer")] {
            func old() throws -> [TableRows] {
                [
                    try TableRows(
                        table, where: "\(id) < ?", [idBound], limit: Self.rowsAtOnce, engine)
                ]
            }
            while try !move(old).isEmpty {}
        }
        try move("holds", by: "hold", where: "ended_at < \(beforeMs)")
        try move("rooms", by: "room", where: "closed_at < \(beforeMs)")
        try move(
            "wallets", by: "wallet", between: ("escrow:", "escrow;"),
            where: "balance = 0 AND held = 0 "
                + "AND NOT EXISTS (SELECT 1 FROM postings p WHERE p.wallet = wallets.wallet)")
    }

    /// O(wallets + old postings), because a wallet's old postings are its first.
    private func movePostings() throws {
        try eachPage(of: "postings", by: "wallet", size: 128) { wallets in
            func old() throws -> [TableRows] {
                let rows = try TableRows(
                    "postings", where: wallets.sql + " AND transfer > ? AND transfer < ?",
                    wallets.values + [.text(Self.openingID), idBound], limit: Self.rowsAtOnce,
                    engine)
                return [rows]
            }
            while try move(old, alongside: carryForward).first?.rows.count == Self.rowsAtOnce {}
        }
    }

    /// Adds deleted postings to their wallets' opening balances. The row also says that the wallet has
    /// exported postings, so only an escrow has none for a balance of 0.
    private func carryForward(_ postings: TableRows) throws {
        let runs = postings.runs(sharing: 1)
        let wallets = SQLChoice("wallet", runs.map { .text($0[0].text("wallet")) })
        let openings = "FROM postings WHERE \(wallets.sql) AND transfer = '\(Self.openingID)'"
        var sums: [[UInt8]: Fen] = [:]
        try engine.read("SELECT wallet, fen \(openings)", wallets.values) {
            sums[Array($0.bytes(0))] = $0.integer(1)
        }
        for row in postings.rows {
            sums[Array(row.text("wallet").utf8), default: 0] &+= row.integer("fen")
        }
        try engine.run("DELETE \(openings)", wallets.values)
        let rows = Array(sums.filter { $0.value != 0 || !$0.key.starts(with: "escrow:".utf8) })
        try engine.write(Self.openings, rows: rows.count) { index, sink in
            sink.put(String(decoding: rows[index].key, as: UTF8.self))
            sink.put(Self.openingID)
            sink.put("")
            sink.put(rows[index].value)
            sink.put("opening")
            sink.put("the postings before \(ChinaTime.text(beforeMs)) (UTC+8) are in export files")
            sink.put(beforeMs - 1)
        }
    }

    private static let openings = SQLTable(
        "postings", key: ["wallet", "transfer"], ["peer", "fen", "kind", "memo", "posted_at"],
        .refuse)

    /// Walks a table, and moves the rows that meet a condition.
    private func move(
        _ table: String, by key: String, between bounds: (String, String) = ("", "~"),
        where condition: String
    ) throws {
        try eachPage(of: table, by: key, between: bounds, size: Self.rowsAtOnce) { keys in
            try move {
                [try TableRows(table, where: "\(keys.sql) AND \(condition)", keys.values, engine)]
            }
        }
    }

    private func eachPage(
        of table: String, by key: String, between bounds: (String, String) = ("", "~"), size: Int,
        _ body: (SQLChoice) throws -> Void
    ) throws {
        var after = SQLValue.text(bounds.0)
        while true {
            var keys: [SQLValue] = []
            try engine.read(
                "SELECT DISTINCT `\(key)` FROM `\(table)` WHERE `\(key)` > ? AND `\(key)` < ? "
                    + "ORDER BY `\(key)` LIMIT \(size)", [after, .text(bounds.1)]
            ) { keys.append(.text($0.text(0))) }
            guard let last = keys.last else { return }
            try body(SQLChoice(key, keys))
            after = last
        }
    }
}
