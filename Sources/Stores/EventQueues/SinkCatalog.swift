import EdgeLedger
import EdgeMachine
import EdgeReconciler
import EdgeStores
import EdgeTypes

/// An operator's access to the sinks of a store and their dead letters. Its methods block.
package final class SinkCatalog {
    private let store: StoreURL
    private let reading: any SQLEngine

    /// Neither creates the store nor upgrades its schema.
    package init(_ store: StoreURL) throws(StoreError) {
        self.store = store
        reading = try store.openForReading()
    }

    deinit { reading.close() }

    package func sinks() throws -> [SinkRow] {
        var rows: [SinkRow] = []
        try reading.read(SinkRow.select + " ORDER BY name", []) { rows.append(SinkRow($0)) }
        return rows
    }

    /// Oldest first.
    package func deadLetters(limit: Int = .max) throws -> [ListedLetter] {
        try list("rejections", where: "due_at IS NULL ORDER BY failed_at", limit: limit)
    }

    /// The events that will be tried again, oldest first.
    package func retries(limit: Int = .max) throws -> [ListedLetter] {
        try list("attempts", where: "due_at >= 0 ORDER BY happened_at", limit: limit)
    }

    private func list(_ deliveries: String, where condition: String, limit: Int) throws
        -> [ListedLetter]
    {
        var letters: [ListedLetter] = []
        try reading.read(
            """
            SELECT entry_id, name, \(deliveries), reason, failed_at, body FROM sink_retries
            WHERE \(condition), entry_id LIMIT ?
            """, [.integer(Int64(limit))]
        ) { row in
            let entry = row.integer(0)
            let id = "\(EntryID.shard(of: entry))-\(EntryID.sequence(of: entry))"
            letters.append(
                ListedLetter(
                    id: id, group: row.text(1), deliveries: Int(row.integer(2)),
                    reason: row.text(3), timeMs: row.integer(4), event: row.text(5)))
        }
        return letters
    }

    /// Has each letter sent again, to its own sink only.
    ///
    /// - Returns: how many of them were still dead letters.
    package func replay(_ letters: [ListedLetter]) throws -> Int {
        if letters.isEmpty { return 0 }
        let engine = try store.openForWriting()
        defer { engine.close() }
        var count = 0
        // Short transactions, because the reconciler waits for SQLite's write lock.
        for start in stride(from: 0, to: letters.count, by: 500) {
            try engine.transaction(.write) {
                for letter in letters[start...].prefix(500) {
                    guard let entry = EventGroups.entry(of: letter.id[...]) else { continue }
                    if try SinkTables.revive(entry, of: letter.group, engine) { count += 1 }
                }
            }
        }
        return count
    }

    /// Makes a dead letter or a retry due at once. Returns false if the sink has neither of this id.
    package func replay(_ id: String, of sink: String) throws -> Bool {
        try change(id, of: sink, "UPDATE sink_retries SET due_at = 0, attempts = 0, rejections = 0")
    }

    /// Deletes a dead letter or a retry. Returns false if the sink has neither of this id.
    package func discard(_ id: String, of sink: String) throws -> Bool {
        try change(id, of: sink, "DELETE FROM sink_retries")
    }

    private func change(_ id: String, of sink: String, _ statement: String) throws -> Bool {
        guard let entry = EventGroups.entry(of: id[...]) else { return false }
        let engine = try store.openForWriting()
        defer { engine.close() }
        return try engine.transaction(.write) {
            try engine.run(
                statement + " WHERE name = ? AND entry_id = ?", [.text(sink), .integer(entry)]) > 0
        }
    }

    /// Deletes a sink with its positions, retries and dead letters.
    package func drop(_ name: String) throws {
        let engine = try store.openForWriting()
        defer { engine.close() }
        try engine.transaction(.write) {
            for table in SinkTables.declared {
                try engine.run("DELETE FROM \(table.name) WHERE name = ?", [.text(name)])
            }
        }
    }
}
