import EdgeReconciler
import EdgeStores
import EdgeTypes
import EventDelivery

/// A node sends a sink's events while it has one of the sink's seats. Pages lock no seat, so renewing
/// one waits for nothing. Nodes before cluster protocol 21 know only seat 0.
extension SinkLedger {
    /// The sink's events are delivered from memory, and this node has yet to learn that.
    package struct Moved: Error {
        package init() {}
    }

    private static let sinkLimit = 64
    /// A sender in SQL that has not renewed its seat for this long has stopped.
    private static let seatMs: Int64 = 8_000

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
        let (found, terms) = try connection.fetch { try (seatRows(), queue.storedTerms()) }
        guard terms.all.isEmpty else { throw Moved() }
        var rows = found.all
        if rows.count != Partitions.count {
            try create(startMs: startMs)
            rows = try connection.fetch(seatRows).all
        }
        guard rows.count == Partitions.count else {
            throw StoreError.locked("\(queue.name) was just dropped")
        }
        return rows.sorted { $0.seat < $1.seat }
    }

    /// Gives the sink these terms, so that its events are delivered from memory. It is created first if
    /// the store does not have it.
    ///
    /// - Parameters:
    ///   - startMs: as for `seats`.
    ///   - winsSinceMs: if a sink that has progress begins to take wins, it gets those from this time on.
    /// - Returns: false, and nothing is changed, while another node still sends from SQL.
    package func register(
        _ filter: EventFilter, isEarly: Bool, startMs: UnixMs, winsSinceMs: UnixMs, nowMs: UnixMs
    ) throws -> Bool {
        try create(startMs: startMs)
        return try connection.change {
            let (sink, terms, seats, progress) = try connection.fetch {
                try (
                    queue.registration(locking: true), queue.storedTerms(locking: true), seatRows(),
                    queue.positions()
                )
            }
            guard !sink.all.isEmpty else {
                throw StoreError.locked("\(queue.name) was just dropped")
            }
            let before = terms.all.first
            if before?.types == filter.text, before?.isEarly == isEarly { return true }
            let isSending = seats.all.contains {
                $0.sender != nil && $0.sender != node && abs(nowMs - $0.renewedMs) < Self.seatMs
            }
            guard before != nil || !isSending else { return false }
            try queue.engine.queue("UPDATE sink_seats SET sender = '' WHERE name = ?", queue.key)
            try queue.storeTerms(
                after: before, filter: filter, isEarly: isEarly,
                winsSinceMs: before == nil && progress.all.isEmpty ? startMs : winsSinceMs,
                nowMs: nowMs)
            return true
        }
    }

    /// Shows a sink that is delivered from memory to `downpour outbox`, which reads only the store.
    package func show(_ health: SinkHealth, isSending: Bool, nowMs: UnixMs) throws {
        if isSending {
            try queue.engine.run(
                "UPDATE sinks SET sender = ? WHERE name = ?", [.text(node)] + queue.key)
        }
        _ = try report(health, seat: 0, releases: !isSending, nowMs: nowMs)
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
