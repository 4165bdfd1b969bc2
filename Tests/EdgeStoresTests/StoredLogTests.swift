import EdgeJournal
import EdgeLedger
import EdgeReconciler
import EdgeTypes
import Foundation
import StoresTestSupport
import Testing

@testable import Audit
@testable import Checkpoints
@testable import EdgeStores

@Suite("The store's copy of the log")
struct StoredLogTests {
    /// A store with a short history.
    private final class Filled {
        let scratch: Scratch
        let url: StoreURL
        let lanes: [MemoryLane]
        let writer: CheckpointWriter
        let shards = 4

        /// - Parameter isMixed: true if the rows alternate between the two formats.
        init(_ engine: StoreEngine, isMixed: Bool = false) throws {
            scratch = try Scratch()
            if engine == .mysql {
                let server = try MariaServer.shared.get()
                url = .mysql(try server.address(server.newDatabase()))
            } else {
                url = .sqlite(path: scratch.file())
            }
            var shape = History.Shape()
            (shape.shards, shape.lanes, shape.slices, shape.steps) = (shards, 1, shards, 400)
            lanes = History(seed: 1, shape: shape).sources()
            let store = try url.open()
            var (source, batch) = (MemorySource(lanes[0]), EntryBatch(capacity: 20))
            while source.backlog() > 0 {
                batch.restart(at: try store.watermarks())
                _ = try source.read(into: &batch)
                try store.apply(batch, cursors: [])
            }
            writer = try CheckpointWriter(url)
            if isMixed { try unpackEverySecondRow() }
        }

        /// Leaves them as release 0.1.0 wrote them.
        private func unpackEverySecondRow() throws {
            var rows: [(id: Int64, packed: [UInt8])] = []
            try writer.engine.read("SELECT last_id, entries FROM log_batches ORDER BY last_id", [])
            {
                rows.append(($0.integer(0), Array($0.bytes(1))))
            }
            for (index, row) in rows.enumerated() where index % 2 == 0 {
                let frames = row.packed.withUnsafeBytes {
                    BlockCompressor.decompress($0, limit: 1 << 24)
                }
                let text = Data(try #require(frames)).base64EncodedString()
                try writer.engine.run(
                    "DELETE FROM log_batches WHERE last_id = ?", [.integer(row.id)])
                try writer.engine.run(
                    "INSERT INTO log_entries (last_id, entries) VALUES (?, ?)",
                    [.integer(row.id), .text(text)])
            }
            try writer.engine.run("DELETE FROM log_cuts", [])
        }

        func count(_ table: String) throws -> Int64? {
            try writer.engine.integers("SELECT count(*) FROM \(table)", []).first
        }

        /// - Parameter back: how many entries before the shard's end it is.
        func draft(_ shard: ShardID, back: UInt64 = 0, _ content: [UInt8] = [1]) throws
            -> StoredCheckpoint
        {
            let end = try StoredLog(url).ends[shard]
            let header = EntryHeader(
                shard: shard, epoch: end.epoch, sequence: end.sequence - back, timeMs: end.timeMs)
            return try content.withUnsafeBytes { try writer.draft($0, at: header, nowMs: 1) }
        }

        func audit() throws -> AuditReport {
            try StoreAudit.run(store: url, sources: lanes.map { MemorySource($0) })
        }
    }

    private static let engines: [StoreEngine] = [.sqlite, .mysql]

