import EdgeMachine
import EdgeTypes

/// The signal that a shard may have lost trades, so that the cashier must pause.
public struct TradesLost: Sendable {
    /// Entries of this period may be lost.
    public let period: ClosedRange<UnixMs>
}

/// Keeps a case open for each trade that needs an operator.
extension WalletMachine {
    /// Opens, updates or closes the case about a trade.
    mutating func followWithCase(_ trade: Trade, _ step: inout ShardStep) {
        guard trade.kind != .case else { return }
        let id = TradeCase.id(about: trade.id)
        let known = trades.rows.find(Text64(id)).map { trades.rows[$0].trade }
        var next: Trade
        if let (problem, reason) = TradeCase.of(trade, nowMs: step.timeMs) {
            var new = CashierCase(
                problem, id: id, provider: trade.provider, fen: trade.restFen, reason: reason)
            (new.about, new.transaction) = (trade.id, trade.transaction)
            if problem == .rejected, let owed = Repayment(trade) {
                (new.provider, new.orders, new.transaction) = (
                    owed.rejectedBy, [owed.order], owed.payment
                )
            }
            if problem == .waiting, let surplus = Repayment(trade), surplus.plan.way == .surplus,
                !surplus.reason.isEmpty
            {
                // This shows that the provider has rejected it, so that it can be paid in another way.
                new.orders = trade.orders
            }
            next = new.trade
            next.createdMs = known.flatMap { $0.isOpen ? $0.createdMs : nil } ?? step.timeMs
            next.version = known?.version ?? 0
            guard next != known else { return }
        } else {
            guard var ended = known.flatMap({ CashierCase($0) }), ended.isOpen else { return }
            (ended.state, ended.stored.endedMs, ended.actor) = (.closed, step.timeMs, trade.actor)
            if ended.problem == .rejected, let decided = Repayment(trade) {
                ended.note = decided.reason
                if decided.isWaived { ended.state = .failed }
            }
            next = ended.trade
        }
        next.version += 1
        commit(.tradeChanged, TradeChange(from: known, to: next), &step)
    }

    /// It is repeated by each new primary until an operator has repaired or dismissed the loss.
    func signalLostTrades(_ step: inout ShardStep) {
        guard loss.isSuspended, let period = loss.period else { return }
        step.signal(TradesLost(period: period))
    }
}
