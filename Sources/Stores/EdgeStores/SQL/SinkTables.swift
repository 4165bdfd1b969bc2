import EdgeLedger
import EdgeMachine
import EdgeTypes

/// The tables in which event sinks keep their progress.
package enum SinkTables {
    package static let declared = [
        // `sender` is the node that holds the lease, or empty. It increments `beat` to renew it.
        Projection.Table(
            "sinks", schema: 14,
            [
                ("name", .id), ("sender", .id), ("beat", .integer), ("renewed_at", .integer),
                ("failures", .integer), ("last_error", .text), ("lag_ms", .integer),
                ("retrying", .integer), ("dead", .integer),
            ]),
        Projection.Table(
            "sink_positions", schema: 14, keyColumns: 2,
            [("name", .id), ("shard", .integer), ("sequence", .integer)]),
        // Copies of events that failed. A row without `due_at` is a dead letter.
        Projection.Table(
            "sink_retries", schema: 14, keyColumns: 2,
            [
                ("name", .id), ("entry_id", .integer), ("due_at", .integer), ("attempts", .integer),
                ("rejections", .integer), ("failed_at", .integer), ("reason", .text),
                ("type", .text), ("subject", .text), ("happened_at", .integer), ("body", .text),
            ], indexes: [["name", "due_at"]]),
    ]
    package static let positions = SQLTable(StoreTable(declared[1]), .replace)
    package static let retries = SQLTable(StoreTable(declared[2]), .replace)

    /// The last entry of a shard that every sink has passed; nil if there is no sink.
    package static func passedEntry(of shard: ShardID, _ engine: any SQLEngine) throws -> Int64? {
        try engine.integers(
            """
            SELECT COALESCE(p.sequence, 0) FROM sinks s
            LEFT JOIN sink_positions p ON p.name = s.name AND p.shard = ?
            """, [.integer(Int64(shard))]
        ).min().map { EntryID.of(shard: shard, sequence: UInt64(clamping: $0)) }
    }

    /// Makes a dead letter due at once, with all its deliveries ahead of it.
    ///
    /// - Returns: false if the event is not a dead letter.
    @discardableResult
    package static func revive(_ entry: Int64, of sink: String, _ engine: any SQLEngine) throws
        -> Bool
    {
        try engine.run(
            """
            UPDATE sink_retries SET due_at = 0, attempts = 0, rejections = 0
            WHERE name = ? AND entry_id = ? AND due_at IS NULL
            """, [.text(sink), .integer(entry)]) > 0
    }
}
