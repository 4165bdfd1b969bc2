import EdgeTypes
import Wallets

/// Refunds and payouts that the provider does not end: they are flagged, and an operator decides.
///
/// The decision is a compare-and-set, as each attempt is, and needs `quietMs` without an attempt. So
/// what the operator has seen at the provider cannot be overtaken by a request that is still on its way.
extension Cashier {
    private func isQuiet(_ trade: Trade) -> Bool {
        trade.attempts == 0 || nowMs - trade.sentMs >= quietMs
    }

    /// Marks a trade as stuck if its query has failed long after the last attempt.
    func flag(_ trade: Trade, after error: CoreAnswer) -> Flow {
        var next = trade
        if isQuiet(trade) { next.state = .stuck }
        // The clock was set back, so the wait starts again.
        if trade.sentMs > nowMs + quietMs { next.sentMs = nowMs }
        return put(next, over: trade) { saved in
            guard let saved, saved.state == .stuck else { return .reply(error) }
            return show(saved)
        }
    }

    /// - Parameter outcome: `succeeded` or `failed`. What the provider says comes first.
    func resolve(_ trade: Trade, as outcome: Trade.State, transaction: String, actor: String)
        -> Flow
    {
        if let repayment = Repayment(trade) {
            return resolve(repayment, as: outcome, transaction: transaction, actor: actor)
        }
        guard trade.isOutgoing else {
            return .fail(
                .badArgument,
                "\(trade.id) is a \(trade.kind); only a refund or a payout can be resolved")
        }
        let name = "\(trade.kind) \(trade.id)"
        /// Replies with the trade if it has the outcome after `flow`.
        @Sendable func confirm(_ flow: Flow) -> Flow {
            flow.then { answer in
                if case .error = answer { return .reply(answer) }
                return find(trade.id) {
                    if $0.state == outcome { return show($0) }
                    return $0.isOpen
                        ? .fail(.tryAgain, "\(name) has just changed; try again")
                        : .fail(.mismatch, "\(name) has \($0.state), so it was not resolved")
                }
            }
        }
        guard trade.isOpen else { return confirm(.reply(.ok)) }
        guard trade.reason.isEmpty, trade.transaction.isEmpty else { return confirm(send(trade)) }
        @Sendable func decide() -> Flow {
            var next = trade
            next.actor = actor
            if outcome == .failed {
                next.reason = "an operator has found that the money was not sent"
            } else {
                next.transaction = transaction
            }
            return confirm(put(next, over: trade) { $0.map(send) ?? .reply(.ok) })
        }
        guard trade.attempts > 0 else {
            return outcome == .failed
                ? decide() : .fail(.mismatch, "\(name) was never sent, so it can only fail")
        }
        return tryAsking(.query, trade) { result, _ in
            if let result, result.state != .absent {
                guard result.state == .succeeded || result.state == .failed else {
                    return .fail(.mismatch, "the provider is still working on \(name)")
                }
                return confirm(take(result, for: trade))
            }
            guard isQuiet(trade) else {
                let minutes = (trade.sentMs + quietMs - nowMs + 59_999) / 60_000
                return .fail(
                    .mismatch,
                    "\(name) may still be on its way; look at the provider again in \(minutes) minutes"
                )
            }
            return decide()
        }
    }
}
