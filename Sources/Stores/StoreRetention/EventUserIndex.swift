import EdgeLedger
import EdgeMachine
import EdgeStores
import EdgeTypes

/// An index of `outbox` by the users whom its events name, so that an erasure need not read them all.
///
/// It is made in the background, of events that are old enough to stay.
package enum EventUserIndex {
    package static let index = FeatureTables.eventUsers
    private static let eventsAtOnce = 1_024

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
        // An event that a wrong clock has stamped in the future must not hold up those after it.
        let young = nowMs - ageMs...nowMs + ageMs
        for shard in try LedgerReader(engine: reader).watermarks().shards {
            let all = EntryID.all(of: shard)
            while let last = try lastDeleted(in: all, reader) {
                try write {
                    try $0.run(
                        "DELETE FROM event_users WHERE entry_id >= ? AND entry_id <= ?",
                        [.integer(all.lowerBound), .integer(last)])
                }
            }
            while case let new = try next(in: all, young: young, reader), !new.isEmpty {
                try write { try index.add(new, $0) }
            }
        }
    }

    /// The end of a batch of rows that precede the shard's first event.
    private static func lastDeleted(in all: ClosedRange<Int64>, _ engine: any SQLEngine) throws
        -> Int64?
    {
        func entries(_ table: String, before end: Int64, limit: Int) throws -> [Int64] {
            try engine.integers(
                "SELECT entry_id FROM \(table)\(engine.byKey) WHERE entry_id >= ? AND entry_id < ? "
                    + "ORDER BY entry_id LIMIT \(limit)", [.integer(all.lowerBound), .integer(end)])
        }
        let first = try entries("outbox", before: all.upperBound, limit: 1).first ?? all.upperBound
        return try entries(index.table.name, before: first, limit: eventsAtOnce).last
    }

    /// The rows for a shard's next events, up to the first young one.
    private static func next(
        in all: ClosedRange<Int64>, young: ClosedRange<UnixMs>, _ engine: any SQLEngine
    ) throws -> [UserIndex.Row] {
        var (found, last, isOld) = ([UserIndex.Row](), Int64?.none, true)
        try engine.read(
            "SELECT entry_id, time, data FROM outbox\(engine.byKey) "
                + "WHERE entry_id >= ? AND entry_id <= ? ORDER BY entry_id LIMIT \(eventsAtOnce)",
            [.integer(try index.end(in: all, engine)), .integer(all.upperBound)]
        ) { row in
            isOld = isOld && !young.contains(row.integer(1))
            guard isOld else { return }
            last = row.integer(0)
            for user in Set(Pseudonyms.users(inEvent: Array(row.bytes(2))).map(UserIndex.key)) {
                found.append((row.integer(0), user))
            }
        }
        return found + (last.map { [(entry: $0, key: Int64(0))] } ?? [])
    }
}
