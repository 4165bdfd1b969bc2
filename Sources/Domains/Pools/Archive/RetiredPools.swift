import EdgeCluster
import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// A filter of the keys of a shard's retired pools. The shard keeps nothing else about them.
struct RetiredNames: Sendable {
    private var filter = CuckooFilter()
    /// The sequence that the store must reach to have every retired pool's record; 0 if none has
    /// retired.
    private(set) var recordedAt: UInt64 = 0

    init() {}

    var isEmpty: Bool { recordedAt == 0 }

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

/// What one shard keeps of retired pools.
struct RetiredShard: Sendable {
    /// Rains of one slice.
    var rains = RetiredNames()
    /// All other pools that had a part on the shard.
    var others = RetiredNames()
    /// No pool whose home is here, and which had slices elsewhere, was dropped after this entry.
    var droppedAt: UInt64 = 0

    init() {}

    /// The sequence that the store must reach to have the records of a family's retired pools.
    func recordedAt(_ family: PoolFamily) -> UInt64 {
        max(others.recordedAt, family == .rain ? rains.recordedAt : 0)
    }

    func write(into sink: inout ByteSink) {
        rains.write(into: &sink)
        others.write(into: &sink)
    }

    init(reading reader: inout SnapshotReader, version: UInt32, sequence: UInt64)
        throws(SnapshotReader.Truncated)
    {
        droppedAt = sequence
        guard version >= SnapshotVersion.retiredRains else { return }
        rains = try RetiredNames(reading: &reader, sequence: sequence)
        guard version >= SnapshotVersion.lifecycle else { return }
        others = try RetiredNames(reading: &reader, sequence: sequence)
    }
}

/// One core's retired pools, and the progress of the scan for more. `PoolMachine+Retirement.swift`
/// describes how a pool retires.
struct RetiredPools: ~Copyable {
    /// By local shard.
    private(set) var shards: [RetiredShard]
    /// The next slice to look at; past the slices come the packed rains, and then all pools.
    private var cursor = 0

    /// The most entries that one step writes.
    static let entriesPerStep = 64

    init(shards: Int) { self.shards = Array(repeating: RetiredShard(), count: shards) }

    /// True if a local shard lacks a slice, and may have dropped it.
    func isDropped(_ key: PoolKey, slice: UInt32, _ local: Int, _ pools: borrowing PoolTable)
        -> Bool
    {
        pools.find(key, slice: slice) == nil && shards[local].others.mayContain(key)
    }

    /// Replaces a shard's filters, when its snapshot is installed or its state is discarded.
    mutating func replace(_ local: Int, with shard: RetiredShard) { shards[local] = shard }

    /// Remembers and counts a dropped rain of one slice.
    mutating func addRain(
        _ key: PoolKey, _ local: Int, recordedAt: UInt64, claims: Int, wasArchived: Bool,
        _ log: inout ShardLog
    ) {
        shards[local].rains.insert(key, recordedAt: recordedAt)
        log.counters.retiredRains &+= 1
        log.counters.archivedClaims &+= UInt64(claims)
        if !wasArchived { log.counters.archivedSlices &+= 1 }
    }

    /// Remembers that a shard has dropped its parts of any other pool. Only the home counts it.
    mutating func add(
        _ pool: borrowing KnownPool, recordedAt: UInt64, droppedBy header: EntryHeader,
        _ log: inout ShardLog
    ) {
        let local = log.placement.localIndex(of: header.shard)
        if log.placement.home(of: pool.key) == header.shard {
            if !pool.definition.liesAtHome { shards[local].droppedAt = header.sequence }
            if pool.definition.kind == .stock {
                log.counters.retiredSales &+= 1
            } else {
                log.counters.retiredRains &+= 1
            }
        }
        shards[local].others.insert(pool.key, recordedAt: recordedAt)
    }

    /// True if the scan has places left below `end`. Otherwise the next scan starts over.
    mutating func continuesScan(below end: Int) -> Bool {
        if cursor < end { return true }
        cursor = 0
        return false
    }

    /// The next place to look at.
    mutating func advanceScan() -> Int {
        cursor += 1
        return cursor - 1
    }

