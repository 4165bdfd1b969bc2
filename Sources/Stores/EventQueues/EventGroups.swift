import EdgeLedger
import EdgeReconciler
import EdgeStores
import EdgeTypes
import EventDelivery

/// The consumer groups in the store: their options, and the leasing in SQL for a cluster that cannot
/// deliver events from memory. Any number of nodes can serve one group.
///
/// Used from one thread at a time. Its methods block.
package final class EventGroups {
    /// The group does not exist, and the store has `groupLimit` others.
    package struct TooManyGroups: Error {}
    /// Older nodes would ignore a group's options.
    package struct UpgradeInProgress: Error {
        package init() {}
    }

    /// The new filter would make a group pass over events that its other readers may need.
    package struct WouldNarrow: Error {
        /// One of the types that the group would lose.
        package let type: String

        package init(type: String) { self.type = type }
    }

    struct Options {
        var filter = EventFilter()
        var attemptLimit: Int?
        var isEarly = false
    }

    package static let groupLimit = 1_024

    /// True once no node before cluster protocol 21 can serve a group.
    package var isUpgraded = true
    /// True if the cluster delivers events from memory, so that groups need their terms.
    package var isInMemory = false

    let connection: QueueConnection
    let scanner: OutboxScanner
    let deadLimit: Int

    /// - Parameter deadLimit: the most dead letters of one group.
    package convenience init(_ store: StoreURL, deadLimit: Int = .max) throws(StoreError) {
        self.init(try store.openForWriting(), deadLimit: deadLimit)
    }

    init(_ engine: any SQLEngine, deadLimit: Int) {
        connection = QueueConnection(engine)
        scanner = OutboxScanner(connection)
        self.deadLimit = deadLimit
    }

    /// The entry of an event's id, which is `shard-sequence`; nil if the text is no such id.
    package static func entry(of id: Substring) -> Int64? {
        var id = id
        return id.withUTF8 { entry(of: $0) }
    }

    /// The entries of ids that are separated by commas; nil if an item is no id.
    package static func entries(of list: String) -> [Int64]? {
        var list = list
        return list.withUTF8 { bytes in
            let ids = bytes.split(separator: UInt8(ascii: ","), omittingEmptySubsequences: false)
            let entries = ids.compactMap { entry(of: UnsafeBufferPointer(rebasing: $0)) }
            return entries.count == ids.count ? entries : nil
        }
    }

    private static func entry(of id: UnsafeBufferPointer<UInt8>) -> Int64? {
        guard let dash = id.firstIndex(of: UInt8(ascii: "-")),
            let shard = ShardID(String(decoding: id[..<dash], as: UTF8.self)),
            let sequence = UInt64(String(decoding: id[(dash + 1)...], as: UTF8.self)),
            Int(shard) < Limits.shards, sequence < (1 << 48)
        else { return nil }
        return EntryID.of(shard: shard, sequence: sequence)
    }

    /// - Returns: how many of the events were delivered and not acknowledged yet.
    package func acknowledge(_ group: String, entries: [Int64]) throws -> Int {
        try setLeases(queue(group), entries, toMs: nil, nowMs: 0)
    }

    /// - Returns: how many of the events a reader had.
    package func extend(_ group: String, entries: [Int64], leaseMs: Int64, nowMs: UnixMs) throws
        -> Int
    {
        try setLeases(queue(group), entries, toMs: leaseMs, nowMs: nowMs)
    }

    /// - Parameter failure: the reason; nil if the reader has not tried the events.
    /// - Returns: how many of the events a reader had.
    package func giveBack(
        _ group: String, entries: [Int64], delayMs: Int64, failure: String?, nowMs: UnixMs
    ) throws -> Int {
        let queue = queue(group)
        return try takeTurn(queue, Partitions(entries: entries), nowMs: nowMs) {
            try [scanner.events(entries), queue.copies(of: entries)]
        } then: { turn, events in
            events.flatMap(\.all).count { turn.giveBack($0, delayMs: delayMs, failure: failure) }
        } ?? 0
    }

    /// Changes the options that are not nil. `attempts` of 0 mean no limit.
    ///
    /// - Returns: true if the group is new.
    package func configure(
        _ group: String, filter: EventFilter?, attempts: Int?, isEarly: Bool? = nil,
        mayNarrow: Bool = false,
        skipsHistory: Bool, nowMs: UnixMs
    ) throws -> Bool {
        let hasOptions = filter != nil || attempts != nil || isEarly != nil
        guard isUpgraded || !hasOptions else { throw UpgradeInProgress() }
        let queue = queue(group)
        let first = Options(
            filter: filter ?? EventFilter(), attemptLimit: attempts, isEarly: isEarly ?? false)
        let isNew = try prepare(
            queue, options: hasOptions ? first : nil, startMs: skipsHistory ? .max : 0, nowMs: nowMs
        )
        guard hasOptions, !isNew else { return isNew }
        try changeOptions(of: queue, winsSinceMs: .max, nowMs: nowMs) { before in
            let next = Options(
                filter: filter ?? before.filter, attemptLimit: attempts ?? before.attemptLimit,
                isEarly: isEarly ?? before.isEarly)
            // A pattern such as `*` matches wins, but gets none unless the nodes write them.
            if before.isEarly, before.filter.namesWins, !next.filter.namesWins, !mayNarrow {
                throw WouldNarrow(type: EventType.rainClaimed.rawValue)
            }
            for type in before.filter.types(missingFrom: next.filter) {
                guard mayNarrow else { throw WouldNarrow(type: type) }
                try queue.engine.queue(
                    "DELETE FROM \(queue.tables.retries.name) WHERE name = ? AND type = ? "
                        + "AND attempts = 0 AND reason = ?",
                    queue.key + [.text(type), .text(QueuedEvent.asideReason)])
            }
            return next
        }
        return isNew
    }

    /// - Parameter winsSinceMs: if the group begins to take wins, it gets those from this time on.
    func changeOptions(
        of queue: EventQueue, winsSinceMs: UnixMs, nowMs: UnixMs,
        _ change: (Options) throws -> Options
    ) throws {
        try connection.change {
            let (_, terms, stored) = try connection.fetch {
                try (
                    queue.registration(locking: true), queue.storedTerms(locking: true),
                    queue.options()
                )
            }
            guard var before = stored.all.first else {
                throw StoreError.locked("\(queue.name) was just dropped")
            }
            before.isEarly = terms.all.first?.isEarly ?? false
            let next = try change(before)
            guard
                next.filter.text != before.filter.text || next.isEarly != before.isEarly
                    || next.attemptLimit ?? 0 != before.attemptLimit ?? 0
            else { return }
            try queue.store(options: next)
            guard let terms = terms.all.first else { return }
            try queue.storeTerms(
                after: terms, filter: next.filter, isEarly: next.isEarly, winsSinceMs: winsSinceMs,
                nowMs: nowMs)
        }
    }

    /// - Returns: false if there is no such group.
    package func drop(_ group: String) throws -> Bool { try queue(group).drop() }

    func queue(_ group: String) -> EventQueue {
        EventQueue(connection: connection, tables: .groups, name: group)
    }

    /// Creates the group and its partitions, as far as they are missing. Returns true if it is new.
    @discardableResult
    func prepare(_ queue: EventQueue, options: Options? = nil, startMs: UnixMs, nowMs: UnixMs)
        throws -> Bool
    {
        let creation = try queue.create(startMs: startMs, limit: Self.groupLimit) {
            try queue.engine.queue(
                "INSERT INTO event_groups (name, created_at) VALUES (?, ?)",
                queue.key + [.integer(nowMs)])
            if let options { try queue.store(options: options) }
            guard isInMemory else { return }
            try queue.markMoved()
            try queue.storeTerms(
                after: nil, filter: options?.filter ?? EventFilter(),
                isEarly: options?.isEarly ?? false,
                winsSinceMs: startMs, nowMs: nowMs)
        }
        if creation == .tooMany { throw TooManyGroups() }
        if isInMemory {
            if creation == .existed { try queue.moveToMemory(nowMs: nowMs) }
        } else if isUpgraded {
            try connection.change {
                let (group, stored) = try connection.fetch {
                    try (queue.registration(locking: true), StoredLeases(queue))
                }
                if !group.all.isEmpty, !stored.isSplit { try stored.split() }
            }
        }
        return creation == .created
    }

    private func setLeases(
        _ queue: EventQueue, _ entries: [Int64], toMs leaseMs: Int64?, nowMs: UnixMs
    ) throws -> Int {
        let partitions = Partitions(entries: entries)
        return try takeTurn(queue, partitions, nowMs: nowMs, failsEvents: false, fetching: {}) {
            turn, _ in
            let sorted = entries.sorted()
            let entries = sorted.indices.compactMap {
                $0 > 0 && sorted[$0 - 1] == sorted[$0] ? nil : sorted[$0]
            }
            let others = entries.filter { !turn.setLease(of: $0, toMs: leaseMs) }
            let retries = try connection.fetch { try queue.copies(of: others) }.all
            return entries.count - others.count
                + retries.count { turn.setLease(of: $0, toMs: leaseMs) }
        } ?? 0
    }

    /// Locks some partitions, lets `body` apply the rules, and stores the result.
    ///
    /// - Parameters:
    ///   - failsEvents: false if `body` fails no delivery, and so needs no limit of attempts.
    ///   - queries: they share the round trip that takes the locks.
    /// - Returns: nil if there is no such group.
    func takeTurn<Fetched, Result>(
        _ queue: EventQueue, _ partitions: Partitions, nowMs: UnixMs, failsEvents: Bool = true,
        fetching queries: () throws -> Fetched,
        then body: (inout GroupTurn, Fetched) throws -> Result
    ) throws -> Result? {
        // The group may have no partitions yet, and may get them between two attempts.
        for isSplit in isUpgraded ? [true, false, true] : [false, true] {
            let result = try connection.change { () -> Result? in
                let (stored, options, fetched) = try connection.fetch {
                    if !isSplit { _ = try queue.registration(locking: true) }
                    let stored =
                        try isSplit ? StoredLeases(queue, locking: partitions) : StoredLeases(queue)
                    // A group that has partitions exists.
                    let options = try failsEvents || !isSplit ? queue.options() : nil
                    return try (stored, options, queries())
                }
                guard options?.all.isEmpty != true, stored.isSplit == isSplit else { return nil }
                var turn = GroupTurn(
                    leases: try stored.leases(), attemptLimit: options?.all.first?.attemptLimit,
                    keepsRetries: isSplit, nowMs: nowMs)
                let result = try body(&turn, fetched)
                try stored.store(turn.leases)
                try queue.store(turn.progress, deadLimit: deadLimit, nowMs: nowMs)
                return result
            }
            if let result { return result }
        }
        return nil
    }
}

extension EventQueue {
    fileprivate func store(options: EventGroups.Options) throws {
        try engine.write(QueueTables.groupOptions, rows: 1) { _, sink in
            sink.put(name)
            sink.put(options.filter.text)
            sink.put(orNull: Int64(options.attemptLimit ?? 0))
        }
    }

    /// A group's options; no row if it does not exist.
    func options() throws -> Rows<EventGroups.Options> {
        try connection.rows(
            """
            SELECT o.types, o.attempts FROM event_groups g
            LEFT JOIN event_options o ON o.name = g.name WHERE g.name = ?
            """, key
        ) { row in
            EventGroups.Options(
                filter: EventFilter(unchecked: row.textOrNil(0) ?? "*"),
                attemptLimit: row.integerOrNil(1).map { Int($0) })
        }
    }
}
