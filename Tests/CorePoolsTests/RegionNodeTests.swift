import EdgeCluster
import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import Testing

@testable import CoreTestSupport

@Suite("Pools in a cluster of several regions")
struct RegionNodeTests {
    private static let shards = 64
    /// Node 0 is in the north, 1 and 2 in the south, 3 in the west.
    private static let cluster = ClusterRegions(
        names: ["north", "south", "west"], ofNode: [0, 1, 1, 2])
    private static let placement = Placement(shards: shards, cores: 1)

    /// Node 0 of four. Every fourth shard is one's; but those that are nobody's, and node 0 has the
    /// home of pool `a`.
    private static func node(without: [ShardID] = []) -> EdgeNode {
        var node = EdgeNode(NodeConfiguration(shards: shards, node: 0, nodes: 4))
        for shard in 0..<ShardID(shards) { node.setOwner(of: shard, to: owner(of: shard)) }
        for shard in without { node.setOwner(of: shard, to: EdgeNode.noOwner) }
        return node
    }

    private static func owner(of shard: ShardID) -> UInt16 {
        UInt16((shard &- placement.home(of: PoolKey.of(.rain, "a"))) % 4)
    }

    private static func region(of shard: ShardID) -> Text64 {
        cluster.names[Int(cluster.ofNode[Int(owner(of: shard))])]
    }

    /// What a creation comes to: the definition in the journal, or the error.
    private static func create(
        _ ask: Ask, on node: inout EdgeNode
    ) -> (made: PoolDefinition?, failure: ErrorCode?) {
        var batch = RequestBatch()
        batch.regions = cluster
        guard let payload = ask.payload else { return (nil, nil) }
        batch.append(ask.request, payload: payload)
        var effects = EffectBuffer()
        node.step(batch, now: Instant(wallMs: 1_000, monotonicNs: 1_000), into: &effects)
        let failure = effects.replies.isEmpty ? nil : effects.replies[0].error
        var offset = 0
        while let frame = try? JournalFrame.parse(effects.journal.bytes, at: offset) {
            offset += frame.length
            if case .poolCreated(let made, _)? = try? frame.entry() { return (made, failure) }
        }
        return (nil, failure)
    }

    private static func regions(_ weights: KeyValuePairs<Text64, UInt32>) -> [RegionShare] {
        weights.map { RegionShare(name: $0.key, weight: $0.value) }
    }

