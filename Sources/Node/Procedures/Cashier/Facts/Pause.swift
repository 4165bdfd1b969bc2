import EdgeMachine
import EdgeTypes
import Wallets

/// After a restore or a loss, the provider may have moved money that the books have forgotten. New
/// payouts and refunds then wait. The pause is a case of each account, which is kept after it ends.
struct Pause {
    enum Stage: String {
        /// The cluster may be a drill's copy, so it books no bill until an operator says so.
        case asking
        /// It ends with the last bill that can have a forgotten trade.
        case reconciling
        /// A bill has left lines unbooked, so only an operator ends it.
        case unclear
    }

    /// A payee has one day to confirm a payout, and a payer at most two hours to pay.
    private static let underWayMs: Int64 = 25 * 3_600_000

    var row: Trade

    var stage: Stage {
        get { Stage(rawValue: row.reference) ?? .unclear }
        set { row.reference = newValue.rawValue }
    }

    /// All forgotten trades have ended by this time.
    var endMs: UnixMs { row.paidMs + Self.underWayMs }
}

/// A stretch of history that the cluster has lost.
public enum HistoryGap: Hashable, Sendable {
    case restore(backup: String, atMs: UnixMs)
    case loss(ClosedRange<UnixMs>)

    /// An account that is added until this time is paused too, since it may have been left out of
    /// the settings by mistake. The providers keep their bills for as long.
    public var expiresMs: UnixMs {
        switch self {
        case .restore(_, let atMs): atMs + Self.keptMs
        case .loss(let period): period.upperBound + Self.keptMs
        }
    }

    private static let keptMs: Int64 = 90 * 86_400_000
}

/// Opens an account's pause, and has the days of the gap reconciled again.
private struct PauseStart: CashierSteps {
    private enum State { case reading, rewinding, adding, opening }

    private let cashier: Cashier
    private let account: ProviderAccount
    private var new: Pause
    private let firstDay: BillDay
    private var state = State.reading

    init(_ cashier: Cashier, _ account: ProviderAccount, _ gap: HistoryGap) {
        (self.cashier, self.account) = (cashier, account)
        new = Pause(
            row: Trade(
                case: .paused, id: cashier.pauseID(account), provider: account.names[0], fen: 0,
                reason: ""))
        switch gap {
        case .restore(let backup, let atMs):
            (new.stage, firstDay) = (.asking, BillDay(atMs: atMs))
            new.row.reason = "a backup was restored, so new payouts and refunds wait"
            (new.row.transaction, new.row.paidMs) = (backup, atMs)
        case .loss(let period):
            // The booking of the day before may be among the lost entries.
            (new.stage, firstDay) = (.reconciling, BillDay(atMs: period.lowerBound).adding(-1))
            new.row.reason = "a shard has lost entries, so new payouts and refunds wait"
            new.row.paidMs = period.upperBound
        }
    }

    func begin() -> CashierMove<Flow> { .run(cashier.reading(new.row.id)) }

    /// Each restored node, and each new primary of a shard with a loss, reports the same gap.
    private func isCovered(by known: Trade) -> Bool {
        new.stage == .asking
            ? known.transaction == new.row.transaction : known.paidMs >= new.row.paidMs
    }

    mutating func resume(with answer: CoreAnswer) -> CashierMove<Flow> {
        let value = answer.value
        switch state {
        case .reading:
            if let known = Trade(value), isCovered(by: known) { return .end(cashier.show(known)) }
            state = .rewinding
            return .run(
                cashier.editing(cashier.billsID(account)) { [firstDay] in
                    $0.paidMs = min($0.paidMs, firstDay.startMs)
                })
        case .rewinding:
            state = .adding
            return .run(cashier.adding(new.row))
        case .adding:
            state = .opening
            let steps = self
            return .run(cashier.editing(new.row.id) { steps.reopen(&$0) })
        case .opening: return .end(cashier.show(Trade(value) ?? new.row))
        }
    }

    private func reopen(_ row: inout Trade) {
        guard !isCovered(by: row) else { return }
        if !row.isOpen || new.stage == .asking {
            (row.reference, row.reason) = (new.row.reference, new.row.reason)
        }
        if new.stage == .asking { row.transaction = new.row.transaction }
        (row.state, row.paidMs) = (.open, max(row.paidMs, new.row.paidMs))
    }
}

extension Cashier {
    func pauseID(_ account: ProviderAccount) -> String { id(.case, ["pause", account.key]) }

    /// Replies with the pause once it is recorded.
    public func pause(_ account: ProviderAccount, after gap: HistoryGap) -> Flow {
        run(PauseStart(self, account, gap))
    }

    /// An open case never leaves its shard's memory, so this needs no store.
    func isPaused(for trade: Trade, then: @escaping @Sendable (Bool) -> Flow) -> Flow {
        guard booksFacts, !isPausing else { return then(isPausing) }
        let id = Array(pauseID(account(of: trade.provider)).utf8)
        return Flow(
            .send(WalletCommand.tradeGet.declared, ["id": id]),
            body: { then(Trade($0)?.isOpen == true) })
    }

    /// `then` gets false for money whose order may only look ended because its payment was
    /// forgotten. The goods may have been shipped, so a person must decide.
    func mayRefundUnasked(_ receipt: Trade, then: @escaping @Sendable (Bool) -> Flow) -> Flow {
        guard booksFacts, !isPausing else { return then(!isPausing) }
        return load(pauseID(account(of: receipt.provider))) { row, _ in
            guard let pause = row.map(Pause.init) else { return then(true) }
            let paidMs = receipt.paidMs > 0 ? receipt.paidMs : receipt.createdMs
            return then(!pause.row.isOpen && paidMs > pause.endMs)
        }
    }

    /// Refunds a receipt that is due, or leaves it in suspense.
    func refundOrSuspend(_ receipt: Trade) -> Flow {
        let suspend: @Sendable (inout Trade) -> Void = {
            guard $0.state == .due else { return }
            $0.state = .suspense
            $0.reason += "; after a restore or a loss, check whether it was delivered"
        }
        return mayRefundUnasked(receipt) {
            $0 ? refundDue(receipt) : change(receipt, suspend, then: show)
        }
    }
}
