/// SQL conditions that tell whether the team owes the money of a row that release 0.9.0 or an earlier
/// one has made.
///
/// It does if the wallets and the cashier show no trace of that money. Where a trace may have been
/// exported, or cannot be looked up, it does not, so that nothing is paid twice.
enum EarlierOwed {
    /// A funded rain has an escrow.
    static func ofRain(_ pool: String, at time: String?, _ dialect: Dialects) -> String {
        let escrow = "SELECT 1 FROM postings e WHERE e.wallet = \(name("escrow:", pool, dialect))"
        return none([escrow] + (time.map { [exported($0)] } ?? []))
    }

    /// The way 7 of a repayment only records it, and the way 4 is of another payment.
    static func ofRefund(_ dialect: Dialects) -> String {
        let cashier = """
            SELECT 1 FROM trades e WHERE e.order_id = r.order_id AND (
                (e.kind = 'refund' AND coalesce(e.order_payment, '') IN ('', eo.payment))
                OR (e.kind = 'repayment' AND substr(e.`reference`, 1, 1) NOT IN ('4', '7')))
            """
        // One query for each column, because MySQL would mix their collations.
        let purchases = ["eo.user_text", "eo.`user`"].map {
            "SELECT 1 FROM postings e WHERE e.wallet = \(name("user:", $0, dialect)) "
                + "AND e.memo = r.order_id AND e.kind IN ('order', 'refund')"
        }
        // An order does not say in which region its buyer's wallet is.
        let regions = "SELECT 1 FROM postings e WHERE e.wallet > 'user@' AND e.wallet < 'userA'"
        return """
            EXISTS (SELECT 1 FROM orders eo WHERE eo.order_id = r.order_id
                AND NOT \(isTrade("eo.payment"))
                AND \(none([cashier, regions, exported("r.at")] + purchases)))
            """
    }

    /// A receipt that is `unapplied` has left its money to the team.
    static let ofPayment =
        "NOT \(isTrade("p.payment")) AND "
        + none([
            "SELECT 1 FROM trades e WHERE e.order_id = p.order_id AND e.kind = 'receipt' AND "
                + "(e.state = 'pending' OR (e.state <> 'unapplied' AND e.order_payment = p.payment))"
        ])

    /// The cashier pays a priced order under the id of a receipt or a charge.
    private static func isTrade(_ payment: String) -> String {
        "(length(\(payment)) = 32 AND substr(\(payment), 1, 1) IN ('m', 'W'))"
    }

    private static func exported(_ time: String) -> String {
        "SELECT 1 FROM ledger_period e WHERE e.id = 1 AND e.horizon > \(time)"
    }

    private static func none(_ queries: [String]) -> String {
        queries.map { "NOT EXISTS (\($0))" }.joined(separator: " AND ")
    }

    private static func name(_ prefix: String, _ id: String, _ dialect: Dialects) -> String {
        dialect == .mysql ? "concat('\(prefix)', \(id))" : "'\(prefix)' || \(id)"
    }
}
