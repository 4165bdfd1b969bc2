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
        guard trade.kind != .case, step.spoken >= ProtocolVersion.providerFacts else { return }
        let id = TradeCase.id(about: trade.id)
        let known = trades.rows.find(Text64(id)).map { trades.rows[$0].trade }
        var next: Trade
        if let (problem, reason) = TradeCase.of(trade, nowMs: step.timeMs) {
            var new = CashierCase(
                problem, id: id, provider: trade.provider, fen: trade.restFen, reason: reason)
            (new.about, new.transaction) = (trade.id, trade.transaction)
            next = new.trade
            next.createdMs = known.flatMap { $0.isOpen ? $0.createdMs : nil } ?? step.timeMs
            next.version = known?.version ?? 0
            guard next != known else { return }
        } else {
            guard let known, known.isOpen else { return }
            next = known
            (next.state, next.endedMs, next.actor) = (.closed, step.timeMs, trade.actor)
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
