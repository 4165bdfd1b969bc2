import EdgeLedger
import EdgeReconciler
import EdgeTypes
import EventDelivery

/// The tables of consumer groups and sinks in a simulated store. They are backed up and restored with its rows.
struct QueueRows: Sendable {
    struct Group: Sendable {
        var terms: QueueTerms
        var positions: [Track: UInt64] = [:]
        /// The retries and dead letters, by entry.
        var rows = SortedTable<Int64, QueuedEvent>()

        init(_ name: QueueName, _ types: String, attempts: Int? = nil, isEarly: Bool) {
            let filter = EventFilter(unchecked: types)
            terms = QueueTerms(
                name, incarnation: 1, revision: 1, filter: filter, attemptLimit: attempts,
                isEarly: isEarly, wins: filter.types.contains(.wins) ? .ownQueue : .nowhere)
        }

        /// The position that says whether an event is passed.
        func position(of entry: Int64, isWin: Bool) -> UInt64 {
            positions[Track(EntryID.shard(of: entry), isOfWins: isWin)] ?? 0
        }

        mutating func keepUp(_ upkeep: CatalogUpkeep) {
            for known in upkeep.known
            where known.name == terms.name && known.revision > terms.revision {
                terms = known
            }
        }
    }

    var groups: [Group] = []

    func place(of terms: QueueTerms) -> Int? {
        groups.firstIndex { $0.terms.parts.contains(terms) }
    }
}

/// A simulated store as an `EventHub` uses it. Its `rain.claimed` rows stand for the table `claims`.
final class ModelQueueStore: QueueStore {
    private let store: StoreModel
    private let defect: EventDefect?
    /// The most events of one fetch; so few that ranges are cut.
    private static let fetchCount = 3

    init(_ store: StoreModel, _ defect: EventDefect?) {
        self.store = store
        self.defect = defect
    }

    private func rows() throws -> RowsModel {
        guard !store.faults.isDown, let rows = store.rows else {
            throw StoreError.io("the connection was refused")
        }
        return rows
    }

    func catalog(_ upkeep: CatalogUpkeep) throws -> [QueueTerms] {
        var queues = try rows().queues
        for place in queues.groups.indices { queues.groups[place].keepUp(upkeep) }
        store.rows?.queues = queues
        return queues.groups.map(\.terms)
    }

    func load(_ terms: QueueTerms, shards: [ShardID]) throws -> [StoredCursor]? {
        let rows = try rows()
        guard let group = rows.queues.place(of: terms).map({ rows.queues.groups[$0] }) else {
            return nil
        }
        return shards.map { shard in
            var cursor = StoredCursor(shard: shard)
            cursor.position = group.positions[Track(shard, isOfWins: terms.isOfWins)] ?? 0
            cursor.watermark = store.marks[shard].sequence
            if defect == .loadsWatermark { cursor.position = cursor.watermark }
            for row in group.rows.elements.map(\.value) where row.shard == shard && terms.owns(row)
            {
                if let event = OpenEvent(row: row, keepsSubject: terms.name.isSink) {
                    cursor.rows.append((row.sequence, event))
                }
            }
            return cursor
        }
    }

    func save(_ terms: QueueTerms, _ saves: [CursorSave], nowMs: UnixMs) throws -> [ShardID]? {
        let rows = try rows()
        guard let place = rows.queues.place(of: terms) else { return nil }
        var group = rows.queues.groups[place]
        let applied = saves.filter {
            $0.applies(
                position: group.positions[Track($0.shard, isOfWins: terms.isOfWins)] ?? 0,
                watermark: store.marks[$0.shard].sequence)
                || defect == .savesUnchecked
        }
        for save in applied {
            group.positions[Track(save.shard, isOfWins: terms.isOfWins)] = save.to
            for sequence in save.finished {
                group.rows[EntryID.of(shard: save.shard, sequence: sequence)] = nil
            }
            for row in save.rows where defect != .dropsRows {
                let entry = EntryID.of(shard: save.shard, sequence: row.sequence)
                let text = row.text ?? rows.events[entry].map { QueuedEvent($0) }
                guard var copy = row.sequence > save.from ? text : group.rows[entry] else {
                    continue
                }
                (copy.attempts, copy.rejections) = (row.event.attempts, row.event.rejections)
                copy.dueMs = row.event.kind == .dead ? nil : row.event.dueMs
                copy.reason = row.event.newReason ?? copy.reason
                group.rows[entry] = copy
            }
        }
        store.rows?.queues.groups[place] = group
        return applied.map(\.shard)
    }

    func fetch(_ terms: QueueTerms, _ fetch: EventFetch) throws -> FetchedEvents {
        let rows = try rows()
        var found = FetchedEvents()
        for shard in fetch.ranges.map(\.shard) + fetch.entries.map(EntryID.shard(of:)) {
            found.watermarks[shard] = store.marks[shard].sequence
        }
        let group = rows.queues.groups.first { $0.terms.name == terms.name }
        found.texts = fetch.entries.compactMap { entry in
            group?.rows[entry] ?? rows.events[entry].map { QueuedEvent($0) }
        }
        var room = Self.fetchCount
        for var range in fetch.ranges where room > 0 {
            range.last = min(range.last, store.marks[range.shard].sequence)
            guard range.last > range.after else { continue }
            let all = rows.events(in: range, for: terms)
            let events = Array(all.prefix(room))
            if events.count < all.count, defect != .fetchEndsEarly {
                range.last = events[events.count - 1].sequence
            }
            room -= events.count
            found.parts.append((range, events))
        }
        return found
    }

    func unread(_ terms: QueueTerms, in ranges: [EntryRange], nowMs: UnixMs) throws -> QueueStanding
    {
        let rows = try rows()
        var standing = QueueStanding(name: terms.name.text)
        for event in ranges.flatMap({ rows.events(in: $0, for: terms) }) {
            standing.waiting += 1
            standing.note(event.timeMs, nowMs: nowMs)
        }
        return standing
    }
}

extension RowsModel {
    /// The events of a range that a queue gets.
    func events(in range: EntryRange, for terms: QueueTerms) -> [QueuedEvent] {
        let types = Set(terms.ownTypes.subtracting(.wins).names)
        let first = events.index(of: EntryID.of(shard: range.shard, sequence: range.after) + 1)
        let last = EntryID.of(shard: range.shard, sequence: range.last)
        return events.elements[first...].prefix { $0.key <= last }.map(\.value).filter {
            $0.type == EventType.rainClaimed.rawValue ? terms.readsClaims : types.contains($0.type)
        }.map { QueuedEvent($0) }
    }
}
