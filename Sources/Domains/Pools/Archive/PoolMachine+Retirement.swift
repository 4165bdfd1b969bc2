import EdgeCluster
import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// A filter of the keys of a shard's retired rains. The shard keeps nothing else about them.
struct RetiredNames: Sendable {
    private var filter = CuckooFilter()
    /// The sequence that the store must reach to have every retired rain's record; 0 if none has
    /// retired.
    private(set) var recordedAt: UInt64 = 0

    init() {}

    func mayContain(_ key: PoolKey) -> Bool { filter.contains(Self.hash(key)) }

    mutating func insert(_ key: PoolKey, recordedAt sequence: UInt64) {
        filter.insert(Self.hash(key))
        recordedAt = max(recordedAt, sequence)
    }

    /// The salt differs from those of `Placement`, since the keys of a shard agree in that hash.
    private static func hash(_ key: PoolKey) -> UInt64 { Hash64.keyed(key.rawValue, salt: 4) }

    func write(into sink: inout ByteSink) {
        sink.append(integer: recordedAt)
        filter.write(into: &sink)
    }

    init(reading reader: inout SnapshotReader, sequence: UInt64) throws(SnapshotReader.Truncated) {
        recordedAt = try reader.integer()
        filter = try CuckooFilter(reading: &reader)
        guard recordedAt <= sequence, filter.isEmpty == (recordedAt == 0) else {
            throw SnapshotReader.Truncated()
        }
    }
}

/// A core's retired rains, and the progress of the scan for more.
struct Retired: Sendable {
    /// The retired rains of each local shard.
    var shards: [RetiredNames]
    /// The next slice to look at; past the slices come the packed rains.
    var cursor = 0

    /// The most entries that one step writes.
    static let entriesPerStep = 64
}

/// Retirement removes a closed rain of one slice from memory and snapshots, and keeps only its key
/// in a filter.
///
/// When the rain is due for the archive, the primary journals its final state (`recorded`). Once
/// the store has that entry, the primary journals `dropped`, and every replica forgets the rain. A
/// primary that takes over in between records the rain again. A request that hits the filter is
/// passed to the store as a `RetiredQuestion`.
///
/// Rains of several slices and SKUs do not retire. A late message could reopen a slice that was
/// forgotten on another shard, and an order can be refunded at any time.
extension PoolMachine {
    /// Retires some of the rains that are due.
    ///
    /// - Returns: true if all rains were looked at.
    mutating func retireSome(_ log: inout ShardLog, into effects: inout EffectBuffer) -> Bool {
        guard small.isOn, configuration.archiveAfterMs != .max else { return true }
        let end = slices.count + (small.packed.closedCount > 0 ? small.packed.items.count : 0)
        let lastLook = retired.cursor + Archive.looksPerStep
        let lastEntry = log.counters.entries &+ UInt64(Retired.entriesPerStep)
        while retired.cursor < end {
            guard retired.cursor < lastLook, log.counters.entries < lastEntry else { return false }
            if retired.cursor < slices.count {
                retire(slot: retired.cursor, &log, into: &effects)
            } else {
                retire(packed: retired.cursor - slices.count, &log, into: &effects)
            }
            retired.cursor += 1
        }
        retired.cursor = 0
        return true
    }

    private mutating func retire(slot: Int, _ log: inout ShardLog, into effects: inout EffectBuffer)
    {
        let local = slices[slot].localShard
        guard local >= 0, slices[slot].isSealed else { return }
        let pool = slices[slot].poolIndex
        let treasury = pools[pool].treasury
        // The claims of a large rain are archived first: they take long to free and to index.
        guard pools[pool].definition.canRetire, treasury >= 0, treasuries[treasury].isClosed,
            slices[slot].isArchived
                || (pools[pool].definition.isSmallRain && slices[slot].canArchive),
            isDue(local, slices[slot].sealedAt, slices[slot].sealedMs, log), !isAwaited(treasury)
        else { return }
        guard pools[pool].recordedAt == 0 else {
            return drop(pools[pool].key, pools[pool].recordedAt, local, &log, into: &effects)
        }
        let rain = Self.summary(treasuries[treasury], &slices[slot])
        let sequence = record(rain, local, &log, into: &effects)
        pools[pool].recordedAt = sequence
    }

    private mutating func retire(
        packed index: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard small.packed.items[index].isClosed else { return }
        let rain = small.packed.items[index]
        let local = placement.localIndex(of: placement.home(of: rain.key))
        guard !rain.isFree, !rain.hasQuarantined, isDue(local, rain.sealedAt, rain.sealedMs, log)
        else {
            return
        }
        guard rain.recordedAt == 0 else {
            return drop(rain.key, rain.recordedAt, local, &log, into: &effects)
        }
        let treasury = rain.treasury()
        var slice = RainSlice(
            definition: treasury.definition, pool: rain.key, slice: 0, shard: log.shards[local].id,
            poolIndex: -1, localShard: -1, control: rain.control, openedAt: 0)
        rain.restore(&slice, units: treasury.definition.units)
        let sequence = record(Self.summary(treasury, &slice), local, &log, into: &effects)
        small.packed.noteRecorded(index, at: sequence)
    }

    private func isDue(
        _ local: Int, _ sealedAt: UInt64, _ sealedMs: UnixMs, _ log: borrowing ShardLog
    ) -> Bool {
        log.shards[local].isServing && log.isLeased(log.shards[local].id)
            && archive.stored[local] >= sealedAt
            && max(log.shards[local].timeMs, log.now.wallMs) - sealedMs
                >= configuration.archiveAfterMs
    }

