import EdgeCluster
import EdgeCore
import EdgeLedger
import EdgeMemory
import EdgeTypes
import EdgeWire
import Pools
import Testing

@testable import CoreTestSupport

@Suite("Small rains are packed, and closed rains of one slice retire")
struct RetirementTests {
    private static let afterMs: Int64 = 60_000

    private static func node(cores: Int = 1, unpacked: Int = 0, live: Int = 100) -> TestNode {
        var settings = SmallRainSettings()
        settings.unpacked = unpacked
        return TestNode(
            cores: cores, archiveAfterMs: afterMs, smallRains: settings, livePools: live)
    }

    private static func held(_ node: TestNode) -> Int {
        (0..<node.cores).reduce(0) { $0 + node.nodes[$1].pools.heldPools }
    }

    /// Lets the store catch up, and time pass, as often as a retirement needs.
    private static func retire(_ node: TestNode, rounds: Int = 3) {
        for _ in 0..<rounds {
            node.storeAll()
            node.advance(toMs: node.nowMs + afterMs + 2_000)
        }
    }

    /// The reply as a client gets it from a node with this store.
    private static func heard(_ node: TestNode, _ ask: Ask, store: JournalStore) throws -> Answer {
        let stored = StoredNode(node)
        (stored.store, stored.follows) = (store, false)
        return try stored.hear(ask)
    }

    @Test("a retired rain that requires its one region still replies to its winners")
    func oneRegion() throws {
        let node = Self.node()
        let regions = [RegionShare(name: "east", weight: 1)]
        node.send([.rain("a", fen: 900, count: 9, regions: regions)])
        node.send([.grab("a", 1, region: "east"), .on(.poolClose, "a")])
        Self.retire(node)
        #expect(Self.held(node) == 0)
        var store = JournalStore()
        try store.take(node)
        #expect(try Self.heard(node, .grab("a", 1, region: "east"), store: store).result == .repeat)
        #expect(try Self.heard(node, .grab("a", 1), store: store).failure == .badArgument)
    }

    @Test(
        "a retired rain gives the replies that it gave in memory", arguments: [10, 2_000], [0, 9])
    func sameReplies(count: Int64, unpacked: Int) throws {
        let node = Self.node(cores: 2, unpacked: unpacked)
        let create = Ask.rain("a", fen: 9_000, count: count)
        node.send([create, .alter("a", "more", limit: 2)])
        node.send([
            .grab("a", 1, "x"), .grab("a", 1, "y"), .grab("a", 2, "x"), .on(.poolClose, "a"),
        ])
        var asks: [Ask] = [create, .rain("a", fen: 9_001, count: count), .info("a")]
        asks += [.grab("a", 1, "y"), .grab("a", 1, "z"), .grab("a", 1), .grab("a", 3, "x")]
        asks += [.claims("a", 1), .claims("a", 3), .resolve("a", .retire, "r")]
        asks += [.alter("a", "more", limit: 2), .alter("a", "other", limit: 2)]
        asks += [.on(.poolClose, "a"), .on(.poolPause, "a"), .on(.poolWarm, "a")]
        func hear(_ other: TestNode) throws -> [Answer] {
            var store = JournalStore()
            try store.take(node)
            return try asks.map { try Self.heard(other, $0, store: store).without("archived") }
        }
        let before = try hear(node)
        #expect(before[1].failure == .exists)
        #expect(before[3].result == .repeat)
        Self.retire(node)
        let replayed = try TestNode(replaying: node.journal, cores: 2, nowMs: node.nowMs)
        for other in [node, replayed, try node.restartedFromSnapshots(cores: 1)] {
            #expect(Self.held(other) == 0)
            #expect(try hear(other) == before)
        }
    }

    @Test("a rain stays until the store has its record")
    func waitsForTheRecord() {
        let node = Self.node()
        node.send([.rain("a", fen: 10, count: 2), .grab("a", 1), .on(.poolClose, "a")])
        Self.retire(node, rounds: 1)
        node.advance(toMs: node.nowMs + 5_000)
        #expect(node.send(.grab("a", 1)).result == .repeat)
        Self.retire(node, rounds: 1)
        #expect(node.send(.grab("a", 1)).shape == .archived)
        #expect(node.send(.grab("b", 1)).failure == .noRain)
    }

