import EdgeLedger
import EdgeMemory
import EdgeReconciler
import EdgeTypes
import Foundation
import StoresTestSupport
import Synchronization
import Testing

@testable import Arbiters
@testable import Audit
@testable import EdgeStores
@testable import RedisStore
@testable import RedisSync

/// Batches of several nodes into one database, at the same time.
@Suite("MySQL store")
struct MySQLStoreTests {
    @Test("Nodes that write at once lose nothing, and the audit is clean", arguments: [2, 4])
    func atOnce(_ nodes: Int) throws {
        let server = try MariaServer.shared.get()
        let address = try server.address(server.newDatabase())
        var shape = History.Shape()
        shape.shards = 16
        shape.lanes = nodes
        shape.slices = 16
        shape.steps = 20_000
        let lanes = History(seed: UInt64(nodes), shape: shape).sources()
        let tally = Mutex((done: 0, batches: 0, locked: 0, problems: [String]()))
        let start = ContinuousClock.now
        for lane in lanes {
            Thread.detachNewThread {
                defer { tally.withLock { $0.done += 1 } }
                do {
                    let store = try SQLStore(address)
                    var source = MemorySource(lane)
                    var marks = WatermarkTable()
                    while source.backlog() > 0 {
                        var batch = EntryBatch(capacity: 100)
                        batch.restart(at: marks)
                        _ = try source.read(into: &batch)
                        while true {
                            do {
                                try store.apply(batch, cursors: [(lane.name, source.cursor)])
                                break
                            } catch StoreError.locked {
                                tally.withLock { $0.locked += 1 }
                            }
                        }
                        tally.withLock { $0.batches += 1 }
                        marks = batch.marks
                    }
                } catch {
                    tally.withLock { $0.problems.append("\(error)") }
                }
            }
        }
        try eventually("all are done") { tally.withLock { $0.done } == nodes }
        let result = tally.withLock { $0 }
        print(
            "\(nodes) nodes: \(result.batches) batches, \(result.locked) told to try again, "
                + "\(start.duration(to: .now))")
        #expect(result.problems == [])
        let report = try StoreAudit.run(
            store: .mysql(address), sources: lanes.map { MemorySource($0) },
            options: AuditOptions())
        #expect(report.isClean, "\(report)")
    }

    /// A rain of 64 slices, each of its own shard, which has 10 entries.
    private static func makeRain(_ server: MariaServer, _ database: String) throws -> PoolKey {
        try MySQLSchema.store.prepare(server.address(database))
        let pool = PoolKey.of(.rain, "r")
        let key = Int64(bitPattern: pool.rawValue)
        let zeros = String(repeating: ", 0", count: 10)
        let slices = (0..<64).map { "(\(key), \($0), \($0), 1000, 1\(zeros))" }
        let marks = (0..<64).map { "(\($0), 1, 10, 1)" }
        for sql in [
            "INSERT INTO pools VALUES (\(key),'rain','r',1,0,0,0,9,9,0,0,0,1,0,'me',9,9,0,1,0)",
            "INSERT INTO slices VALUES " + slices.joined(separator: ", "),
            "INSERT INTO watermarks VALUES " + marks.joined(separator: ", "),
        ] { try maria(server, database, sql) }
        return pool
    }

    /// One claim of each slice, as its shard's entry 11, or a later one.
    private static func claims(
        _ pool: PoolKey, of slices: some Sequence<Int>, _ marks: WatermarkTable,
        sequence: UInt64 = 11
    ) throws -> EntryBatch {
        var batch = EntryBatch(capacity: 100)
        batch.restart(at: marks)
        for slice in slices {
            let claim = Claim(
                pool: pool, slice: UInt32(slice), user: UInt64(slice), packet: Int64(slice),
                amountFen: 5, requestHash: 0)
            _ = try batch.append(
                EntryHeader(shard: ShardID(slice), epoch: 1, sequence: sequence, timeMs: 2),
                .claim(claim))
        }
        return batch
    }

