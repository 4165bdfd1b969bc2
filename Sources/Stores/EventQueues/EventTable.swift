import EdgeLedger
import EdgeReconciler
import EdgeStores
import EdgeTypes
import EventDelivery

/// A table from which events are read by their entry: the outbox, or `claims` for wins.
enum EventTable {
    case outbox, claims

    var name: String { self == .outbox ? "outbox" : "claims" }
    var key: String { self == .outbox ? "entry_id" : "grant_id" }
    var time: String { self == .outbox ? "time" : "granted_at" }

    /// Its parameters are a range's `bounds`.
    var condition: String { "\(key) BETWEEN ? AND ?" }

    /// Begins a condition, and leaves out the rows that are no events.
    var whereEvents: String {
        self == .outbox ? " WHERE " : " WHERE \(LoadTestID.sqlExcluding("pool")) AND "
    }

    /// The tables that have the events of these types in some ranges, each with its own ranges.
    static func all(with types: EventTypes, in ranges: [EntryRange]) -> [(Self, [OutboxRange])] {
        let needsOutbox = !types.isSubset(of: ranges.allSatisfy { $0.winsAfter == 0 } ? .wins : [])
        return [(Self.claims, ranges.compactMap(\.ofWins)), (.outbox, needsOutbox ? ranges : [])]
            .filter { !$1.isEmpty }.map { ($0, $1.map { OutboxRange($0) }) }
    }

    /// A condition for the rows of these types. The names come from `EventType`, never from a client.
    func isOf(_ types: EventTypes) -> String {
        self == .outbox ? "type IN ('\(types.names.joined(separator: "', '"))')" : "1 = 1"
    }

    func anyOf(_ ranges: [OutboxRange]) -> String {
        ranges.map { _ in condition }.joined(separator: " OR ")
    }

    /// The beginning of a query whose rows `event` reads.
    func select(_ engine: any SQLEngine) -> String {
        let claims =
            "SELECT grant_id, granted_at, pool, user, user_text, packet, amount, installation, "
            + OwedMoney.ofRain("claims.pool", at: "claims.granted_at", engine.dialect)
            + " FROM claims"
        return
            "\(self == .outbox ? LedgerTables.selectEvents : claims)\(engine.byKey)\(whereEvents)"
    }

    func event(_ row: any SQLRow, _ maker: EventMaker) throws -> QueuedEvent {
        guard self == .claims else { return QueuedEvent(try LedgerTables.event(row)) }
        guard let rain = row.text64(2),
            let user = row.textOrNil(4) ?? row.user(3).map({ String($0) })
        else { throw StoreError.badRow("claim \(row.integer(0))") }
        return QueuedEvent(
            maker.win(
                row.integer(0), at: row.integer(1), rain: rain, user: user, packet: row.integer(5),
                fen: row.integer(6), isOwed: row.integer(8) == 1, installation: row.integerOrNil(7))
        )
    }
}

extension OutboxRange {
    init(_ range: EntryRange) {
        self.init(shard: range.shard, after: range.after, last: range.last)
    }
}
