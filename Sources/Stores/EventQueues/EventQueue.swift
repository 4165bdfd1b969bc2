import EdgeLedger
import EdgeStores
import EdgeTypes
import EventDelivery

/// The positions, retries and dead letters of one consumer group or sink.
///
/// Readers find their events without a lock. They then lock the partitions of those events, check
/// that the positions are still the same, and store their progress. A position passes an event only
/// in the transaction that leases it or copies it to the retries, or after it was delivered.
struct EventQueue {
    typealias Rows = QueueConnection.Rows

    let connection: QueueConnection
    let tables: QueueTables
    let name: String

    var engine: any SQLEngine { connection.engine }
    var key: [SQLValue] { [.text(name)] }

    // MARK: Queries, for `QueueConnection.fetch`

    /// One row if the queue exists.
    func registration(locking: Bool = false) throws -> Rows<Void> {
        let lock = locking ? engine.forUpdate : ""
        return try connection.rows("SELECT 1 FROM \(tables.registry) WHERE name = ?" + lock, key) {
            _ in
        }
    }

    func partitions(_ some: Partitions = .all, locking: Bool = false) throws -> Rows<
        (number: Int, lease: String)
    > {
        try connection.rows(
            "SELECT part, \(tables.leaseColumn) FROM \(tables.partitions.name)\(engine.byKey) "
                + "WHERE name = ? AND part", key, in: some.numbers.map { Int64($0) },
            " ORDER BY part" + (locking ? engine.forUpdate : "")
        ) { (Int($0.integer(0)), $0.text(1)) }
    }

    /// The entries from each shard's position to its watermark.
    func backlog(_ partitions: Partitions = .all) throws -> Rows<OutboxRange> {
        try connection.rows(
            """
            SELECT w.shard, p.sequence, w.sequence FROM watermarks w
            LEFT JOIN \(tables.positions.name) p ON p.name = ? AND p.shard = w.shard
            WHERE \(Self.isInPartitions("w.shard")) AND w.sequence > COALESCE(p.sequence, 0)
            """, key + [.integer(Int64(partitions.rawValue))]
        ) {
            OutboxRange(
                shard: ShardID(clamping: $0.integer(0)), after: UInt64(clamping: $0.integer(1)),
                last: UInt64(clamping: $0.integer(2)))
        }
    }

    /// The retries that are due, longest first, without their JSON.
    ///
    /// - Parameter horizonMs: a retry that is due after this time was scheduled by a wrong clock, and
    ///   is due now.
    func retries(
        _ partitions: Partitions = .all, dueMs: UnixMs, horizonMs: UnixMs, limit: Int,
        except types: [String] = []
    ) throws -> Rows<QueuedEvent> {
        try connection.rows(
            """
            \(selectRetries(body: "''")) \(Self.isInPartitions("(entry_id >> 48)"))
            AND (due_at <= ? OR due_at > ?)\(Self.excluding(types))
            ORDER BY due_at, entry_id LIMIT ?
            """,
            key
                + [Int64(partitions.rawValue), dueMs, horizonMs, Int64(limit)].map { .integer($0) },
            Self.retry)
    }

    /// The retries and dead letters among `entries`.
    func copies(of entries: [Int64]) throws -> Rows<QueuedEvent> {
        try connection.rows(
            selectRetries(body: "body") + " entry_id", key, in: entries, "", Self.retry)
    }

    func retryCount(except types: [String] = []) throws -> Rows<Int> {
        try count("due_at >= 0" + Self.excluding(types))
    }

    func deadCount() throws -> Rows<Int> { try count("due_at IS NULL") }

    private func count(_ condition: String) throws -> Rows<Int> {
        try connection.rows(
            "SELECT COUNT(*) FROM \(tables.retries.name) WHERE name = ? AND " + condition, key
        ) { Int($0.integer(0)) }
    }

    /// - Parameter types: from `EventFilter`'s own list, and never a client's text.
    private static func excluding(_ types: [String]) -> String {
        types.isEmpty ? "" : " AND type NOT IN ('\(types.joined(separator: "', '"))')"
    }

    private static func isInPartitions(_ shard: String) -> String {
        "((? >> (\(shard) % \(Partitions.count))) & 1) = 1"
    }

    func selectRetries(body: String) -> String {
        """
        SELECT entry_id, type, subject, happened_at, \(body), attempts, rejections, reason, due_at
        FROM \(tables.retries.name) WHERE name = ? AND
        """
    }

