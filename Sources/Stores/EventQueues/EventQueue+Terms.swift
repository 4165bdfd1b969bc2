import EdgeLedger
import EdgeStores
import EdgeTypes
import EventDelivery

/// The row that says on which terms a queue's events are delivered.
extension EventQueue {
    struct StoredTerms {
        let incarnation: Int64
        let revision: Int64
        let isEarly: Bool
        let takesWins: Bool
        let types: String?
    }

    /// No row if the queue does not exist, or is still as an earlier release left it.
    func storedTerms(locking: Bool = false) throws -> Rows<StoredTerms> {
        try connection.rows(
            "SELECT incarnation, revision, after_commit, takes_wins, types FROM \(tables.terms.name) "
                + "WHERE name = ?" + (locking ? engine.forUpdate : ""), key
        ) {
            StoredTerms(
                incarnation: $0.integer(0), revision: $0.integer(1), isEarly: $0.integer(2) != 0,
                takesWins: $0.integer(3) != 0, types: $0.textOrNil(4))
        }
    }

    func positions() throws -> Rows<(ShardID, UInt64)> {
        try connection.rows(
            "SELECT shard, sequence FROM \(tables.positions.name) WHERE name = ?", key
        ) { (ShardID(clamping: $0.integer(0)), UInt64(clamping: $0.integer(1))) }
    }

    /// Writes the first terms, or their next revision. The registry's row must be locked.
    ///
    /// - Parameter winsSinceMs: if the queue begins to take wins, it gets those from this time on, and
    ///   all that are not stored yet.
    func storeTerms(
        after before: StoredTerms?, filter: EventFilter, isEarly: Bool, winsSinceMs: UnixMs,
        nowMs: UnixMs
    ) throws {
        // A revision follows the clock, so that it is above those of an earlier queue of this name.
        let revision = max(nowMs << 10, (before?.revision ?? 0) + 1)
        let takesWins = isEarly && filter.namesWins
        try engine.write(tables.terms, rows: 1) { _, sink in
            sink.put(name)
            sink.put(before?.incarnation ?? revision)
            sink.put(revision)
            sink.put(Int64(isEarly ? 1 : 0))
            sink.put(Int64(takesWins ? 1 : 0))
            sink.put(orNull: tables.registry == QueueTables.sinks.registry ? filter.text : nil)
        }
        guard takesWins, before?.takesWins != true else { return }
        let stored = try connection.fetch { try backlog() }.all
        let skipped = try connection.fetch {
            try connection.probe(
                """
                SELECT grant_id FROM claims\(engine.byKey) WHERE \(EventTable.claims.condition)
                AND granted_at < ? ORDER BY grant_id DESC LIMIT 1
                """, [.integer(winsSinceMs)], for: winsSinceMs > 0 ? stored : [])
        }.all
        try engine.write(tables.winStarts, rows: skipped.count) { index, sink in
            sink.put(name)
            sink.put(Int64(EntryID.shard(of: skipped[index])))
            sink.put(Int64(EntryID.sequence(of: skipped[index])))
        }
    }

    /// Makes the primaries read the queue's rows again before they next write any.
    func raiseRevision() throws {
        try engine.queue(
            "UPDATE \(tables.terms.name) SET revision = revision + 1 WHERE name = ?", key)
    }
}
