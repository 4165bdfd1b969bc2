import EdgeCluster
import EdgeStores
import EdgeTypes
import Logging
import Testing

@testable import EdgeServer

@Suite("What a node knows of its cluster")
struct ClusterViewTests {
    @Test("a shard is unserved while any of its members is silent, and one other shard is enough")
    func unserved() {
        let nodes = (0..<3).map { number in
            ClusterNode(
                name: "n\(number)", region: "r", zone: "z", host: "127.0.0.1", http: 1, resp: 2,
                bus: 3, admin: 4)
        }
        let plan = ClusterPlan(
            name: "c", nodes: nodes,
            replicas: ReplicaPlan(replicas: 2, candidates: [[0, 1], [1, 2], [2, 0]]), own: 0)
        let view = ClusterView(plan, newest: ProtocolVersion.newest, Logger(label: "test"))
        func isLinked(_ node: Int) -> Bool { node != 2 }
        #expect(!view.servesAnyShard(isLinked: isLinked))
        // Node 2 has died, and the arbiter has changed nothing.
        view.hold([[0, 1], [1], []], memberCounts: [2, 2, 2])
        #expect(view.unservedShards(isLinked: isLinked).count == 2)
        #expect(view.servesAnyShard(isLinked: isLinked))
        view.hold([[0], [], []], memberCounts: [2, 2, 2])
        #expect(!view.servesAnyShard(isLinked: isLinked))
        view.hold([[0, 1], [1], [0]], memberCounts: [2, 1, 1])
        #expect(view.unservedShards(isLinked: isLinked).isEmpty)
    }

    @Test("a node that the cluster is to do without counts until no configuration names it")
    func retired() {
        let (previous, newest) = (ProtocolVersion.oldestPeer, ProtocolVersion.newest)
        let nodes = (0..<3).map { number in
            ClusterNode(
                name: "n\(number)", region: "r", zone: "z", host: "127.0.0.1", http: 1, resp: 2,
                bus: 3, admin: 4)
        }
        let plan = ClusterPlan(
            name: "c", nodes: nodes,
            replicas: ReplicaPlan(replicas: 2, candidates: [[0, 1], [1, 0]]), own: 0)
        let view = ClusterView(plan, newest: newest, Logger(label: "test"))
        #expect(view.spoken == previous)
        view.hear(1, ProtocolRange(oldest: previous, newest: newest))
        #expect(view.protocolFloor == ProtocolVersion.oldest, "not all nodes have run")
        view.hear(2, ProtocolRange(oldest: previous, newest: previous))
        func retire(_ nodes: [UInt16], isMember: [Bool]) {
            view.withVersions { $0.retire(nodes, isMember: isMember) }
        }
        #expect(view.spoken == previous)
        // Asked to go, and it still has a copy, heard or not.
        retire([2], isMember: [true, true, true])
        #expect(view.withVersions { $0.dueFloor } == previous)
        #expect(view.spoken == previous)
        retire([2], isMember: [true, true, false])
        #expect(view.withVersions { $0.dueFloor } == newest)
        // Nobody serves a shard whose holder is not there.
        view.hold([[0, 1], [1, 0]], memberCounts: [2, 2])
        #expect(view.owner(of: 0)?.name == "n0")
        #expect(view.owner(of: 1) == nil)
        // One that is not to go counts, whether it holds something or not.
        retire([], isMember: [true, true, false])
        #expect(view.withVersions { $0.dueFloor } == previous)
        #expect(view.spoken == previous)
    }
}
