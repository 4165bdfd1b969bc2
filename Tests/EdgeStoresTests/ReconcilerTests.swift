import EdgeLedger
import EdgeReconciler
import EdgeStores
import EdgeTypes
import Foundation
import GRDB
import StoresTestSupport
import Synchronization
import Testing

/// A store that fails as it is told to.
final class FailingStore: LedgerStore {
    enum Mood: Sendable {
        case well
        case before(StoreError)
        /// Commits, and then the answer is lost.
        case after(StoreError)
    }

    final class Plan: Sendable {
        private let moods: Mutex<[Mood]>
        init(_ moods: [Mood]) { self.moods = Mutex(moods) }
        func next() -> Mood { moods.withLock { $0.isEmpty ? .well : $0.removeFirst() } }
        func add(_ mood: Mood) { moods.withLock { $0.append(mood) } }
        var isDone: Bool { moods.withLock { $0.isEmpty } }
    }

    private let store: SQLStore
    private let plan: Plan

    init(path: String, plan: Plan) throws(StoreError) {
        store = try SQLStore(path: path)
        self.plan = plan
    }

    func watermarks() throws(StoreError) -> WatermarkTable { try store.watermarks() }

    func cursor(lane: String) throws(StoreError) -> SourceCursor? {
        try store.cursor(lane: lane)
    }

    func apply(
        _ batch: EntryBatch, cursors: [(lane: String, cursor: SourceCursor)]
    ) throws(StoreError) -> StoreChanges {
        switch plan.next() {
        case .well: return try store.apply(batch, cursors: cursors)
        case .before(let error): throw error
        case .after(let error):
            try store.apply(batch, cursors: cursors)
            throw error
        }
    }

    func close() { store.close() }
}

/// Holds a store's write lock.
private func locker(_ path: String) throws -> DatabaseQueue {
    var configuration = Configuration()
    configuration.allowsUnsafeTransactions = true
    let queue = try DatabaseQueue(path: path, configuration: configuration)
    try queue.writeWithoutTransaction { try $0.execute(sql: "BEGIN IMMEDIATE") }
    return queue
}

@Suite("Reconciler")
struct ReconcilerTests {
    private var quick: ReconcilerConfiguration {
        var configuration = ReconcilerConfiguration()
        configuration.batchEntries = 100
        configuration.gatherMs = 1
        configuration.pollMs = 5
        configuration.firstBackoffMs = 1
        configuration.longestBackoffMs = 8
        return configuration
    }

    private func reconciler(_ path: String, _ lanes: [MemoryLane]) -> Reconciler {
        Reconciler(
            configuration: quick, openSources: { lanes.map { MemorySource($0) } },
            openStore: { try SQLStore(path: path) })
    }

    @Test("Batches gather longer after a larger one, but never for more than half a second")
    func intervals() {
        let entries: [UInt64] = [0, 3, 400, 1_600, .max]
        let intervals = entries.map(ReconcilerConfiguration().intervalMs)
        #expect(intervals == [100, 100, 200, 500, 500])
    }

    @Test("Only what is committed is shipped, and stopping ships all of that")
    func committedOnly() throws {
        let scratch = try Scratch()
        let all = History(seed: 1).sources()
        let lanes = all.map {
            MemoryLane(name: $0.name, entries: $0.entries, committed: $0.entries.count / 3)
        }
        let reconciler = reconciler(scratch.file(), lanes)
        reconciler.start()
        try eventually("caught up") {
            reconciler.status.appliedEntries == lanes.reduce(0) { $0 + UInt64($1.committed) }
        }
        try eventually("no lag") { reconciler.status.lagEntries == 0 }
        for lane in lanes { lane.commit(upTo: lane.entries.count * 2 / 3) }
        #expect(reconciler.stop())
        let status = reconciler.status
        #expect(status.state == .stopped)
        #expect(status.appliedEntries == lanes.reduce(0) { $0 + UInt64($1.committed) })
        #expect(status.lastError == nil)
        let report = try audit(scratch.file(), all)
        #expect(report.isClean, "\(report)")
        #expect(report.entries == Int64(status.appliedEntries))
    }

    @Test("Entries that are committed while it runs arrive, woken or not")
    func follows() throws {
        let scratch = try Scratch()
        let all = History(seed: 2).sources()
        let lanes = all.map { MemoryLane(name: $0.name, entries: $0.entries, committed: 0) }
        let reconciler = reconciler(scratch.file(), lanes)
        reconciler.start()
        for part in 1...20 {
            for lane in lanes { lane.commit(upTo: lane.entries.count * part / 20) }
            if part % 2 == 0 { reconciler.wake() }
            let committed = lanes.reduce(0) { $0 + UInt64($1.committed) }
            try eventually("part \(part)") { reconciler.status.appliedEntries == committed }
        }
        #expect(reconciler.stop())
        #expect(try audit(scratch.file(), all).isClean)
    }