    @Test("the store takes nothing from the directory of a forgotten node", arguments: engines)
    func fences(_ engine: StoreEngine) throws {
        let scratch = try Scratch()
        var url = StoreURL.sqlite(path: scratch.file())
        if engine == .mysql {
            let server = try MariaServer.shared.get()
            url = .mysql(try server.address(server.newDatabase()))
        }
        var shape = History.Shape()
        (shape.shards, shape.lanes, shape.slices, shape.steps) = (4, 1, 4, 100)
        var source = MemorySource(History(seed: 1, shape: shape).sources()[0])
        let store = try url.open()
        var batch = EntryBatch(capacity: 20)
        func readBatch() throws {
            batch.restart(at: try store.watermarks())
            _ = try source.read(into: &batch)
        }
        try readBatch()
        store.source = StoreFence.Writer(node: "n1", firstBoot: 7)
        try store.apply(batch, cursors: [])
        let marks = try store.watermarks()
        #expect(try StoreFence.raise(["n1": 7], in: url) == marks)
        #expect(try StoreFence.raise(["n1": 5], in: url) == marks, "a fence never falls")
        try readBatch()
        #expect(throws: StoreError.writerForgotten) { try store.apply(batch, cursors: []) }
        #expect(try store.watermarks() == marks)

        for (node, boot) in [("n1", 8), ("n2", 7)] as [(String, UInt64)] {
            let before = try store.watermarks()
            store.source = StoreFence.Writer(node: node, firstBoot: boot)
            try store.apply(batch, cursors: [])
            #expect(try store.watermarks() != before)
            try readBatch()
        }
        withExtendedLifetime(scratch) {}
    }

    @Test("rows of both formats are read, and deleted in steps on request", arguments: engines)
    func conversion(_ engine: StoreEngine) throws {
        let store = try Filled(engine, isMixed: true)
        #expect(try store.count("log_entries") != 0 && store.count("log_batches") != 0)
        try LogCuts.request(store.writer.engine)
        for shard: ShardID in 0..<4 {
            #expect(try StoredLog(store.url).firstHole(in: shard, after: 0) == nil)
            #expect(try store.writer.publish(store.draft(shard)))
        }
        var cutter = LogCutter(store.writer, shards: store.shards)
        cutter.budget = (entries: 1, deletions: 1)
        var runs = 0
        while try cutter.run(nowMs: 1) != .done, runs < 50 {
            #expect(try LogCuts.pending(store.writer.engine) == [0, 1, 2, 3])
            runs += 1
        }
        #expect((5..<50).contains(runs))
        #expect(try store.count("log_entries") == 0 && store.count("log_batches") == 0)
        #expect(try LogCuts.pending(store.writer.engine).isEmpty)
        #expect(try store.audit().isClean)
    }

    @Test("an abandoned or overtaken draft leaves the checkpoint in force", arguments: engines)
    func drafts(_ engine: StoreEngine) throws {
        let store = try Filled(engine)
        let block = (0..<1_001).map { UInt8(truncatingIfNeeded: $0 * $0 / 7) }
        let content = (0..<600).reduce(into: [UInt8]()) { all, _ in all += block }
        let first = try store.draft(0, back: 9, content)
        #expect(try store.writer.publish(first))
        let abandoned = try store.draft(0)
        let older = try store.draft(0, back: 10)
        #expect(try !store.writer.publish(abandoned) && !store.writer.publish(older))
        #expect(try StoredLog(store.url).snapshot(at: first.header) == content)
        #expect(try store.count("checkpoint_pieces") == 4)
        #expect(try store.writer.publish(store.draft(0)))
        #expect(try store.count("checkpoint_pieces") == 1)
    }

    @Test(
        "the audit and a rebuild notice missing rows",
        arguments: [
            ("DELETE FROM log_batches", 0), ("DELETE FROM checkpoint_pieces", 0),
            ("DELETE FROM checkpoints", 0), ("UPDATE checkpoints SET checksum = 1", 0),
            ("DELETE FROM log_batches WHERE last_id = (SELECT max(last_id) FROM log_batches)", 3),
        ] as [(String, ShardID)])
    func missingRows(damage: String, shard: ShardID) throws {
        let store = try Filled(.sqlite)
        #expect(try store.writer.publish(store.draft(0, back: 30)))
        #expect(try LogCutter(store.writer, shards: store.shards).run(nowMs: 1) == .done)
        #expect(try store.audit().isClean && StoredLog(store.url).canRestore(shard, after: 0))
        try store.writer.engine.run(damage, [])
        #expect(try store.audit()[.logMissing] != nil)
        #expect(try !StoredLog(store.url).canRestore(shard, after: 0))
    }
}
