import EdgeLedger
import EdgeStores
import EdgeTypes
import EventDelivery
import Testing

@testable import EventQueues

@Suite("The queues of consumer groups and sinks")
struct EventQueueTests {
    private static let kinds = RetentionStore.Kind.allCases

    /// Every second entry has an event. A shard's last one is `order.paid`.
    private func store(_ kind: RetentionStore.Kind, shards: Int, events: Int) throws
        -> RetentionStore
    {
        let store = try RetentionStore(kind)
        let rows = (0..<shards * events).map { index in
            let (shard, sequence) = (index / events, 2 * (index % events + 1))
            let type = sequence == 2 * events ? "order.paid" : "rain.prize"
            return
                "(\(shard << 48 + sequence), '\(shard)-\(sequence)', '\(type)', 's', \(sequence), '{}')"
        }
        let marks = (0..<shards).map { "(\($0), 1, \(2 * events + 1), 1)" }
        try store.run(
            "DELETE FROM outbox", "DELETE FROM claims", "DELETE FROM watermarks",
            "INSERT INTO outbox (entry_id, id, type, subject, time, data) VALUES "
                + rows.joined(separator: ","),
            "INSERT INTO watermarks VALUES " + marks.joined(separator: ","))
        return store
    }

    /// A hub whose group has these options.
    private func hub(
        _ store: RetentionStore, types: String? = nil, attempts: Int? = nil,
        deadLimit: Int = 100_000
    ) throws -> LoneHub {
        let hub = try LoneHub(store, deadLimit: deadLimit)
        let isNew = try hub.groups.configure(
            "g", filter: types.map { try EventFilter($0) }, attempts: attempts, skipsHistory: false,
            nowMs: 0)
        #expect(isNew)
        return hub
    }

    @Test("a reader gets each event once, in full pages and in its shard's order", arguments: kinds)
    func manyShards(_ kind: RetentionStore.Kind) throws {
        let store = try store(kind, shards: 300, events: 5)
        let hub = try hub(store)
        var seen: [Int64] = []
        for _ in 0..<15 {
            let entries = try hub.page(100).map(\.entry)
            #expect(try hub.settle(.acknowledge, entries + entries) == 100)
            seen += entries
        }
        #expect(Set(seen).count == 1_500)
        #expect(Dictionary(grouping: seen) { $0 >> 48 }.values.allSatisfy { $0 == $0.sorted() })
        #expect(try hub.take(100, atMs: 999).isEmpty && store.count("outbox") == 1_500)
    }

