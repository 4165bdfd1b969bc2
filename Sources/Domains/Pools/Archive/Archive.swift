import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// One core's archiving: a sealed slice drops its claims or orders once the store has them, and
/// their memory is freed gradually.
///
/// Each slice is archived on its own, which changes neither the pool's home nor the messages
/// between them. The shard's primary journals `sliceArchived` once the slice is sealed, the home
/// has acknowledged its returns, it has no quarantined units, the store has the shard up to its
/// last return, and `archiveAfterMs` have passed since that return. Every replica then keeps only
/// the totals, transfer numbers and terms, so INFO, inquiries and RESOLVE work as before.
///
/// For a request that needs the claims (a grab, or a user's claims), the core replies with an
/// `ArchivedQuestion`: a query, and the entry that the store must have reached. The shell at the
/// client's node runs the query. That reply does not wait for the journal, because a sealed slice
/// stays sealed and the store holds only committed entries.
///
/// A SKU's slice is archived in the same way, `archiveOrdersAfterMs` after its last entry.
struct Archive: ~Copyable {
    /// For each local shard, the last reported sequence that the store has. It can decrease if the
    /// store is restored from a backup.
    private var stored: [UInt64]
    /// The next rain slice to examine.
    private var cursor = 0
    /// The next stock book and slice to examine. `lookNs` is when the next scan is due.
    private var book = 0
    private var bookSlot = 0
    private var lookNs: UInt64 = 0
    /// The tables of archived slices that are not freed yet.
    private var remains = SlotArray<ClaimTables>(capacity: 4)
    /// The books of dropped shards and the old tables of compactions that are not freed yet.
    private var dropped = SlotArray<StockBook>(capacity: 1)
    /// The local shards whose books need a compaction. They are compacted one at a time.
    private var sparse: [Int] = []
    /// When work is next due by the monotonic clock (`UInt64.max` for never), and the same deadline
    /// by the wall clock, for the shell's timer.
    private(set) var dueNs: UInt64
    private(set) var dueMs: UnixMs = 0
    var winners = ArchivedWinners()
    /// The pools that need not wait for their age, each until a time by the monotonic clock.
    private var hurried: [PoolKey: UInt64] = [:]
    private let settings: PoolSettings

    init(_ settings: PoolSettings, shards: Int) {
        self.settings = settings
        stored = Array(repeating: 0, count: shards)
        dueNs = settings.isArchiving ? 0 : .max
    }

    /// The interval between scans, and the most slices that one step examines and archives.
    private static let lookEveryNs: UInt64 = 1_000_000_000
    static let looksPerStep = 4_096
    private static let slicesPerStep = 8
    /// The bytes that one step frees, and the most tables that may wait to be freed gradually.
    static let bytesPerStep = 512 << 10
    private static let mostRemains = 64

    /// True while memory waits to be freed.
    var hasRemains: Bool { remains.count + dropped.count + sparse.count > 0 }

    /// Frees one step's share of the unused memory.
    mutating func releaseSome() {
        if remains.count > 0 {
            guard remains[remains.count - 1].release(bytes: Self.bytesPerStep) else { return }
            _ = remains.removeLast()
        } else if dropped.count > 0 {
            guard dropped[dropped.count - 1].release(bytes: Self.bytesPerStep) else { return }
            _ = dropped.removeLast()
        }
    }

    /// Makes the archive's work due now.
    private mutating func makeDue(_ now: Instant) {
        dueNs = min(dueNs, now.monotonicNs)
        dueMs = min(dueMs, now.wallMs)
    }

    /// Frees tables gradually, since freeing 32 MB at once stalls a core for milliseconds.
    mutating func giveBack(_ tables: consuming ClaimTables, _ log: borrowing ShardLog) {
        // A restart may drop thousands of tables. No client waits then, so they are freed at once.
        guard remains.count < Self.mostRemains else { return }
        remains.append(tables)
        makeDue(log.now)
    }

    mutating func giveBack(_ book: consuming StockBook, _ log: borrowing ShardLog) {
        guard dropped.count < Self.mostRemains else { return }
        dropped.append(book)
        makeDue(log.now)
    }

    /// See `EarlyArchiving`. It holds for half a minute.
    mutating func hurry(_ keys: [PoolKey], _ now: Instant) {
        hurried = hurried.filter { $0.value > now.monotonicNs }
        for key in keys { hurried[key] = now.monotonicNs &+ 30_000_000_000 }
    }

