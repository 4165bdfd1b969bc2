import EdgeLedger
import EdgeReconciler
import EdgeStores
import EdgeTypes
import Testing

@testable import EventDelivery
@testable import EventQueues

@Suite("The second queue of wins, and the terms of groups and sinks")
struct WinQueueTests {
    private static let kinds = RetentionStore.Kind.allCases

    /// One shard whose first entries are wins, with an `order.paid` behind them. An entry's time is its number.
    private func store(_ kind: RetentionStore.Kind = .sqlite, wins: Int) throws -> RetentionStore {
        let store = try RetentionStore(kind)
        let claims = (1...wins).map { "(\($0), \($0), 'r', \($0), \($0), 1)" }
        try store.run(
            "DELETE FROM outbox", "DELETE FROM claims", "DELETE FROM watermarks",
            "INSERT INTO claims (grant_id, granted_at, pool, user, packet, amount) VALUES "
                + claims.joined(separator: ","),
            "INSERT INTO outbox (entry_id, id, type, subject, time, data) "
                + "VALUES (\(wins + 1), '0-\(wins + 1)', 'order.paid', 's', \(wins + 1), '{}')",
            "INSERT INTO watermarks VALUES (0, 1, \(wins + 1), 1)")
        return store
    }

    private func set(
        _ hub: LoneHub, _ types: String?, attempts: Int? = nil, isEarly: Bool? = nil,
        skipsHistory: Bool = false, nowMs: UnixMs = 1
    ) throws {
        _ = try hub.groups.configure(
            "g", filter: types.map { try EventFilter($0) }, attempts: attempts, isEarly: isEarly,
            skipsHistory: skipsHistory, nowMs: nowMs)
        try hub.refresh()
    }

    /// Reads and acknowledges all that there is.
    private func drain(_ hub: LoneHub) throws -> [Int64] {
        try (0..<4).flatMap { _ in
            let entries = try hub.page(100).map(\.entry)
            try hub.settle(.acknowledge, entries)
            return entries
        }.sorted()
    }

    @Test("a pattern gets wins, and an order behind them is in the first page", arguments: kinds)
    func orderFirst(_ kind: RetentionStore.Kind) throws {
        let store = try store(kind, wins: 5_000)
        let hub = try LoneHub(store)
        try set(hub, "*")
        #expect(try hub.measure()?.map(\.waiting) == [5_002])
        let first = try hub.page(10).map(\.entry)
        #expect(first.contains(5_001))
        let entries = try first + hub.page(20 - first.count).map(\.entry)
        #expect(entries.sorted() == Array(1...19) + [5_001])
        #expect(try hub.settle(.acknowledge, entries) == 20)
        hub.save()
        let positions = [
            "event_positions WHERE sequence = 5001", "event_win_starts WHERE sequence = 19",
        ]
        #expect(try positions.map(store.count) == [1, 1])
        #expect(try QueueCatalog(store.url).groups(nowMs: 100).map(\.lagMs) == [80])
    }

