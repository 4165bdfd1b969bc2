import EdgeLedger
import EdgeReconciler
import EdgeStores
import EdgeTypes

/// One node's view of a sink's lease, positions and retries in the store.
///
/// A position moves only after its events were delivered or copied to `sink_retries`, so a crash
/// repeats events and loses none. Used from one thread at a time. Its methods block.
package final class SinkLedger {
    package static let sinkLimit = 64
    /// A sink with this many events to retry takes no new ones. They wait in the outbox.
    private static let retryLimit = 10_000
    private static let retriesPerPage = 100
    private static let pageBytes = 2 << 20

    private let engine: any SQLEngine
    private let name: String
    private let node: String
    private var scanner: OutboxScanner
    /// The shard that the previous page began with. The next one begins behind it, so none starves.
    private var firstShard = ShardID.max

    package init(_ store: StoreURL, sink name: String, node: String) throws {
        let engine = try store.openForWriting()
        self.engine = engine
        self.name = name
        self.node = node
        scanner = OutboxScanner(engine)
    }

    deinit { engine.close() }

    // MARK: The lease

    /// The sink's row. A sink that the store does not have is created first.
    ///
    /// - Parameter startMs: a new sink skips the events before this time.
    package func row(startMs: UnixMs) throws -> SinkRow {
        if let known = try readRow() { return known }
        try engine.transaction(.write) {
            if try readRow() == nil { try create(startMs: startMs) }
        }
        guard let made = try readRow() else { throw StoreError.locked("\(name) was just dropped") }
        return made
    }

    private func readRow() throws -> SinkRow? {
        var found: SinkRow?
        try engine.read(SinkRow.select + " WHERE name = ?", [.text(name)]) { found = SinkRow($0) }
        return found
    }

    private func create(startMs: UnixMs) throws {
        guard try engine.integers("SELECT COUNT(*) FROM sinks", [])[0] < Self.sinkLimit else {
            throw StoreError.notForThis(
                "the store has \(Self.sinkLimit) sinks; remove one with `downpour outbox drop`")
        }
        try engine.run(
            "INSERT INTO sinks (name, sender, beat) VALUES (?, '', 0)", [.text(name)])
        var places: [(shard: ShardID, sequence: UInt64)] = []
        for (shard, _, last) in try scanner.backlog(behind: [:]) where startMs > 0 {
            places.append((shard, try scanner.lastEvent(of: shard, upTo: last, beforeMs: startMs)))
        }
        try scanner.move(name, in: SinkTables.positions, to: places)
    }

    /// Takes the lease, unless it has changed since `seen` was read.
    package func claim(_ seen: SinkRow, nowMs: UnixMs) throws -> Bool {
        try engine.run(
            "UPDATE sinks SET sender = ?, beat = beat + 1, renewed_at = ? WHERE name = ? AND beat = ?",
            [.text(node), .integer(nowMs), .text(name), .integer(seen.beat)]) > 0
    }

    /// Stores `health`, and renews or releases the lease.
    ///
    /// - Returns: false if this node does not hold the lease.
    package func report(_ health: SinkHealth, releases: Bool, nowMs: UnixMs) throws -> Bool {
        let error: SQLValue = health.error.map { SQLValue.text($0) } ?? .null
        let values: [SQLValue] = [
            .text(releases ? "" : node), .integer(nowMs), .integer(Int64(health.failures)), error,
            .integer(health.lagMs), .integer(health.retrying), .integer(health.deadLetters),
            .text(name), .text(node),
        ]
        return try engine.run(
            """
            UPDATE sinks SET sender = ?, beat = beat + 1, renewed_at = ?, failures = ?,
            last_error = ?, lag_ms = ?, retrying = ?, dead = ? WHERE name = ? AND sender = ?
            """, values) > 0
    }

    /// The lag and the counts. O(shards with a backlog + retries + dead letters).
    package func measure(nowMs: UnixMs) throws -> SinkHealth {
        try engine.transaction(.snapshot) {
            var times = try engine.integers(
                "SELECT happened_at FROM sink_retries WHERE name = ? AND due_at >= 0", [.text(name)]
            )
            var health = SinkHealth()
            health.retrying = Int64(times.count)
            health.deadLetters = try count("due_at IS NULL")
            let positions = try scanner.positions(of: name, in: SinkTables.positions)
            for (shard, position, _) in try scanner.backlog(behind: positions) {
                times += try reader.events(of: shard, after: position, limit: 1).map(\.timeMs)
            }
            health.lagMs = max(0, nowMs - (times.min() ?? nowMs))
            return health
        }
    }

    // MARK: Events

    /// Reads the next events. It changes nothing in the store.
    ///
    /// - Parameters:
    ///   - count: the most fresh events.
    ///   - dueMs: retries that are due by this time are included.
    ///   - horizonMs: so are those that are due after this one, which a wrong clock has scheduled.
    ///   - keepsOrder: a retry that is not due holds up the later events of its subject.
    package func page(count: Int, dueMs: UnixMs, horizonMs: UnixMs = .max, keepsOrder: Bool) throws
        -> SinkPage
    {
        try engine.transaction(.snapshot) {
            var page = SinkPage()
            page.keepsOrder = keepsOrder
            if keepsOrder {
                try addRetriesInOrder(to: &page, limit: count) { $0 <= dueMs || $0 > horizonMs }
            } else {
                page.retries = try retries(
                    "(due_at <= ? OR due_at > ?) ORDER BY due_at, entry_id LIMIT ?",
                    [dueMs, horizonMs, Int64(Self.retriesPerPage)])
            }
            page.positions = try scanner.positions(of: name, in: SinkTables.positions)
            let shards = try scanner.backlog(behind: page.positions)
            if shards.isEmpty, page.retries.isEmpty { return page }
            let room = try Self.retryLimit - Int(self.count("due_at >= 0"))
            page.fresh = try events(of: shards, limit: min(count, room))
            return page
        }
    }

    private func events(of shards: [OutboxScanner.Backlog], limit: Int) throws -> [SinkEvent] {
        let first = shards.firstIndex { $0.shard > firstShard } ?? 0
        if first < shards.count { firstShard = shards[first].shard }
        var events: [SinkEvent] = []
        var bytes = 0
        for (shard, position, _) in shards[first...] + shards[..<first] {
            guard events.count < limit, bytes < Self.pageBytes else { break }
            let rows = try reader.events(of: shard, after: position, limit: limit - events.count)
            for row in rows where bytes < Self.pageBytes {
                let json = CloudEvent.json(row)
                bytes += json.utf8.count
                events.append(
                    SinkEvent(
                        entry: row.id, type: row.type, subject: row.subject.description,
                        timeMs: row.timeMs, json: json))
            }
        }
        return events
    }

    private func addRetriesInOrder(
        to page: inout SinkPage, limit: Int, isDue: (UnixMs) -> Bool
    ) throws {
        var waiting: [(entry: Int64, subject: String, dueMs: UnixMs)] = []
        try engine.read(
            "SELECT entry_id, subject, due_at FROM sink_retries WHERE name = ? AND due_at >= 0",
            [.text(name)]
        ) { waiting.append(($0.integer(0), $0.text(1), $0.integer(2))) }
        for (entry, subject, dueMs) in waiting.sorted(by: { $0.entry < $1.entry }) {
            if isDue(dueMs), page.retries.count < limit, !page.heldSubjects.contains(subject) {
                page.retries += try retries("entry_id = ?", [entry])
            } else {
                page.heldSubjects.insert(subject)
            }
        }
    }

    private func retries(_ condition: String, _ values: [Int64]) throws -> [SinkEvent] {
        var events: [SinkEvent] = []
        try engine.read(
            """
            SELECT entry_id, type, subject, happened_at, body, attempts, rejections, reason
            FROM sink_retries WHERE name = ? AND \(condition)
            """, [.text(name)] + values.map { .integer($0) }
        ) { row in
            events.append(
                SinkEvent(
                    entry: row.integer(0), type: row.text(1), subject: row.text(2),
                    timeMs: row.integer(3), json: row.text(4), isRetry: true,
                    isNew: row.text(7) == SinkEvent.waitingReason,
                    attempts: Int(row.integer(5)), rejections: Int(row.integer(6))))
        }
        return events
    }

    /// Stores what became of `page`, in one transaction.
    ///
    /// - Parameter deadLimit: with this many dead letters, further events stay retries.
    /// - Returns: the number of new dead letters. Nil, and nothing is stored, if the lease is lost
    ///   or the positions have changed, as they do when the store is restored.
    package func commit(
        _ progress: SinkProgress, of page: SinkPage, deadLimit: Int, nowMs: UnixMs
    ) throws -> Int? {
        try engine.transaction(.write) { () throws -> Int? in
            let held = try engine.integers(
                "SELECT 1 FROM sinks WHERE name = ? AND sender = ?" + engine.forUpdate,
                [.text(name), .text(node)])
            guard !held.isEmpty,
                try scanner.positions(of: name, in: SinkTables.positions) == page.positions
            else { return nil }
            let places = progress.positions.sorted { $0.key < $1.key }
            try scanner.move(
                name, in: SinkTables.positions,
                to: places.map { (shard: $0.key, sequence: $0.value) })
            for entry in progress.finished {
                try engine.run(
                    "DELETE FROM sink_retries WHERE name = ? AND entry_id = ?",
                    [.text(name), .integer(entry)])
            }
            for entry in progress.revived { try SinkTables.revive(entry, of: name, engine) }
            // An operator may have dropped a retry while it was being sent.
            let failures = try progress.failures.filter {
                try !$0.event.isRetry
                    || !retries("entry_id = ?" + engine.forUpdate, [$0.event.entry]).isEmpty
            }
            return try write(failures, deadLimit: deadLimit, nowMs: nowMs)
        }
    }

    private func write(
        _ failures: [SinkProgress.Failure], deadLimit: Int, nowMs: UnixMs
    ) throws -> Int {
        if failures.isEmpty { return 0 }
        var dead = failures.indices.filter { failures[$0].isFinal }
        if !dead.isEmpty {
            let room = try deadLimit - Int(count("due_at IS NULL"))
            dead = Array(dead.prefix(max(0, room)))
        }
        try engine.write(SinkTables.retries, rows: failures.count) { index, sink in
            let event = failures[index].event
            sink.put(name)
            sink.put(event.entry)
            if dead.contains(index) { sink.putNull() } else { sink.put(failures[index].dueMs) }
            sink.put(Int64(event.attempts))
            sink.put(Int64(event.rejections))
            sink.put(nowMs)
            sink.put(failures[index].reason)
            sink.put(event.type)
            sink.put(event.subject)
            sink.put(event.timeMs)
            sink.put(event.json)
        }
        return dead.count
    }

    private var reader: LedgerReader { LedgerReader(engine: engine) }

    private func count(_ condition: String) throws -> Int64 {
        try engine.integers(
            "SELECT COUNT(*) FROM sink_retries WHERE name = ? AND \(condition)", [.text(name)])[0]
    }
}
