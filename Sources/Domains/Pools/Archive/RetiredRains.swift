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

/// One core's retired rains, and the progress of the scan for more. `PoolMachine+Retirement.swift`
/// describes how a rain retires.
struct RetiredRains: ~Copyable {
    /// The retired rains of each local shard.
    private(set) var shards: [RetiredNames]
    /// The next slice to look at; past the slices come the packed rains.
    private var cursor = 0

    /// The most entries that one step writes.
    static let entriesPerStep = 64

    init(shards: Int) { self.shards = Array(repeating: RetiredNames(), count: shards) }

    /// Replaces a shard's retired rains, when the shard is loaded or discarded.
    mutating func replace(_ local: Int, with names: RetiredNames) { shards[local] = names }

    mutating func insert(_ key: PoolKey, _ local: Int, recordedAt: UInt64) {
        shards[local].insert(key, recordedAt: recordedAt)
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

    /// Passes a request to the store if its rain, which is not in memory, may have retired.
    ///
    /// - Returns: false if the rain has certainly not retired; the caller replies then.
    @inline(never)
    func ask(
        _ request: Request, _ payload: Payload?, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) -> Bool {
        let home = log.placement.home(of: request.pool)
        guard request.family == .rain, log.isLocal(home) else { return false }
        let local = log.placement.localIndex(of: home)
        let recordedAt = shards[local].recordedAt
        guard shards[local].mayContain(request.pool) else { return false }
        // A retried creation carries the sequence up to which the store had no such rain.
        if request.operation == .poolCreate, request.quantity >= Int64(recordedAt) { return false }
        log.counters.archivedQuestions &+= 1
        let question = RetiredQuestion(
            request, payload, last: EntryID.of(shard: home, sequence: recordedAt))
        effects.passToShell(request.ticket, question.value)
        return true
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
