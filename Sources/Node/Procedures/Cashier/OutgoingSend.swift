import EdgeTypes
import Wallets

/// Sends a refund or a payout whose money is held, or goes on with one that may have reached the
/// provider. It ends by taking the provider's result, or by leaving the trade for its next turn.
struct OutgoingSend: CashierSteps {
    private enum State {
        /// A refund's receipt decides whether it fits.
        case reserving
        case querying
        /// A freeze or a debt cancels a payout that the provider still holds.
        case readingWallet(ProviderResult)
        case cancelling(ProviderResult)
        case readingPause
        /// During a pause, only a trade goes on that the provider has already: a repeated request.
        case queryingInPause
        /// Each attempt is a new version, so the rejection of an older one cannot void the hold.
        case recordingAttempt
        case starting
    }

    /// After this many, a provider that replies only to queries needs an operator.
    private static let quietAttempts: Int64 = 5
    /// Nothing ends a debt by itself, so a trade that waits for its wallet gets a case.
    private static let stoppedReason = "its wallet is frozen or in debt"

    private let cashier: Cashier
    private var trade: Trade
    private var state = State.querying

    init(_ cashier: Cashier, _ trade: Trade) {
        precondition(trade.isOutgoing)
        (self.cashier, self.trade) = (cashier, trade)
    }

    mutating func begin() -> CashierMove<Flow> {
        guard trade.attempts == 0 else { return .run(cashier.calling(.query, trade)) }
        guard trade.kind == .refund else { return readPause() }
        state = .reserving
        return .run(cashier.editing(trade.receipt) { [trade] in $0.reserve(trade) })
    }

    mutating func resume(with answer: CoreAnswer) -> CashierMove<Flow> {
        let value = answer.value
        switch state {
        case .reserving:
            guard let receipt = Trade(value) else { return .end(Cashier.missing(trade.receipt)) }
            if receipt.counts(refund: trade.id) { return readPause() }
            return .end(cashier.fail(trade, Cashier.excess(trade.fen, receipt)))
        case .querying:
            guard let result = ProviderResult(value) else { return malformed }
            guard trade.kind == .payout, [.pending, .incomplete].contains(result.state) else {
                return follow(result)
            }
            state = .readingWallet(result)
            return .run(cashier.isStopped(trade.wallet, then: Self.reply))
        case .readingWallet(let result):
            guard value == .boolean(true) else { return follow(result) }
            state = .cancelling(result)
            return .run(cashier.calling(.close, trade))
        case .cancelling(let result): return take(ProviderResult(value) ?? result)
        case .readingPause:
            guard value == .boolean(true) else { return attempt() }
            state = .queryingInPause
            return .run(cashier.calling(.query, trade))
        case .queryingInPause:
            guard let result = ProviderResult(value), result.state != .absent else {
                return wait(for: TradeCase.pausedReason)
            }
            return result.state == .succeeded ? take(result) : attempt()
        case .recordingAttempt:
            guard let saved = Trade(value) else {
                return .end(cashier.find(trade.id, then: cashier.show))
            }
            (trade, state) = (saved, .starting)
            return .run(cashier.start(saved) { .reply($0.answer) })
        case .starting: return ProviderResult(value).map(take) ?? malformed
        }
    }

    func recover(from code: ErrorCode, _ text: String) -> CashierMove<Flow>? {
        switch state {
        case .querying: return .end(cashier.flag(trade, after: .error(code, text)))
        case .cancelling(let result): return take(result)
        case .queryingInPause: return wait(for: TradeCase.pausedReason)
        case .recordingAttempt where code == .frozen:
            return cashier.booksFacts ? wait(for: Self.stoppedReason) : .end(cashier.show(trade))
        case .starting where trade.attempts >= Self.quietAttempts:
            return wait(for: String(text.prefix(200)))
        case .reserving, .readingWallet, .readingPause, .recordingAttempt, .starting: return nil
        }
    }

    private mutating func follow(_ result: ProviderResult) -> CashierMove<Flow> {
        switch result.state {
        case .absent: readPause()
        case .incomplete: attempt()
        case .pending, .succeeded, .failed: take(result)
        }
    }

    private mutating func readPause() -> CashierMove<Flow> {
        state = .readingPause
        return .run(cashier.isPaused(for: trade, then: Self.reply))
    }

    /// The shard rejects an attempt while the wallet is frozen.
    private mutating func attempt() -> CashierMove<Flow> {
        var next = trade
        (next.state, next.attempts, next.sentMs) = (.pending, trade.attempts + 1, cashier.nowMs)
        if [TradeCase.pausedReason, Self.stoppedReason].contains(next.waiting) {
            next.waiting = ""
        }
        state = .recordingAttempt
        return .run(cashier.put(next, over: trade) { .reply(.body($0?.value ?? .null)) })
    }

    private func take(_ result: ProviderResult) -> CashierMove<Flow> {
        .end(cashier.take(result, for: trade))
    }

    private func wait(for reason: String) -> CashierMove<Flow> {
        .end(cashier.change(trade, { if $0.isOpen { $0.waiting = reason } }, then: cashier.show))
    }

    private var malformed: CashierMove<Flow> {
        .end(.fail(.unknown, "the provider's reply is malformed"))
    }

    private static func reply(_ flag: Bool) -> Flow { .reply(.body(.boolean(flag))) }
}
