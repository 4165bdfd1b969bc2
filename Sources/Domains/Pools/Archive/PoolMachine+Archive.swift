import EdgeCluster
import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// A core's archiving state: the store's progress, and the memory that waits to be freed.
struct Archive: ~Copyable {
    /// For each local shard, the last reported sequence that the store has. It can decrease if the
    /// store is restored from a backup.
    var stored: [UInt64]
    /// The next rain slice to examine.
    var cursor = 0
    /// The next stock book and slice to examine. `lookNs` is when the next scan is due.
    var book = 0
    var bookSlot = 0
    var lookNs: UInt64 = 0
    /// The tables of archived slices that are not freed yet.
    var remains = SlotArray<ClaimTables>(capacity: 4)
    /// The books of dropped shards and the old tables of compactions that are not freed yet.
    var dropped = SlotArray<StockBook>(capacity: 1)
    /// The local shards whose books need a compaction. They are compacted one at a time.
    var sparse: [Int] = []
    /// When work is next due by the monotonic clock (`UInt64.max` for never), and the same deadline
    /// by the wall clock, for the shell's timer.
    var dueNs: UInt64
    var dueMs: UnixMs = 0

    init(shards: Int, isOn: Bool) {
        stored = Array(repeating: 0, count: shards)
        dueNs = isOn ? 0 : .max
    }

    /// The interval between scans, and the most slices that one step examines and archives.
    static let lookEveryNs: UInt64 = 1_000_000_000
    static let looksPerStep = 4_096
    static let slicesPerStep = 8
    /// The bytes that one step frees, and the most tables that may wait to be freed gradually.
    static let bytesPerStep = 512 << 10
    static let mostRemains = 64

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
    mutating func isDue(_ now: Instant) {
        dueNs = min(dueNs, now.monotonicNs)
        dueMs = min(dueMs, now.wallMs)
    }
}

/// Archiving rains: a sealed slice drops its claims once the store has them.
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
extension PoolMachine {
    /// Records that the store has a shard's entries up to `sequence`.
    package mutating func noteStored(
        _ shard: ShardID, _ sequence: UInt64, _ log: borrowing ShardLog
    ) {
        if let local = log.local(shard) { archive.stored[local] = sequence }
    }

    /// Archives the slices that are due and frees memory, within the per-step limits of `Archive`.
    @inline(never)
    mutating func tendArchive(isFull: Bool, _ log: inout ShardLog, into effects: inout EffectBuffer)
    {
        let nowNs = log.now.monotonicNs
        if nowNs >= archive.dueNs {
            archive.releaseSome()
            compactSome(&log)
            if nowNs >= archive.lookNs, configuration.isArchiving {
                // An entry is not written while some node could not read it.
                let isHeld = isFull || (log.spoken < ProtocolVersion.archive && !has(.writesUnread))
                let isHeldOfOrders =
                    isFull || (log.spoken < ProtocolVersion.archiveOrders && !has(.writesUnread))
                var isDone = isHeld || archiveSome(&log, into: &effects)
                if !isFull { isDone = retireSome(&log, into: &effects) && isDone }
                if !isHeldOfOrders { isDone = archiveSomeOrders(&log, into: &effects) && isDone }
                archive.lookNs = isDone ? nowNs &+ Archive.lookEveryNs : nowNs
            }
            var nextNs = configuration.isArchiving ? archive.lookNs : .max
            if archive.hasRemains { nextNs = nowNs }
            let waitNs = max(nextNs, nowNs + 1_000_000) - nowNs
            let isOver = nextNs == .max
            archive.dueNs = isOver ? .max : nowNs &+ waitNs
            // The deadline is computed once, so that the shell need not reset its timer every step.
            archive.dueMs = isOver ? .max : log.now.wallMs + Int64(waitNs / 1_000_000) + 1
        } else if log.now.wallMs >= archive.dueMs {
            // The wall clock has stepped.
            let leftMs = Int64((archive.dueNs - nowNs) / 1_000_000)
            archive.dueMs = log.now.wallMs + leftMs + 1
        }
        effects.nextDeadlineMs = min(effects.nextDeadlineMs, archive.dueMs)
    }

    /// - Returns: true if the scan of all slices is complete.
    private mutating func archiveSome(_ log: inout ShardLog, into effects: inout EffectBuffer)
        -> Bool
    {
        guard configuration.archiveAfterMs != .max else { return true }
        var looked = 0
        var archived = 0
        while archive.cursor < slices.count {
            guard looked < Archive.looksPerStep, archived < Archive.slicesPerStep else {
                return false
            }
            let slot = archive.cursor
            archive.cursor += 1
            looked += 1
            guard isReady(slot, log) else { continue }
            archived += 1
            log.append(
                .sliceArchived(
                    slices[slot].pool, slice: slices[slot].slice, first: slices[slot].openedAt),
                to: slices[slot].shard, into: &effects)
            archiveSlice(slot, &log)
        }
        archive.cursor = 0
        return true
    }