    private static func summary(_ treasury: Treasury, _ slice: inout RainSlice) -> RetiredRain {
        var rain = RetiredRain(treasury.definition, terms: treasury.control.terms)
        rain.definition.userSecret = nil
        rain.createdMs = treasury.createdMs
        rain.granted = slice.books.granted
        rain.grantedFen = slice.books.grantedFen
        rain.returned = treasury.returned + treasury.unallotted + slice.books.retired
        rain.isLost = slice.isQuarantined
        rain.openedAt = slice.openedAt
        rain.sealedAt = slice.sealedAt
        rain.requests = treasury.operatorRequests.suffix(RetiredRain.mostRequests).map {
            RetiredRain.OperatorRequest(hash: $0.hash, value: $0.value)
        }
        return rain
    }

    /// - Returns: the sequence of the entry.
    private mutating func record(
        _ rain: RetiredRain, _ local: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) -> UInt64 {
        let entry = Entry.retirement(.of(.rain, rain.definition.name), .recorded(rain))
        return log.append(entry, to: log.shards[local].id, into: &effects).sequence
    }

    private mutating func drop(
        _ key: PoolKey, _ recordedAt: UInt64, _ local: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        guard archive.stored[local] >= recordedAt else { return }
        let entry = Entry.retirement(key, .dropped(recordedAt: recordedAt))
        log.append(entry, to: log.shards[local].id, into: &effects)
        let isDropped = applyDrop(key, recordedAt, local, &log)
        precondition(isDropped, "a rain that was due cannot be dropped")
    }

    /// - Returns: false if there is no such closed rain; nothing has changed then.
    private mutating func applyDrop(
        _ key: PoolKey, _ recordedAt: UInt64, _ local: Int, _ log: inout ShardLog
    ) -> Bool {
        let claims: Int
        let wasArchived: Bool
        if let index = small.packed.find(key) {
            guard small.packed.items[index].isClosed, !small.packed.items[index].hasQuarantined
            else { return false }
            let rain = small.packed.remove(index, local)
            (claims, wasArchived) = (Int(rain.claimCount), rain.isArchived)
        } else {
            guard let pool = pools.home(key), pools[pool].definition.canRetire,
                treasuries[pools[pool].treasury].isClosed, let slot = pools[pool].held(0),
                slices[slot].isArchived || slices[slot].canArchive
            else { return false }
            (claims, wasArchived) = (slices[slot].claimCount, slices[slot].isArchived)
            removeRain(pool)
        }
        retired.shards[local].insert(key, recordedAt: recordedAt)
        log.counters.retiredRains &+= 1
        log.counters.archivedClaims &+= UInt64(claims)
        if !wasArchived { log.counters.archivedSlices &+= 1 }
        return true
    }

    mutating func replay(
        _ step: Retirement, _ key: PoolKey, _ header: EntryHeader, _ log: inout ShardLog
    ) throws(ReplayError) {
        guard case .dropped(let recordedAt) = step else { return }
        guard placement.home(of: key) == header.shard, recordedAt > 0,
            recordedAt < header.sequence,
            applyDrop(key, recordedAt, placement.localIndex(of: header.shard), &log)
        else { throw ReplayError(header: header, reason: "a rain is retired that is not closed") }
    }

    // MARK: Requests

    /// Passes a request to the store if its rain, which is not in memory, may have retired.
    ///
    /// - Returns: false if the rain has certainly not retired; the caller replies then.
    @inline(never)
    mutating func askIfRetired(
        _ request: Request, _ payload: Payload?, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) -> Bool {
        let home = placement.home(of: request.pool)
        guard request.family == .rain, log.isLocal(home) else { return false }
        let local = placement.localIndex(of: home)
        let recordedAt = retired.shards[local].recordedAt
        guard retired.shards[local].mayContain(request.pool) else { return false }
        // A retried creation carries the sequence up to which the store had no such rain.
        if request.operation == .poolCreate, request.quantity >= Int64(recordedAt) { return false }
        log.counters.archivedQuestions &+= 1
        let question = RetiredQuestion(
            request, payload, last: EntryID.of(shard: home, sequence: recordedAt))
        passToShell(request.ticket, question.value, into: &effects)
        return true
    }

    /// Replies with a query that the shell at the client's node completes.
    func passToShell(_ ticket: Ticket, _ query: Value, into effects: inout EffectBuffer) {
        effects.replies.append(
            Reply(
                ticket: ticket, shape: .archived, outcome: .closed, waitsForJournal: false,
                body: Int32(effects.bodies.count)))
        effects.bodies.append(query)
    }

    // MARK: The limit

    /// Why this core cannot take another pool; nil if it can.
    func capacityProblem(_ definition: PoolDefinition, home: ShardID) -> String? {
        let held = heldPools
        let closed = small.isOn ? pools.closedCount + small.packed.closedCount : 0
        if held - closed >= configuration.livePools {
            return "this event loop has \(configuration.livePools) live pools, which is the limit; "
                + "close some, or add nodes"
        }
        if definition.funder?.kind == .user, held - closed >= configuration.livePools / 2 {
            return "this event loop has \(held - closed) live pools, and rains from users' wallets "
                + "may take only half of its places; try again later"
        }
        if held >= Limits.heldPools {
            return "this event loop has \(Limits.heldPools) pools in memory, which is the limit; "
                + "wait until closed rains are archived, or add nodes"
        }
        let skus = books[placement.localIndex(of: home)].sliceCount
        guard definition.kind == .stock, skus >= Limits.pools else { return nil }
        return "shard \(home) has \(Limits.pools) slices of SKUs, which is the limit; "
            + "use another id"
    }

    /// How many pools this core has in memory, in any form.
    public var heldPools: Int { pools.count + small.packed.count }
}
