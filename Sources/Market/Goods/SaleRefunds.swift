import NIOCore

/// Adds up what a sale's buyers have got back.
///
/// No index leads to refunded orders, so it reads all orders of the sale. A large sale's sums are
/// reused for a time that grows with its size: however often its seller looks, a copy reads about
/// 1,000 of its orders a second.
struct SaleRefunds: Sendable {
    struct Sums {
        let fen: Int64
        /// Turns the `Tally`'s revenue into what was paid less refunds. That figure has the whole
        /// amount of each paid order, and nothing of a cancelled one.
        let correctionFen: Int64
    }

    /// The sums of a sale with fewer orders are always current.
    private static let fewOrders: Int64 = 100

    private let known = MemoryCache(maxBytes: 1 << 20)

    /// - Parameter rows: the ids of the sale's rows.
    func sums(of rows: [Int64], sku: String, in db: any Connection) throws -> Sums {
        if let (fen, correctionFen) = known.value(for: sku)?.peekMultipleIntegers(
            as: (Int64, Int64).self)
        {
            return Sums(fen: fen, correctionFen: correctionFen)
        }
        // An order that was paid with a hold has its latest refund only in its dispute.
        let row = try db.row(
            """
            SELECT COUNT(*) AS orders,
              SUM(CASE WHEN o.state IN (\(Tally.paidStates)) THEN refunded_fen + CASE
                WHEN paid_by IS NULL AND dispute_state = 'refunded' THEN COALESCE(refund, 0)
                ELSE 0 END END) AS of_paid,
              SUM(CASE WHEN o.state IN ('cancelling', 'cancelled') THEN refunded_fen END) AS of_ended,
              SUM(CASE WHEN o.state IN ('cancelling', 'cancelled') THEN kept_shipping END) AS kept
            FROM market_order_details d \(db.using("market_order_details_list"))
            \(db.thenJoin) market_orders o ON o.id = d.detail_order
            LEFT JOIN market_disputes ON dispute_order = o.id
            WHERE d.sale_id IN (\(list: rows))
            """)
        func sum(_ column: String) -> Int64 { row?.integer(column) ?? 0 }
        let sums = Sums(
            fen: sum("of_paid") + sum("of_ended"), correctionFen: sum("kept") - sum("of_paid"))
        if sum("orders") >= Self.fewOrders {
            var bytes = ByteBuffer()
            bytes.writeMultipleIntegers(sums.fen, sums.correctionFen)
            known.set(bytes, for: sku, lifetime: .milliseconds(max(sum("orders"), 2_000)))
        }
        return sums
    }
}
