import EdgeMachine
import EdgeMemory
import EdgeTypes
import Procedures
import Wallets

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

extension Cashier {
    /// WeChat Pay gives out the bills of three months.
    private static let mostDaysBack = 85

    private func billsID(_ account: ProviderAccount) -> String { id(.bill, [account.key]) }

    fileprivate func pauseID(_ provider: String) -> String { pauseID(account(of: provider)) }

    private func pauseID(_ account: ProviderAccount) -> String {
        id(.case, ["pause", account.key])
    }

    /// Starts an account's daily rounds.
    public func watchBills(of account: ProviderAccount) -> CashierProcedure {
        showing { clerk in
            let today = BillDay(atMs: nowMs)
            let first = max(
                min(account.exclusiveSince ?? today, today), today.adding(-Self.mostDaysBack))
            var new = BillCursor(id: billsID(account), provider: account.names[0], state: .open)
            (new.dayStartMs, new.names) = (first.startMs, account.names)
            return try clerk.change(clerk.add(new)) {
                ($0.provider, $0.names) = (new.provider, new.names)
            }.trade
        }
    }

    /// Opens an account's pause, and has the days of the gap reconciled again.
    public func pause(_ account: ProviderAccount, after gap: HistoryGap) -> CashierProcedure {
        showing { clerk in
            var new = PauseCase(id: pauseID(account), provider: account.names[0], state: .open)
            let firstDay: BillDay
            switch gap {
            case .restore(let backup, let atMs):
                firstDay = BillDay(atMs: atMs)
                (new.stage, new.backup, new.lostUntilMs) = (.asking, backup, atMs)
                new.reason = "a backup was restored, so new payouts and refunds wait"
            case .loss(let period):
                // The booking of the day before may be among the lost entries.
                firstDay = BillDay(atMs: period.lowerBound).adding(-1)
                (new.stage, new.lostUntilMs) = (.reconciling, period.upperBound)
                new.reason = "a shard has lost entries, so new payouts and refunds wait"
            }
            if let known = try clerk.load(PauseCase.self, new.id), known.covers(new) {
                return known.trade
            }
            if let bills = try clerk.load(BillCursor.self, billsID(account)) {
                try clerk.change(bills) { $0.dayStartMs = min($0.dayStartMs, firstDay.startMs) }
            }
            return try clerk.change(clerk.add(new)) { $0.reopen(for: new) }.trade
        }
    }
}

/// Daily bills, and the pause that they end.
///
/// The shell fetches and compares the bill when the trade is sent to its provider: `start` books the
/// lines, and `query` only compares. It replies `succeeded` if all are in the books, `incomplete`
/// with the number of the others in `fen`, or `pending` while the provider has no bill yet.
extension Clerk {
    /// Both providers have a day's bill by 10:00 on the next.
    private static let readyMs: Int64 = 34 * 3_600_000
    private static let patienceMs: Int64 = 6 * 3_600_000

    /// Reconciles one day after another. The signals of the cursor's shard start this, so one node
    /// works on an account at a time, and the next primary carries on.
    func reconcile(_ first: BillCursor) throws -> BillCursor {
        var bill = first
        while bill.isOpen {
            let day = bill.day
            bill = try once { [bill] in try reconcileDay(bill) }
            if bill.day == day { break }
        }
        return bill
    }

    private func reconcileDay(_ bill: BillCursor) throws -> BillCursor {
        let (account, day) = (cashier.account(of: bill.provider), bill.day)
        guard account.hasBills, !cashier.isPausing, cashier.nowMs >= day.startMs + Self.readyMs
        else { return bill }
        let pause = try load(PauseCase.self, cashier.pauseID(bill.provider)).flatMap {
            $0.isOpen && !bill.isOnce ? $0 : nil
        }
        guard pause?.stage != .asking else { return bill }
        let mayBook = bill.isOnce || account.isExclusive(on: day)
        let result: ProviderResult
        do { result = try ask(mayBook ? .start : .query, bill) } catch let rejection as Rejection {
            // With `tryAgain`, this node is working on the bill already.
            guard rejection.code != .tryAgain else { throw rejection }
            return try wait(bill, rejection.text)
        }
        guard result.state != .pending else {
            return try wait(bill, "the provider has not made it yet")
        }
        // With `mayBook`, a line that could not be booked has a case of its own.
        if result.state != .succeeded, !mayBook {
            var new = CashierCase(
                .bill, id: cashier.id(.case, ["bill", account.key, "\(day)"]),
                provider: bill.provider, fen: 0,
                reason: "\(result.fen) lines of the bill of \(day) are not in the books")
            new.timeMs = bill.dayStartMs
            try add(new)
        }
        if let pause {
            try change(PauseCase.self, pause.id) {
                guard $0.isOpen, $0.stage == .reconciling else { return }
                if result.state != .succeeded || !mayBook {
                    $0.stage = .unclear
                    $0.reason += "; the bill of \(day) was not booked in full"
                } else if day.adding(1).startMs >= $0.endMs {
                    $0.state = .closed
                }
            }
        }
        return try change(bill) { $0.finish(day) }
    }

    private func wait(_ bill: BillCursor, _ cause: String) throws -> BillCursor {
        guard cashier.nowMs >= bill.day.startMs + Self.readyMs + Self.patienceMs else {
            return bill
        }
        let reason = "the bill of \(bill.day) is not reconciled: \(cause.prefix(200))"
        return try change(bill) { if $0.isOpen, $0.day == bill.day { $0.waiting = .other(reason) } }
    }

    /// The account's last pause, if the history that was lost may have had an attempt to send this.
    func gap(before held: Outgoing) throws -> PauseCase? {
        guard !cashier.isPausing else {
            throw Rejection(.tryAgain, "a restore or a loss is being recorded; try again")
        }
        let looksUnsent = held.attempts == 0 || held.trade.isInLine
        return try load(PauseCase.self, cashier.pauseID(held.provider)).flatMap {
            // A repeated request may have made the record again, before the pause has ended.
            $0.isOpen || (looksUnsent && held.createdMs <= max($0.endMs, $0.stored.endedMs))
                ? $0 : nil
        }
    }

    func isPaused(_ provider: String) throws -> Bool {
        guard !cashier.isPausing else { return true }
        return try once { try openCase(cashier.pauseID(provider)) != nil }
    }

    /// False for money whose order may only look ended because its payment was forgotten. The goods
    /// may have been shipped, so a person must decide.
    func mayRefundUnasked(_ receipt: PaymentReceipt) throws -> Bool {
        guard !cashier.isPausing else { return false }
        guard let pause = try load(PauseCase.self, cashier.pauseID(receipt.provider)) else {
            return true
        }
        return !pause.isOpen
            && (receipt.paidMs > 0 ? receipt.paidMs : receipt.createdMs) > pause.endMs
    }
}
