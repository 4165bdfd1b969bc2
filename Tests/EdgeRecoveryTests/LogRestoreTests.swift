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

        func read(_ shard: ShardID, after sequence: UInt64, limit: Int) -> [StoredEntry] {
            let claim = Claim(
                pool: PoolKey(rawValue: 1), slice: 0, user: 1, packet: 0, amountFen: 1,
                requestHash: 0)
            return sequences.filter { $0 > sequence }.prefix(min(limit, 2)).map {
                StoredEntry(entry(shard, $0), .claim(claim))
            }
        }
    }

    private func next(_ restore: inout LogRestore, after end: EntryHeader) throws -> [UInt64]? {
        try restore.next(after: end)?.map(\.header.sequence)
    }

    @Test("a short log gets all later entries, batch by batch")
    func batches() throws {
        var restore = LogRestore(from: Store())
        #expect(try next(&restore, after: entry(0, 2)) == [3, 4])
        #expect(try next(&restore, after: entry(0, 4)) == [5])
        #expect(try next(&restore, after: entry(0, 5)) == nil)
    }

    @Test("restoring ends at a batch that the core did not take in full")
    func rejectedBatch() throws {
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
