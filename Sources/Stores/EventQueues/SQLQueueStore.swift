import EdgeLedger
import EdgeReconciler
import EdgeStores
import EdgeTypes
import EventDelivery

/// The queues' rows, as an `EventHub` reads and writes them.
///
/// Used from one thread at a time. Its methods block.
package final class SQLQueueStore: QueueStore {
    private let connection: QueueConnection
    private let maker: EventMaker
    private let nowMs: UnixMs

    /// Uses the connection of `groups`, for one job.
    package init(_ groups: EventGroups, installation: Installation?, nowMs: UnixMs) {
        connection = groups.connection
        maker = EventMaker(installation)
        self.nowMs = nowMs
    }

    private func queue(_ name: QueueName) -> EventQueue {
        EventQueue(connection: connection, tables: name.isSink ? .sinks : .groups, name: name.text)
    }

    /// Takes one statement, unless there is something to import, to settle or to write back.
    package func catalog(_ upkeep: CatalogUpkeep) throws -> [QueueTerms] {
        var rows = try catalogRows()
        func change<Item>(_ items: [Item], _ body: (Item) throws -> Void) throws {
            for item in items { try body(item) }
            if !items.isEmpty { rows = try catalogRows() }
        }
        try change(rows.filter(\.needsImport)) { try queue($0.name).importLeases(nowMs: nowMs) }
        try change(rows.compactMap(\.terms).filter { !$0.wins.isSettled }) {
            try queue($0.name).settleWins(of: $0, isWritten: upkeep.writesWins)
        }
        let revisions = Dictionary(rows.map { ($0.name, $0.terms?.revision ?? .min) }) { $1 }
        try change(upkeep.known.filter { revisions[$0.name] ?? .min < $0.revision }) {
            try queue($0.name).writeBack($0)
        }
        return rows.compactMap(\.terms)
    }

    private typealias CatalogRow = (name: QueueName, terms: QueueTerms?, needsImport: Bool)

    private func catalogRows() throws -> [CatalogRow] {
        try connection.fetch {
            try connection.rows(
                """
                SELECT 0, g.name, t.incarnation, t.revision, t.after_commit, o.types, o.attempts,
                    (SELECT COUNT(*) FROM event_deliveries d WHERE d.name = g.name), t.takes_wins
                FROM event_groups g LEFT JOIN event_terms t ON t.name = g.name
                LEFT JOIN event_options o ON o.name = g.name
                UNION ALL SELECT 1, name, incarnation, revision, after_commit, types, NULL, 0, takes_wins
                FROM sink_terms
                """
            ) { row -> CatalogRow in
                let name: QueueName = row.integer(0) == 0 ? .group(row.text(1)) : .sink(row.text(1))
                let terms = try row.integerOrNil(2).map {
                    try QueueTerms(
                        name, incarnation: $0, revision: row.integer(3),
                        filter: EventFilter(unchecked: row.textOrNil(5) ?? "*"),
                        attemptLimit: row.integerOrNil(6).map { Int($0) },
                        isEarly: row.integer(4) != 0, wins: WinSource(stored: row.integer(8)))
                }
                return (name, terms, terms == nil || row.integer(7) > 0)
            }
        }.all
    }

    private static func isCurrent(_ terms: QueueTerms, _ found: [EventQueue.StoredTerms]) -> Bool {
        found.contains {
            ($0.incarnation, $0.revision, $0.wins.isSettled)
                == (terms.incarnation, terms.revision, terms.wins.isSettled)
        }
    }

    package func load(_ terms: QueueTerms, shards: [ShardID]) throws -> [StoredCursor]? {
        let queue = queue(terms.name)
        let ranges = shards.map { OutboxRange(shard: $0, after: 0, last: (1 << 48) - 1) }
        let (found, marks, positions, wins, rows) = try connection.fetch {
            try (
                queue.storedTerms(), connection.watermarks(of: shards),
                self.positions(of: queue, ofWins: terms.isOfWins, shards),
                self.positions(of: queue, ofWins: true, terms.wins == .sameQueue ? shards : []),
                ranges.chunks(of: 128).map {
                    try connection.rows(
                        queue.selectRetries(body: "''") + " (\(OutboxRange.anyOf($0)))",
                        queue.key + $0.flatMap(\.bounds), EventQueue.retry)
                }
            )
        }
        guard Self.isCurrent(terms, found.all) else { return nil }
        var cursors = Dictionary(uniqueKeysWithValues: shards.map { ($0, StoredCursor(shard: $0)) })
        for (shard, sequence) in marks.all { cursors[shard]?.watermark = sequence }
        for (shard, sequence) in positions.all { cursors[shard]?.position = sequence }
        for (shard, sequence) in wins.all { cursors[shard]?.winsAfter = sequence }
        for row in rows.flatMap(\.all) where terms.owns(row) {
            guard let event = OpenEvent(row: row, keepsSubject: terms.name.isSink) else { continue }
            cursors[row.shard]?.rows.append((row.sequence, event))
        }
        return shards.compactMap { cursors[$0] }
    }

    private func positions(of queue: EventQueue, ofWins: Bool, _ shards: [ShardID]) throws
        -> EventQueue.Rows<(ShardID, UInt64)>
    {
        try connection.rows(
            "SELECT shard, sequence FROM \(queue.positions(ofWins: ofWins).name) WHERE name = ? AND shard",
            queue.key,
            in: shards.map { Int64($0) }
        ) { (ShardID(clamping: $0.integer(0)), UInt64(clamping: $0.integer(1))) }
    }

    package func save(_ terms: QueueTerms, _ saves: [CursorSave], nowMs: UnixMs) throws
        -> [ShardID]?
    {
        let (queue, shards) = (queue(terms.name), saves.map(\.shard))
        let textless = saves.flatMap { save in
            save.rows.filter { $0.sequence > save.from && $0.text == nil }
                .map { EntryID.of(shard: save.shard, sequence: $0.sequence) }
        }
        return try connection.change {
            let (found, marks, positions) = try connection.fetch {
                try (
                    queue.storedTerms(locking: true), connection.watermarks(of: shards),
                    self.positions(of: queue, ofWins: terms.isOfWins, shards)
                )
            }
            guard Self.isCurrent(terms, found.all) else { return nil }
            let watermarks = Dictionary(marks.all) { $1 }
            let stored = Dictionary(positions.all) { $1 }
            let applied = saves.filter {
                $0.applies(position: stored[$0.shard] ?? 0, watermark: watermarks[$0.shard] ?? 0)
            }
            let texts = try StoredEvents(connection, maker).events(textless)
            var progress = QueueProgress()
            for save in applied {
                let track = Track(save.shard, isOfWins: terms.isOfWins)
                if save.to > save.from { progress.positions[track] = save.to }
                try add(save, texts, of: queue, to: &progress, nowMs: nowMs)
            }
            try queue.store(progress, nowMs: nowMs)
            return applied.map(\.shard)
        }
    }

    /// Updates the rows that exist, and leaves the rest of a save to `EventQueue.store`.
    private func add(
        _ save: CursorSave, _ texts: [Int64: QueuedEvent], of queue: EventQueue,
        to progress: inout QueueProgress, nowMs: UnixMs
    ) throws {
        progress.finished += save.finished.map { EntryID.of(shard: save.shard, sequence: $0) }
        for row in save.rows {
            let (entry, event) = (EntryID.of(shard: save.shard, sequence: row.sequence), row.event)
            if row.sequence > save.from {
                // Without a text, another program has deleted the event from the outbox.
                guard var copy = row.text ?? texts[entry] else { continue }
                (copy.attempts, copy.rejections) = (event.attempts, event.rejections)
                progress.failures.append(
                    .init(
                        copy, reason: event.newReason ?? "", dueMs: event.dueMs,
                        isFinal: event.kind == .dead))
                continue
            }
            let values: [SQLValue] = [
                event.kind == .dead ? .null : .integer(event.dueMs),
                .integer(Int64(event.attempts)),
                .integer(Int64(event.rejections)), .integer(nowMs),
                event.newReason.map { .text($0) } ?? .null,
            ]
            try queue.engine.queue(
                "UPDATE \(queue.tables.retries.name) SET due_at = ?, attempts = ?, rejections = ?, "
                    + "failed_at = ?, reason = COALESCE(?, reason) WHERE name = ? AND entry_id = ?",
                values + queue.key + [.integer(entry)])
        }
    }

    package func fetch(_ terms: QueueTerms, _ fetch: EventFetch) throws -> FetchedEvents {
        let shards = fetch.ranges.map(\.shard) + fetch.entries.map(EntryID.shard(of:))
        let (marks, copies) = try connection.fetch {
            try (connection.watermarks(of: shards), queue(terms.name).copies(of: fetch.entries))
        }
        var found = FetchedEvents()
        found.watermarks = Dictionary(marks.all) { $1 }
        let events = StoredEvents(connection, maker)
        let others = Set(fetch.entries).subtracting(copies.all.map(\.entry))
        found.texts = try copies.all + events.events(Array(others)).values
        // No event appears later in a range that ends at the watermark.
        let ranges = fetch.ranges.compactMap { range -> EntryRange? in
            var range = range
            range.last = min(range.last, found.watermarks[range.shard] ?? 0)
            return range.last > range.after ? range : nil
        }
        found.parts = try events.scan(ranges, for: terms.ownTypes)
        try found.addOwedFen(connection)
        return found
    }

    package func unread(_ terms: QueueTerms, in ranges: [EntryRange], nowMs: UnixMs) throws
        -> QueueStanding
    {
        let lists = EventTable.all(with: terms.ownTypes, in: ranges).map {
            ($0, $1, terms.ownTypes)
        }
        let parts = try QueueStanding.unread(lists, connection, nowMs: nowMs)
        return parts.reduce(into: QueueStanding(name: terms.name.text)) { $0.add($1) }
    }
}

extension QueueConnection {
    fileprivate func watermarks(of shards: [ShardID]) throws -> Rows<(ShardID, UInt64)> {
        try rows("SELECT shard, sequence FROM watermarks WHERE shard", in: shards.map { Int64($0) })
        {
            (ShardID(clamping: $0.integer(0)), UInt64(clamping: $0.integer(1)))
        }
    }
}