    @Test("Nodes that fill slices of one pool do not wait for each other")
    func sidesOfAPool() throws {
        let server = try MariaServer.shared.get()
        let database = try server.newDatabase()
        let address = try server.address(database)
        let pool = try Self.makeRain(server, database)
        var options = MySQLOptions()
        options.lockWaitSeconds = 1
        let engines = try (0..<2).map { _ in try MySQLEngine(address, options) }
        let marks = try SQLStore(address).watermarks()
        // Even slices are one node's, odd ones the other's.
        let batches = try (0..<2).map { side in
            try Self.claims(pool, of: stride(from: side, to: 64, by: 2), marks)
        }
        try engines[0].transaction(.write) {
            _ = try LedgerWriter(engines[0]).apply(batches[0])
            try engines[1].transaction(.write) {
                _ = try LedgerWriter(engines[1]).apply(batches[1])
            }
        }
        let filled = try maria(
            server, database, "SELECT count(*) FROM slices WHERE granted = 1 AND granted_amount = 5"
        )
        #expect(filled == "64")
    }

    @Test("The same batch from two processes is applied once, also where a shard's is the first")
    func sameBatch() throws {
        let server = try MariaServer.shared.get()
        let address = try server.address(server.newDatabase())
        let lane = History(seed: 6).sources()[0]
        try MySQLSchema.store.prepare(address)
        var marks = WatermarkTable()
        var offset: UInt64 = 0
        for capacity in [1, 1, 50] {
            var batch = EntryBatch(capacity: capacity)
            batch.restart(at: marks)
            var source = MemorySource(lane)
            try source.seek(SourceCursor(segment: 0, offset: offset), stored: WatermarkTable())
            _ = try source.read(into: &batch)
            offset = source.cursor.offset
            let fixed = batch
            let outcomes = Mutex<[String]>([])
            for _ in 0..<2 {
                Thread.detachNewThread {
                    guard let engine = try? MySQLEngine(address) else { return }
                    while true {
                        do {
                            try engine.transaction(.write) {
                                _ = try LedgerWriter(engine).apply(fixed)
                            }
                            return outcomes.withLock { $0.append("applied") }
                        } catch StoreError.locked {
                            continue
                        } catch StoreError.refused {
                            return outcomes.withLock { $0.append("refused") }
                        } catch {
                            return outcomes.withLock { $0.append("\(error)") }
                        }
                    }
                }
            }
            try eventually("both have an answer") { outcomes.withLock { $0 }.count == 2 }
            #expect(outcomes.withLock { $0 }.sorted() == ["applied", "refused"])
            marks = batch.marks
        }
    }

    private func store(_ address: MySQLAddress, partEntries: Int) throws -> SQLStore {
        try MySQLSchema.store.prepare(address)
        return try SQLStore(MySQLEngine(address), writers: 4, partEntries: partEntries)
    }

    @Test("A history in parts, through several connections, is the same as in whole batches")
    func inParts() throws {
        let server = try MariaServer.shared.get()
        let address = try server.address(server.newDatabase())
        var shape = History.Shape()
        shape.shards = 16
        shape.slices = 16
        shape.steps = 20_000
        let lanes = History(seed: 4, shape: shape).sources()
        try ship(lanes, to: store(address, partEntries: 5), seed: 3)
        let report = try StoreAudit.run(
            store: .mysql(address), sources: lanes.map { MemorySource($0) },
            options: AuditOptions())
        #expect(report.isClean, "\(report)")
    }

    @Test("Nodes that open a new store at once agree on its identity")
    func identity() throws {
        let server = try MariaServer.shared.get()
        let address = try server.address(server.newDatabase())
        let found = Mutex<[String]>([])
        for _ in 0..<8 {
            Thread.detachNewThread {
                var text = ""
                do {
                    try SQLStore(address).close()
                    text = try StoreIdentity.of(MySQLEngine(address))
                } catch { text = "\(error)" }
                found.withLock { $0.append(text) }
            }
        }
        try eventually("all have opened it") { found.withLock { $0 }.count == 8 }
        let identity = try StoreURL.mysql(address).openRows().identity()
        #expect(found.withLock { $0 } == Array(repeating: identity, count: 8))
    }

