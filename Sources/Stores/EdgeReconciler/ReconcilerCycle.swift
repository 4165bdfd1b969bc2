import EdgeLedger
import EdgeTypes

/// What a reconciler does, apart from waiting: reads what is committed, applies it, and finds its
/// way back after whatever has failed.
///
/// Owned by one thread, or by a simulator. Time and waits are its shell's.
public struct ReconcilerCycle {
    /// How one turn ended.
    public enum Turn: Sendable {
        /// There may be more: go on at once.
        case more
        /// All that was committed is applied: wait for a wake-up.
        case idle
        /// It failed: try again after `ms`, of which the last half should be random; 0: at once.
        case failed(waitMs: Int)
    }

    private let configuration: ReconcilerConfiguration
    private let openSources: () throws -> [any EntrySource]
    private let openStore: () throws -> any LedgerStore
    private let publish: ((inout ReconcilerStatus) -> Void) -> Void
    private let follow: (StoreChanges) -> Void
    private let committed: () -> [(shard: ShardID, sequence: UInt64)]
    private let journaled: () -> [(shard: ShardID, sequence: UInt64)]

    private let witness: StoreWitness

    private var sources: [any EntrySource] = []
    private var store: (any LedgerStore)?
    private var batch: EntryBatch
    /// The cursors that the store has, where they are known.
    private var savedCursors: [SourceCursor?] = []
    /// Which lane of a generation is read first.
    private var turn = 0
    private var breaker: CircuitBreaker
    /// The batch holds what the store needs next, or nothing.
    private var isSynchronised = false
    /// The kept cursors led to a gap: lanes are read from their start.
    private var ignoresCursors = false
    /// What was read last did not continue the store.
    private var foundGap = false
    /// When lag was first seen that is there still; or the time of the entries applied last.
    private var laggingSinceMs: Int64?
    private var nowMs: Int64 = 0
    /// The last turn applied a full batch.
    private var hasBacklog = false
    /// When the store's watermarks were last seen to be what they should be.
    private var verifiedMs: Int64 = 0
    /// When the watermarks of all shards were last read.
    private var verifiedAllMs: Int64 = 0
    /// Shards of which the store lacks what is in no journal here, and where it was with them then.
    private var incomplete: [ShardID: Watermark] = [:]
    /// When it was last asked whether somebody else has brought that.
    private var completedMs: Int64 = 0
    /// Lanes are read from their start, and gaps are there: shards that have one are noted.
    private var isCollecting = false
    /// What the store has is of another history than the journal.
    private var isForeign = false
    /// Shards of which the store lacks what is committed, though no gap shows it: nothing has followed.
    private var behind: Set<ShardID> = []
    /// How far shards were committed when the store was last compared with its watermarks.
    private var verified: [(shard: ShardID, sequence: UInt64)] = []

    /// - Parameters:
    ///   - openSources: called at first, and again after it or a source has failed.
    ///   - openStore: likewise for the store.
    ///   - publish: is given what changes in the status.
    ///   - follow: is given what each batch has made of the store, once that is committed. What was
    ///     committed before a crash is not told again.
    ///   - committed: how far the shards are committed whose entries are shipped from here. Where
    ///     shards move, a store may lack entries that are in no journal here.
    ///   - journaled: the last entry of each shard that is served here. Asked after the store: one that
    ///     has more is not fed from here, but by another node's journal, or by a newer state of this one.
    public init(
        configuration: ReconcilerConfiguration,
        openSources: @escaping () throws -> [any EntrySource],
        openStore: @escaping () throws -> any LedgerStore,
        publish: @escaping ((inout ReconcilerStatus) -> Void) -> Void,
        follow: @escaping (StoreChanges) -> Void = { _ in },
        committed: @escaping () -> [(shard: ShardID, sequence: UInt64)] = { [] },
        journaled: @escaping () -> [(shard: ShardID, sequence: UInt64)] = { [] },
        witness: StoreWitness = StoreWitness()
    ) {
        self.witness = witness
        self.committed = committed
        self.journaled = journaled
        self.configuration = configuration
        self.openSources = openSources
        self.openStore = openStore
        self.publish = publish
        self.follow = follow
        batch = EntryBatch(capacity: configuration.batchEntries)
        breaker = CircuitBreaker(
            firstWaitMs: configuration.firstBackoffMs,
            longestWaitMs: configuration.longestBackoffMs)
    }