    static func retry(_ row: any SQLRow) -> QueuedEvent {
        var event = QueuedEvent(
            entry: row.integer(0), type: row.text(1), subject: row.text(2), timeMs: row.integer(3),
            json: row.text(4))
        (event.isRetry, event.reason, event.dueMs) = (true, row.text(7), row.integerOrNil(8))
        event.isNew = event.reason == QueuedEvent.waitingReason
        (event.attempts, event.rejections) = (Int(row.integer(5)), Int(row.integer(6)))
        return event
    }

    static func positions(_ backlog: [OutboxRange]) -> [ShardID: UInt64] {
        backlog.reduce(into: [:]) { $0[$1.shard] = $1.after }
    }

    /// True if the shards have the same positions in a result of `positions` and in one of `backlog`.
    static func agree(_ one: [ShardID: UInt64], _ other: [OutboxRange], on shards: Set<ShardID>)
        -> Bool
    {
        let other = positions(other)
        return shards.allSatisfy { one[$0] == other[$0] }
    }

    // MARK: Changes, under the locks of their partitions

    func store(partitions rows: [(number: Int, lease: String)]) throws {
        try engine.write(tables.partitions, rows: rows.count) { index, sink in
            sink.put(name)
            sink.put(Int64(rows[index].number))
            sink.put(rows[index].lease)
        }
    }

    /// - Parameters:
    ///   - progress: its finished and revived entries must have rows, or InnoDB locks their gaps.
    ///   - deadLimit: with this many dead letters, further events stay retries.
    /// - Returns: the number of new dead letters.
    @discardableResult
    func store(_ progress: QueueProgress, deadLimit: Int = .max, nowMs: UnixMs = 0) throws -> Int {
        let places = progress.positions.sorted { $0.key < $1.key }
        try engine.write(tables.positions, rows: places.count) { index, sink in
            sink.put(name)
            sink.put(Int64(places[index].key))
            sink.put(Int64(places[index].value))
        }
        let table = tables.retries.name
        for (statement, entries) in [
            ("DELETE FROM \(table)", progress.finished),
            ("UPDATE \(table) SET due_at = 0, attempts = 0, rejections = 0", progress.revived),
        ] {
            for entry in entries {
                try engine.queue(
                    statement + " WHERE name = ? AND entry_id = ?", key + [.integer(entry)])
            }
        }
        let failures = progress.failures
        var dead = Set(failures.indices.filter { failures[$0].isFinal })
        if !dead.isEmpty {
            dead = try Set(
                dead.sorted().prefix(max(0, deadLimit - connection.fetch(deadCount).all[0])))
        }
        try engine.write(tables.retries, rows: failures.count) { index, sink in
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

    // MARK: Creating and deleting

    enum Creation { case created, existed, tooMany }

    /// - Parameters:
    ///   - startMs: a new queue skips the events before this time.
    ///   - register: inserts the row of the registry.
    func create(startMs: UnixMs, limit: Int, register: () throws -> Void) throws -> Creation {
        let (known, count, backlog) = try connection.fetch {
            try (
                registration(),
                connection.rows("SELECT COUNT(*) FROM \(tables.registry)") { $0.integer(0) },
                self.backlog()
            )
        }
        guard known.all.isEmpty else { return .existed }
        guard count.all[0] < limit else { return .tooMany }
        let skipped = try connection.fetch {
            try connection.probe(
                """
                SELECT entry_id FROM outbox\(engine.byKey) WHERE \(OutboxRange.condition)
                AND time < ? ORDER BY entry_id DESC LIMIT 1
                """, [.integer(startMs)], for: startMs > 0 ? backlog.all : [])
        }
        var start = QueueProgress()
        for entry in skipped.all {
            start.positions[EntryID.shard(of: entry)] = EntryID.sequence(of: entry)
        }
        do {
            try connection.change {
                try register()
                try store(start)
            }
            return .created
        } catch {
            // Another reader may have been faster.
            if try connection.fetch({ try registration() }).all.isEmpty { throw error }
            return .existed
        }
    }

    /// - Returns: false if there is no such queue.
    @discardableResult
    func drop() throws -> Bool {
        try connection.change {
            if try connection.fetch({ try registration(locking: true) }).all.isEmpty {
                return false
            }
            for table in tables.names {
                try engine.queue("DELETE FROM \(table) WHERE name = ?", key)
            }
            return true
        }
    }
}
