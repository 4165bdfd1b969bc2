import EdgeReconciler
import EdgeTypes

/// The rows in `payments` of one order's payments that bought nothing.
package struct DuePayments {
    private let engine: any SQLEngine
    private let order: SQLValue

    package init(_ engine: any SQLEngine, _ order: OrderID) {
        self.engine = engine
        self.order = .text(OrderIDText.text(order))
    }

    /// The payments whose refund is still due, oldest first.
    package func open() throws -> [DuePayment] {
        try rows("AND fen > settled_fen ORDER BY id LIMIT \(DuePayment.listed)", []).map(\.due)
    }

    /// - Returns: nil if the order has no such payment, or if that payment bought it.
    package func find(_ payment: Text64) throws -> DuePayment? { try rows(of: payment).last?.due }

    /// Records what is still due after a refund. Must run in the transaction that adds the refund.
    func settle(_ due: DuePayment) throws {
        let outcome: PaymentRow.Outcome = due.dueFen == 0 ? .refunded : .refundDue
        // By primary key, so that MySQL locks no gap in which another shard inserts. A row that
        // was deleted must not stall the shard; the audit reports it.
        for row in try rows(of: due.payment) {
            try engine.queue(
                "UPDATE payments SET settled_fen = fen - ?, outcome = ? WHERE id = ?",
                [.integer(due.dueFen), .text(outcome.rawValue), .integer(row.id)])
        }
    }

    private typealias Row = (id: Int64, due: DuePayment)

    /// Compared again here, since MySQL ignores trailing spaces.
    private func rows(of payment: Text64) throws -> [Row] {
        try rows("AND payment = ? ORDER BY id", [.text(payment.description)])
            .filter { $0.due.payment == payment }
    }

    private func rows(_ rest: String, _ values: [SQLValue]) throws -> [Row] {
        var found: [Row] = []
        try engine.read(
            """
            SELECT id, payment, fen - settled_fen FROM payments
            WHERE order_id = ? AND outcome IN ('refund_due', 'refunded') \(rest)
            """, [order] + values
        ) { row in
            guard let payment = row.text64(1) else {
                throw StoreError.badRow("payment \(row.integer(0))")
            }
            found.append((row.integer(0), DuePayment(payment: payment, dueFen: row.integer(2))))
        }
        return found
    }
}
