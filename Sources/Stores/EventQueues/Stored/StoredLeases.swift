import EdgeReconciler
import EdgeStores
import EdgeTypes
import EventDelivery

/// The first deliveries that an earlier release has leased in SQL, and that no reader has acknowledged.
///
/// A group's position has passed these events, so only their leases say that they are still owed.
package struct StoredLeases {
    /// The text of a partition that has no leases any more. An earlier release fails on it, and so
    /// cannot lease another event.
    fileprivate static let movedText = "moved"

    private let partitions: EventQueue.Rows<String>
    private let deliveries: EventQueue.Rows<(Int64, UnixMs)>

    /// Queries the leases of one group and locks them, or those of all groups without a lock.
    init(_ connection: QueueConnection, of group: String? = nil) throws {
        let tail = group == nil ? "" : " WHERE name = ?" + connection.engine.forUpdate
        let key: [SQLValue] = group.map { [.text($0)] } ?? []
        partitions = try connection.rows("SELECT leases FROM event_partitions" + tail, key) {
            $0.text(0)
        }
        deliveries = try connection.rows(
            "SELECT entry_id, due_at FROM event_deliveries" + tail, key
        ) { ($0.integer(0), $0.integer(1)) }
    }

    /// The end of each entry's lease.
    ///
    /// A partition's text has three numbers for each run of consecutive entries with the same end: the
    /// differences of its first entry and of its end from those of the run before, and its length.
    func ends() throws(StoreError) -> [Int64: UnixMs] {
        let damaged = StoreError.badRow("event_partitions: leases")
        var ends = Dictionary(deliveries.all) { $1 }
        for text in partitions.all where text != Self.movedText {
            let words = text.split(separator: " ")
            let numbers = words.compactMap { Int64($0) }
            guard numbers.count == words.count, numbers.count % 3 == 0 else { throw damaged }
            var (first, endMs): (Int64, UnixMs) = (0, 0)
            for index in stride(from: 0, to: numbers.count, by: 3) {
                (first, endMs) = (first &+ numbers[index], endMs &+ numbers[index + 1])
                let count = numbers[index + 2]
                guard (0..<1 << 62).contains(first), (1...1 << 20).contains(count) else {
                    throw damaged
                }
                for entry in first..<first + count { ends[entry] = endMs }
            }
        }
        return ends
    }
}

extension EventQueue {
    /// Turns a group's stored leases into rows of the retries, with the same ends, and gives the group
    /// its terms. It is safe to repeat.
    func importLeases(nowMs: UnixMs) throws {
        try connection.change {
            let (group, stored, terms, options) = try connection.fetch {
                try (
                    registration(locking: true), StoredLeases(connection, of: name),
                    storedTerms(locking: true), self.options()
                )
            }
            let ends = try stored.ends()
            guard !group.all.isEmpty, terms.all.isEmpty || !ends.isEmpty else { return }
            let events = try connection.fetch {
                try connection.rows(
                    EventTable.outbox.select(engine) + "entry_id", in: Array(ends.keys)
                ) { QueuedEvent(try LedgerTables.event($0)) }
            }
            var progress = QueueProgress()
            for var event in events.all {
                event.attempts = 1
                progress.failures.append(
                    .init(
                        event, reason: QueuedEvent.leasedReason, dueMs: ends[event.entry] ?? 0,
                        isFinal: false))
            }
            try store(progress, nowMs: nowMs)
            try engine.queue("DELETE FROM event_deliveries WHERE name = ?", key)
            try markMoved()
            let filter = options.all.first?.filter ?? EventFilter()
            try storeTerms(
                filter: filter, isEarly: terms.all.first?.isEarly ?? false, after: filter,
                winsSinceMs: .max, nowMs: nowMs)
        }
    }

    /// Keeps earlier releases from leasing a group's events in SQL.
    func markMoved() throws {
        try engine.write(tables.partitions, rows: Partitions.count) { index, sink in
            sink.put(name)
            sink.put(Int64(index))
            sink.put(StoredLeases.movedText)
        }
    }
}