    @Test("an event is extended, given back, set aside and replayed by itself", arguments: kinds)
    func oneEvent(_ kind: RetentionStore.Kind) throws {
        let store = try store(kind, shards: 1, events: 3)
        let (hub, catalog) = try (hub(store, attempts: 2, deadLimit: 1), QueueCatalog(store.url))
        #expect(try hub.take(3) == [2: 1, 4: 1, 6: 1])
        #expect(try hub.settle(.extend(leaseMs: 500), [2, 8]) == 1)
        for count in [1, 0] {
            #expect(try hub.settle(.giveBack(delayMs: 50, failure: "no"), [4]) == count)
            #expect(try hub.settle(.giveBack(delayMs: 0, failure: nil), [6]) == count)
        }
        #expect(try hub.settle(.extend(leaseMs: 500), [4]) == 0)
        #expect(try hub.take(3, atMs: 49) == [6: 1])
        // After a lease has ended, the last attempt comes alone.
        for page: [Int64: Int] in [[6: 2], [4: 2]] { #expect(try hub.take(3, atMs: 150) == page) }
        #expect(try hub.settle(.giveBack(delayMs: 0, failure: "不行"), [4]) == 1)
        hub.save()
        let standing = try catalog.groups(nowMs: 200)[0]
        let counts = [standing.waiting, standing.leased, standing.retrying, standing.deadLetters]
        #expect(counts == [0, 1, 1, 1])
        #expect(standing.lagMs == 198 && standing.attemptLimit == 2)

        // There is no room for a second dead letter, so that event goes on.
        #expect(try hub.take(3, atMs: 300) == [6: 3])
        try EventRetention.prune(store.url, retentionMs: 1, keepsOutbox: false) { 9_999 }
        let letters = try catalog.deadLetters()
        #expect(letters.map { "\($0.id) \($0.deliveries) \($0.reason)" } == ["0-4 2 不行"])
        #expect(try [catalog.replay(letters), catalog.replay(letters)] == [1, 0])
        #expect(try hub.take(3, atMs: 300) == [4: 1])
        #expect(try hub.settle(.acknowledge, [2, 4, 6]) == 3)
        hub.save()
        #expect(try store.count("event_retries") == 0)
    }

    @Test("an event that was given back untried is a first delivery only if no later one came")
    func overtaken() throws {
        let store = try store(.sqlite, shards: 1, events: 2)
        defer { withExtendedLifetime(store) {} }
        let hub = try hub(store)
        #expect(try hub.take(2, atMs: 1) == [2: 1, 4: 1])
        try hub.settle(.giveBack(delayMs: 0, failure: nil), [2, 4])
        #expect(try hub.take(2, atMs: 1) == [2: 1, 4: 1])
        try hub.settle(.acknowledge, [4])
        try hub.settle(.giveBack(delayMs: 0, failure: nil), [2])
        #expect(try hub.take(2, atMs: 1) == [2: 2])
    }

    @Test("positions that have passed only unwanted events are saved at a fixed rate")
    func unwanted() throws {
        let store = try store(.sqlite, shards: 500, events: 1)
        let hub = try LoneHub(store)
        for group in 0..<12 {
            _ = try hub.groups.configure(
                "g\(group)", filter: EventFilter("timer.*"), attempts: nil, skipsHistory: false,
                nowMs: 0)
        }
        for group in 0..<12 { #expect(try hub.page(1, of: "g\(group)").isEmpty) }
        hub.save()
        // A burst of 2,000 rows, and then ten a second, in steps of one group.
        #expect(try (2_000...3_000).contains(store.count("event_positions")))
        #expect(
            try QueueCatalog(store.url).groups(nowMs: 9).allSatisfy {
                $0.waiting + Int($0.lagMs) == 0
            })
        for _ in 0..<40 { hub.save() }
        #expect(try store.count("event_positions") == 6_000)
    }

    @Test("an event that is always given back at once lets the others through")
    func alwaysFailing() throws {
        let store = try store(.sqlite, shards: 1, events: 4)
        let hub = try hub(store)
        var seen: Set<Int64> = []
        for _ in 0..<10 {
            seen.formUnion(try hub.take(1).keys)
            try hub.settle(.giveBack(delayMs: 0, failure: ""), [2])
        }
        #expect(try seen.count == 4 && hub.settle(.acknowledge, [4, 6, 8]) == 3)
        hub.save()
        #expect(try store.count("event_retries") == 1)
    }

    @Test("a group passes over a rain to the types that it wants", arguments: kinds)
    func types(_ kind: RetentionStore.Kind) throws {
        let store = try store(kind, shards: 3, events: 2_000)
        let (hub, catalog) = try (hub(store, types: "order.*"), QueueCatalog(store.url))
        #expect(
            try catalog.groups(nowMs: 10).map { $0.waiting >= 6_000 && $0.lagMs == 8 } == [true])
        let entries = try (0..<5).flatMap { _ in try hub.take(10).keys }
        #expect(entries.map { EntryID.sequence(of: $0) } == [4_000, 4_000, 4_000])
        hub.save()
        #expect(try catalog.groups(nowMs: 10).map(\.waiting) == [0])
    }

    @Test("a reader brings back the options that a restore has lost", arguments: kinds)
    func restored(_ kind: RetentionStore.Kind) throws {
        let store = try store(kind, shards: 1, events: 4)
        let (hub, catalog) = try (LoneHub(store), QueueCatalog(store.url))
        var reader = EventGroups.Reader()
        (reader.filter, reader.attemptLimit, reader.sinceMs) = (try EventFilter("rain.*"), 7, 4)
        try hub.groups.prepare("g", for: reader, skipsHistory: false, nowMs: 0)
        #expect(try hub.take(1) == [4: 1])
        #expect(try catalog.groups(nowMs: 0).map(\.attemptLimit) == [7])
        reader.filter = try EventFilter("rain.*,order.paid")
        try hub.groups.prepare("g", for: reader, skipsHistory: false, nowMs: 0)
        #expect(try hub.take(9) == [6: 1, 8: 1])
    }

    @Test("events of a type that a reader does not take wait for one that does", arguments: kinds)
    func rolledBack(_ kind: RetentionStore.Kind) throws {
        let claims = QueueLimits.open + 10
        let store = try store(kind, shards: 1, events: claims + 1)
        let hub = try hub(store, attempts: 1)
        let paid = try (0..<15).flatMap { _ in try hub.take(1_000, types: "order.paid").keys }
        #expect(try paid == [Int64(2 * claims + 2)] && hub.settle(.acknowledge, paid) == 1)
        hub.save()
        #expect(try store.count("event_retries WHERE due_at >= 0") == claims)
        #expect(try hub.take(2) == [2: 1, 4: 1])
        hub.save()
        _ = try hub.groups.configure(
            "g", filter: EventFilter("order.paid"), attempts: nil, mayNarrow: true,
            skipsHistory: false, nowMs: 0)
        #expect(try store.count("event_retries") == 2)
    }

