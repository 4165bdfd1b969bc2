/// The parts of views that correct the rows of priced orders without `OrderID.hasOwnBooks`.
///
/// Those rows have the SKU's price, and refunds that are scaled to it. The order's account and its
/// refunds in `trades` have what was paid and given back.
enum ScaledAmounts {
    /// The schema version whose views correct them.
    static let schema = 21

    /// A query of `orders o`, in whose `columns` the amounts are `paidFen` and `refundedFen`.
    static func orders(_ columns: String) -> String {
        "SELECT \(columns) FROM orders o \(join("o", "t.kind = 'order' AND t.paid_at IS NOT NULL"))"
    }

    static let paidFen = "coalesce(t.fen, o.paid_fen)"

    /// The account also counts refunds that are pending or waived. If the order lacks one of those,
    /// its own amount is scaled back.
    static func refundedFen(_ dialect: Dialects) -> String {
        """
        CASE WHEN t.fen IS NULL THEN o.refunded_fen
            WHEN o.paid_fen = 0 OR (o.refunded_fen + 1.0) * t.fen > t.refunded * 1.0 * o.paid_fen
                THEN t.refunded
            ELSE (o.refunded_fen * t.fen + o.paid_fen - 1) \(dialect == .sqlite ? "/" : "DIV") o.paid_fen
        END
        """
    }

    /// The cashier pays a priced order under the id of a receipt or a charge.
    static func payments(isOwed: String?) -> String {
        """
        SELECT p.order_id, p.payment, coalesce(t.fen, p.fen) AS fen, p.outcome, p.at,
            CASE WHEN p.outcome = 'refunded' THEN coalesce(t.fen, p.settled_fen)
                ELSE p.settled_fen END AS settled_fen\(owed("p", if: isOwed))
        FROM payments p \(join("p", "t.kind = 'order'"))
            AND length(p.payment) = 32 AND substr(p.payment, 1, 1) IN ('m', 'W')
        """
    }

    /// The ways 5 to 7 of a repayment are those of plain orders.
    static func refunds(isOwed: String?) -> String {
        """
        SELECT r.order_id, r.request, coalesce(t.fen, r.fen) AS fen, r.restocked, r.at, r.payment\(owed("r", if: isOwed))
        FROM refunds r \(join("r", "t.id = r.request"))
            AND (t.kind = 'charge' OR (t.kind = 'repayment' AND t.state IN ('pending', 'succeeded')
                AND substr(t.`reference`, 1, 1) NOT IN ('5', '6', '7')))
        """
    }

    /// - Parameter condition: nil for a view without `owed_fen`.
    private static func owed(_ row: String, if condition: String?) -> String {
        condition.map { ", " + OwedMoney.column("coalesce(t.fen, \(row).fen)", if: $0) } ?? ""
    }

    /// The sixth digit of an id has `OrderID.ownBooksBit`. A null key spares the lookup.
    private static func join(_ row: String, _ condition: String) -> String {
        "LEFT JOIN trades t ON t.order_id = CASE WHEN substr(\(row).order_id, 6, 1) < 'g' "
            + "THEN \(row).order_id END AND \(condition)"
    }
}