    @Test("A store that fails, or commits and loses the answer, costs lag and nothing else")
    func failures() throws {
        let scratch = try Scratch()
        let lanes = History(seed: 3).sources()
        let plan = FailingStore.Plan([
            .well, .before(.locked("x")), .before(.full("x")), .well, .after(.io("lost")),
            .well, .after(.locked("lost")), .before(.corrupt("x")), .before(.readOnly("x")),
            .after(.engine(code: 1, "lost")),
        ])
        let path = scratch.file()
        let reconciler = Reconciler(
            configuration: quick, openSources: { lanes.map { MemorySource($0) } },
            openStore: { try FailingStore(path: path, plan: plan) })
        reconciler.start()
        try eventually("caught up") {
            reconciler.status.lagEntries == 0 && reconciler.status.appliedBatches > 0
        }
        #expect(reconciler.stop())
        #expect(plan.isDone)
        let status = reconciler.status
        #expect(status.failures >= 7)
        #expect(status.consecutiveFailures == 0)
        #expect(status.lastError != nil)
        #expect(try audit(path, lanes).isClean)
        #expect(try number(path, "SELECT count(*) FROM outbox") == events(lanes))
    }

    @Test("Lag is reported while the reconciler waits for the store to open")
    func hangsAtOpening() throws {
        let scratch = try Scratch()
        let (path, lanes) = (scratch.file(), History(seed: 4).sources())
        let mayOpen = DispatchSemaphore(value: 0)
        let reconciler = Reconciler(
            configuration: quick, openSources: { lanes.map { MemorySource($0) } },
            openStore: {
                mayOpen.wait()
                return try SQLStore(path: path)
            })
        reconciler.start()
        try eventually("lag") { reconciler.status.lagEntries > 0 && reconciler.status.lagMs > 0 }
        mayOpen.signal()
        try eventually("no lag") { reconciler.status.lagEntries == 0 }
        #expect(reconciler.status.appliedEntries == lanes.reduce(0) { $0 + UInt64($1.committed) })
        #expect(reconciler.stop())
    }

    @Test("While the store is locked lag grows and is seen; then everything arrives")
    func locked() throws {
        let scratch = try Scratch()
        let lanes = History(seed: 4).sources()
        let count = lanes.reduce(0) { $0 + UInt64($1.entries.count) }
        try SQLStore(path: scratch.file()).close()
        let other = try locker(scratch.file())
        let reconciler = reconciler(scratch.file(), lanes)
        reconciler.start()
        try eventually("failing") { reconciler.status.consecutiveFailures >= 2 }
        let status = reconciler.status
        #expect(status.state == .failing)
        #expect(status.lastError?.contains("locked") == true)
        #expect(status.lagEntries == count)
        #expect(status.watermarks == WatermarkTable())
        try eventually("lag ages") { reconciler.status.lagMs > 0 }
        #expect(status.appliedEntries == 0)
        try other.writeWithoutTransaction { try $0.execute(sql: "COMMIT") }
        try other.close()
        try eventually("caught up") { reconciler.status.appliedEntries == count }
        #expect(reconciler.status.state == .running)
        #expect(reconciler.stop())
        #expect(try audit(scratch.file(), lanes).isClean)
    }

    @Test("A background writer waits for the lock longer than a reconciler does")
    func backgroundWriter() throws {
        let scratch = try Scratch()
        try SQLStore(path: scratch.file()).close()
        let engine = try StoreURL.sqlite(path: scratch.file()).openForWriting()
        let other = try locker(scratch.file())
        Thread.detachNewThread {
            Thread.sleep(forTimeInterval: Double(3 * SQLiteOptions().lockWaitMs) / 1_000)
            try? other.close()
        }
        #expect(try engine.run("INSERT INTO log_cuts VALUES (0, 1, 1, 1)", []) == 1)
    }

    @Test("Stopping gives up on a store that stays locked, and says that it did")
    func stopWhileLocked() throws {
        let scratch = try Scratch()
        let lanes = History(seed: 4).sources()
        try SQLStore(path: scratch.file()).close()
        let other = try locker(scratch.file())
        let reconciler = reconciler(scratch.file(), lanes)
        reconciler.start()
        #expect(!reconciler.stop(withinMs: 50))
        #expect(reconciler.status.state == .stopped)
        try other.close()
    }

