import EdgeLedger
import EdgeStores
import EdgeTypes
import EventDelivery

/// The figures that the store alone can give. Where events are delivered from memory, they lack the
/// last moments' progress, and the events that are not stored yet.
extension QueueStanding {
    /// Beyond this, `waiting` is not counted.
    private static let countLimit: Int64 = 1_000

    /// Takes at most four round trips, whatever the number of queues and shards.
    static func measure(_ queues: [EventQueue], areGroups: Bool, nowMs: UnixMs) throws -> [Self] {
        guard let connection = queues.first?.connection else { return [] }
        let states = try connection.fetch {
            try queues.map { queue in
                let rows = "SELECT COUNT(*), MIN(happened_at) FROM \(queue.tables.retries.name) "
                func count(_ relation: String) throws -> EventQueue.Rows<Tally> {
                    try connection.rows(
                        rows + "WHERE name = ? AND due_at >= 0 AND reason \(relation) ?",
                        queue.key + [.text(QueuedEvent.leasedReason)], tally)
                }
                return try (
                    backlog: queue.backlog(), stored: areGroups ? StoredLeases(queue) : nil,
                    dead: queue.deadCount(), options: areGroups ? queue.options() : nil,
                    terms: queue.storedTerms(), retries: count("<>"), leased: count("=")
                )
            }
        }
        var standings = try unread(
            states.map { (.outbox, $0.backlog.all) }, connection, nowMs: nowMs)
        let firsts = try connection.fetch {
            try states.enumerated().map { index, state in
                let leases = try state.stored.flatMap { $0.isMoved ? nil : try $0.leases() }
                standings[index].name = queues[index].name
                standings[index].leased = (leases?.count ?? 0) + state.leased.all[0].count
                standings[index].retrying = state.retries.all[0].count
                standings[index].deadLetters = state.dead.all[0]
                for rows in [state.retries, state.leased] {
                    standings[index].note(rows.all[0].oldestMs, nowMs: nowMs)
                }
                standings[index].types = state.options?.all.first?.filter.text ?? "*"
                standings[index].attemptLimit = state.options?.all.first?.attemptLimit
                standings[index].isEarly = state.terms.all.first?.isEarly ?? false
                return try connection.rows(
                    "SELECT time FROM outbox\(connection.engine.byKey) WHERE entry_id",
                    in: leases?.runs.map(\.first) ?? []
                ) { $0.integer(0) }
            }
        }
        for index in standings.indices {
            standings[index].note(firsts[index].all.min(), nowMs: nowMs)
        }
        return standings
    }

    /// The `waiting` and `lagMs` of each list of ranges, in two round trips.
    static func unread(
        _ lists: [(table: EventTable, ranges: [OutboxRange])], _ connection: QueueConnection,
        nowMs: UnixMs
    ) throws -> [Self] {
        func times(_ table: EventTable) -> String {
            "SELECT \(table.time) AS time FROM \(table.name)\(connection.engine.byKey) WHERE "
        }
        let counted = try connection.fetch {
            try lists.map { table, all in
                try connection.statements(for: all).map { ranges in
                    let rows = times(table) + table.anyOf(ranges) + " LIMIT \(countLimit)"
                    let query = "SELECT COUNT(*), MIN(time) FROM (\(rows)) e"
                    return (ranges, try connection.rows(query, ranges.flatMap(\.bounds), tally))
                }
            }
        }
        var standings = lists.map { _ in Self(name: "") }
        let firsts = try connection.fetch {
            try lists.enumerated().map { index, list in
                var long: [OutboxRange] = []
                for (ranges, rows) in counted[index] {
                    standings[index].note(rows.all[0].oldestMs, nowMs: nowMs)
                    if rows.all[0].count < countLimit {
                        standings[index].waiting += rows.all[0].count
                    } else {
                        long += ranges
                    }
                }
                standings[index].waiting += long.reduce(0) { $0 + $1.count }
                let first = list.table.condition + " ORDER BY \(list.table.key) LIMIT 1"
                return try connection.probe(times(list.table) + first, for: long)
            }
        }
        for index in standings.indices {
            standings[index].note(firsts[index].all.min(), nowMs: nowMs)
        }
        return standings
    }

    private typealias Tally = (count: Int, oldestMs: UnixMs?)

    private static func tally(_ row: any SQLRow) -> Tally {
        (Int(row.integer(0)), row.integerOrNil(1))
    }
}
