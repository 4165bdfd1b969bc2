import EdgeMemory
import EdgeTypes
import Wallets

/// `ORDER.REFUND`, which shares its request ids with `REFUND.CREATE`.
///
/// The order's shard makes such a refund by itself. Only a fee's share in an earlier or an archived
/// order needs a repayment that the cashier carries out.
extension Clerk {
    /// Nil if the order's shard is to get the request as it came.
    ///
    /// - Throws: `Rejection` for money that is in escrow, or that the cashier has taken.
    func refund(plain id: OrderID, _ request: RefundRequest, payment: Text64?) throws -> Outcome? {
        if let payment, try order(id.text)?.payment != payment.description { return nil }
        switch try tryRefund(of: id, request, isListed: false) {
        case .made: return .refunded
        case .insufficient: return .insufficient
        case .left(let priced): return try priced.flatMap { try refund(plain: $0, request) }
        }
    }

    private func refund(plain priced: PricedOrder, _ request: RefundRequest) throws -> Outcome? {
        let (order, fen) = (priced.order, request.fen ?? 0)
        let standing = try priced.account != nil || fen > 0 ? standing(of: priced) : nil
        if standing?.isTaken(fromRefundOf: fen) == true {
            throw Rejection(
                .badArgument,
                "ORDER.REFUND only records, and the buyer of \(order.name) gets no money; "
                    + "use REFUND.CREATE (`downpour refund create`)")
        }
        // The order lacks the id of a repayment that is pending, or recorded under its own id.
        guard order.namedRefund == nil, Cashier.amounts.contains(fen), request.restock >= 0,
            try reading({ try sharesFee(standing) || load(request.id) != nil })
        else { return nil }
        let made: (repayment: Repayment, isNew: Bool)
        do { made = try refund(order: order.id.text, request, standing) } catch let rejection
            as Rejection where [.insufficient, .frozen].contains(rejection.code)
        {
            return .insufficient
        }
        guard !made.repayment.isOpen else {
            var state = "refund \(made.repayment.id) is pending"
            if case .other(let cause)? = made.repayment.waiting { state += ": \(cause)" }
            throw Rejection(.unknown, state + "; retry with the same request id")
        }
        guard made.repayment.state == .succeeded else {
            throw Rejection(.badArgument, made.repayment.reason)
        }
        return made.isNew ? .refunded : .repeat
    }

    private func sharesFee(_ standing: OrderStanding?) throws -> Bool {
        guard let standing, case .purchase(let payee) = standing.source else { return false }
        return try once { try purchaseFee(of: standing.order, payee: payee)?.fen ?? 0 > 0 }
    }
}

extension OrderStanding {
    /// True if to record this refund would leave the buyer without money that the books still have.
    fileprivate func isTaken(fromRefundOf fen: Fen) -> Bool {
        funded.map { fen > 0 || $0.refundableFen > 0 } ?? (fen > 0 && (receipt != nil || isPaying))
    }
}
