import EdgeLedger
import EdgeMachine
import EdgeReconciler
import EdgeStores
import EdgeTypes

/// Consumer groups that read the store's `outbox` at least once.
///
/// A group has one position for each shard. An event that was delivered stays in `event_deliveries`
/// until it is acknowledged. All of this is in the store, and every change locks the group's row, so
/// any number of nodes can serve one group.
///
/// Used from one thread at a time. Its methods block.
public final class EventGroups {
    public struct Delivery: Sendable, Equatable {
        public let id: String
        /// The CloudEvent.
        public let json: String
    }

    /// The group does not exist, and the store has `groupLimit` others.
    public struct TooManyGroups: Error {}

    public static let groupLimit = 1_024
    /// A group with this many unacknowledged events gets no new ones.
    public static let deliveryLimit = 10_000
    /// A read ends with the event that reaches this size.
    private static let readBytes = 256 << 10

    static let tables = FeatureTables.eventGroups
    /// No lease lasts beyond an hour. One that ends later than this was given by a wrong clock, and is
    /// over.
    private static let leaseHorizonMs: Int64 = 61 * 60_000
    private static let groups = SQLTable(StoreTable(tables[0]), .refuse)
    private static let positions = SQLTable(StoreTable(tables[1]), .replace)
    private static let deliveries = SQLTable(StoreTable(tables[2]), .replace)

    private let engine: any SQLEngine
    private var reader: LedgerReader { LedgerReader(engine: engine) }
    private var scanner: OutboxScanner
    /// The shard that the previous read ended with. The next one starts behind it, so none starves.
    private var lastShard = ShardID.max

    public init(_ store: StoreURL) throws(StoreError) {
        let engine = try store.openForWriting()
        self.engine = engine
        scanner = OutboxScanner(engine)
    }

    deinit { engine.close() }

    /// Delivers the events whose lease has ended, and then new ones. Creates the group if necessary.
    ///
    /// - Parameter skipsHistory: a new group starts behind the events that the store has.
    public func read(
        _ group: String, count: Int, leaseMs: Int64, skipsHistory: Bool, nowMs: UnixMs
    ) throws -> [Delivery] {
        // An idle reader takes no write lock, which would delay the reconciler.
        let isIdle = try engine.transaction(.snapshot) {
            try exists(group, locking: false) && overdue(group, limit: 1, nowMs: nowMs).isEmpty
                && (unread(group).isEmpty || room(in: group) <= 0)
        }
        if isIdle { return [] }
        return try engine.transaction(.write) {
            if try !exists(group, locking: true) {
                try create(group, skipsHistory: skipsHistory, nowMs: nowMs)
            }
            var page = Page(count: count)
            try addOverdue(to: &page, group, nowMs: nowMs)
            try addUnread(to: &page, group)
            if page.entries.isEmpty { return [] }
            try engine.write(Self.deliveries, rows: page.entries.count) { index, sink in
                sink.put(group)
                sink.put(page.entries[index])
                sink.put(nowMs + leaseMs)
            }
            return page.deliveries
        }
    }

    /// - Parameter entries: from `entry(of:)`.
    /// - Returns: how many of them were delivered and not acknowledged yet.
    public func acknowledge(_ group: String, entries: [Int64]) throws -> Int {
        try engine.transaction(.write) {
            guard try exists(group, locking: true) else { return 0 }
            return try forget(entries, group)
        }
    }

    /// - Returns: false if there is no such group.
    public func drop(_ group: String) throws -> Bool {
        try engine.transaction(.write) {
            guard try exists(group, locking: true) else { return false }
            for table in Self.tables {
                try engine.run("DELETE FROM \(table.name) WHERE name = ?", [.text(group)])
            }
            return true
        }
    }

    /// The entry of an event's id, which is `shard-sequence`; nil if the text is no such id.
    public static func entry(of id: Substring) -> Int64? {
        let parts = id.split(separator: "-", omittingEmptySubsequences: false)
        guard parts.count == 2, let shard = ShardID(parts[0]), Int(shard) < Limits.shards,
            let sequence = UInt64(parts[1]), sequence < (1 << 48)
        else { return nil }
        return EntryID.of(shard: shard, sequence: sequence)
    }

    // MARK: Filling a page