    /// Reads one batch and applies it.
    ///
    /// - Parameter nowMs: Unix time; for gauges of lag, and for the size of batches.
    public mutating func step(nowMs: Int64) -> Turn {
        if batch.isEmpty { resizeBatch(tookMs: nowMs - self.nowMs) }
        self.nowMs = nowMs
        hasBacklog = false
        breaker.beginCall()
        if breaker.state == .halfOpen { publish { $0.breaker = .halfOpen } }
        do {
            hasBacklog = try round()
            return hasBacklog ? .more : .idle
        } catch {
            fail(error)
            return .failed(waitMs: backoffMs)
        }
    }

    private mutating func resizeBatch(tookMs: Int64) {
        if !hasBacklog || tookMs > 3 * configuration.growthMs {
            batch.recordFactor = 1
        } else if tookMs < configuration.growthMs {
            batch.recordFactor = min(batch.recordFactor + 1, configuration.recordGrowth)
        }
    }

    /// What is shipped from here has changed: lanes are read again, from where the store is.
    public mutating func restart() {
        isSynchronised = false
        ignoresCursors = true
        sources = []
    }

    /// Gives the store's files back, at the end.
    public func close() { store?.close() }

    /// - Returns: whether there may be more.
    private mutating func round() throws -> Bool {
        try synchronise()
        let wasFull = try fill()
        if isCollecting { noteGaps(isOver: !wasFull) }
        guard !batch.isEmpty, let store else {
            if !wasFull, try hasGoneBack() { return true }
            breaker.recordSuccess()
            publishLag()
            publish { status in
                status.state = .running
                status.consecutiveFailures = 0
                status.breaker = .closed
            }
            return wasFull
        }
        publishLag()
        let moved = sources.indices.filter { sources[$0].cursor != savedCursors[$0] }
        let changes = try store.apply(
            batch, cursors: moved.map { (sources[$0].lane, sources[$0].cursor) })
        for index in moved { savedCursors[index] = sources[index].cursor }
        applied()
        follow(changes)
        if !wasFull { try compareWhileBusy(store) }
        return wasFull
    }

    /// Reads lanes of the earliest generation first, each to its end before the next generation;
    /// those of one generation in turns, so that none starves.
    private mutating func fill() throws -> Bool {
        turn &+= 1
        var start = 0
        while start < sources.count, !batch.isFull {
            var end = start
            while end < sources.count, sources[end].generation == sources[start].generation {
                end += 1
            }
            for step in 0..<(end - start) {
                let index = start + (turn + step) % (end - start)
                if try sources[index].read(into: &batch) { return true }
            }
            start = end
        }
        return batch.isFull
    }

    private mutating func applied() {
        laggingSinceMs = batch.ranges.map(\.to.timeMs).max()
        let count = UInt64(batch.count)
        let marks = batch.marks
        batch.next()
        breaker.recordSuccess()
        ignoresCursors = false
        foundGap = false
        publish { status in
            status.state = .running
            status.appliedEntries += count
            status.appliedBatches += 1
            status.consecutiveFailures = 0
            status.breaker = .closed
            status.watermarks = marks
        }
        publishLag()
    }

    /// Looks now and then whether the store still is where it said it was: batches that follow would
    /// be refused, but there may be none.
    private mutating func hasGoneBack() throws -> Bool {
        let elapsed = nowMs - verifiedMs
        guard let store,
            elapsed < 0 || elapsed >= Int64(configuration.verifyMs)
        else { return false }
        if try verifyServedShards(store) { return false }
        let found = try store.watermarks()
        (verifiedMs, verifiedAllMs) = (nowMs, nowMs)
        try checkHistory(found)
        // Others may have moved shards on; nobody moves one back.
        let isBehind = batch.marks.shards.contains { shard in
            let known = batch.marks[shard]
            return found[shard].sequence < known.sequence
                || found[shard].sequence == known.sequence && found[shard] != known
        }
        guard isBehind else {
            compare(found)
            return false
        }
        verified = []
        isSynchronised = false
        // Its cursors are as old, and may be past what other nodes have shipped since.
        ignoresCursors = true
        publish { $0.wentBack += 1 }
        return true
    }

