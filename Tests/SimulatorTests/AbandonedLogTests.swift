import Simulator
import Testing

/// A learner is not admitted while the store is down, and its disk is faster than the members'.
@Suite("Entries that only a learner's disk has when all members crash")
struct AbandonedLogTests {
    private typealias Step = (kind: FaultKind, node: Int, seconds: ClosedRange<UInt64>)
    private static let defects: [ClusterDefect?] = [nil, .longestLogContinues]

    private func check(_ steps: [Step], _ defect: ClusterDefect?, seed: UInt64 = 1) -> World {
        let faults = steps.enumerated().map { id, step in
            Fault(
                kind: step.kind, startNs: step.seconds.lowerBound * 1_000_000_000,
                endNs: step.seconds.upperBound * 1_000_000_000, node: step.node,
                magnitude: step.kind == .diskStall ? 3_000 : 1, id: UInt64(id))
        }
        var scenario = Scenario()
        (scenario.isCluster, scenario.hasGossip) = (true, true)
        (scenario.nodes, scenario.founders, scenario.replicas) = (4, 3, 2)
        (scenario.shards, scenario.mostCores) = (8, 1)
        (scenario.users, scenario.poolsPerNode) = (80, 2)
        scenario.faultsEndNs = faults.map(\.endNs).max() ?? 0
        scenario.crowdEndNs = scenario.faultsEndNs
        // The journals keep all their entries.
        scenario.maintenanceNs = 3_600_000_000_000
        let world = World(scenario, seed: seed, plan: FaultPlan(faults))
        world.clusterDefect = defect
        world.run()
        #expect(
            world.failure?.oracle == defect.map { _ in "chosen history" },
            "\(world.failure?.detail ?? "")")
        return world
    }

    @Test("the audit does not read them from a node that was being filled", arguments: defects)
    func newNode(defect: ClusterDefect?) {
        let stalls: [Step] = (0..<3).map { (.diskStall, $0, 5...7) }
        let world = check(
            [(.storeDown, 0, 1...10), (.nodeAdded, 0, 2...2), (.blackout, 0, 7...8)] + stalls,
            defect)
        #expect(world.probes.isSuperset(of: [.nodeAdded, .reopened]))
    }

    @Test("a restored store is not fed them after a second crash", arguments: defects)
    func secondCrash(defect: ClusterDefect?) {
        let stalls: [Step] = (0..<2).map { (.diskStall, $0, 7...9) }
        let steps: [Step] = [
            (.storeRestored, 0, 1...22), (.storeDown, 0, 1...13), (.blackout, 0, 2...3),
            (.powerLoss, 0, 9...10), (.powerLoss, 1, 9...10),
        ]
        let world = check(steps + stalls, defect, seed: 2)
        #expect(world.probes.isSuperset(of: [.reopened, .storeRestored]))
    }
}
