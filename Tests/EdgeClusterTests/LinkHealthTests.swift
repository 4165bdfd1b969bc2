import EdgeCluster
import EdgeTypes
import Testing

/// Nodes that exchange probes and reports in virtual time, over links that the test breaks.
@Suite("The health of links")
struct LinkHealthTests {
    private struct Cluster {
        var nodes: [LinkHealth]
        var nowNs: UInt64 = 1_000_000_000
        /// Links that deliver reports but no data, and links that deliver nothing.
        var narrow: Set<NodeLink> = []
        var cut: Set<NodeLink> = []
        var dead: Set<Int> = []
        /// Nodes whose second event loop stands still, and nodes that apply backpressure.
        var starved: Set<Int> = []
        var heldBack: Set<Int> = []
        var symptoms: [Int: [Unfitness]] = [:]
        /// Every link that some node has called broken so far.
        var everBroken: Set<NodeLink> = []

        init(_ count: Int, regions: [UInt16]? = nil) {
            let regions = regions ?? Array(repeating: 0, count: count)
            nodes = (0..<count).map {
                LinkHealth(me: $0, regions: regions, lanes: 2, nowNs: 1_000_000_000)
            }
            run(ms: 5_000)
        }

        mutating func narrowAll(_ node: Int) {
            for other in nodes.indices where other != node { narrow.insert(NodeLink(node, other)) }
        }

        mutating func run(ms: UInt64) {
            for _ in 0..<(ms * 1_000_000 / LinkHealth.tickNs) {
                nowNs += LinkHealth.tickNs
                for node in nodes.indices where !dead.contains(node) { turn(node) }
            }
        }

        private mutating func turn(_ node: Int) {
            for lane in 0..<(starved.contains(node) ? 1 : 2) {
                let heardNs = nodes.indices.map { delivers($0, node, lane) ? nowNs : 0 }
                nodes[node].observe(
                    lane: lane, heardNs: heardNs, isReading: !heldBack.contains(node), nowNs: nowNs)
            }
            let report = nodes[node].tick(nowNs: nowNs, symptoms: symptoms[node] ?? [])
            everBroken.formUnion(nodes[node].verdict.broken)
            for other in nodes.indices where !cut.contains(NodeLink(node, other)) {
                nodes[other].receive(report, from: node, nowNs: nowNs)
            }
        }

        private func delivers(_ from: Int, _ to: Int, _ lane: Int) -> Bool {
            let link = NodeLink(from, to)
            return !dead.contains(from) && !narrow.contains(link) && !cut.contains(link)
                && !(lane == 1 && starved.contains(from))
        }

        func ready(primaries: [Int]) -> [Int] {
            nodes.indices.filter { nodes[$0].isReady(primaries: primaries) }
        }
    }

    @Test("a node that passes only small messages is blamed within 3 s", arguments: 0..<3)
    func smallMessages(node: Int) {
        var cluster = Cluster(3)
        cluster.narrowAll(node)
        cluster.run(ms: 3_000)
        let others = (0..<3).filter { $0 != node }
        for health in cluster.nodes {
            #expect(health.verdict.broken == others.map { NodeLink(node, $0) })
            #expect(health.verdict.sidelined == [node])
            #expect(health.verdict.yieldsTo == (health.me == node ? others : []))
        }
        #expect(cluster.ready(primaries: [0, 1, 2]) == others)
    }

    @Test("every node names a cut link, and its better end is ready once the shards have moved")
    func oneLink() {
        var cluster = Cluster(3)
        cluster.cut = [NodeLink(0, 1)]
        cluster.run(ms: 3_000)
        for health in cluster.nodes {
            #expect(health.verdict.broken == [NodeLink(0, 1)])
            #expect(health.verdict.sidelined == [1])
        }
        #expect(cluster.ready(primaries: [0, 1, 2]) == [2])
        #expect(cluster.ready(primaries: [0, 2, 2]) == [0, 2])
    }

    @Test("one of two nodes stays ready")
    func twoNodes() {
        var cluster = Cluster(2)
        cluster.narrowAll(0)
        cluster.run(ms: 3_000)
        #expect(cluster.ready(primaries: [0, 1]) == [0])
    }