    @Test("users of a region are served by its own shards")
    func ownShards() throws {
        for slices in [3, 12, 200] as [UInt32] {
            var node = Self.node()
            let regions = Self.regions(["north": 5, "south": 3, "west": 2])
            let ask = Ask.rain("a", fen: 100_000, count: 1_000, slices: slices, regions: regions)
            let made = try #require(Self.create(ask, on: &node).made)
            #expect(made.slices >= slices && made.regions == regions)
            let key = PoolKey.of(.rain, "a")
            let map = SliceMap(made, pool: key)
            for region in regions {
                for user in 0..<500 as Range<UserID> {
                    let slice = try #require(
                        map.slice(of: PoolUser(numeric: user), region: RegionKey.of(region.name)))
                    let shard = Self.placement.shard(of: key, slice: slice)
                    #expect(Self.region(of: shard) == region.name)
                }
            }
            #expect(map.slice(of: PoolUser(numeric: 1), region: RegionKey.of("east")) == nil)
        }
    }

    @Test("a pool for some of the regions leaves the others' shards alone")
    func someRegions() throws {
        var node = Self.node()
        let regions = Self.regions(["west": 1])
        let ask = Ask.rain("a", fen: 1_000, count: 10, slices: 2, regions: regions)
        let made = try #require(Self.create(ask, on: &node).made)
        let key = PoolKey.of(.rain, "a")
        var stored = made
        stored.regionRule = .optional
        let west = RegionKey.of("west")
        for (pool, regions) in [(made, [west]), (stored, [0, west, RegionKey.of("north")])] {
            let map = SliceMap(pool, pool: key)
            #expect(map.parts[0].count == 2)
            for user in 0..<100 as Range<UserID> {
                for region in regions {
                    let slice = try #require(map.slice(of: PoolUser(numeric: user), region: region))
                    #expect(Self.region(of: Self.placement.shard(of: key, slice: slice)) == "west")
                }
            }
        }
    }

    @Test("a large pool whose creator names no regions has the cluster's, by their shards")
    func defaults() throws {
        var node = Self.node()
        let large = Ask.rain("a", fen: 100_000, count: 100_000, slices: 0)
        let made = try #require(Self.create(large, on: &node).made)
        #expect(made.regions == Self.regions(["north": 16, "south": 32, "west": 16]))
        // Whoever comes from elsewhere is served too.
        let map = SliceMap(made, pool: PoolKey.of(.rain, "a"))
        #expect(
            map.slice(of: PoolUser(numeric: 1), region: RegionKey.of("east"))
                == map.slice(of: PoolUser(numeric: 1), region: 0))
        #expect(Self.create(large, on: &node).failure != .exists)

        var other = Self.node()
        let small = Ask.rain("a", fen: 100, count: 100, slices: 0)
        let one = try #require(Self.create(small, on: &other).made)
        #expect(one.regions.isEmpty && one.slices == 1)
    }

    private static func withAllRegions(_ ask: Ask) -> Ask {
        guard case .definition(var definition, _) = ask.payload else { return ask }
        definition.regionRule = .required
        return .create(definition)
    }

    @Test("a pool without REGIONS gives a user one slice, whatever the region")
    func ignored() throws {
        var node = Self.node()
        let ask = Ask.rain("a", fen: 100_000, count: 100_000, slices: 0)
        let made = try #require(Self.create(ask, on: &node).made)
        let map = SliceMap(made, pool: .of(.rain, "a"))
        for user in (0..<200 as Range<UserID>).map(PoolUser.init(numeric:)) {
            let slice = try #require(map.slice(of: user, region: 0))
            for name in Self.cluster.names {
                #expect(map.slice(of: user, region: RegionKey.of(name)) == slice)
            }
        }
        #expect(Self.create(ask, on: &node).failure != .exists)
        #expect(Self.create(Self.withAllRegions(ask), on: &node).failure == .exists)
    }

    @Test(
        "a pool with REGIONS, or with REGIONS all, needs one of them",
        arguments: [true, false])
    func required(hasAll: Bool) throws {
        var node = Self.node()
        let regions = Self.regions(["north": 16, "south": 32, "west": 16])
        let plain = Ask.rain("a", fen: 100, count: 100, slices: 0, regions: hasAll ? [] : regions)
        let ask = hasAll ? Self.withAllRegions(plain) : plain
        let made = try #require(Self.create(ask, on: &node).made)
        #expect(made.regions == regions)
        let map = SliceMap(made, pool: .of(.rain, "a"))
        let served = [0, RegionKey.of("east"), RegionKey.of("west")].map {
            map.slice(of: PoolUser(numeric: 1), region: $0) != nil
        }
        #expect(served == [false, false, true])
        #expect(Self.create(ask, on: &node).failure != .exists)
    }

    @Test("the rule survives in the journal and in snapshots")
    func storedRule() throws {
        let node = TestNode()
        node.send(
            [Ask.rain("a", fen: 100, count: 10), .stock("s", units: 5)].map(Self.withAllRegions))
        let replayed = try TestNode(replaying: node.journal, nowMs: node.nowMs)
        for copy in [replayed, try node.restartedFromSnapshots(cores: 2)] {
            #expect(copy.send(.grab("a", 1)).failure == .badArgument)
            #expect(copy.send(.reserve("s", 1)).failure == .badArgument)
            #expect(copy.send(.grab("a", 1, region: "west")).result == .granted)
        }
    }

    @Test("the same creation again is the same pool, another number of slices is another")
    func again() {
        func ask(_ slices: UInt32) -> Ask {
            .rain(
                "a", fen: 100_000, count: 1_000, slices: slices,
                regions: Self.regions(["south": 1, "west": 1]))
        }
        var node = Self.node()
        #expect(Self.create(ask(9), on: &node).made != nil)
        #expect(Self.create(ask(9), on: &node).failure != .exists)
        #expect(Self.create(ask(0), on: &node).failure != .exists)
        #expect(Self.create(ask(10), on: &node).failure == .exists)
        #expect(Self.create(ask(8), on: &node).failure == .exists)
    }

    @Test("where one of its shards is nobody's just now, a pool is not made")
    func unserved() {
        let key = PoolKey.of(.rain, "a")
        var node = Self.node(without: [Self.placement.shard(of: key, slice: 3)])
        let regions = Self.regions(["north": 1, "south": 1])
        let ask = Ask.rain("a", fen: 1_000, count: 10, slices: 8, regions: regions)
        #expect(Self.create(ask, on: &node).failure == .tryAgain)
    }

    @Test("as long as a shard is nobody's, how the regions share the cluster is not frozen")
    func halfStarted() {
        let nobodys = Self.placement.home(of: PoolKey.of(.rain, "a")) ^ 1
        var node = Self.node(without: [nobodys])
        let large = Ask.rain("a", fen: 100_000, count: 100_000, slices: 2)
        #expect(Self.create(large, on: &node).failure == .tryAgain)
        // Names of the creator's own have no shards to wait for, and one counter has no regions.
        var other = Self.node(without: [nobodys])
        let own = Self.regions(["members": 1, "guests": 3])
        let ask = Ask.rain("a", fen: 1_000, count: 100, slices: 8, regions: own)
        #expect(Self.create(ask, on: &other).made?.regions == own)
        #expect(Self.create(.rain("a", fen: 100, count: 100, slices: 1), on: &node).made != nil)
    }

    @Test("a region with few shards does not make a pool grow without end")
    func fewShards() throws {
        var node = Self.node()
        let regions = Self.regions(["west": 1])
        let large = Ask.rain("a", fen: 100_000, count: 1_000, slices: 60, regions: regions)
        let made = try #require(Self.create(large, on: &node).made)
        #expect(made.slices == 64)
        #expect(SliceMap(made, pool: PoolKey.of(.rain, "a")).parts[0].count == 16)
        #expect(Self.create(large, on: &node).failure != .exists)
    }

    @Test("a region that is none of the cluster's is refused beside one that is")
    func unknown() {
        var node = Self.node()
        let ask = Ask.rain(
            "a", fen: 1_000, count: 10, slices: 4,
            regions: Self.regions(["north": 1, "suoth": 1]))
        #expect(Self.create(ask, on: &node).failure == .badArgument)
    }

    @Test("slices lie in their regions, which have treasuries")
    func branches() throws {
        var node = Self.node()
        let ask = Ask.rain("a", fen: 100_000, count: 100_000, slices: 0)
        let made = try #require(Self.create(ask, on: &node).made)
        #expect(made.hasBranches && !made.sliceRegions.isEmpty)
        #expect(Self.create(ask, on: &node).failure != .exists)
    }

    @Test(
        "scattered slices give every unit to whoever comes, before and after a restart",
        arguments: [1, 3])
    func scattered(cores: Int) throws {
        var rain = Ask.rain(
            "a", fen: 100_000, count: 100, slices: 7,
            regions: Self.regions(["north": 6, "south": 3]))
        guard case .definition(var definition, let actor) = rain.payload else { return }
        // The second serves nobody.
        definition.sliceRegions = [1, 2, 0, 1, 0, 2, 1]
        rain.payload = .definition(definition, actor: actor)
        let node = TestNode(cores: cores, shards: 16)
        #expect(node.send(rain).isOK)
        let some = (1...60).map { Ask.grab("a", $0, region: "south") }
        #expect(node.send(some).count { $0.result == .granted } == 60)
        let others = (61...130).map { Ask.grab("a", $0, region: "south") }
        for restarted in [
            try TestNode(replaying: node.journal, cores: cores, shards: 16, nowMs: node.nowMs),
            try node.restartedFromSnapshots(cores: cores), node,
        ] {
            let answers = restarted.send(others)
            #expect(answers.count { $0.result == .granted } == 40)
            #expect(answers.count { $0.result == .soldOut } == 30)
            #expect(restarted.send(.grab("a", 9_999, region: "north")).result == .soldOut)
            #expect(restarted.send(.on(.poolClose, "a")).isOK)
            let info = Books(restarted.send(.info("a")))
            #expect(info.balances && info.held == 0)
        }
    }

    @Test("a SKU's slices keep their regions in snapshots")
    func stock() throws {
        var sku = Ask.stock(
            "s", units: 9, limit: 9, slices: 3, regions: Self.regions(["north": 1, "south": 1]))
        guard case .definition(var definition, let actor) = sku.payload else { return }
        definition.sliceRegions = [1, 0, 1]
        sku.payload = .definition(definition, actor: actor)
        let node = TestNode(cores: 1, shards: 16)
        #expect(node.send(sku).isOK)
        let order = node.send(.reserve("s", 5, 2, "a", region: "north"))
        #expect(order.result == .reserved)
        let restarted = try node.restartedFromSnapshots(cores: 1)
        let again = restarted.send(.reserve("s", 5, 2, "a", region: "north"))
        #expect(again.result == .repeat && again.order == order.order)
        #expect(restarted.send(sku).isOK)
    }
}