    @Test("wins that no reader takes wait in their queue, and need no rows")
    func untaken() throws {
        let store = try store(wins: 3)
        let hub = try LoneHub(store)
        try set(hub, "rain.*,order.paid")
        #expect(
            try hub.take(9, types: "order.paid") == [4: 1] && hub.settle(.acknowledge, [4]) == 1)
        hub.save()
        #expect(try store.count("event_retries") == 0)
        #expect(try hub.take(9) == [1: 1, 2: 1, 3: 1])
    }

    @Test("a group keeps its wins and leases when they get their own queue", arguments: kinds)
    func upgrade(_ kind: RetentionStore.Kind) throws {
        let store = try store(kind, wins: 4)
        let earlier = try LoneHub(store)
        try set(earlier, "rain.claimed,order.paid", isEarly: true)
        #expect(try earlier.take(3, types: "rain.claimed") == [1: 1, 2: 1, 3: 1])
        #expect(try earlier.settle(.acknowledge, [1, 3]) == 2)
        earlier.save()
        // Release 0.8.0 kept one position for the wins and the other events.
        try store.run(
            "UPDATE event_terms SET takes_wins = 1", "DELETE FROM event_win_starts",
            "REPLACE INTO event_positions VALUES ('g', 0, 3)")
        let hub = try LoneHub(store)
        #expect(try drain(hub) == [4, 5] && hub.terms()?.wins == .ownQueue)
        #expect(try hub.take(9, atMs: 100) == [2: 2])
    }

    @Test("a group that 0.9.0 has made during its upgrade gets its wins")
    func awaited() throws {
        let store = try store(wins: 2)
        try store.run(
            "INSERT INTO event_groups VALUES ('g', 0)",
            "INSERT INTO event_terms VALUES ('g', 1, 1, 0, 4, NULL)",
            "INSERT INTO event_positions VALUES ('g', 0, 3)")
        #expect(try drain(LoneHub(store)) == [1, 2])
        withExtendedLifetime(store) {}
    }

    @Test("a stored pattern keeps what it got, until its types change", arguments: [false, true])
    func stored(isWritten: Bool) throws {
        let store = try store(wins: 2)
        try store.run(
            "INSERT INTO event_groups VALUES ('g', 0)",
            "INSERT INTO event_terms VALUES ('g', 1, 1, 0, 0, NULL)",
            "INSERT INTO outbox (entry_id, id, type, subject, time, data) "
                + "VALUES (2, '0-2', 'rain.claimed', 'r', 2, '{}')")
        try LoneHub(store, written: isWritten ? .rainClaimed : []).refresh()
        let hub = try LoneHub(store, written: isWritten ? [] : .rainClaimed)
        try set(hub, "*", attempts: 5)
        #expect(try drain(hub) == (isWritten ? [2, 3] : [3]))
        try set(hub, "*,rain.claimed")
        #expect(try hub.terms()?.wins == .ownQueue && drain(hub).isEmpty)
    }

    @Test("a change that the store has lost is written back", arguments: kinds)
    func lostChange(_ kind: RetentionStore.Kind) throws {
        let store = try store(kind, wins: 1)
        let hub = try LoneHub(store)
        try set(hub, "timer.*")
        let first = try #require(hub.terms())
        try set(hub, "timer.*,order.*", attempts: 3, nowMs: 2)
        let second = hub.terms()
        try store.run(
            "UPDATE event_terms SET revision = \(first.revision)",
            "UPDATE event_options SET types = 'timer.*', attempts = NULL")
        #expect(try drain(hub) == [2])
        let later = try LoneHub(store)
        try later.refresh()
        #expect(later.terms() == second)
    }

    @Test("a lost group comes back at its start, and a dropped one stays away", arguments: kinds)
    func lostGroup(_ kind: RetentionStore.Kind) throws {
        let store = try store(kind, wins: 2)
        let hub = try LoneHub(store)
        try set(hub, "*", skipsHistory: true)
        #expect(try drain(hub).isEmpty)
        let terms = hub.terms()
        for table in QueueTables.groups.names { try store.run("DELETE FROM \(table)") }
        try hub.refresh()
        hub.noteStoreWentBack()
        #expect(try drain(hub).isEmpty && hub.terms() == terms && store.count("event_groups") == 1)

        #expect(try hub.groups.drop("g", nowMs: 0))
        try hub.refresh()
        #expect(try hub.terms() == nil && store.count("event_groups") == 0)
    }

    @Test("one node's older line takes no type from a sink")
    func wishes() throws {
        let store = try store(wins: 1)
        let (hub, ledger) = try (LoneHub(store), SinkLedger(store.url, sink: "s", node: "a"))
        let found = try [
            ("order.*,timer.*", false), ("order.*", false), ("rain.*", false), ("order.*", true),
        ]
        .map { types, mayNarrow in
            try ledger.register(
                SinkWish(EventFilter(types), isEarly: false), mayNarrow: mayNarrow, startMs: 0,
                winsSinceMs: 0, nowMs: 1)
            try hub.refresh()
            return hub.terms(of: .sink("s"))?.filterText
        }
        #expect(
            found == ["order.*,timer.*", "order.*,timer.*", "order.*,rain.*,timer.*", "order.*"])
    }
}
