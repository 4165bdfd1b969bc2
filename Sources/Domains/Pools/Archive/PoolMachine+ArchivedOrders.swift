import EdgeCluster
import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Archiving closed SKUs, which works like that of rains (`PoolMachine+Archive.swift`).
///
/// A SKU's slice is archived once it is sealed, the home has acknowledged its last return, it has
/// no quarantined units, the store has the shard up to its last entry, and `archiveOrdersAfterMs`
/// have passed since that entry. For a request about its orders, the shell at the client's node
/// queries the store. A payment or refund then returns to the shard with the store's record
/// (`RecalledOrder`), and is decided there if the order has not changed since. See
/// `StockBook+Archive.swift`.
extension PoolMachine {
    var archivesOrders: Bool { configuration.archiveOrdersAfterMs != .max }

    // MARK: Archiving slices

    /// Archives the SKU slices that are due, within the same limits as `archiveSome`.
    ///
    /// - Returns: true if the scan of all slices is complete.
    mutating func archiveSomeOrders(_ log: inout ShardLog, into effects: inout EffectBuffer) -> Bool
    {
        guard archivesOrders else { return true }
        var looked = 0
        var archived = 0
        while archive.book < books.count {
            let local = archive.book
            while archive.bookSlot < books[local].sliceCount {
                guard looked < Archive.looksPerStep, archived < Archive.slicesPerStep else {
                    return false
                }
                let slot = archive.bookSlot
                archive.bookSlot += 1
                looked += 1
                guard isReady(local, slot, log) else { continue }
                archived += 1
                archiveOrders(local, slot, &log, into: &effects)
            }
            archive.book += 1
            archive.bookSlot = 0
        }
        archive.book = 0
        return true
    }

    private func isReady(_ local: Int, _ slot: Int, _ log: borrowing ShardLog) -> Bool {
        guard log.shards[local].isServing, log.isLeased(log.shards[local].id),
            let pool = pool(ofStock: slot, local)
        else { return false }
        if has(.archivedOrderOpen) {
            return !books[local].isArchived(slot: slot) && books[local].openOrders(slot: slot) > 0
        }
        guard books[local].canArchive(slot: slot),
            books[local].isReturnTaken(slot: slot) || pools[pool].isClosed,
            archive.stored[local] >= books[local].touchedAt(slot: slot)
                || has(.archivedOrdersUnstored)
        else { return false }
        let nowMs = max(log.shards[local].timeMs, log.now.wallMs)
        return nowMs - books[local].touchedMs(slot: slot) >= configuration.archiveOrdersAfterMs
    }

    private mutating func archiveOrders(
        _ local: Int, _ slot: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        let entry = Entry.sliceArchived(
            books[local].poolKey(slot: slot), slice: books[local].sliceNumber(slot: slot), first: 0)
        let held = books[local].orders(slot: slot)
        let header = log.append(entry, to: log.shards[local].id, into: &effects)
        if has(.archivedOrderOpen) {
            books[local].archiveAnyway(slot: slot)
        } else {
            let applied = books[local].apply(entry, header)
            precondition(applied, "a slice that can be archived is not")
        }
        archivedOrders(local, slot, held, &log)
    }

    /// Counts a slice's archived orders, and schedules a compaction if the book needs one.
    mutating func archivedOrders(_ local: Int, _ slot: Int, _ held: Int, _ log: inout ShardLog) {
        log.counters.archivedSlices &+= 1
        log.counters.archivedOrders &+= UInt64(held)
        // The home has acknowledged the slice's returns, even if this replica did not see that.
        unconfirmed.returnTaken(
            books[local].poolKey(slot: slot), books[local].sliceNumber(slot: slot),
            books[local].returnNumber(slot: slot))
        unconfirmed.isStale = true
        guard books[local].needsCompaction, !archive.sparse.contains(local) else { return }
        archive.sparse.append(local)
        archive.isDue(log.now)
    }

    /// Runs one step of the first queued compaction.
    mutating func compactSome(_ log: inout ShardLog) {
        guard let local = archive.sparse.first else { return }
        guard books[local].needsCompaction else {
            archive.sparse.removeFirst()
            return
        }
        if has(.compactionForgets) { books[local].forgetChanges() }
        guard let former = books[local].compact(records: configuration.compactedRecords) else {
            return
        }
        if has(.numbersReused) { books[local].reuseNumbers() }
        giveBack(former, log)
        // Winner filters are built by order position, and the compaction has changed the positions.
        told.drop { $0.isStock && $0.local == local }
        holdsChanged = true
        log.counters.compactions &+= 1
    }

    // MARK: Querying the store

    /// Handles a reservation, or a request for a user's orders, on an archived slice.
    @inline(never)
    mutating func askArchive(
        _ request: Request, _ payload: Payload?, stock slot: Int, _ local: Int,
        _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        if request.operation == .reserve, request.requestHash == 0 || has(.archivedRepeatClosed) {
            log.counters.orders[Int(Outcome.closed.rawValue)] &+= 1
            return effects.replies.append(
                Reply(ticket: request.ticket, shape: .reserve, outcome: .closed))
        }
        ask(
            ArchivedOrders(
                request, sku: books[local].definition(slot: slot).name,
                slice: books[local].sliceNumber(slot: slot), userText: payload?.userText,
                last: EntryID.of(
                    shard: log.shards[local].id, sequence: books[local].touchedAt(slot: slot))),
            request.ticket, &log, into: &effects)
    }

