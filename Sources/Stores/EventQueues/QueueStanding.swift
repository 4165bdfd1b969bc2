import EdgeLedger
import EdgeStores
import EdgeTypes

/// How far a consumer group or sink is behind.
package struct QueueStanding: Sendable {
    /// Beyond this, `waiting` is not counted.
    private static let countLimit: Int64 = 1_000

    package let name: String
    /// Events that it has not read. A large number is an upper bound: it counts entries without an event.
    package private(set) var waiting = 0
    /// Events in their first delivery.
    package let leased: Int
    package let retrying: Int
    package let deadLetters: Int
    /// The age of the oldest event that is neither done nor a dead letter.
    package private(set) var lagMs: Int64 = 0
    /// A group's options.
    package private(set) var types = "*"
    package private(set) var attemptLimit: Int?

    /// The events that count against `openLimit`.
    package var open: Int { leased + retrying }
    package static var openLimit: Int { EventQueue.openLimit }

    /// Takes three round trips, whatever the number of queues and shards.
    static func measure(_ queues: [EventQueue], areGroups: Bool, nowMs: UnixMs) throws -> [Self] {
        guard let connection = queues.first?.connection else { return [] }
        let times = "SELECT time FROM outbox\(connection.engine.byKey) WHERE "
        let states = try connection.fetch {
            try queues.map { queue in
                try (
                    backlog: queue.backlog(), stored: areGroups ? StoredLeases(queue) : nil,
                    dead: queue.deadCount(), options: areGroups ? queue.options() : nil,
                    retries: connection.rows(
                        "SELECT COUNT(*), MIN(happened_at) FROM \(queue.tables.retries.name) "
                            + "WHERE name = ? AND due_at >= 0", queue.key, tally)
                )
            }
        }
        let unread = try connection.fetch {
            try states.map { state in
                try connection.statements(for: state.backlog.all).map { ranges in
                    let rows = times + OutboxRange.anyOf(ranges) + " LIMIT \(countLimit)"
                    let query = "SELECT COUNT(*), MIN(time) FROM (\(rows)) e"
                    return (ranges, try connection.rows(query, ranges.flatMap(\.bounds), tally))
                }
            }
        }
        var standings: [Self] = []
        let firsts = try connection.fetch {
            try states.enumerated().map { index, state in
                let leases = try state.stored?.leases() ?? EventLeases()
                var standing = Self(
                    name: queues[index].name, leased: leases.count,
                    retrying: state.retries.all[0].count,
                    deadLetters: state.dead.all[0])
                standing.note(state.retries.all[0].oldestMs, nowMs: nowMs)
                if let options = state.options?.all.first {
                    (standing.types, standing.attemptLimit) = (
                        options.filter.text, options.attemptLimit
                    )
                }
                var long: [OutboxRange] = []
                for (ranges, rows) in unread[index] {
                    standing.note(rows.all[0].oldestMs, nowMs: nowMs)
                    if rows.all[0].count < countLimit {
                        standing.waiting += rows.all[0].count
                    } else {
                        long += ranges
                    }
                }
                standing.waiting += long.reduce(0) { $0 + $1.count }
                standings.append(standing)
                return try [
                    connection.probe(
                        times + OutboxRange.condition + " ORDER BY entry_id LIMIT 1", for: long),
                    connection.rows(times + "entry_id", in: leases.runs.map(\.first)) {
                        $0.integer(0)
                    },
                ]
            }
        }
        for index in standings.indices {
            standings[index].note(firsts[index].flatMap(\.all).min(), nowMs: nowMs)
        }
        return standings
    }

    private static func tally(_ row: any SQLRow) -> (count: Int, oldestMs: UnixMs?) {
        (Int(row.integer(0)), row.integerOrNil(1))
    }

    private mutating func note(_ eventMs: UnixMs?, nowMs: UnixMs) {
        if let eventMs { lagMs = max(lagMs, nowMs - eventMs) }
    }
}
