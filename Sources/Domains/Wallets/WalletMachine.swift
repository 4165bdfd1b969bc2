import EdgeMachine
import EdgeMemory
import EdgeTypes

/// The wallets of one shard, and the money of its rains and orders.
///
/// A debit is decided on the shard of the wallet that pays, so no race can overdraw it. The credit
/// goes through `Transit` and the outbox, and nothing can make it fail.
public struct WalletMachine: ShardStateMachine, ~Copyable {
    /// The most records of one kind that a tick commits.
    static let workPerTick = 256

    let settings: WalletSettings
    let hasStore: Bool
    var accounts = Accounts()
    var finance = FinanceState()
    var requests = RequestLog()
    var briefRequests = RequestLog()
    var retired = RetiredRequests()
    var holds = NamedTable<HoldRow>()
    var gifts = NamedTable<Gift>()
    var payments = Payments()
    var trades = TradeBook()
    var charges = Charges()
    var escrows = NamedTable<Escrow>()
    var wins = LocalWins()
    var loss = LossState()

    // Only on the primary.
    var isPrimary = false
    /// When each open hold expires, and when each ended hold and each payment is forgotten.
    var holdTimes = TimingWheel()
    var endedHoldTimes = TimingWheel()
    var paymentTimes = TimingWheel()
    private var forgetting = Forgetting()
    /// They run after the shard's time was set back.
    private var holdScan = TableScan()
    private var paymentScan = TableScan()
    var parked = ParkedRequests()
    var checked = CheckedRequests()
    /// The subjects of answered charges, and the escrows that may owe their funder something.
    var dueCharges: [UInt64] = []
    var dueEscrows: [WalletName] = []
    var purchaseScan = TableScan()
    var nextPurchasesMs: Int64 = 0
    var nextFlushMs: Int64 = 0
    var nextWinsMs: Int64 = 0
    var nextForgettingMs = UnixMs.max
    private let passing = PassedByAddress()

    public init(_ settings: WalletSettings, hasStore: Bool) {
        self.settings = settings
        self.hasStore = hasStore
    }

    public var status: MachineStatus {
        var status = MachineStatus(
            items: accounts.count + holds.count + payments.rows.count + charges.count
                + escrows.count, waiting: parked.count + checked.count)
        status.items += trades.rows.count
        status.bytes =
            (requests.count + briefRequests.count) * RequestLog.bytesPerRequest
            + retired.count * RetiredRequests.bytesPerRequest
        status.retired = retired.count
        status.items += finance.count
        status.isSuspended = loss.isSuspended
        status.awaitsRepair = loss.period != nil
        guard isPrimary else { return status }
        (status.stuck, status.cases) = (trades.stuck.count, trades.cases.count)
        let hasAsks = !(charges.asks.isEmpty && finance.asks.isEmpty) && !loss.isSuspended
        let hasWork = hasAsks || !dueCharges.isEmpty || !dueEscrows.isEmpty
        let financeMs = finance.wakeupMs(hasChangedDebts: !accounts.changedDebts.isEmpty)
        let cleaningMs = min(
            min(forgetting.retryMs, financeMs), holdScan.dueMs,
            min(paymentScan.dueMs, purchasesDueMs))
        let tradesMs = trades.isUnused ? .max : trades.dueMs
        status.wakeup = (
            min(holdTimes.nextDeadlineMs, forgetting.wakeupMs(dueMs: forgettingDueMs)),
            hasWork
                ? 0
                : min(
                    flushMs, min(parked.deadlineMs, checked.deadlineMs), min(cleaningMs, tradesMs))
        )
        return status
    }

    private var forgettingDueMs: UnixMs {
        min(
            min(endedHoldTimes.nextDeadlineMs, finance.doneTimes.nextDeadlineMs),
            paymentTimes.nextDeadlineMs,
            min(trades.endTimes.nextDeadlineMs, nextForgettingMs))
    }

    public var waitingTickets: [Ticket] { parked.tickets + checked.tickets }

    // MARK: Commands

