import Testing

@testable import EdgeAdmin

@Suite("The verdict")
struct VerdictTests {
    /// Three nodes. Shard s has its members on nodes s and s + 1.
    private struct World {
        var cluster = ClusterReply(cluster: "c", node: "n0", shards: 3, replicas: 2)
        var nodes: [NodeStatus] = []

        init() {
            for number in 0..<3 {
                cluster.nodes.append(.init(name: "n\(number)", state: "alive", linked: true))
                var status = NodeStatus(name: "n\(number)", ready: true)
                status.firstHand = .init(shards: [number, (number + 2) % 3])
                nodes.append(status)
            }
        }

        var problems: [Verdict.Problem] { Verdict(cluster: cluster, nodes: nodes).problems }
        var kinds: [String] { problems.map(\.kind) }
    }

    private func stop(_ reason: String, _ shards: [Int], _ node: String) -> ClusterReply.Stopped {
        .init(reason: reason, nodes: [node], shards: shards)
    }

    @Test("a shard's own members outweigh the node that was asked, in both directions")
    func firstHand() {
        var world = World()
        (world.cluster.stopped, world.cluster.short) = ([stop("failing_over", [1], "n2")], 1)
        #expect(world.problems.isEmpty)
        (world.cluster.stopped, world.cluster.short) = ([], 0)
        world.nodes[1].firstHand?.unserved = [stop("opening", [1], "n1")]
        world.nodes[2].firstHand?.short = 1
        #expect(world.kinds == ["shards_unserved", "shards_short"])
    }

    @Test("each shard has one reason, and the order of the replies does not matter")
    func oneReason() {
        var world = World()
        world.nodes[0].firstHand?.unserved = [stop("failing_over", [0, 2], "n0")]
        world.nodes[2].stopped = [stop("awaits_arbiter", [2], "n2")]
        let problems = world.problems
        #expect(problems.map(\.reason) == ["failing_over", "awaits_arbiter"])
        #expect(problems.map(\.details) == [["shards 0"], ["shards 2"]])
        world.nodes.reverse()
        #expect(world.problems == problems)
    }

    @Test("shards whose copies are all down come before their nodes, and lead to `recover`")
    func lostCopies() {
        var world = World()
        world.nodes.removeLast(2)
        for number in 1...2 { world.cluster.nodes[number].state = "dead" }
        world.cluster.stopped = [.init(reason: "copies_down", nodes: ["n1", "n2"], shards: [1])]
        #expect(world.kinds == ["shards_unserved", "node_down"])
        #expect(world.problems.map(\.severity) == ["critical", "warning"])
        #expect(world.problems[0].remedy.contains("downpour recover"))
    }

    @Test("users who are left out are added up over the nodes, also without quarantined units")
    func leftOut() {
        var world = World()
        world.nodes[0].leftOut = [.init(name: "a", count: 100), .init(name: "b", count: 125_000)]
        world.nodes[2].leftOut = [.init(name: "b", count: 187_500)]
        #expect(world.problems.map(\.summary) == ["about 31 % of the users are left out of b"])
        #expect(world.problems[0].details == ["also of a (1 %)"])
    }

    @Test("a region with too few nodes is named, and its shards are counted once")
    func smallRegion() {
        var world = World()
        world.cluster.shardsLackingNodes = [.init(name: "west", count: 1)]
        world.nodes[1].firstHand?.short = 1
        #expect(world.problems.map(\.subjects) == [["west"]])
    }

    @Test("a running node that does not reply is a problem")
    func silentNode() {
        var world = World()
        world.nodes.removeLast()
        #expect(world.kinds == ["node_unasked"])
    }
}