    @Test("an event whose lease has ended goes only to a reader of its type", arguments: kinds)
    func rolledBackDuringLease(_ kind: RetentionStore.Kind) throws {
        let store = try store(kind, shards: 1, events: 2)
        defer { withExtendedLifetime(store) {} }
        let hub = try hub(store)
        #expect(try hub.take(9) == [2: 1, 4: 1])
        #expect(try hub.take(9, types: "order.paid", atMs: 100) == [4: 2])
        #expect(try hub.take(9, types: "order.paid", atMs: 100) == [:])
        #expect(try hub.take(9, atMs: 100) == [2: 2])
    }

    @Test("a node with a store of its own measures its shards, and knows no other node's events")
    func ownStore() throws {
        let store = try store(.sqlite, shards: 2, events: 1)
        defer { withExtendedLifetime(store) {} }
        let hub = try hub(store)
        #expect(try hub.take(9).count == 2)
        #expect(try hub.settle(.acknowledge, [2, 5 << 48 + 2]) == 1)
        #expect(try hub.measure()?.map(\.leased) == [1])
    }

    @Test("a group keeps the leases that an earlier release stored", arguments: kinds)
    func storedLeases(_ kind: RetentionStore.Kind) throws {
        let store = try store(kind, shards: 2, events: 3)
        let other: Int64 = 1 << 48
        try store.run(
            "INSERT INTO event_groups VALUES ('g', 0)",
            "INSERT INTO event_positions VALUES ('g', 0, 6), ('g', 1, 4)",
            "INSERT INTO event_partitions VALUES ('g', 0, '2 100 1 4 100 1 '), ('g', 1, '')")
        try EventRetention.prune(store.url, retentionMs: 1, keepsOutbox: false) { 9_999 }
        #expect(try store.count("outbox") == 4)
        let hub = try LoneHub(store)
        #expect(try hub.take(9) == [other + 6: 1])
        #expect(try hub.settle(.acknowledge, [other + 6, 4]) == 1)
        #expect(try hub.take(9, atMs: 100) == [2: 2])
        #expect(try hub.settle(.acknowledge, [2]) == 1)
        #expect(try hub.take(9, atMs: 200) == [6: 2])
        #expect(try store.count("event_partitions WHERE leases = 'moved'") == 16)
    }

    @Test("a lease that release 0.3.0 stores after the import is delivered too", arguments: kinds)
    func lateLease(_ kind: RetentionStore.Kind) throws {
        let store = try store(kind, shards: 1, events: 3)
        let hub = try hub(store)
        #expect(try hub.take(1) == [2: 1] && hub.settle(.acknowledge, [2]) == 1)
        hub.save()
        try store.run(
            "REPLACE INTO event_positions VALUES ('g', 0, 4)",
            "INSERT INTO event_deliveries VALUES ('g', 4, 100)")
        #expect(try hub.take(9) == [6: 1] && hub.settle(.acknowledge, [6]) == 1)
        #expect(try hub.take(9, atMs: 100) == [4: 2])
        #expect(try store.count("event_deliveries") == 0)
    }

    @Test("senders share a sink's partitions, and keep one while it is busy")
    func senders() {
        var holders = Dictionary(uniqueKeysWithValues: Partitions.all.numbers.map { ($0, "") })
        func turn(_ node: String, among senders: Set<String>, busy: Partitions = []) -> Partitions {
            let next = Partitions.next(for: node, senders: senders, holders: holders, busy: busy)
            for number in holders.keys where holders[number] == node { holders[number] = "" }
            for number in next.numbers { holders[number] = node }
            return next
        }
        #expect(turn("a", among: ["a"]) == .all)
        let both: Set = ["a", "b"]
        let turns = [
            turn("b", among: both), turn("a", among: both, busy: Partitions(numbers: [1])),
            turn("b", among: both), turn("a", among: both), turn("b", among: both),
        ]
        #expect(turns.map(\.numbers.count) == [0, 9, 7, 8, 8])
        #expect(turns[3...].map { $0.share(of: 5) } == [3, 2])
        #expect(turn("b", among: ["b"]) == .all && turn("a", among: ["b"]).isEmpty)
    }
}
