import EdgeReconciler
import EdgeStores
import EdgeTypes

/// A node sends a sink's events while it has one of the sink's seats. Pages lock no seat, so renewing
/// one waits for nothing. Nodes before cluster protocol 21 know only seat 0.
extension SinkLedger {
    private static let sinkLimit = 64

    func seatRows() throws -> EventQueue.Rows<SinkRow> {
        try connection.rows(
            SinkRow.select + """
                 WHERE name = ? UNION ALL
                SELECT name, sender, beat, renewed_at, failures, last_error, 0, 0, 0, seat
                FROM sink_seats WHERE name = ?
                """, queue.key + queue.key
        ) { SinkRow($0) }
    }

    /// All seats, in order. A sink that the store does not have is created first.
    ///
    /// - Parameter startMs: a new sink skips the events before this time.
    package func seats(startMs: UnixMs) throws -> [SinkRow] {
        var rows = try connection.fetch(seatRows).all
        if rows.count != Partitions.count {
            try create(startMs: startMs)
            rows = try connection.fetch(seatRows).all
        }
        guard rows.count == Partitions.count else {
            throw StoreError.locked("\(queue.name) was just dropped")
        }
        return rows.sorted { $0.seat < $1.seat }
    }

    private func create(startMs: UnixMs) throws {
        let creation = try queue.create(startMs: startMs, limit: Self.sinkLimit) {
            try queue.engine.queue(
                "INSERT INTO sinks (name, sender, beat) VALUES (?, '', 0)", queue.key)
        }
        guard creation != .tooMany else {
            throw StoreError.notForThis(
                "the store has \(Self.sinkLimit) sinks; remove one with `downpour outbox drop`")
        }
        try connection.change {
            let (sink, seats) = try connection.fetch {
                try (queue.registration(locking: true), seatRows())
            }
            let missing = Partitions.all.subtracting(Partitions(numbers: seats.all.map(\.seat)))
            guard !sink.all.isEmpty, !missing.isEmpty else { return }
            try queue.store(partitions: Partitions.all.numbers.map { ($0, "") })
            for seat in missing.numbers {
                try queue.engine.queue(
                    "INSERT INTO sink_seats (name, seat, sender, beat) VALUES (?, ?, '', 0)",
                    queue.key + [.integer(Int64(seat))])
            }
        }
    }

    /// Gives a seat to `sender`, or frees it, unless it has changed since it was read.
    package func assign(_ seen: SinkRow, to sender: String?, nowMs: UnixMs) throws -> Bool {
        try update(
            seen.seat, [("sender", .text(sender ?? "")), ("renewed_at", .integer(nowMs))],
            if: "beat", is: .integer(seen.beat))
    }

    /// Stores `health`, and renews or frees the seat.
    ///
    /// - Returns: false if this node does not have the seat.
    package func report(_ health: SinkHealth, seat: Int, releases: Bool, nowMs: UnixMs) throws
        -> Bool
    {
        var columns: [(String, SQLValue)] = [
            ("sender", .text(releases ? "" : node)), ("renewed_at", .integer(nowMs)),
            ("failures", .integer(Int64(health.failures))),
            ("last_error", health.error.map { .text($0) } ?? .null),
        ]
        if seat == 0 {
            columns += [
                ("lag_ms", .integer(health.lagMs)), ("retrying", .integer(health.retrying)),
                ("dead", .integer(health.deadLetters)),
            ]
        }
        return try update(seat, columns, if: "sender", is: .text(node))
    }

    private func update(
        _ seat: Int, _ columns: [(String, SQLValue)], if column: String, is value: SQLValue
    ) throws -> Bool {
        let (table, row) =
            seat == 0 ? ("sinks", "name = ?") : ("sink_seats", "name = ? AND seat = \(seat)")
        let changes = columns.map { "\($0.0) = ?" }.joined(separator: ", ")
        return try queue.engine.run(
            "UPDATE \(table) SET beat = beat + 1, \(changes) WHERE \(row) AND \(column) = ?",
            columns.map(\.1) + queue.key + [value]) > 0
    }
}
