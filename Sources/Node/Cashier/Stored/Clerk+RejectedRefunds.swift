import EdgeMachine
import EdgeMemory
import EdgeTypes
import Wallets

/// A rejected refund that has ended as `failed`. README.md says where such refunds come from.
///
/// An ended record never changes, so its case keeps the debt, and a successor pays it. Decisions and
/// a back end's next attempt derive that successor's id from the failed one, so only one of them pays.
extension Clerk {
    func caseID(ofRejected repayment: String) -> String {
        cashier.id(.case, ["rejected", repayment])
    }

    /// Returns the id of the case, if that is open.
    func openRejectedCase(of repayment: Repayment, _ refund: Outgoing) throws -> String? {
        precondition(refund.state == .failed, "the provider may still send the money")
        var new = CashierCase(
            .rejected, id: caseID(ofRejected: repayment.id), provider: refund.provider,
            fen: repayment.fen,
            reason: TradeCase.reason(ofRejection: refund.reason))
        (new.about, new.orders, new.transaction) = (repayment.id, [repayment.order], refund.payment)
        let saved = try add(new)
        return saved.isOpen ? saved.id : nil
    }

    /// What a `REFUND.CREATE` gets whose request id names an earlier refund; nil if it may try again.
    func outcome(ofNamed request: RefundRequest, _ view: OrderView) throws -> Repayment? {
        guard request.namesRefund, !request.onlyRecords, try load(request.id) == nil,
            let known = try load(Repayment.self, request.name), known.order == view.order.id.text
        else { return nil }
        // One that has stayed owed needs no other attempt.
        guard known.state == .failed else { return known.rejections > 0 ? known : nil }
        if let paid = try paidInConsole(known) { return paid }
        return try request.fen == known.fen && !mayRepeat(known) ? known : nil
    }

    /// A failed repayment as its caller sees it, with what staff have decided since.
    func shown(failed: Repayment) throws -> Repayment {
        let replacement = try attempts(after: failed).made.last
        if let paid = try paidInConsole(replacement ?? failed) { return failed.shown(as: paid) }
        guard let replacement, !replacement.replaces.isEmpty, replacement.state != .failed else {
            return failed
        }
        return try failed.shown(as: repay(replacement))
    }

    /// False if a successor has sent the money another way than this decision asks for.
    func isCarriedOut(_ decision: CaseDecision, after failed: Repayment) throws -> Bool {
        try attempts(after: failed).made.contains {
            $0.replaces == failed.id && decision.isCarriedOut(by: $0)
        }
    }

    /// The successors of a failed repayment, and the id that the next one would have.
    private func attempts(after failed: Repayment) throws -> (made: [Repayment], nextID: String) {
        try once {
            var (line, previous) = ([failed], failed.id)
            while true {
                let id = cashier.id(.repayment, of: failed.order, previous)
                guard line.last?.state == .failed, let next = try load(Repayment.self, id) else {
                    return (Array(line.dropFirst()), id)
                }
                // A back end that asks for another amount makes a refund of its own.
                let followsLast =
                    next.replaces.isEmpty && previous == line.last?.id && next.fen == failed.fen
                if followsLast || line.contains(where: { $0.id == next.replaces }) {
                    line.append(next)
                }
                previous = id
            }
        }
    }

    /// Closes the case if the buyer is no longer owed its money, or if a successor has a case of its
    /// own. Otherwise it returns true.
    @discardableResult
    func review(rejected known: CashierCase) throws -> Bool {
        try once {
            guard let failed = try load(Repayment.self, known.about),
                try view(of: failed.order) != nil
            else { return true }
            // In this order, so that `made` has every attempt that `standing` counts.
            let (standing, made) = (try history(of: failed.order), try attempts(after: failed).made)
            let replacing = try made.first {
                try $0.isSettled || $0.isOwed
                    || ($0.state == .failed && load(caseID(ofRejected: $0.id)) != nil)
            }
            let isAllBack = standing.refundedFen + standing.recordedFen >= standing.totalFen
            guard replacing != nil || isAllBack else {
                try mentionConsoleRefund(in: known, after: failed, standing)
                return true
            }
            try endHolds(known.orders, for: known.id)
            let successor = replacing ?? made.first(where: \.isOpen)
            try change(known) {
                guard $0.isOpen else { return }
                $0.state = successor?.isWaived == true ? .failed : .closed
                if successor?.replaces != failed.id { ($0.actor, $0.note) = ("", "") }
            }
            return false
        }
    }

