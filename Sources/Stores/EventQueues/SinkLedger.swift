import EdgeReconciler
import EdgeStores
import EdgeTypes
import EventDelivery

/// A sink's own rows in the store: its terms, and the figures that `downpour outbox` shows.
///
/// Used from one thread at a time. Its methods block.
package final class SinkLedger {
    private static let sinkLimit = 64

    private let queue: EventQueue
    private let node: String

    package init(_ store: StoreURL, sink name: String, node: String) throws {
        queue = EventQueue(
            connection: QueueConnection(try store.openForWriting()), tables: .sinks, name: name)
        self.node = node
    }

    /// Gives the sink these terms. It is created first if the store does not have it.
    ///
    /// - Parameters:
    ///   - startMs: a new sink skips the events before this time.
    ///   - winsSinceMs: if a sink that has progress begins to take wins, it gets those from this time on.
    package func register(
        _ filter: EventFilter, isEarly: Bool, startMs: UnixMs, winsSinceMs: UnixMs, nowMs: UnixMs
    ) throws {
        let creation = try queue.create(startMs: startMs, limit: Self.sinkLimit) {
            try queue.engine.queue(
                "INSERT INTO sinks (name, sender, beat) VALUES (?, '', 0)", queue.key)
        }
        guard creation != .tooMany else {
            throw StoreError.notForThis(
                "the store has \(Self.sinkLimit) sinks; remove one with `downpour outbox drop`")
        }
        try queue.connection.change {
            let (sink, terms, progress) = try queue.connection.fetch {
                try (
                    queue.registration(locking: true), queue.storedTerms(locking: true),
                    queue.positions()
                )
            }
            guard !sink.all.isEmpty else {
                throw StoreError.locked("\(queue.name) was just dropped")
            }
            let before = terms.all.first
            guard before?.types != filter.text || before?.isEarly != isEarly else { return }
            try queue.storeTerms(
                after: before, filter: filter, isEarly: isEarly,
                winsSinceMs: before == nil && progress.all.isEmpty ? startMs : winsSinceMs,
                nowMs: nowMs)
        }
    }

    /// Stores the figures. A node that has stopped sending leaves those of its successor alone.
    package func show(_ health: SinkHealth, isSending: Bool, nowMs: UnixMs) throws {
        let values: [SQLValue] = [
            .text(isSending ? node : ""), .integer(nowMs), .integer(Int64(health.failures)),
            health.error.map { .text($0) } ?? .null, .integer(health.lagMs),
            .integer(health.retrying), .integer(health.deadLetters),
        ]
        try queue.engine.run(
            "UPDATE sinks SET beat = beat + 1, sender = ?, renewed_at = ?, failures = ?, "
                + "last_error = ?, lag_ms = ?, retrying = ?, dead = ? WHERE name = ?"
                + (isSending ? "" : " AND sender = ?"),
            values + queue.key + (isSending ? [] : [.text(node)]))
    }
}
