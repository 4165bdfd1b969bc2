/// Keeps the totals of each sale's refunds, in the way that `Tally` keeps those of its orders.
///
/// An order's row has the amounts with which the totals count it. A statement that changes its state,
/// its refunds or its kept shipping fee also sets `outdated`. A loop counts such orders again, and a
/// reader adds their differences meanwhile. The orders of earlier releases begin as outdated.
///
/// Queries call the orders `o`.
struct RefundTally: Sendable {
    struct Sums {
        let refundedFen: Int64
        /// Turns the `Tally`'s revenue into what was paid less refunds. That figure has the whole
        /// amount of each paid order, and nothing of a cancelled one.
        let correctionFen: Int64
    }

    static let outdated: SQL = "is_refund_tallied = 0"

    private static let isBehind: SQL = "o.is_refund_tallied = 0 AND o.refunded_fen > 0"
    private static let cancelledStates: SQL = "'cancelling', 'cancelled'"
    private static let refunded: SQL =
        "CASE WHEN state IN (\(Tally.paidStates), \(cancelledStates)) THEN refunded_fen ELSE 0 END"
    private static let correction: SQL = """
        CASE WHEN state IN (\(Tally.paidStates)) THEN -refunded_fen
          WHEN state IN (\(cancelledStates)) THEN kept_shipping ELSE 0 END
        """
    /// What an order that is behind adds to the columns of its sale's totals.
    private static let changes: SQL =
        "\(refunded) - tallied_refund AS refunded, \(correction) - tallied_correction AS correction"
    private static let batch = 500

    let platform: Platform

    private static func orders(in db: any Connection) -> SQL {
        "market_orders o \(db.using("market_orders_refund_tally"))"
    }

    /// - Parameter rows: the ids of a sale's rows.
    static func sums(of rows: [Int64], in db: any Connection) throws -> Sums {
        let own: SQL = "sale_id IN (\(list: rows))"
        let row = try db.row(
            """
            SELECT SUM(refunded) AS refunded, SUM(correction) AS correction FROM (
              SELECT refunded, correction FROM market_sale_refunds WHERE \(own)
              UNION ALL SELECT \(changes) FROM \(orders(in: db))
              \(db.thenJoin) market_order_details d ON d.detail_order = o.id
              WHERE \(isBehind) AND \(own)
            ) parts
            """)
        return Sums(
            refundedFen: row?.integer("refunded") ?? 0,
            correctionFen: row?.integer("correction") ?? 0)
    }

    func register(in registry: inout Registry) {
        registry.loop("adding up refunds", every: .seconds(2), catchUp)
    }

    /// Counts some of the orders that are behind, and returns whether there may be more.
    func catchUp() async throws -> Bool {
        let ids = try await platform.database.readLatest { db in
            try db.rows(
                """
                SELECT o.id AS id FROM \(Self.orders(in: db))
                WHERE \(Self.isBehind) LIMIT \(Self.batch)
                """)
        }.map { $0.integer("id") }
        guard !ids.isEmpty else { return false }
        try await platform.database.write { try Self.count(ids, in: $0) }
        return ids.count == Self.batch
    }

    /// An order that another copy has counted meanwhile adds nothing.
    private static func count(_ ids: [Int64], in db: any Connection) throws {
        try Tally.lock(ids, in: db)
        let rows = try db.rows(
            """
            SELECT sale_id, \(changes) FROM market_orders
            JOIN market_order_details ON detail_order = id WHERE id IN (\(list: ids))
            """)
        try Tally.add(["refunded", "correction"], of: rows, to: "market_sale_refunds", in: db)
        try db.execute(
            """
            UPDATE market_orders SET is_refund_tallied = 1, tallied_refund = \(refunded),
              tallied_correction = \(correction) WHERE id IN (\(list: ids))
            """)
    }
}
