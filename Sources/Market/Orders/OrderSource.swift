/// A range of an index that gives orders, as `o`, by their ids.
struct OrderSource {
    /// The index's column with the order's id.
    var key: SQL = "o.id"
    /// Tables and a WHERE clause.
    let rows: SQL
    /// What a search requires beyond the range.
    var condition: SQL = "1 = 1"

    /// The orders that a scan has found, and where it stopped if it has left older ones unread.
    struct Scan {
        var ids: [Int64] = []
        var stoppedAt: Int64?
    }

    /// - Parameter index: its name after `market_orders_`.
    static func orders(_ index: String, _ condition: SQL, _ db: any Connection) -> OrderSource {
        OrderSource(
            rows: "market_orders o \(db.using("market_orders_" + index)) WHERE \(condition)")
    }

    /// - Parameter index: its name after `market_order_details_`.
    static func details(_ index: String, _ condition: SQL, _ db: any Connection) -> OrderSource {
        joined("market_order_details", index, key: "detail_order", condition, db)
    }

    /// - Parameter index: its name after `market_disputes_`.
    static func disputes(_ index: String, _ condition: SQL, _ db: any Connection) -> OrderSource {
        joined("market_disputes", index, key: "dispute_order", condition, db)
    }

    private static func joined(
        _ table: String, _ index: String, key: SQL, _ condition: SQL, _ db: any Connection
    ) -> OrderSource {
        OrderSource(
            key: key,
            rows: """
                \(raw: table) \(db.using("\(table)_\(index)"))
                \(db.thenJoin) market_orders o ON o.id = \(key) WHERE \(condition)
                """)
    }

    /// The newest orders that pass a filter, however many it must read for them.
    func newest(_ count: Int, where filter: SQL, among ids: Range<Int64>, in db: any Connection)
        throws -> Scan
    {
        let found = try db.rows("SELECT o.id AS id FROM \(rows) AND \(filter) \(tail(ids, count))")
        return Scan(ids: found.map { $0.integer("id") })
    }

    /// Like `newest`, but it reads at most `maxRows` orders after the first `count`.
    func scan(
        _ count: Int, where filter: SQL, among ids: Range<Int64>, maxRows: Int,
        in db: any Connection
    ) throws -> Scan {
        var scan = Scan()
        for length in [count, maxRows] {
            let rest = ids.lowerBound..<(scan.stoppedAt ?? ids.upperBound)
            let read = try db.rows(
                """
                SELECT o.id AS id, CASE WHEN \(filter) AND \(condition) THEN 1 ELSE 0 END AS is_match
                FROM \(rows) \(tail(rest, length))
                """)
            scan.ids += read.filter { $0.flag("is_match") }.map { $0.integer("id") }
            scan.stoppedAt = read.count == length ? read.last?.integer("id") : nil
            if scan.stoppedAt == nil || scan.ids.count >= count { break }
        }
        return scan
    }

    private func tail(_ ids: Range<Int64>, _ count: Int) -> SQL {
        "AND \(key) >= \(ids.lowerBound) AND \(key) < \(ids.upperBound) ORDER BY \(key) DESC LIMIT \(count)"
    }
}