    public mutating func execute(_ command: Command, _ step: inout ShardStep) {
        do {
            switch WalletCommand(rawValue: command.verb) {
            case .transfer: try transfer(command, &step)
            case .hold: try hold(command, &step)
            case .capture: try capture(command, &step)
            case .void: try void(command, &step)
            case .info: try info(command, &step)
            case .freeze: try freeze(command, isFrozen: true, &step)
            case .unfreeze: try freeze(command, isFrozen: false, &step)
            case .requestSeek: try seekRequest(command, &step)
            case .requestChecked: takeCheck(command, &step)
            case .holdSeek: seekHold(command, &step)
            case .reversalBegin: try beginReversal(command, &step)
            case .reversalReport: reportReversal(command, &step)
            case .staffClaim: try claim(command, &step)
            case .staffRelease: release(command, &step)
            case .staffDecide: try decide(command, &step)
            case .staffList: listStaff(command, &step)
            case .staffMove: moveCounts(command, &step)
            case .staffBind: try bindTerms(command, &step)
            case .staffUnbind: unbindTerms(command, &step)
            case .staffValue: try setPrizeValue(command, &step)
            case .staffPrizes: listPrizeValues(command, &step)
            case .giftSet: try setGift(command, &step)
            case .giftList: step.reply(command.ticket, catalogue)
            case .giftPay: try payGift(command, &step)
            case .paymentTake: try takePayment(command, &step)
            case .tradeGet: getTrade(command, &step)
            case .tradePut: try putTrade(command, &step)
            case .paymentFind: findPayment(command, &step)
            case .purchaseSeek: seekPurchase(command, \.payee, &step)
            case .buyerSeek: seekPurchase(command, \.buyer, &step)
            case .suspend: suspend(command, &step)
            case .resume: resume(command, &step)
            case .cut: cut(command, &step)
            case .repair: try repair(command, &step)
            case .survey: surveyOrErase(command, isErasing: false, &step)
            case .erase: surveyOrErase(command, isErasing: true, &step)
            case .history, .giftSend, .find, .holdInfo, .statement, .reverse, .frozen, nil:
                throw ArgumentError("a listener must run this command")
            }
        } catch let error as WalletError {
            step.fail(command.ticket, error.code, error.text)
        } catch {
            step.fail(command.ticket, .badArgument, String(describing: error))
        }
    }

    mutating func commit(_ type: WalletRecordType, _ body: some RecordBody, _ step: inout ShardStep)
    {
        commit(type.rawValue, &step) { body.write(to: &$0) }
    }

    /// Commits a record that takes money from `payer`, and asserts that it overdraws no wallet.
    @inline(__always)
    mutating func commit(
        _ type: WalletRecordType, _ body: some RecordBody, debiting payer: WalletName,
        _ step: inout ShardStep
    ) {
        let debtFen = accounts.debtFen
        commit(type, body, &step)
        precondition(
            accounts.debtFen <= debtFen || payer.kind == .external, "a wallet is overdrawn")
    }

    // MARK: Time

    public mutating func tick(_ step: inout ShardStep) {
        decideReversals(&step)
        announceDebts(&step)
        forgetStaffRequests(&step)
        decideAsks(&step)
        continueCharges(&step)
        returnEscrows(&step)
        expireHolds(&step)
        expireChecks(&step)
        scanPurchases(&step)
        tickTrades(&step)
        for slot in holdScan.take(from: holds, step) { pullHoldBack(slot, &step) }
        for slot in paymentScan.take(from: payments.rows, step) { watchPayment(slot, step) }
        for slot in finance.scan.take(from: finance.done, step) { watchReversal(slot, step) }
        if forgetting.begin(dueMs: forgettingDueMs, retentionMs: settings.retentionMs, step) {
            forgetHolds(&step)
            forgetPayments(&step)
            forgetTrades(&step)
            forgetReversals(&step)
            if step.timeMs >= nextForgettingMs { forgetRequests(&step) }
        }
        flushIfDue(&step)
    }

    public mutating func timeWasSetBack(_ step: inout ShardStep) {
        nextForgettingMs = requestsDueMs(step)
        holdScan.start()
        paymentScan.start()
        trades.scan.start()
        finance.scan.start()
    }

    public mutating func roleChanged(to role: ShardRole, _ step: inout ShardStep) {
        for ticket in waitingTickets {
            step.fail(ticket, .tryAgain, "the shard has moved and nothing was paid; try again")
        }
        (parked, checked) = (ParkedRequests(), CheckedRequests())
        holdTimes = TimingWheel()
        endedHoldTimes = TimingWheel()
        paymentTimes = TimingWheel()
        trades.dueTimes = TimingWheel()
        trades.endTimes = TimingWheel()
        (trades.outgoing, trades.stuck, trades.cases, trades.lossCases) = ([], [], [], [:])
        (trades.reported, trades.unconfirmed, trades.lines) = ([:], [], [])
        finance.doneTimes = TimingWheel()
        finance.scan = TableScan()
        (forgetting, holdScan, paymentScan) = (Forgetting(), TableScan(), TableScan())
        (dueCharges, dueEscrows, isPrimary) = ([], [], false)
        guard case .primary = role else { return }
        isPrimary = true
        findUnannouncedDebts(step)
        nextForgettingMs = requestsDueMs(step)
        for slot in holds.slots { watchHold(slot, step) }
        for slot in payments.rows.slots { watchPayment(slot, step) }
        watchAllTrades(step)
        signalLostTrades(&step)
        for slot in finance.done.slots { watchReversal(slot, step) }
        // No retry may join one of these: an entry that is lost may have had its money captured.
        for subject in charges.covered { abandon(subject, &step) }
        findDueEscrows()
    }

    // MARK: Records

