import EdgeCluster
import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// What a core knows of the store, and what it gives back to the system.
struct Archive: ~Copyable {
    /// By local shard: how far the store has it, as was told last. It may go back: a store may be
    /// restored from a backup.
    var stored: [UInt64]
    /// The next slice to be looked at, and when all of them are looked at again.
    var cursor = 0
    /// Likewise of the SKUs: a book, and a slice of it.
    var book = 0
    var bookSlot = 0
    var lookNs: UInt64 = 0
    /// Tables of archived slices that are not given back yet.
    var remains = SlotArray<ClaimTables>(capacity: 4)
    /// Likewise the books of shards that were dropped, and what compactions leave.
    var dropped = SlotArray<StockBook>(capacity: 1)
    /// Local shards whose books need a compaction: one after the other.
    var sparse: [Int] = []
    /// When there is something to do, by the monotonic clock; `UInt64.max`: never. And when the
    /// shell is asked to come for it, by the other.
    var dueNs: UInt64
    var dueMs: UnixMs = 0

    init(shards: Int, isOn: Bool) {
        stored = Array(repeating: 0, count: shards)
        dueNs = isOn ? 0 : .max
    }

    /// All slices are looked at so often, these many in one step, of which so many are archived.
    static let lookEveryNs: UInt64 = 1_000_000_000
    static let looksPerStep = 4_096
    static let slicesPerStep = 8
    /// So much memory is given back in one step, and of so many slices bit by bit.
    static let bytesPerStep = 512 << 10
    static let mostRemains = 64

    /// Whether memory waits to be given back.
    var hasRemains: Bool { remains.count + dropped.count + sparse.count > 0 }

    /// Gives a step's worth of what nobody uses back.
    mutating func releaseSome() {
        if remains.count > 0 {
            guard remains[remains.count - 1].release(bytes: Self.bytesPerStep) else { return }
            _ = remains.removeLast()
        } else if dropped.count > 0 {
            guard dropped[dropped.count - 1].release(bytes: Self.bytesPerStep) else { return }
            _ = dropped.removeLast()
        }
    }

    /// There is something to do now.
    mutating func isDue(_ now: Instant) {
        dueNs = min(dueNs, now.monotonicNs)
        dueMs = min(dueMs, now.wallMs)
    }
}

/// The archive: a rain's slice that is closed for good lets its claims go once the store has them.
///
/// A slice archives itself; its pool's home and what the two say to each other stay as they are.
/// The shard's primary journals `sliceArchived` where the slice is sealed, its home has taken all
/// it gave back, nothing of it is quarantined, the store has the shard up to the slice's last
/// return, and `archiveAfterMs` have gone by since that. Whoever applies the entry keeps totals,
/// numbers and terms, and nothing else: INFO, inquiries and what operators resolve go on as before.
///
/// What needs the claims (a grab, a user's claims) is answered with the question to be put to the
/// store and how far the store must have come (`ArchivedQuestion`), by the shell at the client's
/// node. A slice that is sealed stays so, and what the store has is committed: such an answer waits
/// for nothing here.
extension PoolMachine {
    /// The store has a shard so far.
    package mutating func noteStored(_ shard: ShardID, _ sequence: UInt64, _ log: inout ShardLog) {
        if let local = log.local(shard) { archive.stored[local] = sequence }
    }

    /// Looks for slices that may go, and gives back what those took that went. Bounded: see
    /// `Archive`.
    @inline(never)
    mutating func tendArchive(isFull: Bool, _ log: inout ShardLog, into effects: inout EffectBuffer)
    {
        let nowNs = log.now.monotonicNs
        if nowNs >= archive.dueNs {
            archive.releaseSome()
            compactSome(&log)
            if nowNs >= archive.lookNs, configuration.isArchiving {
                // What other nodes could not read is not written.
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
            // Said once, so that the shell need not set its timer anew at every step.
            archive.dueMs = isOver ? .max : log.now.wallMs + Int64(waitNs / 1_000_000) + 1
        } else if log.now.wallMs >= archive.dueMs {
            // The wall clock has stepped.
            let leftMs = Int64((archive.dueNs - nowNs) / 1_000_000)
            archive.dueMs = log.now.wallMs + leftMs + 1
        }
        effects.nextDeadlineMs = min(effects.nextDeadlineMs, archive.dueMs)
    }

    /// - Returns: whether all slices were looked at.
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

    /// Lets a slice's claims go: what its entry says.
    mutating func archiveSlice(_ slot: Int, _ log: inout ShardLog) {
        log.counters.archivedSlices &+= 1
        log.counters.archivedClaims &+= UInt64(slices[slot].claimCount)
        // The home has taken what it gave back, whoever has heard that.
        unconfirmed.returnTaken(
            slices[slot].pool, slices[slot].slice, slices[slot].returnedNumber)
        unconfirmed.isStale = true
        giveBack(slices[slot].archive(), log)
    }

    /// Gives tables back to the system bit by bit: 32 MB at once hold a core up for milliseconds.
    mutating func giveBack(_ tables: consuming ClaimTables, _ log: borrowing ShardLog) {
        // At a restart thousands may come at once: then nobody waits.
        guard archive.remains.count < Archive.mostRemains else { return }
        archive.remains.append(tables)
        archive.isDue(log.now)
    }

    mutating func giveBack(_ book: consuming StockBook, _ log: borrowing ShardLog) {
        guard archive.dropped.count < Archive.mostRemains else { return }
        archive.dropped.append(book)
        archive.isDue(log.now)
    }

    /// Answers with what the store is to be asked.
    ///
    /// - Parameters:
    ///   - outcome: what a grab hears whose user has nothing, with its time.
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

    /// Claims that this core holds of a rain's slice, and whether they have left it; nil: the slice
    /// is not here.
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