    @Test("A server that refuses rows in bulk is given text at once, by whichever connection")
    func refusesBulk() throws {
        let server = try MariaServer(options: ["--max-prepared-stmt-count=0"])
        let lanes = History(seed: 12).sources()
        let whole = try server.address(server.newDatabase())
        let reconciler = Reconciler(
            openSources: { lanes.map { MemorySource($0) } }, openStore: { try SQLStore(whole) })
        reconciler.start()
        try eventually("all is there") { reconciler.status.watermarks == lanes.marks }
        #expect(reconciler.stop())
        #expect(reconciler.status.failures == 0)
        let inParts = try server.address(server.newDatabase())
        try ship(lanes, to: store(inParts, partEntries: 5), seed: 3)
        for address in [whole, inParts] {
            let report = try StoreAudit.run(
                store: .mysql(address), sources: lanes.map { MemorySource($0) },
                options: AuditOptions())
            #expect(report.isClean, "\(report)")
        }
        let member = ReplicaID(node: 1, boot: 1)
        try MySQLArbiter(whole).insert([
            ShardConfiguration(shard: 0, epoch: 1, primary: member, members: [member])
        ])
    }

    @Test(
        "After a failover all parts of a batch are with the new server, whenever the loss is noticed",
        arguments: [true, false])
    func failover(_ isNoticed: Bool) throws {
        let old = try MariaServer()
        let database = try old.newDatabase()
        let pool = try Self.makeRain(old, database)
        try old.stopInGoodOrder()
        let new = try MariaServer(copyOf: old.directory + "/data")
        try old.start()
        let engine = try MySQLEngine(old.address(database, or: new))
        let store = SQLStore(engine, writers: 4, partEntries: 16)
        let first = try Self.claims(pool, of: 0..<64, store.watermarks())
        try store.apply(first, cursors: [])
        // As replication would.
        try SQLStore(new.address(database)).apply(first, cursors: [])

        // The other connections to the old server live on, and may still write there.
        try maria(old, database, "SET GLOBAL read_only = 1")
        try maria(old, database, "KILL CONNECTION \(try #require(engine.number))")
        if isNoticed { _ = try? store.watermarks() }
        func second(_ marks: WatermarkTable) throws -> EntryBatch {
            try Self.claims(pool, of: 0..<64, marks, sequence: 12)
        }
        do {
            try store.apply(second(first.marks), cursors: [])
        } catch is StoreError {
            // As the reconciler does: again, from where the store is.
            #expect(!isNoticed)
            try store.apply(second(store.watermarks()), cursors: [])
        }
        #expect(try maria(new, database, "SELECT count(*) FROM claims") == "128")
    }

    @Test("A part is written by who waits for it where the system has no thread left")
    func noThread() throws {
        let server = try MariaServer.shared.get()
        let database = try server.newDatabase()
        let pool = try Self.makeRain(server, database)
        let store = try store(server.address(database), partEntries: 16)
        let batch = try Self.claims(pool, of: 0..<64, store.watermarks())
        let writer = BatchWriter(try MySQLEngine(server.address(database)), [])
        // No address space has room for such a stack.
        let part = ConcurrentPart(writer, batch, stackBytes: 1 << 50)
        #expect(try part.wait().get().ranges.count == 64)
        #expect(try store.watermarks() == batch.marks)
    }

    @Test("Where one part of a batch fails the others are there, and the watermarks tell")
    func onePartFails() throws {
        let server = try MariaServer.shared.get()
        let database = try server.newDatabase()
        let pool = try Self.makeRain(server, database)
        let store = try store(server.address(database), partEntries: 16)
        let shard: ShardID = 9
        let taken = EntryID.of(shard: shard, sequence: 11)
        try maria(
            server, database,
            """
            INSERT INTO claims (grant_id, pool, user, packet, amount, granted_at)
            VALUES (\(taken), 'x', 1, 1, 1, 1)
            """)
        let before = try store.watermarks()
        #expect(throws: StoreError.self) {
            try store.apply(Self.claims(pool, of: 0..<64, before), cursors: [])
        }
        let between = try store.watermarks()
        #expect(between[shard] == before[shard])
        #expect(between.shards.filter { between[$0] != before[$0] }.count == 48)

        try maria(server, database, "DELETE FROM claims WHERE grant_id = \(taken)")
        let rest = try Self.claims(pool, of: 0..<64, between)
        #expect(rest.skipped == 48)
        let cursor = SourceCursor(segment: 3, offset: 0)
        let changes = try store.apply(rest, cursors: [("lane", cursor)])
        #expect(changes.ranges.count == 16)
        #expect(try store.cursor(lane: "lane") == cursor)
        let claimed = try maria(
            server, database,
            "SELECT count(*) FROM claims JOIN slices ON slice = claims.shard AND granted = 1")
        #expect(claimed == "64")
    }
}
