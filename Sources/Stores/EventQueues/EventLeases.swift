import EdgeReconciler
import EdgeStores
import EdgeTypes
import EventDelivery

/// The events that a group's readers have got for the first time, and when their leases end.
///
/// A partition keeps its leases in one text, so that a page writes one row and not one for each event.
/// The text has three numbers for each run of consecutive entries with the same end: the differences
/// of its first entry and of its end from those of the run before, and its length.
struct EventLeases {
    /// The text of a partition whose events are delivered from memory. A turn in SQL fails on it.
    static let movedText = "moved"

    struct Run: Equatable {
        let first: Int64
        let endMs: UnixMs
        var count: Int64 = 1

        var entries: Range<Int64> { first..<first + count }

        func isContinued(by next: Run) -> Bool {
            next.endMs == endMs && next.first == first + count
        }
    }

    /// In the order of their entries. Adjacent runs have different ends.
    private(set) var runs: [Run] = []

    var count: Int { runs.reduce(0) { $0 + Int($1.count) } }

    /// The end of an entry's lease; nil if it has none.
    ///
    /// - Complexity: O(log runs), and O(runs) for a change that adds or removes a run.
    subscript(entry: Int64) -> UnixMs? {
        get {
            let index = firstRun(endingAfter: entry)
            return index < runs.count && runs[index].first <= entry ? runs[index].endMs : nil
        }
        set {
            let index = remove(entry)
            guard let endMs = newValue else { return }
            var run = Run(first: entry, endMs: endMs)
            if index < runs.count, run.isContinued(by: runs[index]) {
                run.count += runs.remove(at: index).count
            }
            if index > 0, runs[index - 1].isContinued(by: run) {
                runs[index - 1].count += run.count
            } else {
                runs.insert(run, at: index)
            }
        }
    }

    /// - Returns: the index of the first run behind the entry.
    private mutating func remove(_ entry: Int64) -> Int {
        var index = firstRun(endingAfter: entry)
        guard index < runs.count, runs[index].first <= entry else { return index }
        let run = runs[index]
        let rest = Run(
            first: entry + 1, endMs: run.endMs, count: run.entries.upperBound - entry - 1)
        if run.first < entry {
            runs[index].count = entry - run.first
            index += 1
            if rest.count > 0 { runs.insert(rest, at: index) }
        } else if rest.count > 0 {
            runs[index] = rest
        } else {
            runs.remove(at: index)
        }
        return index
    }

    private func firstRun(endingAfter entry: Int64) -> Int {
        var (low, high) = (0, runs.count)
        while low < high {
            let middle = (low + high) / 2
            if runs[middle].entries.upperBound <= entry { low = middle + 1 } else { high = middle }
        }
        return low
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
    /// - Parameter unsorted: runs that share no entry.
    init(joining unsorted: [Run]) {
        for run in unsorted.sorted(by: { $0.first < $1.first }) {
            if runs.last?.isContinued(by: run) == true {
                runs[runs.count - 1].count += run.count
            } else {
                runs.append(run)
            }
        }
    }

    init(texts: [String]) throws(StoreError) {
        let damaged = StoreError.badRow("event_partitions: leases")
        var runs: [Run] = []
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
        self.init(joining: runs)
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
    ///
    /// - Parameter needsUnsplit: false if the caller has no use for a group without partitions.
    init(_ queue: EventQueue, needsUnsplit: Bool = true) throws {
        self.queue = queue
        partitions = try queue.partitions()
        guard needsUnsplit else {
            unsplit = nil
            return
        }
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

    var isMoved: Bool { partitions.all.contains { $0.lease == EventLeases.movedText } }

    func leases() throws -> EventLeases {
        isSplit
            ? try EventLeases(texts: partitions.all.map(\.lease))
            : EventLeases(joining: unsplit?.all ?? [])
    }

    /// The group's row must be locked.
    func split() throws {
        let leases = try leases()
        try queue.store(
            partitions: Partitions.all.numbers.map { ($0, leases.text(ofPartition: $0)) })
        if leases.runs.isEmpty { return }
        try queue.engine.queue("DELETE FROM event_deliveries WHERE name = ?", queue.key)
    }

    func store(_ next: EventLeases) throws {
        if isSplit {
            return try queue.store(
                partitions: partitions.all.compactMap { number, before in
                    let text = next.text(ofPartition: number)
                    return text == before ? nil : (number, text)
                })
        }
        let before = try leases()
        for entry in before.runs.flatMap(\.entries) where next[entry] == nil {
            try queue.engine.queue(
                "DELETE FROM event_deliveries WHERE name = ? AND entry_id = ?",
                queue.key + [.integer(entry)])
        }
        let changed = next.runs.flatMap(\.entries).filter { before[$0] != next[$0] }
        try queue.engine.write(QueueTables.unsplitLeases, rows: changed.count) { index, sink in
            sink.put(queue.name)
            sink.put(changed[index])
            sink.put(next[changed[index]] ?? 0)
        }
    }
}