    public mutating func apply(_ record: DomainRecord, _ step: inout ShardStep) -> Bool {
        guard let type = WalletRecordType(rawValue: record.type) else { return false }
        switch type {
        case .transferred, .transferredWithReceipt, .transferredWithID:
            guard let transfer = Transfer(record) else { return false }
            remember(transfer.request, timeMs: step.timeMs)
            accounts.enter { transfer.enter(in: &$0) }
            guard type != .transferred else { break }
            accounts.transit.add(
                receipt: transfer.receiptBytes(in: record), sequence: step.sequence)
            guard type == .transferredWithID else { break }
            finance.isUsed = true
            finance.identified.remember(
                .init(
                    key: transfer.request.key, payloadHash: 0, result: Int64(step.sequence),
                    timeMs: step.timeMs))
        case .freezeChanged: return applyFreeze(record, &step)
        case .reversalBegun: return ReversalOrder(record).map { apply($0, &step) } != nil
        case .reversalAsked: return Reversal(record).map { apply(asked: $0) } != nil
        case .reversed: return Reversal(record).map { apply(decided: $0, &step) } ?? false
        case .reversalForgotten, .reversalOrderForgotten:
            return applyForgetting(type, record, &step)
        case .debtAnnounced, .debtNoted: return applyDebt(type, record, &step)
        case .staffChanged, .staffForgotten: return applyStaff(type, record)
        case .termsBound, .termsForgotten, .prizeValued, .prizeForgotten:
            return applyApproval(type, record)
        case .lossChanged:
            guard let next = LossState(record) else { return false }
            loss = next
            if isPrimary { findDueEscrows() }
        case .corrected:
            guard let correction = Correction(record) else { return false }
            apply(correction, step)
        case .userErased:
            guard let erasure = Erasure(record) else { return false }
            apply(erasure)
        case .grantPayee:
            guard let payee = GrantPayee(record) else { return false }
            accounts.transit.expectPayout(from: payee.escrow, to: payee.wallet)
        case .flushed: accounts.transit.flush(&step)
        case .parcels:
            guard let parcels = Parcels(record) else { return false }
            for parcel in parcels.items {
                accounts.enter(arrivingFen: parcel.arrivingFen) { parcel.enter(in: &$0) }
                noteForEscrow(parcel)
            }
        case .requestsForgotten, .requestsRetired, .briefRequestsForgotten, .requestSetDropped:
            return applyRequests(type, record, step)
        case .held, .holdEnded, .holdForgotten, .holdShortened: return applyHold(type, record, step)
        case .giftSet, .giftPaid, .backEndGiftPaid: return applyGift(type, record, &step)
        case .paymentTaken, .paymentForgotten: return applyPayment(type, record, &step)
        case .chargeBegun, .chargeAsked, .chargeDecided, .chargeAnswered, .chargeAbandoned,
            .chargeEnded:
            return Charge(record).map { apply(type, $0, &step) } ?? false
        case .chargeOverdue, .chargeQueried, .chargeQueryReturned:
            return Charge(record).map { applyQuery(type, $0, &step) } ?? false
        case .tradeChanged, .tradeForgotten: return applyTrade(type, record, step)
        case .purchasesWritten, .purchasesForgotten: return applyPurchases(type, record, step)
        case .winsBooked: return BookedWins(record).map { apply($0) } ?? false
        case .escrowReturned: return EscrowReturn(record).map { apply($0, step) } ?? false
        }
        return true
    }

    // MARK: Snapshots

    public func beginSnapshot() -> (any SnapshotSection)? {
        let isEmpty =
            status.items + requests.count + gifts.count + accounts.transit.count == 0
            && payments.isUnused && trades.isUnused && !hasLossSection && wins.isEmpty
            && !retired.isUsed
        guard !isEmpty else { return nil }
        let own = [
            requests.beginSnapshot(), holds.beginCountedSnapshot(), gifts.beginCountedSnapshot(),
            escrows.beginCountedSnapshot(),
        ]
        let rest =
            payments.beginSnapshot() + charges.beginSnapshot() + [lossSection]
            + finance.beginSnapshot()
        let marked =
            retired.beginSnapshot(with: briefRequests) + wins.beginSnapshot()
            + trades.beginSnapshot()
        return JoinedSections(marked + accounts.beginSnapshot() + own + rest)
    }

    public mutating func load(_ reader: inout FieldReader) -> Bool {
        retired.load(&reader, with: &briefRequests) && wins.load(&reader) && trades.load(&reader)
            && accounts.load(&reader)
            && requests.load(&reader)
            && holds.load(&reader, row: HoldRow.init(reading:))
            && gifts.load(&reader, row: Gift.init(reading:))
            && escrows.load(&reader, row: Escrow.init(reading:)) && payments.load(&reader)
            && charges.load(&reader) && loadLossSection(&reader) && finance.load(&reader)
    }
}

extension TimingWheel {
    /// Gives a table's slot a deadline, in place of the one that it had.
    mutating func set(_ slot: Int, to deadlineMs: UnixMs, nowMs: UnixMs) {
        remove(UInt32(slot))
        if isEmpty { start(atMs: nowMs) }
        insert(UInt32(slot), deadlineMs: deadlineMs)
    }
}
