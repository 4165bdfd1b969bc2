import EdgeLedger
import EdgeReconciler
import EdgeTypes

/// What can be said of rows that are older than the journals: whether they still come to what the store has
/// added up when it took them.
extension AuditPass {
    private typealias Total = (what: String, value: Int64)

    func compareTotals() throws {
        try compare(
            rows: """
                SELECT pool, count(*), sum(amount) FROM claims GROUP BY pool
                """,
            books: slices(.rain, "sum(s.granted), sum(s.granted_amount)"),
            ["claims", "fen of claims"], .rain)
        try compare(
            rows: """
                SELECT sku, sum(CASE state WHEN 'reserved' THEN qty ELSE 0 END),
                    sum(CASE WHEN state IN ('paid', 'refunded') THEN qty - restocked ELSE 0 END)
                FROM orders GROUP BY sku
                """,
            books: slices(.stock, "sum(s.pending), sum(s.sold)"), ["units on hold", "units sold"],
            .stock)
        try compare(
            rows: """
                SELECT o.sku, sum(p.fen) FROM payments p JOIN orders o ON o.order_id = p.order_id
                WHERE p.outcome IN ('captured', 'late') GROUP BY o.sku
                """,
            books: "SELECT sku, sum(paid_fen) FROM orders GROUP BY sku", ["fen paid"], .stock)
        try compare(
            rows: """
                SELECT o.sku, sum(r.fen) FROM refunds r JOIN orders o ON o.order_id = r.order_id
                WHERE r.payment IS NULL GROUP BY o.sku
                """,
            books: "SELECT sku, sum(refunded_fen) FROM orders GROUP BY sku", ["fen refunded"],
            .stock)
    }

    private func slices(_ family: PoolFamily, _ sums: String) -> String {
        """
        SELECT p.name, \(sums) FROM pools p JOIN slices s ON s.pool_key = p.`key`
        WHERE p.family = '\(PoolWords.word(family))' GROUP BY p.name
        """
    }

    /// - Parameters:
    ///   - rows: by pool, what its rows come to.
    ///   - books: the same columns, as the store has added them up. A pool that is not there has 0 of all.
    private func compare(
        rows: String, books: String, _ names: [String], _ family: PoolFamily
    ) throws {
        let found = try sums(rows, names.count)
        let expected = try sums(books, names.count)
        for pool in Set(found.keys).union(expected.keys).sorted() {
            let none = Array(repeating: Int64(0), count: names.count)
            let (there, told) = (found[pool] ?? none, expected[pool] ?? none)
            guard let index = names.indices.first(where: { there[$0] != told[$0] }) else {
                continue
            }
            if try mayBeExported(family, pool) { continue }
            report.add(
                .totalDiffers, "pool \(pool)", names[index], expected: "\(told[index])",
                found: "\(there[index])")
        }
    }

    private func sums(_ sql: String, _ count: Int) throws -> [String: [Int64]] {
        var sums: [String: [Int64]] = [:]
        try engine.read(sql, []) { row in
            sums[row.text(0)] = (1...count).map { row.integer($0) }
        }
        return sums
    }
}
