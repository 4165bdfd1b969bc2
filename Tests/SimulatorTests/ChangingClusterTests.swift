import Simulator
import Testing

@Suite("A simulated cluster whose nodes change, and whose database goes back in time")
struct ChangingClusterTests {
    private typealias Step = (kind: FaultKind, node: Int, seconds: ClosedRange<UInt64>)

    private func run(_ steps: [Step], founders: Int? = 3, defect: ClusterDefect? = nil) -> World {
        let faults = steps.enumerated().map { id, step in
            Fault(
                kind: step.kind, startNs: step.seconds.lowerBound * 1_000_000_000,
                endNs: step.seconds.upperBound * 1_000_000_000, node: step.node, magnitude: 1,
                id: UInt64(id))
        }
        var scenario = Scenario()
        (scenario.isCluster, scenario.hasGossip) = (true, true)
        (scenario.nodes, scenario.founders, scenario.replicas) = (5, founders, 2)
        (scenario.shards, scenario.mostCores) = (8, 1)
        (scenario.users, scenario.poolsPerNode) = (30, 1)
        scenario.faultsEndNs = faults.map(\.endNs).max() ?? 0
        scenario.crowdEndNs = scenario.faultsEndNs
        scenario.patienceNs = 45_000_000_000
        let world = World(scenario, seed: 1, plan: FaultPlan(faults))
        world.clusterDefect = defect
        world.run()
        return world
    }

    @Test(
        "a node that has said goodbye gets its shards back",
        arguments: [nil, ClusterDefect.returnIgnored])
    func returns(defect: ClusterDefect?) {
        let world = run([(.leave, 1, 2...6)], defect: defect)
        #expect(world.probes.contains(.gaveAll))
        #expect(world.failure?.detail == defect.map { _ in "node 0 takes node 1 for absent" })
    }

    @Test("a backup survives a leadership transfer to a node that it does not know yet")
    func unknownPrimary() {
        let world = run([(.arbiterCut, 1, 2...12), (.nodeAdded, 0, 3...3), (.nodeAdded, 0, 3...3)])
        #expect(world.probes.contains(.nodeAdded))
        #expect(world.failure == nil)
    }

    @Test(
        "nodes that are newer than a restored dump keep their numbers",
        arguments: [nil, ClusterDefect.topologyNotReported])
    func grows(defect: ClusterDefect?) {
        let steps: [Step] = [
            (.databaseRestored, 0, 1...9), (.nodeAdded, 0, 2...2), (.nodeAdded, 0, 3...3),
            (.crash, 4, 14...15),
        ]
        let world = run(steps, defect: defect)
        #expect(world.probes.isSuperset(of: [.nodeAdded, .arbiterRestored]))
        #expect(
            world.failure?.oracle == defect.map { _ in "roster" }, "\(world.failure?.detail ?? "")")
    }

    @Test(
        "the disks of removed nodes complete a restored store",
        arguments: [nil, ClusterDefect.removedDisksSkipped])
    func shrinks(defect: ClusterDefect?) {
        let steps: [Step] = [
            (.databaseRestored, 0, 1...14), (.nodeRemoved, 4, 5...5), (.nodeRemoved, 3, 5...5),
        ]
        let world = run(steps, founders: 5, defect: defect)
        #expect(world.probes.isSuperset(of: [.nodeRemoved, .storeFed]))
        #expect(
            world.failure?.oracle == defect.map { _ in "liveness" },
            "\(world.failure?.detail ?? "")")
    }

    @Test(
        "a crash of all copies hides no gap in a restored store",
        arguments: [nil, ClusterDefect.jumpUnchecked])
    func jumps(defect: ClusterDefect?) {
        let steps: [Step] = [
            (.storeRestored, 0, 1...14), (.crash, 1, 3...4), (.crash, 2, 8...9),
            (.crash, 1, 13...15), (.crash, 2, 13...15),
        ]
        let world = run(steps, defect: defect)
        #expect(world.probes.isSuperset(of: [.reopened, .storeRestored]))
        #expect(
            world.failure?.oracle == defect.map { _ in "short logs" },
            "\(world.failure?.detail ?? "")")
    }

    @Test("the store rejects the backlog of a forgotten node")
    func fences() {
        let world = run([(.regionCutOff, 0, 2...5)], founders: nil)
        #expect(world.probes.contains(.writerFenced))
        #expect(world.failure == nil)
    }
}