    /// Handles a request about an archived order.
    @inline(never)
    mutating func archivedOrder(
        _ request: Request, _ payload: Payload?, _ local: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        var text = Text64()
        if case .text(let given) = payload { text = given }
        var stored: RecalledOrder?
        var named: NamedRefund?
        if case .recalled(let given, let order) = payload { (text, stored) = (given, order) }
        if case .namedRefund(let refund) = payload {
            (text, stored, named) = (refund.request, refund.recalled, refund)
        }
        if var recalled = stored {
            if has(.recalledLosesPayment), recalled.known == .bought { recalled.known = .new }
            if books[local].believes(recalled, request.order) || has(.recalledStale) {
                return decide(request, text, named, recalled, local, &log, into: &effects)
            }
            if books[local].touchedAt(order: request.order) <= recalled.asOf {
                // The record is not stale, so memory and the store contradict each other.
                return effects.fail(
                    request.ticket, .tryAgain, "the store and memory differ about the order")
            }
            // The order changed after the store was read. A retry sees the change once the store
            // has it.
            log.counters.recalledStale &+= 1
            return effects.fail(request.ticket, .tryAgain, "the order has just changed")
        }
        ask(
            ArchivedOrders(
                request, text: text, payment: named?.payment, userText: payload?.userText,
                last: EntryID.of(
                    shard: log.shards[local].id,
                    sequence: books[local].touchedAt(order: request.order))),
            request.ticket, &log, into: &effects)
    }

    private mutating func ask(
        _ question: ArchivedOrders, _ ticket: Ticket, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        log.counters.archivedQuestions &+= 1
        effects.replies.append(
            Reply(
                ticket: ticket, shape: .archived, outcome: .closed, waitsForJournal: false,
                body: Int32(effects.bodies.count)))
        effects.bodies.append(question.value)
    }

    // MARK: Deciding

    private mutating func decide(
        _ request: Request, _ text: Text64, _ named: NamedRefund?, _ recalled: RecalledOrder,
        _ local: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        log.counters.recalledOrders &+= 1
        if has(.evictionForgets) { books[local].forgetOldestTouch() }
        if request.operation == .orderPay {
            let decision = books[local].decidePay(
                recalled, order: request.order, payment: text, amountFen: request.amountFen)
            switch decision {
            case .refuse(let entry):
                apply(.paymentRefused(entry), local, &log, into: &effects)
                answer(request, .refund, &log, into: &effects)
            case .answer(.repeat):
                guard isRepeat(request, text, .recalled(text, recalled), &log, into: &effects)
                else { return }
                answer(request, .repeat, &log, into: &effects)
            case .answer(let outcome): answer(request, outcome, &log, into: &effects)
            case .error(let code):
                fail(
                    request, code, OrderErrors(request, recalled).ofPayment(code), &log,
                    into: &effects)
            case .pay, .needsUnits: preconditionFailure("an archived order is bought")
            }
            return
        }
        let decision =
            if let named {
                books[local].decideSettlement(
                    recalled, order: request.order, named, amountFen: request.amountFen,
                    restock: request.quantity)
            } else {
                books[local].decideRefund(
                    recalled, order: request.order, request: text, amountFen: request.amountFen,
                    restock: request.quantity)
            }
        switch decision {
        case .refund(let entry):
            let payload = named.map(Payload.namedRefund) ?? .recalled(text, recalled)
            guard isCleared(entry, request, payload, &log, into: &effects) else { return }
            apply(.orderRefunded(entry), local, &log, into: &effects)
            answer(request, .refunded, &log, into: &effects)
        case .answer(let outcome): answer(request, outcome, &log, into: &effects)
        case .error(let code):
            let detail = OrderErrors(request, recalled).ofRefund(code, text, named)
            fail(request, code, detail, &log, into: &effects)
        }
    }

    // MARK: For simulators

    /// The number of orders that this core holds for a SKU's slice, and whether the slice is
    /// archived; nil if the slice is not here.
    public func orders(ofSlice slice: UInt32, _ key: PoolKey) -> (held: Int, isArchived: Bool)? {
        guard let (pool, slot) = pools.find(key, slice: slice),
            pools[pool].definition.kind == .stock
        else { return nil }
        let shard = placement.shard(of: key, slice: slice)
        guard placement.core(of: shard) == configuration.core else { return nil }
        let local = placement.localIndex(of: shard)
        return (books[local].orders(slot: slot), books[local].isArchived(slot: slot))
    }

    /// The number of orders in a shard's book, including archived ones that are still in memory;
    /// the bytes of its tables; and whether a compaction is queued.
    public func bookSize(of shard: ShardID) -> (orders: Int, bytes: Int, isSparse: Bool) {
        let local = placement.localIndex(of: shard)
        return (
            books[local].loggedOrders, books[local].counts.allocatedBytes,
            archive.sparse.contains(local)
        )
    }
}
