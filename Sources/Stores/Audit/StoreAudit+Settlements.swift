import EdgeLedger
import EdgeReconciler
import EdgeStores

extension AuditPass {
    /// Checks `settled_fen` and `outcome` of each payment that bought nothing against the rows of
    /// `refunds` that name it. Those rows are compared with the journal one by one.
    func compareSettlements() throws {
        var orders: Set<String> = []
        let beginning: Beginning = isScoped ? .journals : .everything
        try read(.payments, "order_id, outcome, settled_fen", from: beginning) {
            guard ["refund_due", "refunded"].contains($0.text(2)) || $0.integer(3) != 0 else {
                return
            }
            orders.insert($0.text(1))
        }
        try read(.refunds, "order_id, payment", from: isScoped ? .journals : nil) {
            if !$0.isNull(2) { orders.insert($0.text(1)) }
        }
        // `hex` compares bytes: MySQL ignores trailing spaces otherwise.
        try engine.read(
            """
            SELECT p.order_id, p.payment, p.fen, p.outcome, p.settled_fen,
                coalesce(sum(r.fen), 0), count(r.id)
            FROM payments p
            LEFT JOIN refunds r ON r.order_id = p.order_id AND hex(r.payment) = hex(p.payment)
            """, where: "p.order_id", in: orders.sorted().map(SQLValue.text),
            tail: """
                AND (p.outcome IN ('refund_due', 'refunded') OR p.settled_fen <> 0)
                GROUP BY p.order_id, p.id, p.payment, p.fen, p.outcome, p.settled_fen
                """
        ) { row in
            let (paidFen, storedFen, refundedFen) = (row.integer(2), row.integer(4), row.integer(5))
            let isSettled = row.integer(6) > 0 && refundedFen == paidFen
            let outcome: PaymentRow.Outcome = isSettled ? .refunded : .refundDue
            let payment = "payment \(row.text(1).debugDescription) of order \(row.text(0))"
            if refundedFen > paidFen {
                report.add(
                    .paymentDiffers, payment, "refunds", expected: "at most \(paidFen) fen",
                    found: "\(refundedFen) fen")
            } else if storedFen != refundedFen {
                report.add(
                    .paymentDiffers, payment, "settled_fen", expected: "\(refundedFen)",
                    found: "\(storedFen)")
            } else if row.text(3) != outcome.rawValue {
                report.add(
                    .paymentDiffers, payment, "outcome", expected: outcome.rawValue,
                    found: row.text(3))
            }
        }
    }
}