    /// - Returns: true if the shards served here are where this node has left them; false if all
    ///   watermarks must be read.
    private mutating func verifyServedShards(_ store: any LedgerStore) throws -> Bool {
        guard (0..<configuration.verifyAllMs).contains(nowMs - verifiedAllMs) else { return false }
        let served = journaled()
        let shards = Set((served + committed() + verified).map(\.shard)).sorted()
        // A node without shards still has to notice an outage.
        let found = try store.watermarks(of: shards.isEmpty ? [0] : shards)
        guard shards.allSatisfy({ found[$0] == batch.marks[$0] }),
            served.allSatisfy({ found[$0.shard].sequence <= $0.sequence })
        else { return false }
        verifiedMs = nowMs
        compare(found)
        return true
    }

    /// Rows of two histories must not mix, and nothing may be taken for stored because another history's
    /// entry was.
    private mutating func checkHistory(_ found: WatermarkTable) throws {
        witness.inspect(found)
        for (shard, last) in journaled() where found[shard].sequence > last {
            throw StoreError.refused(.ahead(shard: shard, store: found[shard].sequence, last: last))
        }
        isForeign = false
    }

    /// Whether somebody else has brought the store what it lacked of a shard.
    private mutating func isCompleted() throws -> Bool {
        let elapsed = nowMs - completedMs
        guard let store, !incomplete.isEmpty,
            elapsed < 0 || elapsed >= Int64(configuration.verifyMs)
        else { return false }
        let found = try store.watermarks(of: incomplete.keys.sorted())
        completedMs = nowMs
        return incomplete.contains { found[$0.key] != $0.value }
    }

    /// A busy node is never idle, but must also notice what the store lacks of its quiet shards. It
    /// reads the store only if one seems to be behind.
    private mutating func compareWhileBusy(_ store: any LedgerStore) throws {
        guard (nowMs - verifiedMs) / 2 >= Int64(configuration.verifyMs) else { return }
        verifiedMs = nowMs
        var marks = batch.marks
        let doubted = verified.filter { marks[$0.shard].sequence < $0.sequence }.map(\.shard)
        if !doubted.isEmpty {
            let found = try store.watermarks(of: doubted)
            for shard in doubted { marks[shard] = found[shard] }
        }
        compare(marks)
    }

    /// All that was committed when the store was looked at last has been read since.
    private mutating func compare(_ found: WatermarkTable) {
        let now = committed()
        let shipped = Set(now.map(\.shard))
        // Another writer has brought what was missing, perhaps before this node noticed the gap.
        // New copies wait for those watermarks.
        if behind.union(shipped).contains(where: { found[$0].sequence > batch.marks[$0].sequence })
        {
            (isSynchronised, ignoresCursors) = (false, true)
        }
        behind = Set(
            verified.filter {
                found[$0.shard].sequence < $0.sequence && shipped.contains($0.shard)
            }.map(\.shard))
        verified = now
        publishIncomplete()
    }

    /// Where the store is with a shard that has a gap, once it has taken the batch.
    private mutating func noteGaps(isOver: Bool) {
        let new = batch.incomplete.subtracting(incomplete.keys)
        if !new.isEmpty {
            setIncomplete(
                incomplete.merging(new.map { ($0, batch.marks[$0]) }) { known, _ in known })
        }
        guard isOver else { return }
        isCollecting = false
        batch.notesGaps = false
    }

    private mutating func setIncomplete(_ shards: [ShardID: Watermark]) {
        incomplete = shards
        batch.incomplete = Set(shards.keys)
        publishIncomplete()
    }

    private func publishIncomplete() {
        let shards = behind.union(incomplete.keys)
        publish { $0.incompleteShards = shards }
    }

