import EdgeLedger
import EdgeReconciler
import EdgeStores
import EdgeTypes
import EventDelivery

/// Entries of one shard, some of which may have an event.
///
/// A shard's entries commit in order, together with its watermark. So no event appears later in a
/// range that ends at the watermark.
struct OutboxRange {
    static let condition = "entry_id BETWEEN ? AND ?"

    let shard: ShardID
    var after: UInt64
    let last: UInt64

    var count: Int { Int(last - after) }

    /// The parameters of `condition`.
    var bounds: [SQLValue] {
        [after + 1, last].map { .integer(EntryID.of(shard: shard, sequence: $0)) }
    }

    static func anyOf(_ ranges: [OutboxRange]) -> String {
        ranges.map { _ in condition }.joined(separator: " OR ")
    }
}

/// Reads a page of events from any number of shards, in at most two round trips.
final class OutboxScanner {
    /// A page while it is filled.
    final class Page {
        /// In order within each shard. Of a run of unwanted events only the last is here, without
        /// its JSON, so that the reader's position can pass them.
        private(set) var events: [QueuedEvent] = []
        /// True if there may be further events.
        fileprivate(set) var hasMore = false
        fileprivate private(set) var rowCount = 0
        fileprivate private(set) var room: Int
        private var bytesLeft: Int
        private let filter: EventFilter

        init(count: Int, bytes: Int, filter: EventFilter) {
            (room, bytesLeft, self.filter) = (count, bytes, filter)
        }

        fileprivate var isFull: Bool { room <= 0 || bytesLeft <= 0 }

        fileprivate func add(_ row: any SQLRow) throws {
            rowCount += 1
            let (entry, type) = (row.integer(0), row.text(1))
            if let last = events.last, last.json.isEmpty, last.shard == EntryID.shard(of: entry) {
                events.removeLast()
            }
            guard filter.matches(type) else {
                return events.append(
                    .init(entry: entry, type: type, subject: "", timeMs: 0, json: ""))
            }
            let event = QueuedEvent(try LedgerTables.event(row))
            room -= 1
            bytesLeft -= event.json.utf8.count
            events.append(event)
        }
    }

    /// The most rows that a page passes over in search of wanted events.
    private static let rowLimit = 20_000
    /// A restore changes the outbox, so what was learnt about it is forgotten after this time.
    private static let memoryTime = Duration.seconds(10)

    private let connection: QueueConnection
    /// For each shard, a range that has no event. It saves idle readers from looking again.
    private var empty: [ShardID: OutboxRange] = [:]
    /// For each reader, the rows that its last page took for each event that it asked for.
    private var rowsPerEvent: [String: Double] = [:]
    private var forgetsAt = ContinuousClock.now

    init(_ connection: QueueConnection) { self.connection = connection }

    private var select: String {
        "\(LedgerTables.selectEvents)\(connection.engine.byKey) WHERE "
    }

    func events(_ entries: [Int64]) throws -> QueueConnection.Rows<QueuedEvent> {
        try connection.rows(select + "entry_id", in: entries) {
            QueuedEvent(try LedgerTables.event($0))
        }
    }

    func fill(_ page: Page, from backlog: [OutboxRange], reader: String) throws {
        var ranges = candidates(backlog)[...]
        if ranges.isEmpty || page.isFull { return }
        let (count, rate) = (Double(page.room), rowsPerEvent[reader] ?? 1)
        // An eighth more, because a page that falls just short has to ask all other shards.
        let budget = min(Int((count * rate * 1.125).rounded(.up)), Self.rowLimit)

        // First only as many ranges as could fill the page, so that it has few partitions.
        var (whole, left) = ([OutboxRange](), budget)
        while let next = ranges.first, next.count < left {
            whole.append(ranges.removeFirst())
            left -= next.count
        }
        var rest = try read([(whole, budget), (Array(ranges.prefix(1)), left)], into: page)
        rest += ranges.dropFirst()
        if !page.isFull, !rest.isEmpty {
            rest = try read([(rest, max(page.room, budget - page.rowCount))], into: page)
        }
        page.hasMore = !rest.isEmpty
        let taken = Double(page.rowCount) / count
        rowsPerEvent[reader] = page.isFull ? taken : page.hasMore ? max(1, taken * 8) : nil
    }

    /// By partition, from a random shard on, so that none starves and readers seldom meet.
    private func candidates(_ backlog: [OutboxRange]) -> [OutboxRange] {
        if forgetsAt <= .now {
            (empty, rowsPerEvent, forgetsAt) = ([:], [:], .now + Self.memoryTime)
        }
        var partitions = [[OutboxRange]](repeating: [], count: Partitions.count)
        for range in backlog {
            if let known = empty[range.shard], known.last == range.last, known.after <= range.after
            {
                continue
            }
            partitions[Int(range.shard) % Partitions.count].append(range)
        }
        return partitions.shuffled().flatMap { ranges -> ArraySlice<OutboxRange> in
            let first = ranges.indices.randomElement() ?? 0
            return ranges[first...] + ranges[..<first]
        }
    }

    /// One round trip.
    ///
    /// - Returns: what is left of the ranges that were not read to their end.
    private func read(_ queries: [(ranges: [OutboxRange], limit: Int)], into page: Page) throws
        -> [OutboxRange]
    {
        var statements: [(ranges: [OutboxRange], rowsLeft: Int)] = []
        try connection.fetch {
            for query in queries {
                let end = page.rowCount + query.limit
                for ranges in connection.statements(for: query.ranges) {
                    let (index, limit) = (statements.count, page.isFull ? 0 : end - page.rowCount)
                    statements.append((ranges, limit))
                    guard limit > 0 else { continue }
                    try connection.engine.queueRead(
                        select + OutboxRange.anyOf(ranges) + " ORDER BY entry_id LIMIT ?",
                        ranges.flatMap(\.bounds) + [.integer(Int64(limit))]
                    ) { row in
                        if page.isFull { return statements[index].rowsLeft = 0 }
                        statements[index].rowsLeft -= 1
                        try page.add(row)
                    }
                }
            }
        }
        var reached: [ShardID: UInt64] = [:]
        for event in page.events { reached[event.shard] = event.sequence }
        var rest: [OutboxRange] = []
        for (ranges, rowsLeft) in statements {
            for var range in ranges {
                range.after = reached[range.shard] ?? range.after
                guard range.count > 0 else { continue }
                if rowsLeft > 0 { empty[range.shard] = range } else { rest.append(range) }
            }
        }
        return rest
    }
}