    func isHurried(_ key: PoolKey, _ now: Instant) -> Bool {
        !hurried.isEmpty && hurried[key, default: 0] > now.monotonicNs
    }

    // MARK: The store's progress

    mutating func noteStored(_ local: Int, upTo sequence: UInt64) { stored[local] = sequence }

    /// True if the store has a local shard's entries up to `sequence`.
    func isStored(_ local: Int, upTo sequence: UInt64) -> Bool { stored[local] >= sequence }

    /// True if a rain that was sealed at this entry and time may leave memory.
    func mayRetire(
        _ key: PoolKey, _ local: Int, _ sealedAt: UInt64, _ sealedMs: UnixMs,
        _ log: borrowing ShardLog
    ) -> Bool {
        guard log.shards[local].isServing, log.isLeased(log.shards[local].id),
            stored[local] >= sealedAt
        else { return false }
        if settings.archiveAfterMs != .max, isHurried(key, log.now) { return true }
        return log.ageMs(ofStampMs: sealedMs, local) >= settings.archiveAfterMs
    }

    // MARK: Deadlines

    func isScanDue(_ now: Instant) -> Bool { now.monotonicNs >= lookNs && settings.isArchiving }

    /// Schedules the next scan: after a pause if this one is complete, and otherwise at once.
    mutating func endScan(isComplete: Bool, _ now: Instant) {
        lookNs = isComplete ? now.monotonicNs &+ Self.lookEveryNs : now.monotonicNs
    }

    /// Sets the next deadline after a step's work.
    mutating func schedule(_ now: Instant) {
        let nowNs = now.monotonicNs
        var nextNs = settings.isArchiving ? lookNs : .max
        if hasRemains { nextNs = nowNs }
        let waitNs = max(nextNs, nowNs + 1_000_000) - nowNs
        let isOver = nextNs == .max
        dueNs = isOver ? .max : nowNs &+ waitNs
        // The deadline is computed once, so that the shell need not reset its timer every step.
        dueMs = isOver ? .max : now.wallMs + Int64(waitNs / 1_000_000) + 1
    }

    /// Corrects `dueMs` if the wall clock has stepped past it, or back. No work may be due yet.
    mutating func followWallClock(_ now: Instant) {
        let rightMs = now.wallMs + Int64((dueNs - now.monotonicNs) / 1_000_000) + 1
        if now.wallMs >= dueMs || dueMs > rightMs + TimeVerdict.toleranceMs { dueMs = rightMs }
    }

    // MARK: Rains

    /// Archives some of the rain slices that are due.
    ///
    /// - Returns: true if the scan of all slices is complete.
    mutating func scanRains(
        _ slices: inout SlotArray<RainSlice>, _ pools: borrowing PoolTable,
        _ unconfirmed: inout Unconfirmed, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) -> Bool {
        guard settings.archiveAfterMs != .max else { return true }
        var looked = 0
        var archived = 0
        while cursor < slices.count {
            guard looked < Self.looksPerStep, archived < Self.slicesPerStep else {
                return false
            }
            let slot = cursor
            cursor += 1
            looked += 1
            guard isReady(slot, slices, pools, log) else { continue }
            archived += 1
            log.append(
                .sliceArchived(
                    slices[slot].pool, slice: slices[slot].slice, first: slices[slot].openedAt),
                to: slices[slot].shard, into: &effects)
            dropClaims(slot, &slices, pools, &unconfirmed, &log)
        }
        cursor = 0
        return true
    }

    private func isReady(
        _ slot: Int, _ slices: borrowing SlotArray<RainSlice>, _ pools: borrowing PoolTable,
        _ log: borrowing ShardLog
    ) -> Bool {
        let local = slices[slot].localShard
        guard local >= 0, !slices[slot].isArchived, log.shards[local].isServing,
            log.isLeased(log.shards[local].id)
        else { return false }
        // A small rain retires with its claims.
        if slices[slot].isSealed, pools[slices[slot].poolIndex].definition.isSmallRain {
            return false
        }
        guard slices[slot].canArchive,
            slices[slot].unacknowledgedReturn == nil
                || pools[slices[slot].poolIndex].isClosedForGood(at: local, log),
            stored[local] >= slices[slot].sealedAt
        else { return false }
        if isHurried(slices[slot].pool, log.now) { return true }
        return log.ageMs(ofStampMs: slices[slot].sealedMs, local) >= settings.archiveAfterMs
    }

