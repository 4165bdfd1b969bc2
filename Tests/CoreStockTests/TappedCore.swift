import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeReconciler
import EdgeTypes
import EdgeWire
import Pools
import Testing

@testable import CoreTestSupport
@testable import EventDelivery

/// A core of one shard with its tap and hub, and the group `g` of `order.*` with `AFTER commit`. The
/// group starts after the core's entries so far, and the store gets none of the later ones.
final class TappedCore: TappedLog, EventHost {
    private final class Store: QueueStore {
        let position: UInt64

        init(position: UInt64) { self.position = position }

        func catalog(_ upkeep: CatalogUpkeep) throws -> [QueueTerms] {
            let terms = try QueueTerms(
                .group("g"), incarnation: 1, revision: 1, filter: EventFilter("order.*"),
                attemptLimit: nil, isEarly: true, wins: .nowhere)
            return [terms]
        }

        func load(_ terms: QueueTerms, shards: [ShardID]) -> [StoredCursor]? {
            shards.map {
                var cursor = StoredCursor(shard: $0)
                (cursor.position, cursor.watermark) = (position, position)
                return cursor
            }
        }

        struct Down: Error {}

        func save(_: QueueTerms, _: [CursorSave], nowMs: UnixMs) throws -> [ShardID]? {
            throw Down()
        }

        func fetch(_: QueueTerms, _: EventFetch) throws -> FetchedEvents { throw Down() }

        func unread(_: QueueTerms, in: [EntryRange], nowMs: UnixMs) throws -> QueueStanding {
            throw Down()
        }
    }

    private let core: DomainCore
    private let store: Store
    private lazy var hub = EventHub(EventHub.Settings(shards: 1, cores: 1), host: self)
    private var tap: EventTap?
    private var jobs: [() -> Void] = []
    private var isReading = false
    /// What a reader that always waits for the next page has got.
    private(set) var pages: [[DeliveredEvent]] = []

    init(_ core: DomainCore) {
        self.core = core
        store = Store(position: core.node.end(of: 0).sequence)
        hub.refresh { _ in }
        settle()
    }

    /// Runs commands of the pools. No time passes.
    func run(_ lines: String...) throws {
        for line in lines {
            let start = core.journal.count
            try core.pool(line)
            var step = ByteSink()
            for (header, entry) in core.journal[start...] {
                JournalCodec.encode(entry, header: header, into: &step)
            }
            tap?.read(step.bytes, position: 0)
            settle()
        }
    }

    func passMillisecond() {
        nowMs += 1
        hub.tick()
        settle()
    }

    private func settle() {
        repeat {
            while !jobs.isEmpty { jobs.removeFirst()() }
            if let news = tap?.takeNews(synced: 0) { hub.take(news) }
            guard !exchange(&isReading, with: true) else { continue }
            _ = hub.read("g", takes: nil, count: 1_000, leaseMs: 30_000, waitMs: 30_000) {
                [unowned self] in
                guard case .events(let page) = $0 else {
                    Issue.record("the read ended with \($0)")
                    return
                }
                pages.append(page)
                isReading = false
            }
        } while !jobs.isEmpty || !isReading
    }

    // MARK: TappedLog

    var tappedShards: [ShardID] { [0] }

    func end(of shard: ShardID) -> LogEnd { core.node.end(of: shard) }

    func subject(_ order: OrderID) -> PoolMachine.OrderSubject? { core.node.pools.subject(order) }

    func subject(_ pool: PoolKey) -> PoolMachine.PoolSubject? {
        core.node.pools.subject(pool)
    }

    func nextOrderNumber(of shard: ShardID) -> UInt64 { core.node.pools.nextOrderNumber(of: shard) }

    // MARK: EventHost

    private(set) var nowMs: Int64 = 0
    let wallMs = DomainCore.startMs
    let installation = Installation(id: Installation.ids.lowerBound, isInSource: true, drawnMs: 0)
    let peers: [Int] = []

    func holders(of shard: ShardID) -> [Int] { [0] }

    func send(_ message: EventMessage, to node: Int) { Issue.record("there is no other node") }

    func capture(_ capture: Capture) { tap = EventTap(self, core: 0, capture, position: 0) }

    func inStore<Found: Sendable>(
        _ job: @escaping @Sendable (any QueueStore) throws -> Found,
        then: @escaping (Found?) -> Void
    ) {
        jobs.append { [store] in then(try? job(store)) }
    }
}
