import EdgeMachine
import EdgeMemory
import EdgeTypes
import Wallets

/// Checks, decides and closes cases, and keeps their holds on orders.
extension Clerk {
    /// Closes an open case if its cause is gone.
    func recheck(_ known: CashierCase) throws {
        switch known.problem {
        case .unassigned: try advance(clearing: decode(ClearingCase.self, known.trade))
        case .rejected where known.followsTrade: try repay(find(Repayment.self, known.about))
        case .rejected:
            if try review(rejected: known) {
                try hold(rejected: find(Repayment.self, known.about), for: known.id)
            }
        case .account: if try hasRecovered(known) { try close(known) }
        case .payee:
            // A further payout of that payee opens it again.
            let payout = try find(Outgoing.self, known.about)
            if !payout.isOpen || !payout.parameters.isEmpty { try close(known) }
        case .unknownPayment, .noWallet, .maybeRecorded, .conflict:
            if let fact = known.fact { try book(fact) }
        case .maybeTwice: try review(doubt: known)
        case .lost: try advance(lost: decode(LossCase.self, known.trade))
        case .suspense, .noReply, .waiting, .overdue, .bill, .paused: break
        }
    }

    /// `PAYMENT.DECIDE`.
    func decide(_ id: String, _ decision: CaseDecision) throws -> CashierCase {
        guard let known = try load(CashierCase.self, id) else {
            throw Rejection(.noOrder, "there is no case \(id)")
        }
        guard known.isOpen else { return try confirm(decision, on: known) }
        if try isBeingCarriedOut(decision, for: known) { return known }
        try decision.check(for: known)
        try once { try carryOut(decision, on: known) }
        let found = try find(CashierCase.self, id)
        // A refund that is rejected again, or has to wait, opens its case anew.
        let after = try found.isOpen && found.followsTrade ? found : confirm(decision, on: found)
        // These stay open until the nodes have carried the decision out.
        let isSlow =
            [.paused, .unassigned, .rejected].contains(known.problem)
            || (known.problem.followsTrade && decision.isBooking)
        guard after.isOpen, !isSlow else {
            return after
        }
        throw Rejection(.mismatch, "case \(id) is still open: \(after.reason)")
    }

    /// True if the case is open again only because the refund that this decision asks for has to wait.
    private func isBeingCarriedOut(_ decision: CaseDecision, for known: CashierCase) throws -> Bool
    {
        guard known.problem.followsTrade,
            let refund = try load(known.about).flatMap({ Repayment($0) })
        else { return false }
        return refund.decidedMs != 0 && !refund.isOwed && refund.actor == decision.actor
            && decision.orders.isEmpty && decision.payer == nil && decision.isCarriedOut(by: refund)
    }

    /// Tells a person whose decision about held money has come second that it was not carried out.
    private func confirm(_ decision: CaseDecision, on known: CashierCase) throws -> CashierCase {
        if [.unassigned, .rejected, .lost].contains(known.problem),
            (known.actor, known.note) != (decision.actor, decision.note)
        {
            let how = known.note.isEmpty ? "by the nodes" : "by \(known.actor): \(known.note)"
            throw Rejection(.mismatch, "case \(known.id) was settled already (\(how))")
        }
        guard try agrees(decision, withRefundOf: known), try agrees(decision, withPartsOf: known)
        else {
            throw Rejection(.mismatch, "case \(known.id) was settled already, in another way")
        }
        return known
    }

    /// False if the case is about a cart's refund that was divided in another way.
    private func agrees(_ decision: CaseDecision, withPartsOf known: CashierCase) throws -> Bool {
        guard known.problem == .unassigned else { return true }
        let clearing = try decode(ClearingCase.self, known.trade)
        guard clearing.isAssigned else { return true }
        return try decision.isCarriedOut(by: clearing, among: clearing.orders.compactMap(account))
    }

    /// False if the case is about a rejected refund whose money has gone another way. Two decisions
    /// can have the same note, and a case loses its note if its refund has to wait.
    private func agrees(_ decision: CaseDecision, withRefundOf known: CashierCase) throws -> Bool {
        guard known.problem == .rejected || known.followsTrade else { return true }
        if known.isDismissed { return decision.choice == .dismiss }
        guard let trade = try load(known.about) else { return true }
        guard let refund = Repayment(trade) else {
            return known.followsTrade || decision.transaction == trade.transaction
        }
        if refund.plan.way == .surplus {
            return !decision.isBooking || refund.transaction == decision.transaction ?? known.id
        }
        if known.followsTrade { return refund.rejections == 0 || decision.isCarriedOut(by: refund) }
        guard refund.state == .failed else { return decision.isCarriedOut(by: refund) }
        return try isCarriedOut(decision, after: refund)
    }

