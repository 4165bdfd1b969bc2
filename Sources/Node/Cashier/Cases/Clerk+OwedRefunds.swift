import EdgeMachine
import EdgeTypes
import Wallets

/// A rejected refund that stays pending. Its amount stays reserved, and one compare-and-set on its
/// record decides where the money goes. The shard opens and closes its case in the same step.
extension Clerk {
    /// Each attempt uses up one of its payment's `Trade.refundLimit` refunds.
    private static let mostAttempts: Int64 = 10

    /// A priced order has the money in its escrow. That of a plain order is back with its payee.
    func hold(rejected repayment: Repayment, for id: String) throws {
        guard repayment.plan.way == .receipt else {
            return try hold([repayment.order], for: id, fen: 0)
        }
        try holdPayouts(of: plainReceipt(of: repayment)?.wallet ?? "", fen: repayment.fen, for: id)
    }

    func settle(owed known: CashierCase, _ decision: CaseDecision) throws {
        let owed = try find(Repayment.self, known.about)
        guard owed.isOwed else { return }
        let standing = try history(of: owed.order)
        let destination = try decision.redirection(for: standing.order)
        let report: ProviderFact? = try decision.transaction.flatMap {
            try self.report(numbered: $0, for: owed, standing)
        }
        var next = owed
        if let report {
            (next.transaction, next.paidMs) = (report.id, report.timeMs)
        } else {
            try check(decision, on: owed, standing)
            if let destination {
                next.redirect(to: destination, transaction: decision.transaction ?? "")
            }
        }
        if let number = decision.transaction { try claim(transaction: number, for: owed.id) }
        next.resume(as: .paying, by: decision.actor, note: decision.note, nowMs: cashier.nowMs)
        guard let saved = try put(next, over: owed) else {
            throw Rejection(.tryAgain, "case \(known.id) has just changed; try again")
        }
        try repay(saved)
        if let report { try ifPossible { try book(report) } }
    }

    private func check(_ decision: CaseDecision, on owed: Repayment, _ standing: OrderView)
        throws
    {
        if let booked = standing.refund(numbered: decision.transaction) {
            throw Rejection(
                .mismatch,
                "the provider's refund \(booked.transaction) is in the books as another refund, "
                    + "\(booked.id); if the buyer is owed nothing more, dismiss the case")
        }
        guard decision.sendsMoney else { return }
        try requireNoDoubt(about: standing)
        guard decision.choice != .retry || owed.rejections < Self.mostAttempts else {
            throw Rejection(
                .badArgument,
                "the provider has rejected \(owed.id) \(owed.rejections) times; pay it in another way"
            )
        }
        guard let receipt = standing.receipt else { return }
        guard standing.funded != nil else { return try require(owed.fen, in: receipt.wallet) }
        // The payment has less left than its orders if a provider's refund was written off.
        guard owed.fen <= receipt.restFen else {
            throw Rejection(
                .badArgument,
                "the buyer has all but \(receipt.restFen) fen of the payment back; transfer those, and dismiss the case"
            )
        }
    }

    // MARK: Refunds in the provider's console

    /// Throws while another case says that the provider may have given the money back already.
    func requireNoDoubt(about standing: OrderView) throws {
        var doubts = standing.cases.filter { $0.problem != .rejected }
        // A plain order has no account that lists its cases.
        if standing.funded == nil, let receipt = standing.receipt {
            doubts += try cases(holding: receipt.wallet).filter {
                $0.fact?.payment == receipt.transaction
            }
        }
        if let other = doubts.first { throw Rejection(.held(byCase: other.id), standing.order.id) }
    }

    /// The provider's report of the refund with which staff have paid, if its case is open.
    private func report(numbered number: String, for owed: Repayment, _ standing: OrderView)
        throws -> ProviderFact?
    {
        var named = ProviderFact(
            .refund, provider: owed.rejectedBy, id: number, fen: 0, trust: .known)
        named.payment = standing.receipt?.transaction ?? ""
        guard let known = try openCase(cashier.caseID(of: named)), known.problem == .maybeRecorded
        else { return nil }
        guard known.fen == owed.fen else {
            throw Rejection(
                .mismatch,
                "the provider's refund \(number) is of \(known.fen) fen, and \(owed.fen) are owed")
        }
        return known.fact
    }

    /// Nil if a provider's own refund is to be booked as a refund of its own.
    ///
    /// Staff may have made it in place of a rejected one. Only they can say so, unless it returns
    /// all that is left of the payment.
    func match(withRejected refund: ReportedRefund) throws -> FactVerdict? {
        let (receipt, fact) = (refund.receipt, refund.fact)
        let ids =
            try receipt.boughtOrders.compactMap(account).flatMap(\.refunds).map(\.id)
            + receipt.refunds.map(\.id).filter { Trade.kind(ofID: $0) == .repayment }
        let all = try once { try ids.compactMap { try load(Repayment.self, $0) } }
        if let paid = all.first(where: {
            $0.rejections > 0 && $0.isReported && ($0.transaction, $0.fen) == (fact.id, fact.fen)
        }) {
            return try .known(repay(paid).id)
        }
        if !refund.isDecided,
            all.contains(where: {
                $0.plan.destination == Trade.byHandWallet
                    && ($0.transaction == fact.id || $0.fen == fact.fen)
            })
        {
            return refund.doubt(
                .maybeRecorded, "\(fact.fen) fen recorded by hand may be this refund")
        }
        let owed = all.filter { $0.isOwed || ($0.isOpen && $0.stage == .covered) }
        guard let first = owed.first else { return nil }
        let reservedFen = receipt.shares.isEmpty ? owed.reduce(0) { $0 + $1.fen } : 0
        if fact.fen == receipt.restFen + reservedFen { return try cover(owed, with: fact) }
        guard !refund.isDecided else { return nil }
        return refund.doubt(
            .maybeRecorded,
            "it may pay a rejected refund; if so, book case \(TradeCase.id(about: first.id)) "
                + "with TRANSACTION \(fact.id)")
    }

    private func cover(_ owed: [Repayment], with fact: ProviderFact) throws -> FactVerdict? {
        let isExact = owed.count == 1 && owed[0].isOwed && owed[0].fen == fact.fen
        for known in owed {
            var next = known
            if isExact { (next.transaction, next.paidMs) = (fact.id, fact.timeMs) }
            if next.isOwed {
                next.resume(
                    as: isExact ? .paying : .covered, by: Trade.providerActor,
                    note: "the provider has refunded all of the payment", nowMs: cashier.nowMs)
            }
            guard let saved = try put(next, over: known), try !repay(saved).isOpen || isExact else {
                throw Rejection(.tryAgain, "refund \(known.id) has just changed; try again")
            }
        }
        return isExact ? .booked(owed[0].id) : nil
    }
}