    func settle(rejected known: CashierCase, _ decision: CaseDecision) throws {
        guard let failed = try load(Repayment.self, known.about) else {
            guard decision.choice == .dismiss else { throw Rejection.missing(known.about) }
            return try end(known, decision)
        }
        let (order, (made, id)) = (failed.order, try attempts(after: failed))
        // An attempt opens its own case before it fails. So the review must come second, or both
        // cases could pay for an attempt that fails in between.
        guard try review(rejected: known) else { return }
        let earlier = made.last { $0.state != .failed }
        if decision.choice == .dismiss, earlier == nil, try !needsWaiver(failed) {
            return try end(known, decision)
        }
        if earlier == nil, decision.wallet == nil, let number = decision.transaction,
            let booked = try history(of: order).refund(numbered: number)
        {
            guard booked.fen == failed.fen else {
                throw Rejection(
                    .mismatch,
                    "the provider's refund \(number) is of \(booked.fen) fen, and \(failed.fen) are owed"
                )
            }
            try claim(transaction: number, bookedAs: booked, for: known.id)
            try end(known, decision, paidBy: booked.id)
            if try paidInConsole(failed) != nil { try recordWhatFits(failed, fen: 0) }
            return
        }
        let repayment =
            try earlier
            ?? once { try add(replacement(id, for: failed, decision), for: known, decision) }
        // `repay` would hide an error here, and the reply depends on the note.
        try signCase(with: repayment)
        let isOvertaken = try repay(repayment).state == .failed && !repayment.plan.way.usesProvider
        guard !isOvertaken, !repayment.replaces.isEmpty else {
            throw Rejection(.tryAgain, "another refund of order \(order) came first; try again")
        }
        try review(rejected: known)
    }

    /// Adds a decision's repayment, or returns the one that came first. Before that, the case gets a
    /// note, which keeps a dismissal out. Another decision leaves that note as it is.
    private func add(_ new: Repayment, for known: CashierCase, _ decision: CaseDecision) throws
        -> Repayment
    {
        if let number = decision.transaction { try claim(transaction: number, for: new.id) }
        let before = try find(CashierCase.self, known.id)
        guard before.isOpen else {
            if before.isDismissed, let number = decision.transaction {
                try handOver(transaction: number, from: new.id, to: known.id)
            }
            throw Rejection(.tryAgain, "case \(known.id) has just ended; try again")
        }
        guard before.note.isEmpty else { return try add(new) }
        var next = before
        (next.actor, next.note) = (decision.actor, decision.note)
        guard var noted = try put(next, over: before) else {
            return try add(new, for: known, decision)
        }
        let (saved, added) = (noted, try add(new))
        if added.replaces.isEmpty {
            // The back end has taken the id, perhaps for another amount. Staff may decide anew.
            (noted.actor, noted.note) = (before.actor, "")
            _ = try put(noted, over: saved)
        }
        return added
    }

    /// Lets a case name the decision whose repayment came first, before that moves any money.
    func signCase(with repayment: Repayment) throws {
        guard repayment.isOpen, !repayment.isOwed, !repayment.replaces.isEmpty,
            !repayment.reason.isEmpty,
            let known = try openCase(caseID(ofRejected: repayment.replaces))
        else { return }
        try change(known) {
            if $0.isOpen { ($0.actor, $0.note) = (repayment.actor, repayment.reason) }
        }
    }

    /// True if no completion would take the money out of escrow: the refund has ended its order, or
    /// another wallet has paid it for the payee.
    private func needsWaiver(_ failed: Repayment) throws -> Bool {
        guard let account = try account(of: failed.order), account.waitingFen > 0 else {
            return false
        }
        // A refund in the console may have paid a part, and the rest must stay refundable.
        guard try history(of: failed.order).consoleRefunds(since: failed).isEmpty else {
            return false
        }
        return account.isCompleted
            ? !failed.plan.payer.isEmpty : account.refundableFen <= failed.fen
    }