    private func carryOut(_ decision: CaseDecision, on known: CashierCase) throws {
        switch known.problem {
        case .unassigned: try assign(decode(ClearingCase.self, known.trade), decision)
        case .rejected where known.followsTrade: try settle(owed: known, decision)
        case .rejected: try settle(rejected: known, decision)
        case .lost: try settle(lost: decode(LossCase.self, known.trade), decision)
        case .suspense, .noReply, .waiting, .overdue: try carryOut(decision, onTradeOf: known)
        case _ where !decision.isBooking: try close(known, by: decision)
        case .paused:
            try change(PauseCase.self, known.id) {
                guard $0.isOpen, $0.stage == .asking else { return }
                ($0.stage, $0.actor, $0.note) = (.reconciling, decision.actor, decision.note)
                $0.reason += "; the bills are being reconciled"
            }
        case .bill:
            var bill = BillCursor(
                id: cashier.id(.bill, [known.id]), provider: known.provider, state: .open)
            (bill.isOnce, bill.dayStartMs) = (true, known.timeMs)
            try add(bill)
            try close(known, by: decision)
        case .unknownPayment, .noWallet, .maybeRecorded, .conflict, .maybeTwice, .account, .payee:
            guard var fact = known.fact else {
                throw Rejection(
                    .badArgument, "case \(known.id) has nothing to book; \(known.problem.action)")
            }
            // To say whose payment it is does not say that its refund was never recorded.
            fact.trust = known.problem == .unknownPayment ? .unknown : .decided
            try book(fact, decision)
        }
    }

    /// The trade's shard closes such a case, so a decision can only change the trade.
    private func carryOut(_ decision: CaseDecision, onTradeOf known: CashierCase) throws {
        let trade = try find(known.about)
        if !decision.isBooking, let bill = BillCursor(trade) {
            guard try openCase(known.id)?.stored.version == known.stored.version else { return }
            // The nodes skip a bill that they cannot get.
            try change(bill) {
                guard $0.waiting != nil, $0.day == bill.day else { return }
                $0.actor = decision.actor
                $0.finish($0.day)
            }
        } else if decision.isBooking, let surplus = Repayment(trade), surplus.plan.way == .surplus {
            let wallet = try decision.destination(for: find(order: surplus.order).order)
            _ = try settle(
                surplus: surplus, into: wallet, transaction: decision.transaction ?? known.id,
                actor: decision.actor)
        } else {
            throw Rejection(
                .badArgument,
                "case \(known.id) closes with trade \(known.about); \(known.problem.action)")
        }
    }

    func close(
        _ known: CashierCase, by decision: CaseDecision? = nil, bookedAs trade: String? = nil
    ) throws {
        precondition(known.problem != .unassigned, "a case ends with money in the clearing wallet")
        try endHolds(known.orders, for: known.id)
        try change(known) {
            guard $0.isOpen else { return }
            ($0.state, $0.about) = (
                decision?.isBooking == false ? .failed : .closed, trade ?? $0.about
            )
            if let decision { ($0.actor, $0.note) = (decision.actor, decision.note) }
        }
    }

    // MARK: Holds

    /// A case is written before its holds, and ends after them. Each check of it renews them.
    ///
    /// - Parameter fen: what the case may take back from the payees of completed orders.
    func hold(_ orders: [String], for id: String, fen: Fen) throws {
        guard !orders.isEmpty else { return }
        var releasedFen: [String: Fen] = [:]
        for account in try changeAccounts(of: orders, { $0.hold(for: id) }) {
            releasedFen[account.terms.payee, default: 0] += account.releasedFen - account.feeFen
        }
        for (payee, mostFen) in releasedFen.sorted(by: { $0.key < $1.key }) {
            try holdPayouts(of: payee, fen: min(fen, mostFen), for: id)
        }
        if try openCase(id) == nil { try endHolds(orders, for: id) }
    }

    func endHolds(_ orders: [String], for id: String) throws {
        try changeAccounts(of: orders) { $0.endHold(for: id) }
    }

    @discardableResult
    private func changeAccounts(of orders: [String], _ edit: (inout OrderAccount) -> Void) throws
        -> [OrderAccount]
    {
        try once { try orders.compactMap { try account(of: $0).map { try change($0, edit) } } }
    }

    /// Ends the holds that a late procedure has left behind, and those of refunds that were made up for.
    func reviewHolds(of account: OrderAccount) throws {
        for id in account.holds {
            if let known = try openCase(id) {
                if known.problem == .rejected, !known.followsTrade { try review(rejected: known) }
            } else {
                try endHolds([account.order], for: id)
            }
        }
    }
}