    /// Goes to where the store is, where that is not known.
    private mutating func synchronise() throws {
        if sources.isEmpty {
            sources = try openSources().sorted { $0.generation < $1.generation }
        }
        let store = try self.store ?? openStore()
        self.store = store
        if isSynchronised, try isCompleted() {
            isSynchronised = false
            ignoresCursors = true
        }
        guard !isSynchronised else { return }
        let marks = try store.watermarks()
        (verifiedMs, verifiedAllMs) = (nowMs, nowMs)
        try checkHistory(marks)
        setIncomplete(incomplete.filter { marks[$0.key] == $0.value })
        savedCursors = Array(repeating: nil, count: sources.count)
        for index in sources.indices {
            // What was left out as incomplete may be before them.
            let kept =
                ignoresCursors || isCollecting ? nil : try store.cursor(lane: sources[index].lane)
            try sources[index].seek(kept, stored: marks)
        }
        batch.restart(at: marks)
        batch.notesGaps = isCollecting
        isSynchronised = true
        publish { $0.watermarks = marks }
    }

    // MARK: Failure

    private mutating func fail(_ error: any Error) {
        breaker.recordFailure()
        switch error {
        case StoreError.refused(.ahead), StoreError.refused(.otherHistory),
            SourceError.refused(.otherHistory):
            isForeign = true
        default: break
        }
        // The other shards go on without one that is fenced.
        if let shard = StoreWitness.contradicted(by: error), witness.fence(shard) {
            breaker.reset(failures: 1)
            restart()
        }
        switch error {
        case StoreError.locked:
            // The batch stays right as long as nobody else has written it: `apply` will tell.
            break
        case StoreError.refused:
            // It is somewhere else, and knows where: ahead after an answer that was lost, behind
            // after it was restored.
            isSynchronised = false
        case SourceError.refused(let refusal):
            isSynchronised = false
            // A gap after a kept cursor may be the cursor's fault: the second time, from the start.
            if case .gap = refusal, foundGap, ignoresCursors { isCollecting = true }
            if foundGap { ignoresCursors = true }
            foundGap = true
        case is StoreError:
            isSynchronised = false
            store?.close()
            store = nil
        default:
            isSynchronised = false
            sources = []
        }
        let text = "\(error)"
        let breaker = breaker
        let isUnreachable = if case StoreError.unreachable = error { true } else { false }
        let isForgotten = error as? StoreError == .writerForgotten
        let nowMs = nowMs
        publish { status in
            if isForgotten { status.isWriterForgotten = true }
            status.state = .failing
            status.lastError = text
            status.lastErrorMs = nowMs
            status.failures += 1
            status.consecutiveFailures = breaker.failures
            status.breaker = breaker.state
            status.isUnreachable = isUnreachable
            status.needsOperator = Self.needsOperator(error)
        }
        publishLag()
    }

    /// False for an outage, a failover of the database, and a race with another writer.
    private static func needsOperator(_ error: any Error) -> Bool {
        switch error {
        case StoreError.readOnly, StoreError.behind, StoreError.refused(.startsElsewhere),
            SourceError.refused(.gap):
            false
        case let error as StoreError: !error.isOutage
        case SourceError.refused, SourceError.damaged: true
        default: false
        }
    }

    private var backoffMs: Int {
        // Once is normal where two reconcilers share a store: look again at once.
        if breaker.failures == 1, !isSynchronised, store != nil { return 0 }
        return breaker.waitMs
    }

    // MARK: Lag

    private mutating func publishLag() {
        // Of an incomplete shard nobody knows how much, nor of a store that is not this journal's: something.
        let unknown = incomplete.count + behind.count + (isForeign ? 1 : 0)
        let waiting = sources.reduce(UInt64(batch.count + unknown)) { $0 &+ $1.backlog() }
        if waiting == 0 {
            laggingSinceMs = nil
        } else {
            laggingSinceMs = min(laggingSinceMs ?? nowMs, nowMs)
        }
        // An entry that a wrong clock has stamped in the future does not say how long it has waited.
        let oldestMs = batch.oldestMs.flatMap { $0 <= nowMs ? $0 : nil }
        // What waits unread is younger than what was applied last.
        let sinceMs = waiting == 0 ? nil : oldestMs ?? laggingSinceMs ?? nowMs
        let lagMs = sinceMs.map { max(0, nowMs - $0) } ?? 0
        publish { status in
            status.lagEntries = waiting
            status.lagMs = lagMs
            status.laggingSinceMs = sinceMs
        }
    }
}
