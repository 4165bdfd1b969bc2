import EdgeLedger

/// Views that give the cashier's records their own columns. They read `trades` as `TradeCodec` and
/// `Trade.leaveColumns` do.
enum CashierViews {
    static let all = [pricedOrders, orderRefunds, cases]

    /// The schema version whose view has the orders that were paid outside, and what staff have waived.
    private static let trueAmounts = 22

    private static let pricedOrders = StoreView("v1_priced_orders", schemas: [18, trueAmounts]) {
        dialect, _ in
        let terms = (0..<5).map { number($0, in: "t.transaction_id", dialect) }
        let by = dialect == .sqlite ? "/" : "DIV"
        // An account counts waived refunds as made, and knows nothing of a payment that bypasses it.
        let waived = """
            CASE WHEN t.refunded = 0 THEN 0 ELSE (SELECT \(dialect == .sqlite ? "sum(r.fen)" : "CAST(sum(r.fen) AS SIGNED)")
                FROM trades r WHERE r.order_id = t.order_id AND r.kind = 'repayment' AND r.state = 'closed') END
            """
        let refunded = "t.refunded - coalesce(\(waived), 0)"
        let key = "CASE WHEN t.state = 'closed' THEN t.order_id END"
        let state = """
            CASE WHEN o.state = 'refunded' THEN 'refunded' WHEN o.state = 'paid' THEN 'paid'
                WHEN t.state = 'closed' THEN 'unpaid'
                WHEN t.fen > 0 AND \(refunded) = t.fen THEN 'refunded'
                WHEN t.state = 'settled' THEN 'completed' ELSE 'paid' END
            """
        return """
            SELECT t.order_id, t.`reference`, \(StoreView.asciiText(state, dialect)) AS state,
                t.wallet AS payee, t.order_payment AS fee_wallet, \(terms[4]) AS fee_points,
                coalesce(o.paid_fen, t.fen) AS fen,
                \(terms[0]) AS listed, \(terms[1]) AS goods, \(terms[2]) AS shipping,
                \(terms[3]) AS discount, coalesce(o.refunded_fen, \(refunded)) AS refunded,
                t.settled AS released,
                t.settled \(by) 10000 * \(terms[4]) + t.settled % 10000 * \(terms[4]) \(by) 10000 AS fee,
                CASE WHEN t.state = 'closed' THEN 0 ELSE t.fen - t.refunded - t.settled END AS waiting,
                t.receipt AS paid_by, substr(t.reason, 1, 32) AS case_id, t.created_at,
                coalesce(o.paid_at, t.paid_at) AS paid_at, t.expires_at AS completed_at,
                coalesce(\(waived), 0) AS waived
            FROM trades t LEFT JOIN orders o
                ON o.order_id = \(StoreView.asciiText(key, dialect))
                AND o.state IN ('paid', 'refunded')
                AND NOT (length(o.payment) = 32 AND substr(o.payment, 1, 1) IN ('m', 'W')
                    AND \(isHex("substr(o.payment, 2)", dialect)))
            WHERE t.id >= 'a' AND t.id < 'b' AND t.kind = 'order'
            """
    }

    private static func isHex(_ text: String, _ dialect: Dialects) -> String {
        dialect == .sqlite ? "\(text) NOT GLOB '*[^0-9a-f]*'" : "unhex(\(text)) IS NOT NULL"
    }

    /// The numbers are those of `Repayment.Way`.
    private static let orderRefunds = StoreView("v1_order_refunds", schemas: [18, 22]) {
        dialect, _ in
        let way = number(0, in: "`reference`", dialect)
        let word = """
            CASE WHEN \(way) IN (1, 5) THEN 'wallet' WHEN \(way) IN (2, 7) THEN 'outside'
                WHEN \(way) = 4 THEN 'surplus' ELSE 'cashier' END
            """
        return """
            SELECT id, order_id,
                CASE WHEN state = 'succeeded' AND fen > 0 AND \(way) IN (2, 7) THEN 'recorded'
                    ELSE state END AS state,
                \(StoreView.asciiText(word, dialect)) AS way,
                fen, \(number(1, in: "`reference`", dialect)) AS restock, receipt, transaction_id,
                order_payment AS replaces, reason, actor, created_at, ended_at
            FROM trades WHERE id >= 'Y' AND id < 'Z' AND kind = 'repayment'
            """
    }

    private static let cases = StoreView("v1_cases", schemas: [18]) { _, _ in
        """
        SELECT id, provider, order_payment AS problem,
            CASE WHEN state = 'failed' THEN 'dismissed' ELSE state END AS state, fen,
            receipt AS trade, transaction_id, order_id AS orders, reason, actor, refunds AS note,
            created_at, ended_at
        FROM trades WHERE id >= 'C' AND id < 'D' AND kind = 'case' AND state <> 'pending'
        """
    }

    /// SQL for one of the numbers that a column lists with commas.
    private static func number(_ index: Int, in column: String, _ dialect: Dialects) -> String {
        guard dialect == .sqlite else {
            let item = "substring_index(substring_index(\(column), ',', \(index + 1)), ',', -1)"
            return "CAST(\(item) AS SIGNED)"
        }
        // A query's own conditions may be tested first, on rows of other kinds.
        let list = "'[' || \(column) || ']'"
        return "(CASE WHEN json_valid(\(list)) THEN json_extract(\(list), '$[\(index)]') END)"
    }
}