    @Test("Two reconcilers on one file apply everything once")
    func two() throws {
        let scratch = try Scratch()
        let lanes = History(seed: 5).sources()
        let count = lanes.reduce(0) { $0 + Int64($1.entries.count) }
        let marks = lanes.marks
        let both = (0..<2).map { _ in reconciler(scratch.file(), lanes) }
        for reconciler in both { reconciler.start() }
        try eventually("caught up") {
            both.allSatisfy { $0.status.watermarks == marks }
        }
        for reconciler in both { #expect(reconciler.stop()) }
        let applied = both.reduce(0) { $0 + Int64($1.status.appliedEntries) }
        #expect(applied == count, "each entry is applied by one of them")
        let report = try audit(scratch.file(), lanes)
        #expect(report.isClean && report.entries == count, "\(report)")
        #expect(try number(scratch.file(), "SELECT count(*) FROM outbox") == events(lanes))
    }

    @Test("A store that was put back from a backup is fed again while the reconciler runs")
    func restored() throws {
        let scratch = try Scratch()
        let all = History(seed: 6).sources()
        let lanes = all.map {
            MemoryLane(name: $0.name, entries: $0.entries, committed: $0.entries.count / 4)
        }
        let early = try SQLStore(path: scratch.file())
        try ship(lanes, to: early, seed: 1)
        early.close()
        try tamper(scratch.file(), "PRAGMA wal_checkpoint(TRUNCATE)")
        let backup = scratch.file("backup")
        try FileManager.default.copyItem(atPath: scratch.file(), toPath: backup)

        for lane in lanes { lane.commit(upTo: lane.entries.count / 2) }
        let first = reconciler(scratch.file(), lanes)
        first.start()
        #expect(first.stop())
        for suffix in ["", "-wal", "-shm"] {
            try? FileManager.default.removeItem(atPath: scratch.file() + suffix)
        }
        try FileManager.default.copyItem(atPath: backup, toPath: scratch.file())
        for lane in lanes { lane.commit(upTo: lane.entries.count) }
        let second = reconciler(scratch.file(), lanes)
        second.start()
        #expect(second.stop())
        #expect(try audit(scratch.file(), all).isClean)
    }

    @Test("A store of another history is refused and stays as it is")
    func otherHistory() throws {
        let scratch = try Scratch()
        let mine = History(seed: 7).sources()
        let store = try SQLStore(path: scratch.file())
        try ship(mine, to: store, seed: 1)
        store.close()
        try tamper(scratch.file(), "DELETE FROM cursors")
        let reconciler = reconciler(scratch.file(), History(seed: 8).sources())
        reconciler.start()
        try eventually("refused") { reconciler.status.consecutiveFailures >= 3 }
        #expect(reconciler.status.lastError?.contains("two histories") == true)
        #expect(!reconciler.stop(withinMs: 0))
        #expect(try audit(scratch.file(), mine).isClean)
    }

    @Test("Lanes of earlier starts are shipped to their end before those that go on from them")
    func generations() throws {
        let scratch = try Scratch()
        var shape = History.Shape()
        shape.lanes = 1
        let entries = History(seed: 10, shape: shape).lanes[0]
        // Three starts of a process with 3, 1 and 2 cores.
        var lanes: [MemoryLane] = []
        for (start, cores) in [(0, 3), (1, 1), (2, 2)] {
            let third = entries.count / 3
            let part = entries[(start * third)..<(start == 2 ? entries.count : (start + 1) * third)]
            for core in 0..<cores {
                lanes.append(
                    MemoryLane(
                        name: "\(start)-\(core)",
                        entries: part.filter { Int($0.header.shard) % cores == core },
                        generation: UInt32(start)))
            }
        }
        lanes.swapAt(0, 5)
        lanes.swapAt(1, 3)
        let reconciler = reconciler(scratch.file(), lanes)
        reconciler.start()
        try eventually("caught up") {
            reconciler.status.appliedEntries == UInt64(entries.count)
        }
        #expect(reconciler.stop())
        #expect(reconciler.status.lastError == nil)
        let report = try audit(scratch.file(), lanes)
        #expect(report.isClean && report.entries == Int64(entries.count), "\(report)")
    }

    @Test("A shard of which the journal lacks something waits for it; all others go on")
    func incomplete() throws {
        let scratch = try Scratch()
        let entries = History(seed: 9).lanes[0]
        let cut = entries[entries.count / 2].header
        let rest = entries.filter { $0.header != cut }
        var configuration = quick
        configuration.verifyMs = 10
        let lane = MemoryLane(name: "lane-0", entries: rest)
        let path = scratch.file()
        let reconciler = Reconciler(
            configuration: configuration, openSources: { [MemorySource(lane)] },
            openStore: { try SQLStore(path: path) })
        reconciler.start()
        let shipped = rest.count {
            $0.header.shard != cut.shard || $0.header.sequence < cut.sequence
        }
        try eventually("all but one shard") {
            reconciler.status.appliedEntries == UInt64(shipped)
        }
        #expect(reconciler.status.incompleteShards == [cut.shard])
        #expect(reconciler.status.lagEntries > 0)
        // Somebody who has it.
        let other = self.reconciler(path, [MemoryLane(name: "other", entries: entries)])
        other.start()
        #expect(other.stop())
        try eventually("nothing is missing") { reconciler.status.incompleteShards.isEmpty }
        #expect(reconciler.stop())
        let report = try audit(path, [MemoryLane(name: "all", entries: entries)])
        #expect(report.isClean && report.entries == Int64(entries.count), "\(report)")
    }

    @Test("However many shards lack something, it takes one pass to find them")
    func manyGaps() throws {
        let scratch = try Scratch()
        let entries = History(seed: 9).lanes[0]
        let shards = Set(entries.map(\.header.shard)).sorted()
        var cuts: Set<EntryHeader> = []
        for shard in shards.dropFirst() {
            let own = entries.filter { $0.header.shard == shard }
            if own.count > 2 { cuts.insert(own[own.count / 2].header) }
        }
        try #require(cuts.count > 2)
        let lane = MemoryLane(
            name: "lane-0", entries: entries.filter { !cuts.contains($0.header) })
        let reconciler = reconciler(scratch.file(), [lane])
        reconciler.start()
        try eventually("all gaps") {
            reconciler.status.incompleteShards == Set(cuts.map(\.shard))
        }
        #expect(reconciler.status.failures == 3)
        #expect(!reconciler.stop(withinMs: 0))
    }

    @Test("What was left out for a gap is not forgotten where the store fails before the end")
    func failsAmidGaps() throws {
        let scratch = try Scratch()
        let entries = History(seed: 9).lanes[0]
        let own = entries.indices.filter {
            entries[$0].header.shard == entries[entries.count / 2].header.shard
        }
        var rest = entries
        rest.remove(at: own[own.count / 4])
        let lane = MemoryLane(name: "lane-0", entries: rest)
        let plan = FailingStore.Plan([])
        var status = ReconcilerStatus()
        var configuration = quick
        configuration.batchEntries = 8
        var cycle = ReconcilerCycle(
            configuration: configuration, openSources: { [MemorySource(lane)] },
            openStore: { try FailingStore(path: scratch.file(), plan: plan) },
            publish: { $0(&status) })
        for _ in 0..<entries.count where status.appliedEntries < UInt64(own[own.count / 2]) {
            _ = cycle.step(nowMs: 0)
        }
        #expect(status.incompleteShards.count == 1)
        // Somebody brings what is missing, and not all that was left out since.
        let other = reconciler(
            scratch.file(),
            [MemoryLane(name: "other", entries: Array(entries[...own[own.count * 3 / 8]]))])
        other.start()
        #expect(other.stop())
        plan.add(.before(.io("gone")))
        for _ in 0..<entries.count { _ = cycle.step(nowMs: 0) }
        #expect(plan.isDone && status.incompleteShards.isEmpty)
        let report = try audit(scratch.file(), [MemoryLane(name: "all", entries: entries)])
        #expect(report.isClean && report.entries == Int64(entries.count), "\(report)")
    }

    @Test("Batches of records grow while a backlog lasts, and shrink after a slow one")
    func growth() throws {
        let scratch = try Scratch()
        let record = DomainRecord(domain: DomainID(rawValue: 200), type: 1, bytes: [])
        let entries = (1...UInt64(2_000)).map {
            LaneEntry(EntryHeader(shard: 0, epoch: 1, sequence: $0, timeMs: 1), .record(record))
        }
        var configuration = quick
        configuration.recordGrowth = 3
        var status = ReconcilerStatus()
        var cycle = ReconcilerCycle(
            configuration: configuration,
            openSources: { [MemorySource(MemoryLane(name: "lane-0", entries: entries))] },
            openStore: { try SQLStore(path: scratch.file()) }, publish: { $0(&status) })
        var applied: [UInt64] = []
        for nowMs: Int64 in [0, 10, 20, 30, 9_000] {
            _ = cycle.step(nowMs: nowMs)
            applied.append(status.appliedEntries)
        }
        #expect(applied == [100, 300, 600, 900, 1_000])
        #expect(status.failures == 0)
    }

    @Test("What a restored store lacks is told though nothing follows it that would show a gap")
    func missingEnd() throws {
        let scratch = try Scratch()
        let entries = History(seed: 9).lanes[0]
        let cut = try #require(entries.last).header
        let lane = MemoryLane(name: "lane-0", entries: entries.dropLast())
        var configuration = quick
        configuration.verifyMs = 10
        let path = scratch.file()
        let reconciler = Reconciler(
            configuration: configuration, openSources: { [MemorySource(lane)] },
            openStore: { try SQLStore(path: path) },
            committed: { [(shard: cut.shard, sequence: cut.sequence)] })
        reconciler.start()
        try eventually("told") { reconciler.status.incompleteShards == [cut.shard] }
        #expect(reconciler.status.lagEntries > 0)
        let other = self.reconciler(path, [MemoryLane(name: "other", entries: entries)])
        other.start()
        #expect(other.stop())
        try eventually("nothing is missing") { reconciler.status.incompleteShards.isEmpty }
        #expect(reconciler.stop())
    }

    @Test("A feed that ends before the gap was noticed moves the node's watermarks too")
    func earlyFeed() throws {
        let scratch = try Scratch()
        let entries = History(seed: 9).lanes[0]
        let last = try #require(entries.last).header
        var status = ReconcilerStatus()
        var cycle = ReconcilerCycle(
            configuration: ReconcilerConfiguration(),
            openSources: { [MemorySource(MemoryLane(name: "lane-0", entries: []))] },
            openStore: { try SQLStore(path: scratch.file()) }, publish: { $0(&status) },
            committed: { [(shard: last.shard, sequence: last.sequence)] })
        defer { cycle.close() }
        _ = cycle.step(nowMs: 0)
        let feed = reconciler(scratch.file(), [MemoryLane(name: "other", entries: entries)])
        feed.start()
        #expect(feed.stop())
        for nowMs: Int64 in [10_000, 20_000] { _ = cycle.step(nowMs: nowMs) }
        #expect(status.watermarks[last.shard].sequence == last.sequence)
    }

    @Test("A node that is never idle reports what the store lacks of a quiet shard")
    func missingWhileBusy() throws {
        let scratch = try Scratch()
        let entries = History(seed: 9).lanes[0]
        let lane = MemoryLane(name: "lane-0", entries: entries, committed: 0)
        var status = ReconcilerStatus()
        var cycle = ReconcilerCycle(
            configuration: ReconcilerConfiguration(), openSources: { [MemorySource(lane)] },
            openStore: { try SQLStore(path: scratch.file()) }, publish: { $0(&status) },
            committed: { [(shard: 999, sequence: 7)] })
        defer { cycle.close() }
        for index in 0..<5 {
            lane.commit(upTo: index + 1)
            _ = cycle.step(nowMs: Int64(index) * 5_000)
        }
        #expect(status.appliedBatches == 5)
        #expect(status.incompleteShards == [999])
    }

    @Test(
        "Only a repeated failure that needs an operator is lasting",
        arguments: [
            (StoreError.denied("x"), true), (.engine(code: 1062, "x"), true), (.full("x"), true),
            (.unreachable("x"), false), (.readOnly("x"), false), (.locked("x"), false),
        ])
    func lastingErrors(error: StoreError, isLasting: Bool) {
        var status = ReconcilerStatus()
        var cycle = ReconcilerCycle(
            configuration: ReconcilerConfiguration(), openSources: { [] },
            openStore: { throw error }, publish: { $0(&status) })
        for _ in 0..<3 {
            #expect(status.lastingError == nil)
            _ = cycle.step(nowMs: 0)
        }
        #expect(status.lastingError == (isLasting ? "\(error)" : nil))
    }

    @Test("A gap in the journal stops the shipping before it, with its place")
    func gap() throws {
        let scratch = try Scratch()
        var entries = History(seed: 9).lanes[0]
        let cut = entries.remove(at: entries.count / 2)
        let lane = MemoryLane(name: "lane-0", entries: entries)
        let reconciler = reconciler(scratch.file(), [lane])
        reconciler.start()
        try eventually("refused") { reconciler.status.consecutiveFailures >= 3 }
        let error = try #require(reconciler.status.lastError)
        #expect(
            error.contains("shard \(cut.header.shard): expected sequence \(cut.header.sequence)"))
        #expect(!reconciler.stop(withinMs: 0))
    }
}
