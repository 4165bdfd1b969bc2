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
            let type = sequence == 2 * events ? "order.paid" : "rain.claimed"
            return
                "(\(shard << 48 + sequence), '\(shard)-\(sequence)', '\(type)', 's', \(sequence), '{}')"
        }
        let marks = (0..<shards).map { "(\($0), 1, \(2 * events + 1), 1)" }
        try store.run(
            "DELETE FROM outbox", "DELETE FROM watermarks",
            "INSERT INTO outbox (entry_id, id, type, subject, time, data) VALUES "
                + rows.joined(separator: ","),
            "INSERT INTO watermarks VALUES " + marks.joined(separator: ","))
        return store
    }

    @Test(
        "two readers get each event once, in full pages and in its shard's order", arguments: kinds)
    func manyShards(_ kind: RetentionStore.Kind) throws {
        let store = try store(kind, shards: 300, events: 5)
        let readers = try [EventGroups(store.url), EventGroups(store.url)]
        var seen: [Int64] = []
        for turn in 0..<15 {
            let entries = try readers[turn % 2].take(100).entries
            #expect(try readers[0].acknowledge("g", entries: entries + entries) == 100)
            seen += entries
        }
        #expect(Set(seen).count == 1_500)
        #expect(Dictionary(grouping: seen) { $0 >> 48 }.values.allSatisfy { $0 == $0.sorted() })
        #expect(try readers[0].take(100, atMs: 999).entries == [])
    }

    @Test("leases stay in the fewest runs, in whatever order they change")
    func leaseRuns() throws {
        var (leases, ends) = (EventLeases(), [Int64: UnixMs]())
        var state: UInt64 = 1
        for _ in 0..<2_000 {
            state = state &* 6_364_136_223_846_793_005 &+ 1
            let (entry, endMs) = (Int64(state >> 60), UnixMs((state >> 40) % 3))
            ends[entry] = endMs == 0 ? nil : endMs
            leases[entry] = ends[entry]
            let singles = ends.map { EventLeases.Run(first: $0.key, endMs: $0.value) }
            try #require(leases.runs == EventLeases(joining: singles).runs)
            try #require((Int64(0)...16).allSatisfy { leases[$0] == ends[$0] })
        }
        #expect(try EventLeases(texts: [leases.text(ofPartition: 0)]).runs == leases.runs)
    }

    @Test("an event is extended, given back, set aside and replayed by itself", arguments: kinds)
    func oneEvent(_ kind: RetentionStore.Kind) throws {
        let store = try store(kind, shards: 1, events: 3)
        let (groups, catalog) = try (EventGroups(store.url, deadLimit: 1), QueueCatalog(store.url))
        #expect(try groups.configure("g", filter: nil, attempts: 2, skipsHistory: false, nowMs: 0))
        #expect(try groups.take(3).numbers == [2: 1, 4: 1, 6: 1])
        #expect(try groups.extend("g", entries: [2, 8], leaseMs: 500, nowMs: 0) == 1)
        for count in [1, 0] {
            #expect(
                try groups.giveBack("g", entries: [4], delayMs: 50, failure: "no", nowMs: 0)
                    == count)
            #expect(
                try groups.giveBack("g", entries: [6], delayMs: 0, failure: nil, nowMs: 0) == count)
        }
        #expect(try groups.extend("g", entries: [4], leaseMs: 500, nowMs: 0) == 0)
        #expect(try groups.take(3, atMs: 49).numbers == [6: 1])
        // After a lease has ended, the last attempt comes alone.
        for page: [Int64: Int] in [[6: 2], [4: 2]] {
            #expect(try groups.take(3, atMs: 150).numbers == page)
        }
        #expect(try groups.giveBack("g", entries: [4], delayMs: 0, failure: "不行", nowMs: 150) == 1)
        let standing = try catalog.groups(nowMs: 200)[0]
        #expect(
            [standing.waiting, standing.leased, standing.retrying, standing.deadLetters] == [
                0, 1, 1, 1,
            ])
        #expect(standing.lagMs == 198 && standing.attemptLimit == 2)

        // There is no room for a second dead letter, so that event goes on.
        #expect(try groups.take(3, atMs: 300).entries == [])
        for page: [Int64: Int] in [[2: 2], [6: 3]] {
            #expect(try groups.take(3, atMs: 500).numbers == page)
        }
        try EventRetention.prune(store.url, retentionMs: 1, keepsOutbox: false) { 9_999 }
        let letters = try catalog.deadLetters()
        #expect(letters.map { "\($0.id) \($0.deliveries) \($0.reason)" } == ["0-4 2 不行"])
        #expect(try [catalog.replay(letters), catalog.replay(letters)] == [1, 0])
        #expect(try groups.take(3, atMs: 500).numbers == [4: 1])
        #expect(try groups.acknowledge("g", entries: [2, 4, 6]) == 3)
        #expect(try store.count("event_retries") == 0)
    }

    @Test("an event that is always given back at once lets the others through")
    func alwaysFailing() throws {
        let store = try store(.sqlite, shards: 1, events: 4)
        let groups = try EventGroups(store.url)
        var seen: Set<Int64> = []
        for _ in 0..<100 where seen.count < 4 {
            seen.formUnion(try groups.take(1).entries)
            _ = try groups.giveBack("g", entries: [2], delayMs: 0, failure: "", nowMs: 0)
        }
        #expect(try seen.count == 4 && store.count("event_retries") == 1)
    }

    @Test("a group passes over a rain to the types that it wants", arguments: kinds)
    func types(_ kind: RetentionStore.Kind) throws {
        let store = try store(kind, shards: 3, events: 2_000)
        let (groups, catalog) = try (EventGroups(store.url), QueueCatalog(store.url))
        _ = try groups.configure(
            "g", filter: EventFilter("order.*"), attempts: nil, skipsHistory: false, nowMs: 0)
        #expect(
            try catalog.groups(nowMs: 10).map { $0.waiting >= 6_000 && $0.lagMs == 8 } == [true])
        let entries = try (0..<5).flatMap { _ in try groups.take(10).entries }
        #expect(entries.map { EntryID.sequence(of: $0) } == [4_000, 4_000, 4_000])
        #expect(try catalog.groups(nowMs: 10).map(\.waiting) == [0])
    }

    @Test("a reader brings back the options that a restore has lost", arguments: kinds)
    func restored(_ kind: RetentionStore.Kind) throws {
        let store = try store(kind, shards: 1, events: 4)
        let (groups, catalog) = try (EventGroups(store.url), QueueCatalog(store.url))
        var reader = EventGroups.Reader()
        (reader.filter, reader.attemptLimit, reader.sinceMs) = (try EventFilter("rain.*"), 7, 4)
        #expect(try groups.take(1, as: reader).entries == [4])
        #expect(try catalog.groups(nowMs: 0).map(\.attemptLimit) == [7])
        reader.filter = try EventFilter("rain.*,order.paid")
        #expect(try groups.take(9, as: reader).entries == [6, 8])
    }

    @Test("events of a type that a reader does not take wait for one that does", arguments: kinds)
    func rolledBack(_ kind: RetentionStore.Kind) throws {
        let claims = QueueLimits.open + 10
        let store = try store(kind, shards: 1, events: claims + 1)
        let groups = try EventGroups(store.url)
        _ = try groups.configure("g", filter: nil, attempts: 1, skipsHistory: false, nowMs: 0)
        var older = EventGroups.Reader()
        older.filter = try EventFilter("order.paid")
        let paid = try (0..<15).flatMap { _ in try groups.take(1_000, as: older).entries }
        #expect(paid == [Int64(2 * claims + 2)])
        #expect(try store.count("event_retries WHERE due_at >= 0") == claims)
        #expect(try groups.take(2).numbers == [2: 1, 4: 1])
        _ = try groups.configure(
            "g", filter: older.filter, attempts: nil, mayNarrow: true, skipsHistory: false, nowMs: 0
        )
        #expect(try store.count("event_retries") == 2)
    }

    @Test("an event whose lease has ended goes only to a reader of its type", arguments: kinds)
    func rolledBackDuringLease(_ kind: RetentionStore.Kind) throws {
        let store = try store(kind, shards: 1, events: 2)
        let groups = try EventGroups(store.url)
        #expect(try groups.take(9).numbers == [2: 1, 4: 1])
        var older = EventGroups.Reader()
        older.filter = try EventFilter("order.paid")
        #expect(try groups.take(9, as: older, atMs: 100).numbers == [4: 2])
        #expect(try groups.take(9, as: older, atMs: 100).numbers == [:])
        #expect(try groups.take(9, atMs: 100).numbers == [2: 2])
    }

    @Test("a group keeps its leases when it is split after an upgrade", arguments: kinds)
    func splitting(_ kind: RetentionStore.Kind) throws {
        let store = try store(kind, shards: 20, events: 1)
        let (early, late) = try (EventGroups(store.url), EventGroups(store.url))
        early.isUpgraded = false
        let entries = try early.take(10).entries
        #expect(try late.acknowledge("g", entries: [entries[0]]) == 1)
        #expect(
            try early.giveBack("g", entries: [entries[1]], delayMs: 9, failure: "", nowMs: 0) == 1)
        #expect(
            try ["event_deliveries", "event_partitions", "event_retries"].map(store.count) == [
                9, 0, 0,
            ])
        #expect(throws: EventGroups.UpgradeInProgress.self) {
            try early.configure("g", filter: nil, attempts: 1, skipsHistory: false, nowMs: 0)
        }
        #expect(try early.acknowledge("g", entries: late.take(20).entries) == 10)
        #expect(try store.count("event_deliveries") == 0)
        #expect(try Set(early.take(20, atMs: 100).entries) == Set(entries.dropFirst()))
    }

    @Test(
        "senders share a sink's partitions, and one that has lost them stores nothing",
        arguments: kinds)
    func senders(_ kind: RetentionStore.Kind) throws {
        let store = try store(kind, shards: 32, events: 1)
        let (a, b) = try (
            SinkLedger(store.url, sink: "s", node: "a"), SinkLedger(store.url, sink: "s", node: "b")
        )
        func page(_ ledger: SinkLedger, busy: Partitions = []) throws -> SinkPage {
            let read = try ledger.page(
                count: 99, filter: EventFilter(), dueMs: 0, horizonMs: .max, keepsOrder: true,
                busy: busy)
            return read.isSkipped ? try page(ledger, busy: busy) : read
        }
        let seats = try a.seats(startMs: 0)
        #expect(
            try [a.assign(seats[0], to: "a", nowMs: 0), b.assign(seats[0], to: "b", nowMs: 0)] == [
                true, false,
            ])
        #expect(try page(a).fresh.count == 32)
        #expect(try b.assign(seats[1], to: "b", nowMs: 0))
        let pages = try [
            page(b), page(a, busy: Partitions(numbers: [1])), page(b), page(a), page(b),
        ]
        #expect(pages.map(\.fresh.count) == [0, 18, 14, 16, 16])
        #expect(pages[3...].map { $0.partitions.share(of: 5) } == [3, 2])

        #expect(try b.assign(b.seats(startMs: 0)[0], to: nil, nowMs: 0))
        var progress = QueueProgress()
        progress.positions[0] = 2
        let all = try page(b)
        #expect(try a.commit(progress, of: pages[3], deadLimit: 1, nowMs: 0) == nil)
        #expect(try b.commit(progress, of: all, deadLimit: 1, nowMs: 0) == 0)
        #expect(try [page(a).fresh.count, page(b).fresh.count] == [0, 31])
    }
}

extension EventGroups {
    fileprivate func take(_ count: Int, as reader: Reader = Reader(), atMs: UnixMs = 0) throws
        -> Page
    {
        try read("g", count: count, leaseMs: 100, skipsHistory: false, reader: reader, nowMs: atMs)
    }
}

extension EventGroups.Page {
    fileprivate var entries: [Int64] { deliveries.map(\.entry) }
    fileprivate var numbers: [Int64: Int] {
        Dictionary(uniqueKeysWithValues: zip(entries, deliveries.map(\.number)))
    }
}
