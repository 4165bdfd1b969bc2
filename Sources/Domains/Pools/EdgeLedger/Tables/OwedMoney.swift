/// The tables that say whether the team owes some money, and SQL conditions that read them.
///
/// `owed` is 0 where Downpour moves the money itself. `EarlierOwed` judges what has no row.
public enum OwedMoney {
    /// A row is written with its rain's first row, so no claim precedes it.
    public static let rains = StoreTable(
        "owed_rains", schema: 22, [.required("pool", .id), .required("owed", .flag)])

    /// `id` is that of a row of `refunds`, or of a payment that bought nothing.
    public static let refunds = StoreTable(
        "owed_refunds", schema: 22, keyColumns: 2,
        [.required("order_id", .id), .required("id"), .required("owed", .flag)])

    /// - Parameters:
    ///   - pool: SQL for the rain's name.
    ///   - time: SQL for the time of the win; nil for a new one.
    public static func ofRain(_ pool: String, at time: String?, _ dialect: Dialects) -> String {
        "coalesce((SELECT w.owed FROM owed_rains w WHERE w.pool = \(pool)), "
            + "\(EarlierOwed.ofRain(pool, at: time, dialect))) = 1"
    }

    /// For the row `r` of `refunds`.
    public static func ofRefund(_ dialect: Dialects) -> String {
        "r.payment IS NULL AND " + stated("r", or: EarlierOwed.ofRefund(dialect))
    }

    /// For the row `p` of `payments`.
    public static let ofPayment =
        "p.outcome IN ('refund_due', 'refunded') AND " + stated("p", or: EarlierOwed.ofPayment)

    private static func stated(_ row: String, or earlier: String) -> String {
        "coalesce((SELECT w.owed FROM owed_refunds w WHERE w.order_id = \(row).order_id "
            + "AND w.id = \(row).id), \(earlier)) = 1"
    }

    /// The column `owed_fen` of a view.
    static func column(_ fen: String, if condition: String) -> String {
        "CASE WHEN \(condition) THEN \(fen) ELSE 0 END AS owed_fen"
    }
}
