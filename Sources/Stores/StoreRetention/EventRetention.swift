import EdgeLedger
import EdgeStores
import EdgeTypes

/// Deletes old events that every reader has passed, and old dead letters.
public enum EventRetention {
    /// A row that is further ahead of the node's time was stamped by a wrong clock.
    private static let skewMs: Int64 = 60_000

    /// Blocks until nothing is left to delete. Several nodes may run it at once.
    ///
    /// - Parameters:
    ///   - keepsOutbox: true if a Redis reads `outbox`. Its follower then deletes the rows.
    ///   - timeMs: gives the node's time, or nil while nothing may be deleted by age.
    public static func prune(
        _ store: StoreURL, retentionMs: Int64, keepsOutbox: Bool, timeMs: () -> UnixMs?
    ) throws {
        let engine = try store.openForWriting()
        defer { engine.close() }
        while let nowMs = timeMs(), try deleteLetters(beforeMs: nowMs - retentionMs, engine) {}
        if keepsOutbox { return }
        for shard in try LedgerReader(engine: engine).watermarks().shards {
            while let nowMs = timeMs(),
                try deleteEvents(of: shard, beforeMs: nowMs - retentionMs, nowMs: nowMs, engine)
            {}
        }
    }

    /// - Returns: false if there was nothing to delete.
    private static func deleteEvents(
        of shard: ShardID, beforeMs: UnixMs, nowMs: UnixMs, _ engine: any SQLEngine
    ) throws -> Bool {
        let first = SQLValue.integer(EntryID.all(of: shard).lowerBound)
        let found = try engine.transaction(.snapshot) {
            // An event that precedes an old one is old too, even if a wrong clock has stamped it.
            try engine.integers(
                """
                SELECT entry_id FROM (
                    SELECT entry_id, time FROM outbox
                    WHERE entry_id > ? AND entry_id <= ? AND time + 0 <= ?
                    ORDER BY entry_id LIMIT 1000
                ) e WHERE time < ? ORDER BY entry_id DESC LIMIT 1
                """,
                [
                    first, .integer(try passedEntry(of: shard, engine)), .integer(nowMs + skewMs),
                    .integer(beforeMs),
                ])
        }
        guard let last = found.first else { return false }
        try engine.yieldingTransaction {
            try engine.run(
                "DELETE FROM outbox WHERE entry_id > ? AND entry_id <= ?", [first, .integer(last)])
        }
        return true
    }

    /// The entry up to which every sink has sent, and every group has acknowledged, a shard's events.
    private static func passedEntry(of shard: ShardID, _ engine: any SQLEngine) throws -> Int64 {
        let all = EntryID.all(of: shard)
        let read = try engine.integers(
            """
            SELECT COALESCE(p.sequence, 0) FROM event_groups g
            LEFT JOIN event_positions p ON p.name = g.name AND p.shard = ?
            """, [.integer(Int64(shard))]
        ).map { all.lowerBound + $0 }
        let acknowledged = try engine.integers(
            """
            SELECT entry_id - 1 FROM event_deliveries WHERE entry_id > ? AND entry_id <= ?
            ORDER BY entry_id LIMIT 1
            """, [.integer(all.lowerBound), .integer(all.upperBound)])
        let sent = try SinkTables.passedEntry(of: shard, engine) ?? all.upperBound
        return (read + acknowledged).reduce(sent, min)
    }

    private static func deleteLetters(beforeMs: UnixMs, _ engine: any SQLEngine) throws -> Bool {
        let expired = "FROM sink_retries WHERE due_at IS NULL AND failed_at < ?"
        var keys: [[SQLValue]] = []
        try engine.read("SELECT name, entry_id \(expired) LIMIT 256", [.integer(beforeMs)]) {
            keys.append([.text($0.text(0)), .integer($0.integer(1))])
        }
        if keys.isEmpty { return false }
        try engine.yieldingTransaction {
            for key in keys {
                try engine.run(
                    "DELETE \(expired) AND name = ? AND entry_id = ?", [.integer(beforeMs)] + key)
            }
        }
        return true
    }
}
