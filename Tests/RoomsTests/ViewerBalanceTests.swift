import EdgeTypes
import RoomTypes
import Rooms
import Testing

@Suite("Balancing viewers")
struct ViewerBalanceTests {
    private func node(
        _ viewers: Int, shards: Int = 10, held: Int = 0, unrouted: Int = 1, region: String = ""
    ) -> ViewerBalance.Census {
        var node = ViewerBalance.Census()
        (node.viewers, node.movable, node.held) = (viewers, viewers - held, held)
        (node.shards, node.unrouted, node.region) = (shards, unrouted, region)
        return node
    }

    @Test("a node's share follows its shards within its region")
    func shares() {
        let nodes = [
            "a": node(90), "b": node(0, shards: 20), "c": node(30, shards: 0),
            "d": node(7, region: "far"),
        ]
        #expect(ViewerBalance.shares(nodes) == ["a": 40, "b": 80, "c": 0, "d": 7])
    }

    @Test(
        "a round uses its limit exactly, and moves no held viewer", arguments: [0, 1, 7, 95, 500])
    func limit(limit: Int) {
        let nodes = ["a": node(88, held: 25), "b": node(32), "c": node(0)]
        let quotas = ViewerBalance.quotas(nodes, for: .own, limit: limit)
        #expect(quotas.values.reduce(0, +) == min(limit, 95))
        for (name, node) in nodes { #expect(quotas[name, default: 0] <= node.movable) }
    }

    @Test("the viewers who return show what the balancers do")
    func routing() {
        func found(_ full: (Int, Int), _ empty: (Int, Int)) -> ViewerBalance.Routing {
            var (a, b) = (node(290, unrouted: 145), node(10, unrouted: 5))
            (a.arrived, a.strayed) = full
            (b.arrived, b.strayed) = empty
            return ViewerBalance.routing(["a": a, "b": b])
        }
        #expect(found((2, 2), (10, 0)) == .hinted)
        #expect(found((10, 10), (10, 0)) == .blind)
        #expect(found((20, 20), (0, 0)) == .stale)
        #expect(found((3, 3), (0, 0)) == .hinted)
    }

    @Test(
        "an old map is not taken for a blind balancer, although the counts are even",
        arguments: [
            (66, 5, ViewerBalance.Routing.blind), (66, 7, .stale), (20, 5, .stale),
            (20, 1, .hinted),
        ])
    func evenCounts(misrouted: Int, strayed: Int, expected: ViewerBalance.Routing) {
        var each = node(100, unrouted: 0)
        (each.misrouted, each.arrived, each.strayed) = (misrouted, 7, strayed)
        #expect(ViewerBalance.routing(["a": each, "b": each, "c": each]) == expected)
    }

    @Test("only a clear excess is evened out, and only if viewers can land elsewhere")
    func even() {
        let nodes = ["a": node(76), "b": node(44), "c": node(0)]
        #expect(ViewerBalance.quotas(nodes, for: .even, limit: 500) == ["a": 36])
        #expect(ViewerBalance.excess(nodes) == 40)
        let routed = nodes.mapValues { node($0.viewers, unrouted: 0) }
        #expect(ViewerBalance.quotas(routed, for: .even, limit: 500).isEmpty)
    }

    @Test(
        "a rush begins before the opening, and only a merchant's rain keeps it up",
        arguments: [PoolName(.rain, "gala"), PoolName(.rain, "rp-1"), PoolName(.stock, "shoes")])
    func rush(pool: PoolName) {
        var settings = RoomSettings()
        settings.pingIntervalMs = 1_000_000
        let cluster = TestCluster(nodes: 2, settings)
        cluster.join(1)
        (cluster.poolState, cluster.poolOpensAtMs) = (.early, 70_000)
        #expect(cluster.call(.attach(TestCluster.room, pool)) == .ok)
        let steps: [(state: PoolAnnouncement.State, ms: Int64, isRushing: Bool)] = [
            (.early, 2_000, false), (.early, 8_000, true), (.open, 2_000, true),
            (.open, 120_000, pool.id == "gala"), (.soldout, 2_000, false), (.open, 2_000, true),
            (.closed, 2_000, false),
        ]
        for step in steps {
            cluster.poolState = step.state
            cluster.pass(ms: step.ms)
            #expect(cluster.isRushing(1) == step.isRushing, "\(step)")
        }
    }
}