    /// Applies `sliceArchived` by dropping the slice's claims.
    mutating func dropClaims(
        _ slot: Int, _ slices: inout SlotArray<RainSlice>, _ pools: borrowing PoolTable,
        _ unconfirmed: inout Unconfirmed, _ log: inout ShardLog
    ) {
        winners.keep(slot: slot, slices, pools, log.now)
        log.counters.archivedSlices &+= 1
        log.counters.archivedClaims &+= UInt64(slices[slot].claimCount)
        // The home has acknowledged the slice's returns, even if this replica did not see that.
        unconfirmed.returnTaken(
            slices[slot].pool, slices[slot].slice, slices[slot].returnedNumber)
        unconfirmed.isStale = true
        giveBack(slices[slot].archive(), log)
    }

    // MARK: SKUs

    /// Archives the SKU slices that are due, within the same limits as `scanRains`.
    ///
    /// - Returns: true if the scan of all slices is complete.
    mutating func scanOrders(
        _ books: inout SlotArray<StockBook>, _ pools: borrowing PoolTable,
        _ unconfirmed: inout Unconfirmed, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) -> Bool {
        guard settings.archivesOrders else { return true }
        var looked = 0
        var archived = 0
        while book < books.count {
            let local = book
            while bookSlot < books[local].sliceCount {
                guard looked < Self.looksPerStep, archived < Self.slicesPerStep else {
                    return false
                }
                let slot = bookSlot
                bookSlot += 1
                looked += 1
                guard isReady(local, slot, books, pools, log) else { continue }
                archived += 1
                archiveOrders(local, slot, &books, &unconfirmed, &log, into: &effects)
            }
            book += 1
            bookSlot = 0
        }
        book = 0
        return true
    }

    private func isReady(
        _ local: Int, _ slot: Int, _ books: borrowing SlotArray<StockBook>,
        _ pools: borrowing PoolTable, _ log: borrowing ShardLog
    ) -> Bool {
        guard log.shards[local].isServing, log.isLeased(log.shards[local].id),
            let pool = pools.find(stock: slot, local, books)
        else { return false }
        guard books[local].canArchive(slot: slot),
            books[local].isReturnTaken(slot: slot) || pools[pool].isClosedForGood(at: local, log),
            stored[local] >= books[local].touchedAt(slot: slot)
        else { return false }
        if isHurried(pools[pool].key, log.now) { return true }
        let nowMs = max(log.shards[local].timeMs, log.now.wallMs)
        return nowMs - books[local].touchedMs(slot: slot) >= settings.archiveOrdersAfterMs
    }

    private mutating func archiveOrders(
        _ local: Int, _ slot: Int, _ books: inout SlotArray<StockBook>,
        _ unconfirmed: inout Unconfirmed, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        let entry = Entry.sliceArchived(
            books[local].poolKey(slot: slot), slice: books[local].sliceNumber(slot: slot), first: 0)
        let held = books[local].orders(slot: slot)
        let header = log.append(entry, to: log.shards[local].id, into: &effects)
        let applied = books[local].apply(entry, header)
        precondition(applied, "a slice that can be archived is not")
        noteArchivedOrders(local, slot, held, books, &unconfirmed, &log)
    }

    /// Counts a slice's archived orders, and schedules a compaction if the book needs one.
    mutating func noteArchivedOrders(
        _ local: Int, _ slot: Int, _ held: Int, _ books: borrowing SlotArray<StockBook>,
        _ unconfirmed: inout Unconfirmed, _ log: inout ShardLog
    ) {
        log.counters.archivedSlices &+= 1
        log.counters.archivedOrders &+= UInt64(held)
        // The home has acknowledged the slice's returns, even if this replica did not see that.
        unconfirmed.returnTaken(
            books[local].poolKey(slot: slot), books[local].sliceNumber(slot: slot),
            books[local].returnNumber(slot: slot))
        unconfirmed.isStale = true
        guard books[local].needsCompaction, !sparse.contains(local) else { return }
        sparse.append(local)
        makeDue(log.now)
    }

    func isCompacting(_ local: Int) -> Bool { sparse.contains(local) }

    /// Runs one step of the first queued compaction.
    ///
    /// - Returns: the local shard if its compaction is complete, which has moved its orders.
    mutating func compactSome(_ books: inout SlotArray<StockBook>, _ log: inout ShardLog) -> Int? {
        guard let local = sparse.first else { return nil }
        guard books[local].needsCompaction else {
            sparse.removeFirst()
            return nil
        }
        guard let former = books[local].compact(records: settings.compactedRecords) else {
            return nil
        }
        giveBack(former, log)
        log.counters.compactions &+= 1
        return local
    }
}
