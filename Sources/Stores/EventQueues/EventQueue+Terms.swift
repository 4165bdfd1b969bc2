import EdgeLedger
import EdgeStores
import EdgeTypes
import EventDelivery

/// The row that says that a queue's events are delivered from memory, and on which terms.
extension EventQueue {
    struct StoredTerms {
        let incarnation: Int64
        let revision: Int64
        let isEarly: Bool
        let takesWins: Bool
        let types: String?
    }

    /// No row if the queue is leased in SQL, or does not exist.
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

    func positions(in table: SQLTable? = nil) throws -> Rows<(ShardID, UInt64)> {
        try connection.rows(
            "SELECT shard, sequence FROM \((table ?? tables.positions).name) WHERE name = ?", key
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

    /// Makes every later turn of a group in SQL fail.
    func markMoved() throws {
        try store(partitions: Partitions.all.numbers.map { ($0, EventLeases.movedText) })
    }

    /// Ends a group's leasing in SQL. Its leases become rows of the retries, with the same ends.
    func moveToMemory(nowMs: UnixMs) throws {
        try connection.change {
            let (group, _, terms, stored, options) = try connection.fetch {
                try (
                    registration(locking: true), partitions(locking: true),
                    storedTerms(locking: true),
                    StoredLeases(self), self.options()
                )
            }
            guard !group.all.isEmpty, terms.all.isEmpty else { return }
            let leases = stored.isMoved ? EventLeases() : try stored.leases()
            let events = try connection.fetch {
                try OutboxScanner(connection).events(leases.runs.flatMap(\.entries))
            }
            var progress = QueueProgress()
            for var event in events.all {
                event.attempts = 1
                progress.failures.append(
                    .init(
                        event, reason: QueuedEvent.leasedReason, dueMs: leases[event.entry] ?? 0,
                        isFinal: false))
            }
            try store(progress, nowMs: nowMs)
            try engine.queue("DELETE FROM event_deliveries WHERE name = ?", key)
            try markMoved()
            try storeTerms(
                after: nil, filter: options.all.first?.filter ?? EventFilter(), isEarly: false,
                winsSinceMs: .max, nowMs: nowMs)
        }
    }
}
