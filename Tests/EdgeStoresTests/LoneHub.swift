import EdgeLedger
import EdgeReconciler
import EdgeStores
import EdgeTypes
import Testing

@testable import EventDelivery
@testable import EventQueues

/// A node's `EventHub` over a real store, with clocks that only the test moves. It leads the store's
/// shards, and its ring is empty, so every event comes from the store. Its group is called `g`.
final class LoneHub: EventHost {
    let groups: EventGroups
    private(set) var nowMs: Int64 = 0
    var wallMs: UnixMs = 0
    let installation: Installation? = nil
    let peers: [Int] = []

    private var settings = EventHub.Settings(shards: 512, cores: 1)
    private lazy var hub = EventHub(settings, host: self)
    private let ends: WatermarkTable
    private var jobs: [() -> Void] = []

    init(_ store: RetentionStore, deadLimit: Int = 100_000, written: ExtraEvents = []) throws {
        groups = try EventGroups(store.url)
        ends = try store.url.open().watermarks()
        (settings.ownShards, settings.deadLimit) = (Set(ends.shards), deadLimit)
        settings.written = written
    }

    /// Reads a page with a lease of 100 ms. Returns the number of each entry's delivery.
    func take(_ count: Int, types: String? = nil, atMs: UnixMs = 0) throws -> [Int64: Int] {
        let events = try page(count, types: types, atMs: atMs)
        return Dictionary(uniqueKeysWithValues: events.map { ($0.entry, $0.number) })
    }

    func page(_ count: Int, of group: String = "g", types: String? = nil, atMs: UnixMs = 0) throws
        -> [DeliveredEvent]
    {
        try refresh()
        wallMs = atMs
        let takes = try types.map { try EventFilter($0).types }
        let outcome = try result { done in
            _ = hub.read(group, takes: takes, count: count, leaseMs: 100, waitMs: 0, then: done)
        }
        var page: [DeliveredEvent]?
        if case .events(let events) = outcome { page = events }
        return try #require(page, "\(outcome)")
    }

    /// - Returns: the number of events to which the verdict applied; nil if a shard was not reached.
    @discardableResult
    func settle(_ verdict: ReaderVerdict, _ entries: [Int64]) throws -> Int? {
        let terms = try #require(hub.terms(of: .group("g")))
        return try result { hub.settle(verdict, entries, of: terms, then: $0) }?.count
    }

    func measure() throws -> [QueueStanding]? { try result { hub.measure(nil, then: $0) } }

    /// Lets enough time pass for the store to get all progress.
    func save() {
        for _ in 0..<100 { step(ms: EventPace.tickMs) }
    }

    func terms(of name: QueueName = .group("g")) -> QueueTerms? { hub.terms(of: name) }

    func noteStoreWentBack() { hub.noteStoreWentBack() }

    func refresh() throws {
        let isRead = try result { hub.refresh(then: $0) }
        try #require(isRead)
    }

    private func result<Value>(_ call: (@escaping (Value) -> Void) -> Void) throws -> Value {
        var found: [Value] = []
        call { found.append($0) }
        for turn in 0..<100 where found.isEmpty { step(ms: turn == 0 ? 0 : EventPace.tickMs) }
        try #require(found.count == 1)
        return found[0]
    }

    private func step(ms: Int64) {
        nowMs += ms
        hub.tick()
        while !jobs.isEmpty { jobs.removeFirst()() }
    }

    // MARK: EventHost

    func holders(of shard: ShardID) -> [Int] { [0] }

    func send(_ message: EventMessage, to node: Int) { Issue.record("there is no other node") }

    func capture(_ capture: Capture) {
        var news = LogNews(core: 0)
        for shard in ends.shards {
            let items: [LogNews.Item] = [
                .role(.starting(isTakeover: false), epoch: 1), .restart([]),
                .role(.primary, epoch: 1),
            ]
            for item in items { news.items.append((shard, ends[shard].sequence, item)) }
        }
        jobs.append { [unowned self] in hub.take(news) }
    }

    func inStore<Found: Sendable>(
        _ job: @escaping @Sendable (any QueueStore) throws -> Found,
        then: @escaping (Found?) -> Void
    ) {
        jobs.append { [unowned self] in
            do { then(try job(SQLQueueStore(groups, installation: nil, nowMs: wallMs))) } catch {
                Issue.record(error)
                then(nil)
            }
        }
    }
}
