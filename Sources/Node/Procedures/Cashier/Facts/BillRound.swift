import EdgeTypes
import Wallets

/// Reconciles the day that a trade of the kind `bill` names, and moves it on to the next.
///
/// Each account has one such trade, which never ends. Its shard's signals start the rounds, so one
/// node works on it at a time, and the next primary carries on. `paidMs` is the start of its day.
///
/// The shell fetches and compares the bill when the trade is sent to its provider: `start` books the
/// lines, and `query` only compares. It replies `succeeded` if all are in the books, `incomplete`
/// with the number of the others in `fen`, or `pending` while the provider has no bill yet.
struct BillRound: CashierSteps {
    private enum State {
        case readingPause
        case reconciling(mayBook: Bool)
        case openingCase
        case endingPause
        case movingOn
        case waiting
    }

    /// The `reference` of a trade that books one day for an operator, and then ends.
    static let once = "once"
    /// Both providers have a day's bill by 10:00 on the next.
    private static let readyMs: Int64 = 34 * 3_600_000
    private static let patienceMs: Int64 = 6 * 3_600_000

    private let cashier: Cashier
    private let bill: Trade
    private let account: ProviderAccount
    private var state = State.readingPause
    private var isPaused = false

    init(_ cashier: Cashier, _ bill: Trade) {
        (self.cashier, self.bill, account) = (cashier, bill, cashier.account(of: bill.provider))
    }

    private var day: BillDay { BillDay(atMs: bill.paidMs) }
    private var isOnce: Bool { bill.reference == Self.once }

    func begin() -> CashierMove<Flow> {
        guard account.hasBills, !cashier.isPausing, cashier.nowMs >= day.startMs + Self.readyMs
        else { return .end(cashier.show(bill)) }
        return .run(cashier.reading(cashier.pauseID(account)))
    }

    mutating func resume(with answer: CoreAnswer) -> CashierMove<Flow> {
        let value = answer.value
        switch state {
        case .readingPause:
            let pause = Trade(value).map(Pause.init)
            isPaused = pause?.row.isOpen == true
            if isPaused, pause?.stage == .asking, !isOnce { return .end(cashier.show(bill)) }
            let mayBook = isOnce || account.isExclusive(on: day)
            state = .reconciling(mayBook: mayBook)
            return .run(cashier.calling(mayBook ? .start : .query, bill))
        case .reconciling(let mayBook):
            guard let result = ProviderResult(value), result.state != .pending else {
                return wait("the provider has not made it yet")
            }
            if result.state == .succeeded { return endPause(isClear: mayBook) }
            // A line that could not be booked has a case of its own.
            guard !mayBook else { return endPause(isClear: false) }
            var new = Trade(
                case: .bill, id: cashier.id(.case, ["bill", account.key, "\(day)"]),
                provider: bill.provider, fen: 0,
                reason: "\(result.fen) lines of the bill of \(day) are not in the books")
            new.paidMs = bill.paidMs
            state = .openingCase
            return .run(cashier.adding(new))
        case .openingCase: return endPause(isClear: false)
        case .endingPause: return moveOn()
        case .movingOn: return .end(Trade(value).map(cashier.advance) ?? cashier.show(bill))
        case .waiting: return .end(cashier.show(Trade(value) ?? bill))
        }
    }

    mutating func recover(from code: ErrorCode, _ text: String) -> CashierMove<Flow>? {
        // With `tryAgain`, this node is working on the bill already.
        guard case .reconciling = state, code != .tryAgain else { return nil }
        return wait(text)
    }

    private mutating func wait(_ cause: String) -> CashierMove<Flow> {
        guard cashier.nowMs >= day.startMs + Self.readyMs + Self.patienceMs else {
            return .end(cashier.show(bill))
        }
        state = .waiting
        let reason = "the bill of \(day) is not reconciled: \(cause.prefix(200))"
        return .run(
            cashier.editing(bill.id) { [bill] in
                if $0.isOpen, $0.paidMs == bill.paidMs { $0.waiting = reason }
            })
    }

    private mutating func endPause(isClear: Bool) -> CashierMove<Flow> {
        guard isPaused, !isOnce else { return moveOn() }
        state = .endingPause
        return .run(
            cashier.editing(cashier.pauseID(account)) { [day] row in
                var pause = Pause(row: row)
                guard row.isOpen, pause.stage == .reconciling else { return }
                if !isClear {
                    pause.stage = .unclear
                    pause.row.reason += "; the bill of \(day) was not booked in full"
                } else if day.adding(1).startMs >= pause.endMs {
                    pause.row.state = .closed
                }
                row = pause.row
            })
    }

    private mutating func moveOn() -> CashierMove<Flow> {
        state = .movingOn
        return .run(cashier.editing(bill.id) { [day] in Self.finish(day, of: &$0) })
    }

    static func finish(_ day: BillDay, of bill: inout Trade) {
        guard bill.isOpen, bill.paidMs == day.startMs else { return }
        bill.waiting = ""
        if bill.reference == once {
            bill.state = .closed
        } else {
            bill.paidMs = day.adding(1).startMs
        }
    }
}

extension Cashier {
    /// WeChat Pay gives out the bills of three months.
    private static let mostDaysBack = 85

    func billsID(_ account: ProviderAccount) -> String { id(.bill, [account.key]) }

    /// Starts an account's daily rounds. Its trade also tells `reconcile` the account's names.
    public func watchBills(of account: ProviderAccount) -> Flow {
        let (today, names) = (BillDay(atMs: nowMs), account.names.joined(separator: " "))
        let first = max(
            min(account.exclusiveSince ?? today, today), today.adding(-Self.mostDaysBack))
        var new = Trade(id: billsID(account), kind: .bill, provider: account.names[0], fen: 0)
        (new.state, new.paidMs, new.refunds) = (.open, first.startMs, names)
        let rename: @Sendable (inout Trade) -> Void = {
            ($0.provider, $0.refunds) = (account.names[0], names)
        }
        return add(new) { change($0, rename, then: show) }
    }
}
