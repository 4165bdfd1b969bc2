import EdgeLedger
import EdgeTypes
import Testing

@testable import EdgeRecovery

@Suite("Extending a log from the store")
struct LogRestoreTests {
    /// Has entries of shard 0, and gives back two at a time.
    private struct Store: StoredHistory {
        var sequences: [UInt64] = [1, 2, 3, 4, 5]
        var ends: WatermarkTable { watermarks(Array(sequences.suffix(1))) }

        var cut: UInt64 = 0
        var hasPieces = true
        var isComplete = true

        func checkpoint(of shard: ShardID) -> EntryHeader? { cut > 0 ? entry(shard, cut) : nil }
        func snapshot(at header: EntryHeader) -> [UInt8]? { hasPieces ? [7] : nil }
        func mustBeComplete(_ shard: ShardID) -> Bool { isComplete }

        func read(_ shard: ShardID, after sequence: UInt64, limit: Int) -> [StoredEntry] {
            guard sequence >= cut else { return [] }
            let claim = Claim(
                pool: PoolKey(rawValue: 1), slice: 0, user: 1, packet: 0, amountFen: 1,
                requestHash: 0)
            return sequences.filter { $0 > sequence }.prefix(min(limit, 2)).map {
                StoredEntry(entry(shard, $0), .claim(claim))
            }
        }
    }

    private func next(_ restore: inout LogRestore, after end: EntryHeader) throws -> [UInt64]? {
        try restore.next(after: end, failure: nil)?.map(\.header.sequence)
    }

    @Test("a short log gets all later entries, batch by batch")
    func batches() throws {
        var restore = LogRestore(from: Store())
        #expect(try next(&restore, after: entry(0, 2)) == [3, 4])
        #expect(try next(&restore, after: entry(0, 4)) == [5])
        #expect(try next(&restore, after: entry(0, 5)) == nil)
    }

    @Test("only a log that ends before the checkpoint is replaced by it")
    func checkpoint() throws {
        let store = Store(cut: 3)
        #expect(try store.hasBeginning(of: 0))
        #expect(try store.checkpoint(after: entry(0, 2))?.content == [7])
        #expect(try store.checkpoint(after: entry(0, 3)) == nil)
        var restore = LogRestore(from: store)
        #expect(try next(&restore, after: entry(0, 3)) == [4, 5])
        #expect(try store.contradicts(EntryHeader(shard: 0, epoch: 1, sequence: 3, timeMs: 301)))
        #expect(try store.contradicts(EntryHeader(shard: 0, epoch: 2, sequence: 2, timeMs: 200)))
    }

    @Test("missing rows stop a rebuild, unless an earlier release may have left the hole")
    func missingRows() throws {
        var store = Store(cut: 3, hasPieces: false)
        #expect(try store.checkpoint(after: entry(0, 1)) == nil)
        var restore = LogRestore(from: store)
        #expect(throws: IncompleteRebuild(shard: 0, after: 1)) {
            try next(&restore, after: entry(0, 1))
        }
        store.isComplete = false
        restore = LogRestore(from: store)
        #expect(try next(&restore, after: entry(0, 1)) == nil)
    }

    @Test("a snapshot is confirmed only once the store has the same entry")
    func confirmation() throws {
        #expect(try Store().confirms(entry(0, 6)) == nil)
        #expect(try Store().confirms(entry(0, 4)) == true)
        let other = EntryHeader(shard: 0, epoch: 1, sequence: 4, timeMs: 401)
        #expect(try Store().confirms(other) == false)
    }

    @Test("an entry that cannot be applied stops a rebuild, unless the operator gives it up")
    func failedEntry() throws {
        var restore = LogRestore(from: Store())
        #expect(try next(&restore, after: entry(0, 0)) == [1, 2])
        #expect(throws: IncompleteRebuild(shard: 0, after: 1, failure: "no such pool")) {
            try restore.next(after: entry(0, 1), failure: "no such pool")
        }
        restore = LogRestore(from: Store(isComplete: false))
        #expect(try next(&restore, after: entry(0, 0)) == [1, 2])
        #expect(try restore.next(after: entry(0, 1), failure: "no such pool") == nil)
    }

    @Test("restoring ends when the core no longer takes the store's entries")
    func unwantedBatch() throws {
        var restore = LogRestore(from: Store())
        #expect(try next(&restore, after: entry(0, 0)) == [1, 2])
        #expect(try next(&restore, after: entry(0, 1)) == nil)
    }

    @Test("a log that ends among the sequences that the store's history has skipped is of another")
    func skippedSequences() throws {
        let store = Store(sequences: [1, 2, 101, 102])
        #expect(try !store.contradicts(entry(0, 2)))
        #expect(try store.contradicts(entry(0, 3)))
    }

    @Test(
        "a log of another history is not extended",
        arguments: [
            (2, 1, 200, false), (2, 1, 201, true), (5, 1, 500, false), (5, 1, 501, true),
            (7, 1, 700, false), (7, 0, 700, true),
        ] as [(UInt64, UInt32, UnixMs, Bool)])
    func otherHistory(sequence: UInt64, epoch: UInt32, timeMs: UnixMs, isOther: Bool) throws {
        let end = EntryHeader(shard: 0, epoch: epoch, sequence: sequence, timeMs: timeMs)
        #expect(try Store().contradicts(end) == isOther)
        var restore = LogRestore(from: Store())
        #expect(try (next(&restore, after: end) == nil) == (isOther || sequence >= 5))
    }
}