    @Test("a false hit in the filter does not block a name")
    func falseHit() throws {
        let node = Self.node()
        let create = Ask.rain("a", fen: 10, count: 2)
        node.send([create, .on(.poolClose, "a")])
        Self.retire(node)
        // A store without the record makes the hit a false one.
        var store = JournalStore()
        try store.take(node)
        store.records = [:]
        #expect(try Self.heard(node, .grab("a", 1), store: store).failure == .noRain)
        #expect(try Self.heard(node, create, store: store).isOK)
        #expect(node.send(.grab("a", 1)).result == .granted)
    }

    @Test("the limit counts live pools only, and a SKU stays in memory with its orders")
    func limit() {
        let node = Self.node(live: 3)
        node.send([.rain("a", fen: 9, count: 9), .rain("b", fen: 9, count: 9, slices: 2)])
        node.send(.stock("c", units: 1))
        #expect(node.send(.rain("d", fen: 9, count: 9)).failure == .full)
        node.send([.on(.poolClose, "a"), .on(.poolClose, "b"), .on(.poolClose, "c", .stock)])
        Self.retire(node, rounds: 4)
        #expect(Self.held(node) == 1)
        let more = node.send(["d", "e", "f", "g"].map { Ask.rain($0, fen: 9, count: 9) })
        #expect(more.map(\.failure) == [nil, nil, nil, .full])
    }

    @Test("a packed rain closes on time, and survives a snapshot")
    func packed() throws {
        let node = Self.node()
        let closes = TestNode.startMs + 5_000
        node.send(.rain("a", kind: .luck, fen: 100, count: 3, closes: closes))
        let first = node.send(.grab("a", 1, "x"))
        for other in [try node.restartedFromSnapshots(cores: 2), node] {
            #expect(other.send(.grab("a", 1)).fen == first.fen)
            #expect(other.send(.grab("a", 2)).packet == 1)
            other.advance(toMs: closes + 1)
            #expect(other.send(.info("a"))["state"] == .text("closed"))
        }
    }

    @Test("a crash quarantines a packed memory rain")
    func quarantine() throws {
        let node = Self.node()
        node.send([.rain("a", fen: 9, count: 9, durability: .memory), .rain("b", fen: 9, count: 9)])
        let other = try TestNode(
            replaying: node.journal, nowMs: node.nowMs, cleanStop: false,
            smallRains: node.smallRains)
        #expect(other.send(.grab("a", 1)).result == .lost)
        #expect(other.send(.grab("b", 1)).result == .granted)
    }

    @Test("other cores know a small rain only while it is hot")
    func sharing() {
        let node = Self.node(cores: 4, unpacked: 9)
        node.send([.rain("a", fen: 9, count: 1), .rain("b", fen: 9, count: 1)])
        #expect(Self.held(node) == 2)
        node.send((1...300).map { Ask.grab("a", $0) })
        node.advance(toMs: node.nowMs + 3_000)
        #expect(Self.held(node) == 5)
        node.send(.on(.poolClose, "a"))
        #expect(Self.held(node) == 2)
    }

    @Test("the filter misses nothing, takes about 2 bytes a member, and has few false hits")
    func filter() throws {
        var filter = CuckooFilter()
        let members = (0..<20_000).map { Hash64.keyed($0, salt: 1) }
        for member in members { filter.insert(member) }
        var sink = ByteSink()
        filter.write(into: &sink)
        var reader = SnapshotReader(sink.bytes)
        let read = try CuckooFilter(reading: &reader)
        #expect(members.allSatisfy(read.contains))
        let size = sink.count
        #expect(size < 54_000)
        let hits = (0..<20_000).count { read.contains(Hash64.keyed($0, salt: 2)) }
        #expect(hits < 60)
    }
}