    private struct Page {
        let count: Int
        private(set) var entries: [Int64] = []
        private(set) var deliveries: [Delivery] = []
        private var bytes = 0

        init(count: Int) { self.count = count }

        var room: Int { bytes < EventGroups.readBytes ? count - entries.count : 0 }

        mutating func add(_ event: EventRow) {
            let json = CloudEvent.json(event)
            entries.append(event.id)
            deliveries.append(Delivery(id: event.name, json: json))
            bytes += json.utf8.count
        }
    }

    private func addOverdue(to page: inout Page, _ group: String, nowMs: UnixMs) throws {
        var deleted: [Int64] = []
        for entry in try overdue(group, limit: page.room, nowMs: nowMs) where page.room > 0 {
            var event: EventRow?
            try engine.read(
                "SELECT entry_id, type, subject, time, data FROM outbox WHERE entry_id = ?",
                [.integer(entry)]
            ) { event = try LedgerTables.event($0) }
            if let event { page.add(event) } else { deleted.append(entry) }
        }
        try forget(deleted, group)
    }

    private func addUnread(to page: inout Page, _ group: String) throws {
        var allowed = try room(in: group)
        let shards = try unread(group)
        let first = shards.firstIndex { $0.shard > lastShard } ?? 0
        for (shard, position, last) in shards[first...] + shards[..<first] {
            let limit = min(page.room, allowed)
            guard limit > 0 else { return }
            let events = try reader.events(of: shard, after: position, limit: limit)
            // Without events, another program has deleted the rows up to `last`.
            var reached = last
            for event in events where page.room > 0 {
                page.add(event)
                reached = EntryID.sequence(of: event.id)
                allowed -= 1
            }
            try move(group, to: [(shard, reached)])
            lastShard = shard
        }
    }

    // MARK: Queries

    private func exists(_ group: String, locking: Bool) throws -> Bool {
        let query = "SELECT 1 FROM event_groups WHERE name = ?" + (locking ? engine.forUpdate : "")
        return try !engine.integers(query, [.text(group)]).isEmpty
    }

    private func create(_ group: String, skipsHistory: Bool, nowMs: UnixMs) throws {
        guard try engine.integers("SELECT COUNT(*) FROM event_groups", [])[0] < Self.groupLimit
        else {
            throw TooManyGroups()
        }
        try engine.write(Self.groups, rows: 1) { _, sink in
            sink.put(group)
            sink.put(nowMs)
        }
        if skipsHistory { try move(group, to: unread(group).map { ($0.shard, $0.last) }) }
    }

    private func move(_ group: String, to places: [(shard: ShardID, sequence: UInt64)]) throws {
        try scanner.move(group, in: Self.positions, to: places)
    }

    /// The shards that have events behind the group's position, in order.
    private func unread(_ group: String) throws -> [OutboxScanner.Backlog] {
        let positions = try scanner.positions(of: group, in: Self.positions)
        return try scanner.backlog(behind: positions)
    }

    private func overdue(_ group: String, limit: Int, nowMs: UnixMs) throws -> [Int64] {
        try engine.integers(
            """
            SELECT entry_id FROM event_deliveries WHERE name = ? AND (due_at <= ? OR due_at > ?)
            ORDER BY due_at, entry_id LIMIT ?
            """,
            [
                .text(group), .integer(nowMs), .integer(nowMs + Self.leaseHorizonMs),
                .integer(Int64(limit)),
            ])
    }

    /// How many more unacknowledged events the group may have.
    private func room(in group: String) throws -> Int {
        let query = "SELECT COUNT(*) FROM event_deliveries WHERE name = ?"
        return try Self.deliveryLimit - Int(engine.integers(query, [.text(group)])[0])
    }

    @discardableResult
    private func forget(_ entries: [Int64], _ group: String) throws -> Int {
        // One statement serves any number of entries: the last one fills the remaining places.
        let width = 32
        let marks = Array(repeating: "?", count: width).joined(separator: ", ")
        return try stride(from: 0, to: entries.count, by: width).reduce(0) { count, start in
            let values = (start..<start + width).map { entries[min($0, entries.count - 1)] }
            return try count
                + engine.run(
                    "DELETE FROM event_deliveries WHERE name = ? AND entry_id IN (\(marks))",
                    [.text(group)] + values.map { .integer($0) })
        }
    }
}