    /// Ends the case, and leaves its amount refundable. A booking writes its note before it pays,
    /// so the case decides which of the two came first.
    ///
    /// - Parameter refund: the booked refund that has paid the buyer; nil for a dismissal.
    private func end(_ known: CashierCase, _ decision: CaseDecision, paidBy refund: String? = nil)
        throws
    {
        // Nothing takes an ended case up again, so the money moves first. A booking can take it back.
        if known.note.isEmpty { try freeEscrow(from: known, isDismissed: refund == nil) }
        let saved = try change(known) {
            guard $0.isOpen, $0.note.isEmpty else { return }
            ($0.state, $0.actor, $0.note) = (.failed, decision.actor, decision.note)
            if let refund { ($0.state, $0.about) = (.closed, refund) }
        }
        guard !saved.isOpen else {
            throw Rejection(
                .mismatch, "case \(known.id) is being booked; book it again to finish that")
        }
        try endHolds(known.orders, for: known.id)
    }

    /// The shop may never complete the order, so what a dismissal leaves in escrow is written off.
    private func freeEscrow(from known: CashierCase, isDismissed: Bool) throws {
        guard let account = try account(of: known.orders[0]), account.isPaid else { return }
        let dismissedFen: Fen = try once {
            guard isDismissed else { return 0 }
            let others = account.refunds.filter { $0.fen == 0 && $0.id != known.about }
            return try others.compactMap { try load(CashierCase.self, caseID(ofRejected: $0.id)) }
                .filter(\.isDismissed).reduce(known.fen) { $0 + $1.fen }
        }
        try change(account) {
            $0.endHold(for: known.id)
            // The payee had returned this money, and its shop does not complete an order twice.
            if $0.isCompleted { $0.complete(nowMs: cashier.nowMs) }
            $0.writeOff(totalFen: dismissedFen)
        }
    }

    private func replacement(_ id: String, for failed: Repayment, _ decision: CaseDecision) throws
        -> Repayment
    {
        var standing = try history(of: failed.order)
        let order = standing.order
        let destination = try decision.redirection(for: order)
        if decision.sendsMoney { try requireNoDoubt(about: standing) }
        guard failed.state == .failed,
            standing.refundableFen >= failed.fen || standing.refundingFen == 0
        else {
            throw Rejection(
                .tryAgain,
                "a refund of order \(failed.order) is pending; try again once it has ended")
        }
        // The payment has less left than its orders if a provider's refund was written off.
        let restFen = decision.choice == .dismiss ? failed.fen : standing.receipt?.restFen ?? 0
        let fen = min(failed.fen, standing.refundableFen, restFen)
        guard fen > 0 else {
            throw Rejection(.badArgument, "the buyer has the whole payment back; dismiss the case")
        }
        if decision.choice != .dismiss { try requireUnpaid(failed, standing) }
        let request = RefundRequest(
            id: id, fen: fen, restock: min(failed.plan.restock, order.quantity - order.restocked),
            payer: decision.payer ?? "", actor: decision.actor)
        let decided = try decide(&standing) { try OrderRules.begin(request, $0) }
        for debit in decided.debits { try require(debit.fen, in: debit.wallet) }
        var new = decided.repayment
        (new.replaces, new.reason) = (failed.id, decision.note)
        if let destination {
            new.redirect(to: destination, transaction: decision.transaction ?? "")
        }
        // A plain order's receipt counts it, so the order must not list it as only recorded.
        if standing.funded == nil { new.rejections = 1 }
        return new
    }
}

extension Repayment {
    /// A failed repayment as its caller sees it once staff have replaced it. It is never stored.
    fileprivate func shown(as replacement: Self) -> Self {
        var shown = replacement
        (shown.stored.id, shown.stored.createdMs) = (id, createdMs)
        (shown.replaces, shown.rejections) = (replaces, rejections + 1)
        return shown
    }
}