    private func isReady(_ slot: Int, _ log: borrowing ShardLog) -> Bool {
        let local = slices[slot].localShard
        guard local >= 0, !slices[slot].isArchived, log.shards[local].isServing,
            log.isLeased(log.shards[local].id)
        else { return false }
        // A small rain retires with its claims.
        if small.isOn, slices[slot].isSealed, pools[slices[slot].poolIndex].definition.isSmallRain {
            return false
        }
        if has(.archivedUnsealed) { return slices[slot].claimCount > 0 }
        guard slices[slot].canArchive,
            slices[slot].unacknowledgedReturn == nil || pools[slices[slot].poolIndex].isClosed,
            archive.stored[local] >= slices[slot].sealedAt || has(.archivedUnstored)
        else { return false }
        // The shard's time is the later of its last entry and the clock.
        let sinceMs = max(log.shards[local].timeMs, log.now.wallMs) - slices[slot].sealedMs
        return sinceMs >= configuration.archiveAfterMs
    }

    /// Applies `sliceArchived` by dropping the slice's claims.
    mutating func archiveSlice(_ slot: Int, _ log: inout ShardLog) {
        log.counters.archivedSlices &+= 1
        log.counters.archivedClaims &+= UInt64(slices[slot].claimCount)
        // The home has acknowledged the slice's returns, even if this replica did not see that.
        unconfirmed.returnTaken(
            slices[slot].pool, slices[slot].slice, slices[slot].returnedNumber)
        unconfirmed.isStale = true
        giveBack(slices[slot].archive(), log)
    }

    /// Frees tables gradually, since freeing 32 MB at once stalls a core for milliseconds.
    mutating func giveBack(_ tables: consuming ClaimTables, _ log: borrowing ShardLog) {
        // A restart may drop thousands of tables. No client waits then, so they are freed at once.
        guard archive.remains.count < Archive.mostRemains else { return }
        archive.remains.append(tables)
        archive.isDue(log.now)
    }

    mutating func giveBack(_ book: consuming StockBook, _ log: borrowing ShardLog) {
        guard archive.dropped.count < Archive.mostRemains else { return }
        archive.dropped.append(book)
        archive.isDue(log.now)
    }

    /// Replies with the query that the shell must send to the store.
    ///
    /// - Parameters:
    ///   - outcome: the outcome of a grab whose user has no claim. `timeMs` is its time.
    @inline(never)
    mutating func askArchive(
        _ request: Request, _ payload: Payload?, _ slot: Int, _ outcome: Outcome, _ timeMs: UnixMs,
        _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        log.counters.archivedQuestions &+= 1
        let isGrab = request.operation == .grab
        if isGrab, has(.archivedWinnerClosed) {
            return effects.replies.append(
                Reply(
                    ticket: request.ticket, shape: .grab, outcome: outcome, waitsForJournal: false,
                    timeMs: timeMs))
        }
        let shard = slices[slot].shard
        let newest = log.shards[slices[slot].localShard].sequence
        let last = slices[slot].isSealed ? slices[slot].sealedAt : newest
        let question = ArchivedQuestion(
            pool: pools[slices[slot].poolIndex].definition.name, user: request.user,
            isGrab: isGrab, requestHash: request.requestHash,
            limit: slices[slot].control.terms.limit,
            first: EntryID.of(shard: shard, sequence: slices[slot].openedAt),
            last: EntryID.of(shard: shard, sequence: last), userText: payload?.userText)
        effects.replies.append(
            Reply(
                ticket: request.ticket, shape: .archived, outcome: outcome,
                waitsForJournal: false, body: Int32(effects.bodies.count), timeMs: timeMs))
        effects.bodies.append(question.value)
    }

    // MARK: For simulators

    /// The number of claims that this core holds for a rain's slice, and whether the slice is
    /// archived; nil if the slice is not here.
    public func claims(
        ofSlice slice: UInt32, _ key: PoolKey
    ) -> (held: Int, isArchived: Bool)? {
        if let index = small.packed.find(key) {
            return (Int(small.packed.items[index].claimCount), small.packed.items[index].isArchived)
        }
        guard let (pool, slot) = pools.find(key, slice: slice),
            pools[pool].definition.kind != .stock
        else { return nil }
        return (slices[slot].claimCount, slices[slot].isArchived)
    }
}
