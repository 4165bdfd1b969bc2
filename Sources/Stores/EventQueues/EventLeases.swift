import EdgeReconciler
import EdgeStores
import EdgeTypes

/// The events that a group's readers have got for the first time, and when their leases end.
///
/// A partition keeps its leases in one text, so that a page writes one row and not one for each event.
/// The text has three numbers for each run of consecutive entries with the same end: the differences
/// of its first entry and of its end from those of the run before, and its length.
struct EventLeases {
    struct Run: Equatable {
        let first: Int64
        let endMs: UnixMs
        var count: Int64 = 1

        var entries: Range<Int64> { first..<first + count }
    }

    var runs: [Run] = []

    var count: Int { runs.reduce(0) { $0 + Int($1.count) } }

    /// The end of each entry's lease.
    var ends: [Int64: UnixMs] {
        var ends = [Int64: UnixMs](minimumCapacity: count)
        for run in runs { for entry in run.entries { ends[entry] = run.endMs } }
        return ends
    }

    func text(ofPartition number: Int) -> String {
        var (text, last) = ("", Run(first: 0, endMs: 0))
        for run in runs where Partitions.number(of: run.first) == number {
            text += "\(run.first - last.first) \(run.endMs - last.endMs) \(run.count) "
            last = run
        }
        return text
    }
}

extension EventLeases {
    init(ends: [Int64: UnixMs]) {
        for (entry, endMs) in ends.sorted(by: { $0.key < $1.key }) {
            if let last = runs.last, last.endMs == endMs, last.entries.upperBound == entry {
                runs[runs.count - 1].count += 1
            } else {
                runs.append(Run(first: entry, endMs: endMs))
            }
        }
    }

    init(texts: [String]) throws(StoreError) {
        let damaged = StoreError.badRow("event_partitions: leases")
        for text in texts {
            let words = text.utf8.split(separator: UInt8(ascii: " "))
            let numbers = words.compactMap { Int64(Substring($0)) }
            guard numbers.count == words.count, numbers.count % 3 == 0 else { throw damaged }
            var run = Run(first: 0, endMs: 0)
            for index in stride(from: 0, to: numbers.count, by: 3) {
                run = Run(
                    first: run.first &+ numbers[index], endMs: run.endMs &+ numbers[index + 1],
                    count: numbers[index + 2])
                guard (0..<1 << 62).contains(run.first), (1...1 << 20).contains(run.count) else {
                    throw damaged
                }
                runs.append(run)
            }
        }
    }
}

/// Where a group's leases are stored.
///
/// Nodes before cluster protocol 21 lock the group's own row, and keep a row for each lease. All nodes
/// do so until the upgrade has ended and the group is split into partitions.
struct StoredLeases {
    private let queue: EventQueue
    private let partitions: EventQueue.Rows<(number: Int, lease: String)>
    private let unsplit: EventQueue.Rows<EventLeases.Run>?

    /// Queries all leases without a lock.
    init(_ queue: EventQueue) throws {
        self.queue = queue
        partitions = try queue.partitions()
        unsplit = try queue.connection.rows(
            "SELECT entry_id, due_at FROM event_deliveries WHERE name = ?", queue.key
        ) { EventLeases.Run(first: $0.integer(0), endMs: $0.integer(1)) }
    }

    init(_ queue: EventQueue, locking some: Partitions) throws {
        self.queue = queue
        partitions = try queue.partitions(some, locking: true)
        unsplit = nil
    }

    var isSplit: Bool { !partitions.all.isEmpty }

    func leases() throws -> EventLeases {
        isSplit
            ? try EventLeases(texts: partitions.all.map(\.lease))
            : EventLeases(runs: unsplit?.all ?? [])
    }

    /// The group's row must be locked.
    func split() throws {
        let leases = EventLeases(ends: try leases().ends)
        try queue.store(
            partitions: Partitions.all.numbers.map { ($0, leases.text(ofPartition: $0)) })
        if leases.runs.isEmpty { return }
        try queue.engine.queue("DELETE FROM event_deliveries WHERE name = ?", queue.key)
    }

    func store(_ ends: [Int64: UnixMs]) throws {
        if isSplit {
            let leases = EventLeases(ends: ends)
            return try queue.store(
                partitions: partitions.all.compactMap { number, before in
                    let text = leases.text(ofPartition: number)
                    return text == before ? nil : (number, text)
                })
        }
        let before = try leases().ends
        for entry in before.keys where ends[entry] == nil {
            try queue.engine.queue(
                "DELETE FROM event_deliveries WHERE name = ? AND entry_id = ?",
                queue.key + [.integer(entry)])
        }
        let changed = Array(ends.filter { before[$0.key] != $0.value })
        try queue.engine.write(QueueTables.unsplitLeases, rows: changed.count) { index, sink in
            sink.put(queue.name)
            sink.put(changed[index].key)
            sink.put(changed[index].value)
        }
    }
}