    @Test("a dead node and a clean partition break no link", arguments: [true, false])
    func noEvidence(isDead: Bool) {
        var cluster = Cluster(3)
        if isDead { cluster.dead = [0] } else { cluster.cut = [NodeLink(0, 1), NodeLink(0, 2)] }
        cluster.run(ms: 20_000)
        (cluster.dead, cluster.cut) = ([], [])
        cluster.run(ms: 5_000)
        #expect(cluster.everBroken.isEmpty)
    }

    @Test("a starved event loop is excused, and one that hangs is not")
    func starvation() {
        var cluster = Cluster(3)
        for _ in 0..<3 {
            cluster.starved = [0]
            cluster.run(ms: 4_000)
            #expect(!cluster.nodes[1].isStuck(0, heardNs: 1, nowNs: cluster.nowNs))
            cluster.starved = []
            cluster.run(ms: 2_000)
        }
        #expect(cluster.everBroken.isEmpty)
        cluster.starved = [0]
        cluster.run(ms: 9_000)
        #expect(cluster.nodes[0].verdict.yieldsTo == [1, 2])
    }

    @Test("the links of a node that applies backpressure are not judged")
    func backpressure() {
        var cluster = Cluster(3)
        cluster.heldBack = [0]
        cluster.narrowAll(0)
        cluster.run(ms: 20_000)
        #expect(cluster.everBroken.isEmpty)
    }

    @Test("a silent link is stuck only if its peer has reported steadily since")
    func stuck() {
        var cluster = Cluster(3)
        let heardNs = cluster.nowNs
        cluster.dead = [2]
        cluster.run(ms: 1_250)
        #expect(!cluster.nodes[0].isStuck(1, heardNs: heardNs, nowNs: cluster.nowNs))
        cluster.run(ms: 500)
        #expect(cluster.nodes[0].isStuck(1, heardNs: heardNs, nowNs: cluster.nowNs))
        #expect(!cluster.nodes[0].isStuck(2, heardNs: heardNs, nowNs: cluster.nowNs))
    }

    @Test(
        "all nodes sideline a full one until it has had room for a while",
        arguments: [Unfitness.diskFull, .memoryFull])
    func full(reason: Unfitness) {
        var cluster = Cluster(3)
        cluster.symptoms[1] = [reason]
        cluster.run(ms: 500)
        #expect(cluster.nodes.map(\.verdict.unfitness) == [nil, reason, nil])
        cluster.symptoms = [:]
        cluster.run(ms: 4_000)
        #expect(
            cluster.nodes.allSatisfy { $0.verdict.sidelined == [1] && $0.verdict.unfitness == nil })
        #expect(cluster.nodes.map(\.verdict.lacksRoom) == [false, true, false])
        cluster.run(ms: 2_000)
        #expect(cluster.nodes.allSatisfy { $0.verdict == LinkVerdict() })
    }

    @Test("a node that is blamed again stays sidelined for twice as long")
    func relapse() {
        var cluster = Cluster(3)
        for holdMs in [5_000, 10_000, 20_000] as [UInt64] {
            cluster.narrowAll(1)
            cluster.run(ms: 4_000)
            cluster.narrow = []
            cluster.run(ms: holdMs - 500)
            #expect(cluster.nodes[0].verdict.broken.isEmpty)
            #expect(cluster.nodes[0].verdict.sidelined == [1])
            cluster.run(ms: 1_500)
            #expect(cluster.nodes[0].verdict == LinkVerdict())
        }
    }

    @Test("links between regions are reported, and take no region out of service")
    func regions() {
        var cluster = Cluster(4, regions: [0, 0, 1, 1])
        cluster.narrow = [NodeLink(0, 2), NodeLink(0, 3), NodeLink(1, 2), NodeLink(1, 3)]
        cluster.run(ms: 5_000)
        #expect(cluster.nodes.allSatisfy { $0.verdict.broken.count == 4 })
        #expect(cluster.nodes.allSatisfy { $0.verdict.sidelined.isEmpty })
        #expect(cluster.ready(primaries: [0, 1, 2, 3]) == [0, 1, 2, 3])
    }
}
