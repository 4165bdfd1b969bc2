import EdgeLedger
import EdgeMachine
import EdgeStores
import EdgeTypes

/// An index of `outbox` by the users whom its events name, so that an erasure need not read them all.
///
/// It is made in the background, of events that are old enough to stay.
package enum EventUserIndex {
    package static let index = FeatureTables.eventUsers

    /// Indexes the events that have reached an age, and forgets those that were deleted. It blocks.
    /// If another node adds the same rows first, it throws.
    static func extend(_ store: StoreURL, ageMs: Int64, nowMs: UnixMs) throws {
        let reader = try store.openForReading()
        defer { reader.close() }
        var writer: (any SQLEngine)?
        defer { writer?.close() }
        func write(_ change: (any SQLEngine) throws -> Void) throws {
            let engine = try writer ?? store.openForWriting()
            writer = engine
            try engine.yieldingTransaction { try change(engine) }
        }
        try reader.readPages(
            "SELECT entry_id FROM event_users\(reader.byKey)", key: "entry_id",
            in: deletedEntries(reader)
        ) {
            $0.integer(0)
        } body: { pages in
            try write { engine in
                for ids in pages {
                    try engine.queue(
                        "DELETE FROM event_users WHERE entry_id >= ? AND entry_id <= ?",
                        [.integer(ids[0]), .integer(ids[ids.count - 1])])
                }
            }
            return true
        }
        // An event that a wrong clock has stamped in the future must not hold up those after it.
        let young = nowMs - ageMs...nowMs + ageMs
        try reader.readPages(
            "SELECT entry_id, time, data FROM outbox\(reader.byKey)", key: "entry_id",
            in: index.unindexed(reader)
        ) { row -> UserIndex.Entry? in
            guard !young.contains(row.integer(1)) else { return nil }
            return (row.integer(0), Pseudonyms.users(inEvent: Array(row.bytes(2))))
        } body: { pages in
            try write { try index.add(pages, $0) }
            return true
        }
    }

    /// The entries that precede each shard's first event.
    private static func deletedEntries(_ engine: any SQLEngine) throws -> [Range<Int64>] {
        let shards = try LedgerReader(engine: engine).watermarks().shards.map {
            Range(EntryID.all(of: $0))
        }
        let firsts = try engine.read(
            "SELECT entry_id FROM outbox\(engine.byKey) WHERE entry_id >= ? AND entry_id < ? "
                + "ORDER BY entry_id LIMIT 1", each: shards.map(\.bounds)
        ) { $0.integer(0) }
        return zip(shards, firsts).map { $0.lowerBound..<($1.first ?? $0.upperBound) }
    }
}
