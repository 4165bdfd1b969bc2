import EdgeMachine
import EdgeTypes
import Wallets

/// A provider's own refund of a cart: the clearing wallet pays it, and the orders pay that wallet back.
extension Clerk {
    /// Opens the case of a refund that its receipt counts, and goes on with it.
    func clear(_ refund: Outgoing, of receipt: PaymentReceipt, _ decision: CaseDecision?) throws
        -> FactVerdict
    {
        precondition(receipt.counts(refund: refund.id), "the refund may exceed its payment")
        var new = ClearingCase(
            id: Repayment.counterpart(of: refund.id, .case), provider: receipt.provider,
            fen: refund.fen)
        (new.receipt, new.orders) = (receipt.id, receipt.boughtOrders)
        (new.number, new.timeMs) = (refund.transaction, refund.paidMs)
        new.reason = "the provider has refunded a payment for several orders"
        let known = try add(new)
        guard known.isOpen else { return .known(refund.id) }
        var after = try advance(clearing: known)
        // The operator has decided an earlier case about this refund, and may have named its order.
        if let decision, after.isOpen {
            after = try ifPossible { try assign(after, decision) } ?? after
        }
        return after.isAssigned ? .booked(refund.id) : .unassigned(after.id)
    }

    @discardableResult
    func advance(clearing known: ClearingCase) throws -> ClearingCase {
        try once {
            guard !known.isAssigned else { return try payBack(known) }
            let receipt = try enter(known)
            let left = try known.orders.compactMap(account).filter { $0.refundableFen > 0 }
            let parts =
                known.round == 0 ? Self.evidentParts(of: known.fen, among: left, receipt) : []
            let saved = try change(known) {
                guard $0.isOpen, !$0.isAssigned, $0.round == 0 else { return }
                guard parts.isEmpty else { return $0.assign(parts, rest: "") }
                $0.state = .open
                $0.reason = "the provider has refunded a part of a payment for several orders"
            }
            return try payBack(saved)
        }
    }

    /// Holds the orders, and has the clearing wallet pay the refund. It precedes every assignment.
    @discardableResult
    private func enter(_ known: ClearingCase) throws -> PaymentReceipt {
        try once {
            try hold(known.orders, for: known.id, fen: known.openFen)
            let receipt = try find(PaymentReceipt.self, known.receipt)
            var refund = Outgoing(
                refund: known.refundID, of: receipt, fen: known.fen, from: Trade.clearingWallet)
            refund.setReported(as: known.number, atMs: known.timeMs)
            try send(add(refund))
            return receipt
        }
    }

    /// Empty unless there is only one way to divide the refund.
    private static func evidentParts(
        of fen: Fen, among left: [OrderAccount], _ receipt: PaymentReceipt
    ) -> [ClearingCase.Part] {
        let leftFen = left.reduce(0) { $0 + $1.refundableFen }
        // It may also be for a share that has bought nothing, or that was returned in another way.
        guard receipt.restFen + fen <= leftFen else { return [] }
        guard fen == leftFen || (left.count == 1 && fen < leftFen) else { return [] }
        return left.map { .init(order: $0.order, fen: min(fen, $0.refundableFen)) }
    }

    /// The first decision counts. To dismiss the case writes its money off.
    @discardableResult
    func assign(_ known: ClearingCase, _ decision: CaseDecision) throws -> ClearingCase {
        guard !known.isAssigned else { return try payBack(known) }
        try enter(known)
        var next = known
        if decision.isBooking {
            let parts = try decision.parts(
                of: known.openFen, among: known.orders.compactMap(account))
            next.assign(parts, rest: decision.payer ?? "")
            try require(next.payerFen, in: next.payer)
        } else {
            next.assign([], rest: Trade.writeOffWallet)
        }
        (next.actor, next.note) = (decision.actor, decision.note)
        guard let saved = try put(next, over: known) else {
            throw Rejection(.tryAgain, "case \(known.id) has just changed; try again")
        }
        return try ifPossible { try payBack(saved) } ?? saved
    }

    /// Moves the money of an assignment, and ends its round once all of its parts have ended.
    private func payBack(_ known: ClearingCase) throws -> ClearingCase {
        guard known.isOpen, known.isAssigned else { return known }
        var plan = Repayment.Plan(.cleared)
        (plan.receipt, plan.destination) = (known.receipt, Trade.clearingWallet)
        let repayments: [Repayment] = try known.parts.map { part in
            try once {
                let id = cashier.id(.repayment, of: part.order, known.id, "\(known.round)")
                var new = Repayment(
                    id: id, order: part.order, fen: part.fen, plan: plan, actor: Trade.providerActor
                )
                (new.transaction, new.paidMs) = (known.number, known.timeMs)
                return try repay(add(new))
            }
        }
        var paidFen = repayments.filter { $0.state == .succeeded }.reduce(0) { $0 + $1.fen }
        if known.payerFen > 0 {
            let id = cashier.id(.charge, [known.id, "\(known.round)"], payer: known.payer)
            var charge = OrderCharge(id: id, fen: known.payerFen, state: .succeeded)
            (charge.order, charge.payer, charge.payee) = (
                known.orders[0], known.payer, Trade.clearingWallet
            )
            (charge.reportedRefund, charge.actor) = (known.number, known.actor)
            paidFen += try add(charge).fen
        }
        guard !repayments.contains(where: \.isOpen) else { return known }
        // After a loss, the parts may be those of a decision that the case has forgotten.
        paidFen = min(paidFen, known.openFen)
        if paidFen == known.openFen { try endHolds(known.orders, for: known.id) }
        return try change(known) {
            guard $0.isOpen, $0.isAssigned, ($0.round, $0.openFen) == (known.round, known.openFen)
            else { return }
            $0.finishRound(paidFen: paidFen)
        }
    }
}
