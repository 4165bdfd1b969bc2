import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeTypes
import Pools

/// Bugs in payments, cancellations and refunds.
extension FaultyPools {
    /// Carries out a wrong decision. Returns nil where the bug does not apply to the request.
    func decideOrder(
        _ request: Request, _ payload: Payload?, _ local: Int, _ pools: inout PoolMachine,
        _ log: inout ShardLog, into effects: inout EffectBuffer
    ) -> Outcome? {
        let nowMs = log.shards[local].following(log.now.wallMs).timeMs
        let isPaid = pools.books[local].state(of: request.order) == .paid
        if request.operation == .orderCancel {
            switch (mutant, pools.books[local].decideCancel(order: request.order, nowMs: nowMs)) {
            case (.cancelNotJournaled, .cancel), (.withdrawnSold, .withdraw): return .cancelled
            case (.cancelsPaid, .answer) where isPaid: return .cancelled
            default: return nil
            }
        }
        guard request.operation == .orderPay, case .text(let payment) = payload else { return nil }
        let right = pools.books[local].decidePay(
            order: request.order, payment: payment, amountFen: request.amountFen, nowMs: nowMs,
            treasuryIsDry: false)
        switch (mutant, right) {
        case (.paymentForgotten, .answer(.repeat)), (.refundDueDropped, .refuse): return .refund
        case (.secondPaymentPaid, .refuse) where isPaid: return .paid
        case (.latePaymentNotJournaled, .pay(let paid)) where paid.late: return .late
        case (.latePaymentRefused, .pay(let paid)) where paid.late:
            let entry = PaymentRefused(
                order: paid.order, payment: payment, amountFen: paid.amountFen)
            pools.apply(.paymentRefused(entry), local, &log, into: &effects)
            return .refund
        default: return nil
        }
    }

    /// Changes a request before the order's book sees it.
    func distortOrder(
        _ request: inout Request, _ payload: inout Payload?, _ book: borrowing StockBook,
        sequence: UInt64
    ) {
        switch (mutant, request.operation, payload) {
        case (.mismatchPaid, .orderPay, _): request.amountFen = -1
        case (.restocksLess, .orderRefund, .text) where request.amountFen > 0:
            request.quantity = max(0, request.quantity - 1)
        case (.refundTwice, .orderRefund, .text(let id)):
            let other = Text64("again-\(sequence)")
            let (order, fen, units) = (request.order, request.amountFen, request.quantity)
            let first = book.decideRefund(order: order, request: id, amountFen: fen, restock: units)
            let again = book.decideRefund(
                order: order, request: other, amountFen: fen, restock: units)
            if first == .answer(.repeat), case .refund = again { payload = .text(other) }
        case (.recalledLosesPayment, _, .recalled(let id, var stored)) where stored.known == .bought:
            stored.known = .new
            payload = .recalled(id, stored)
        case (.recalledStale, _, .recalled(let id, var stored)),
            (.evictionForgets, _, .recalled(let id, var stored))
        where !book.tracksChange(of: request.order):
            stored.asOf = .max
            payload = .recalled(id, stored)
        default: break
        }
    }

    /// A query about an archived order that no longer waits for an evicted change to be stored.
    func withoutEvictedChanges(_ body: Value, _ book: borrowing StockBook) -> Value {
        guard var query = ArchivedOrders(body), !book.tracksChange(of: query.order) else {
            return body
        }
        query.last = EntryID.of(shard: book.shard, sequence: 1)
        return query.value
    }
}

extension StockBook {
    /// True if the book still knows when an archived order last changed.
    fileprivate func tracksChange(of order: OrderID) -> Bool {
        touchedAt(order: order) != touchedAt(order: OrderID(rawValue: .max))
    }
}
