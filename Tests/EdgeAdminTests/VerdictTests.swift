import EdgeReconciler
import EdgeTypes
import Testing
import TopologyFiles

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
        let verdict = Verdict(cluster: world.cluster, nodes: world.nodes, rejecting: ["n2"])
        #expect(verdict.problems.map(\.kind) == ["token_rejected"])
    }

    @Test(
        "a certificate is a problem from 30 days before its end, once for all nodes",
        arguments: ["cluster", "authority", "clients", "database", "login"],
        [(31, []), (29, ["certificate_ending"]), (-1, ["certificate_invalid"])]
            as [(days: Int64, kinds: [String])])
    func certificates(use: String, row: (days: Int64, kinds: [String])) {
        var world = World()
        let nowMs: Int64 = 1_800_000_000_000
        for number in world.nodes.indices {
            world.nodes[number].clock.timeMs = nowMs
            world.nodes[number].certificates = [
                .init(use: use, name: "a.pem", endsMs: nowMs + row.days * 86_400_000)
            ]
        }
        #expect(world.kinds == row.kinds)
        #expect(world.problems.allSatisfy { $0.reason == use && $0.subjects.count == 3 })
    }

    @Test("a database that rejects all nodes is one problem for each effect, whatever their number")
    func rejectingDatabase() {
        func problems(_ error: StoreError) -> [Verdict.Problem] {
            var world = World()
            let text = error.description
            for number in world.nodes.indices {
                world.nodes[number].storeError = text
                world.nodes[number].storeBlocked = NodeStatus.Blockage(error: text)
                world.nodes[number].breakers = [
                    .init(target: "store", state: "open", failures: 9, error: text)
                ]
                world.nodes[number].failover = .init(state: "suspended", lastError: text)
            }
            return world.problems
        }
        let untrusted = problems(.untrusted("it has expired"))
        #expect(untrusted.map(\.kind) == ["certificate_invalid"])
        #expect(untrusted.allSatisfy { $0.subjects.count == 3 && !$0.remedy.contains("account") })
        #expect(problems(.denied("no")).map(\.kind) == ["store_blocked", "failover_suspended"])
    }

    @Test("a node without a place and one on another host are problems while they run")
    func topology() {
        var world = World()
        world.cluster.nodes[1].unplaced = true
        world.cluster.nodes[2].appliedHost = "10.0.0.3"
        #expect(world.kinds == ["host_differs", "node_unplaced"])
        world.cluster.nodes[1].state = "dead"
        #expect(world.kinds == ["node_down", "host_differs"])
    }

    @Test("a node lacks a place unless the file explains that, and `--advertise` changes no host")
    func drift() throws {
        let text = """
            version: 1
            cluster: c
            shards: 8
            replicas: 1
            regions:
              - name: r
                nodes:
                  - {name: holder, zone: a, host: 10.0.0.1}
                  - {name: drained, zone: a, host: 10.0.0.2, weight: 0}
                  - {name: light, zone: a, host: 10.0.0.3, weight: 0.01}
                  - {name: returned, zone: a, host: 10.0.0.4}
            """
        let nodes = ["holder", "drained", "light", "returned", "new"].map {
            ClusterNode(
                name: $0, region: "r", zone: "a", host: "10.0.0.1", http: 1, resp: 2, bus: 3,
                admin: 4)
        }
        let drift = TopologyDrift(
            try TopologyFile.read(text, file: "f"), members: Array(repeating: [0], count: 8),
            nodes: nodes)
        #expect(nodes.indices.filter(drift.isUnplaced) == [3, 4])
        #expect(
            [0, 1, 4].map { drift.otherHost(of: $0, overridden: nil) } == [nil, "10.0.0.2", nil])
        #expect(drift.otherHost(of: 1, overridden: "10.0.0.2") == nil)
    }
}