    /// Journals the final state of a closed rain for the store.
    ///
    /// - Returns: the sequence of the entry.
    static func record(
        _ treasury: Treasury, _ slice: inout RainSlice, _ local: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) -> UInt64 {
        let entry = Entry.retirement(treasury.pool, .recorded(summary(treasury, &slice)))
        return log.append(entry, to: log.shards[local].id, into: &effects).sequence
    }

    /// Does the same for a packed rain, which stays packed.
    static func record(
        _ rain: PackedRain, _ local: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) -> UInt64 {
        let treasury = rain.treasury()
        var slice = rain.slice(of: treasury.definition, on: log.shards[local].id)
        return record(treasury, &slice, local, &log, into: &effects)
    }

    private static func summary(_ treasury: Treasury, _ slice: inout RainSlice) -> RetiredPool {
        var rain = RetiredPool(treasury)
        rain.granted = slice.books.granted
        rain.grantedFen = slice.books.grantedFen
        rain.returned += slice.books.retired
        rain.isLost = slice.isQuarantined
        rain.openedAt = slice.openedAt
        rain.sealedAt = slice.sealedAt
        return rain
    }

    /// Passes a request to the store if its pool, which is not in memory, may have retired.
    ///
    /// - Parameter shard: the shard that lacks its part of the pool; nil for the home.
    /// - Returns: false if the pool has certainly not retired; the caller replies then.
    @inline(never)
    func ask(
        _ request: Request, _ payload: Payload?, on shard: ShardID? = nil,
        _ books: borrowing SlotArray<StockBook>, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) -> Bool {
        let home = log.placement.home(of: request.pool)
        let shard = shard ?? home
        guard log.isLocal(shard) else { return false }
        let local = log.placement.localIndex(of: shard)
        let isOther = shards[local].others.mayContain(request.pool)
        guard
            isOther
                || (request.family == .rain && shard == home
                    && shards[local].rains.mayContain(request.pool))
        else { return false }
        var last = shards[local].recordedAt(request.family)
        // A retried creation carries the sequence up to which the store had no such pool.
        if request.operation == .poolCreate, request.quantity >= Int64(last) { return false }
        if SliceVisit.applies(to: request.operation, request.family) {
            last = max(last, books[local].lastArchivedChange)
        }
        log.counters.archivedQuestions &+= 1
        // Only the long form has the request's region, which a rain of one slice may require too.
        let isLong = isOther || request.region != 0
        let question = RetiredQuestion(
            request, payload, last: EntryID.of(shard: shard, sequence: last),
            shards: isLong ? log.placement.shards : nil, isFromHome: shard == home)
        effects.passToShell(request.ticket, question.value)
        return true
    }
}

extension RetiredPool {
    /// The part of the record that the home's treasury has.
    init(_ treasury: Treasury) {
        self.init(treasury.definition, terms: treasury.control.terms)
        // A SKU's orders are found through its key, which for a plain SKU is the seed.
        if definition.kind != .stock { definition.userSecret = nil }
        createdMs = treasury.createdMs
        events = treasury.events
        funded = treasury.funded
        offer = treasury.control.offer
        returned = treasury.returned + treasury.unallotted
        let others = treasury.operatorRequests.suffix(Self.mostRequests)
        requests = (treasury.corrections.newest(Self.mostRequests - others.count) + others).map {
            OperatorRequest(hash: $0.hash, value: $0.value)
        }
        // The creation's id outlasts any number of changes.
        if let mark = treasury.request(RepeatedCreation.markHash),
            !requests.contains(where: { $0.hash == mark.hash })
        {
            requests[0] = OperatorRequest(hash: mark.hash, value: mark.value)
        }
    }
}

extension EffectBuffer {
    /// Replies with a query that the shell at the client's node completes.
    mutating func passToShell(_ ticket: Ticket, _ query: Value) {
        replies.append(
            Reply(
                ticket: ticket, shape: .archived, outcome: .closed, waitsForJournal: false,
                body: Int32(bodies.count)))
        bodies.append(query)
    }
}
