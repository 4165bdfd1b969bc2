import EdgeMachine
import EdgeTypes
import Wallets

/// A priced order's refund that the provider has rejected. Its money waits in escrow, and its case
/// holds the order until the buyer has that money in another way.
extension Clerk {
    private func caseID(ofRejected repayment: String) -> String {
        cashier.id(.case, ["rejected", repayment])
    }

    /// Returns the id of the case, if that is open.
    func openRejectedCase(of repayment: Repayment, _ refund: Outgoing) throws -> String? {
        precondition(refund.state == .failed, "the provider may still send the money")
        guard cashier.holdsCases else { return nil }
        var new = CashierCase(
            .rejected, id: caseID(ofRejected: repayment.id), provider: refund.provider,
            fen: repayment.fen,
            reason: "the provider has rejected the refund: \(refund.reason)")
        (new.about, new.orders, new.transaction) = (repayment.id, [repayment.order], refund.payment)
        return try add(new).isOpen ? new.id : nil
    }

    /// Closes the case if the buyer is no longer owed its money, and otherwise returns true.
    ///
    /// A later refund of the same amount counts as another attempt, so that the buyer is paid once.
    /// If that is rejected too, its case replaces this one.
    @discardableResult
    func review(rejected known: CashierCase) throws -> Bool {
        try once {
            guard let account = try account(of: known.orders[0]) else { return true }
            let refunds = try account.refunds.compactMap { try load(Repayment.self, $0.id) }
            let returnedFen = refunds.filter { $0.state == .succeeded }.reduce(0) { $0 + $1.fen }
            let isEmpty = returnedFen >= account.fen
            let isReplaced = try refunds.attempts(after: known).contains {
                try $0.state == .succeeded
                    || ($0.state == .failed && load(caseID(ofRejected: $0.id)) != nil)
            }
            if isEmpty || isReplaced { try close(known) }
            return !isEmpty && !isReplaced
        }
    }

    /// Makes a new repayment that needs no provider. To dismiss the case leaves the money with the order.
    func settle(rejected known: CashierCase, _ decision: CaseDecision) throws {
        guard try review(rejected: known) else { return }
        // Decisions and a back end's next attempt take the failed refund's id as their request id,
        // so only one of them pays.
        let order = known.orders[0]
        var (id, earlier) = (known.about, Repayment?.none)
        repeat {
            id = cashier.id(.repayment, of: order, id)
            earlier = try load(Repayment.self, id)
        } while earlier?.state == .failed || (earlier?.replaces == "" && earlier?.fen != known.fen)
        guard decision.isBooking || earlier != nil else { return try dismiss(known, decision) }
        let repayment: Repayment =
            try earlier
            ?? once {
                let new = try replacement(id, for: known, decision)
                let saved = try change(CashierCase.self, known.id) {
                    if $0.isOpen { ($0.actor, $0.note) = (decision.actor, decision.note) }
                }
                guard saved.isOpen else {
                    throw Rejection(.tryAgain, "case \(known.id) has just ended; try again")
                }
                return try add(new)
            }
        guard try repay(repayment).state != .failed, !repayment.replaces.isEmpty else {
            throw Rejection(.tryAgain, "another refund of order \(order) came first; try again")
        }
        try review(rejected: known)
    }

    /// A booking writes its note before it pays, so the case decides which of the two came first.
    private func dismiss(_ known: CashierCase, _ decision: CaseDecision) throws {
        let saved = try change(known) {
            guard $0.isOpen, $0.note.isEmpty else { return }
            ($0.state, $0.actor, $0.note) = (.failed, decision.actor, decision.note)
        }
        guard !saved.isOpen else {
            throw Rejection(
                .mismatch, "case \(known.id) is being booked; book it again to finish that")
        }
        guard let account = try account(of: known.orders[0]) else { return }
        try change(account) {
            $0.endHold(for: known.id)
            // The payee had returned this money, and its shop does not complete an order twice.
            if $0.isCompleted { $0.complete(nowMs: cashier.nowMs) }
        }
    }

    private func replacement(_ id: String, for known: CashierCase, _ decision: CaseDecision) throws
        -> Repayment
    {
        let standing = try standing(of: quote(known.orders[0]))
        let (order, refunds) = (standing.order, standing.refunds.compactMap { Repayment($0) })
        let destination = try decision.destination(for: order)
        guard let failed = refunds.first(where: { $0.id == known.about }), failed.state == .failed,
            refunds.attempts(after: known).allSatisfy({ $0.state == .failed }),
            standing.refundableFen >= known.fen || standing.refundingFen == 0
        else {
            throw Rejection(
                .tryAgain, "a refund of \(order.name) is pending; try again once it has ended")
        }
        // The payment has less left than its orders if a provider's refund was written off.
        let fen = min(known.fen, standing.refundableFen, standing.receipt?.restFen ?? 0)
        guard fen > 0 else {
            throw Rejection(.badArgument, "the buyer has the whole payment back; dismiss the case")
        }
        let request = RefundRequest(
            id: id, fen: fen, restock: min(failed.plan.restock, order.quantity - order.restocked),
            payer: decision.payer ?? "", actor: decision.actor)
        var plan = try plan(request, standing)
        (plan.way, plan.destination) = (decision.wallet == nil ? .booked : .wallet, destination)
        var new = Repayment(
            id: id, order: failed.order, fen: fen, plan: plan, actor: decision.actor)
        (new.replaces, new.transaction) = (failed.id, decision.transaction ?? "")
        return new
    }
}

extension [Repayment] {
    /// Those of an order's repayments that try again to pay what a case owes.
    fileprivate func attempts(after known: CashierCase) -> [Repayment] {
        guard let failed = first(where: { $0.id == known.about }), !failed.isOpen else { return [] }
        return drop { $0.id != failed.id }.dropFirst().filter {
            guard $0.replaces.isEmpty else { return $0.replaces == failed.id }
            // One that was under way before the rejection is a refund of its own.
            return $0.fen == known.fen && $0.createdMs >= failed.stored.endedMs
        }
    }
}

extension CaseDecision {
    /// The wallet that gets what the provider would not return to an order's buyer.
    func destination(for order: PoolOrder) throws -> String {
        let buyer = "user:" + order.user
        switch (wallet, transaction) {
        case (nil, let record?) where !record.isEmpty: return Trade.byHandWallet
        case (let name?, nil) where WalletName(name)?.at(nil) == WalletName(buyer): return name
        default:
            throw Rejection(
                .badArgument,
                "give either the buyer's WALLET, \(buyer), or the TRANSACTION that you have paid by hand"
            )
        }
    }
}
