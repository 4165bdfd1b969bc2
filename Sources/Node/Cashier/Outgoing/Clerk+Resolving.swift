import EdgeMachine
import EdgeTypes
import Procedures
import Wallets

/// An operator's decision about a refund or payout.
extension Clerk {
    /// `PAYMENT.RESOLVE`. What the provider says comes first.
    ///
    /// The decision is a compare-and-set, as each attempt is, and needs `quietMs` without an attempt. So
    /// what the operator has seen at the provider cannot be overtaken by a request that is on its way.
    func resolve(_ id: String, as outcome: Trade.State, transaction: String, actor: String) throws
        -> Trade
    {
        precondition(outcome == .succeeded || outcome == .failed)
        let trade = try find(id)
        if let repayment = Repayment(trade) {
            guard repayment.plan.way == .surplus, outcome == .succeeded else {
                throw Rejection(
                    .badArgument,
                    repayment.isOwed
                        ? "\(id) was rejected; decide its case \(TradeCase.id(about: id))"
                        : "\(id) follows its refund at the provider; resolve that")
            }
            return try settle(
                surplus: repayment, into: repayment.plan.destination, transaction: transaction,
                actor: actor
            ).trade
        }
        guard let held = Outgoing(trade) else {
            throw Rejection(
                .badArgument, "\(id) is a \(trade.kind); only a refund or a payout can be resolved")
        }
        if !held.isOpen || !held.reason.isEmpty || !held.transaction.isEmpty {
            try send(held)
        } else if let result = try providersOutcome(of: held, wanted: outcome, by: actor) {
            _ = try take(result, for: held)
        } else {
            var next = held
            next.actor = actor
            if outcome == .failed {
                next.reason = "an operator has found that the money was not sent"
            } else {
                next.transaction = transaction
            }
            if let saved = try put(next, over: held) { try send(saved) }
        }
        let (ended, name) = (try find(id), "\(held.kind) \(id)")
        guard !ended.isOpen else {
            throw Rejection(.tryAgain, "\(name) has just changed; try again")
        }
        guard ended.state == outcome else {
            throw Rejection(.mismatch, "\(name) has \(ended.state), so it was not resolved")
        }
        return ended
    }

    /// `PAYMENT.CLOSE` of a payout. Its money returns only once the provider reports it as cancelled.
    func cancel(_ held: Outgoing) throws -> Outgoing {
        precondition(held.kind == .payout)
        guard held.isOpen, held.reason.isEmpty, held.transaction.isEmpty else {
            return try send(held)
        }
        let found = held.attempts == 0 ? ProviderResult(.absent) : try ask(.query, held)
        switch found.state {
        case .absent:
            throw Rejection(
                .mismatch, "the provider does not have payout \(held.id); resolve it as failed")
        case .succeeded, .failed: return try take(found, for: held)
        case .pending, .incomplete:
            let result = try ask(.close, held)
            return try take(result.state == .absent ? found : result, for: held)
        }
    }

    /// Nil if the operator may decide.
    private func providersOutcome(of held: Outgoing, wanted: Trade.State, by actor: String) throws
        -> ProviderResult?
    {
        let (name, gap) = ("\(held.kind) \(held.id)", try gap(before: held))
        let neverSent = Rejection(.mismatch, "\(name) was never sent, so it can only fail")
        guard held.attempts > 0 || gap != nil else {
            guard wanted == .failed else { throw neverSent }
            return nil
        }
        let reply = try attempt { try ask(.query, held) }
        if case .failure(let rejection) = reply, rejection.isBusy {
            throw Rejection(.tryAgain, "the provider takes no query about \(name) now; try again")
        }
        if case .success(let result) = reply, result.state != .absent {
            guard result.state == .succeeded || result.state == .failed else {
                let advice = held.kind == .payout ? "; PAYMENT.CLOSE asks it to cancel" : ""
                throw Rejection(.mismatch, "the provider is still working on \(name)" + advice)
            }
            if result.state == .succeeded, isForeign(held, sentMs: result.timeMs) { return nil }
            if held.attempts == 0, let problem = try reserve(held) {
                throw Rejection(.mismatch, problem)
            }
            return result
        }
        let isAbsent = if case .success = reply { true } else { false }
        if gap != nil, !isAbsent, wanted == .failed || held.attempts == 0 {
            throw Rejection(
                .tryAgain,
                "\(name) may have been sent before the restore or the loss, and the provider does "
                    + "not reply about it; try again once it does")
        }
        if held.attempts == 0, wanted != .failed { throw neverSent }
        // A trade from before the gap may have been sent until just before the pause began.
        let forgottenMs = gap.map { held.createdMs <= $0.lostUntilMs ? $0.createdMs : 0 } ?? 0
        let sentMs = max(held.sentMs, forgottenMs)
        if cashier.nowMs - sentMs >= quietMs(of: held) {
            if wanted == .failed {
                try requireEvidence(toFail: held, isAbsent: isAbsent, by: actor)
            }
            return nil
        }
        // One that is sent again and again would never become quiet.
        if held.attempts > 0, held.waiting != nil || isAbsent {
            _ = try wait(held, for: .resolving)
        }
        let minutes = (sentMs + quietMs(of: held) - cashier.nowMs + 59_999) / 60_000
        throw Rejection(
            .mismatch,
            "\(name) may still be on its way; look at the provider again in \(minutes) minutes")
    }
}
