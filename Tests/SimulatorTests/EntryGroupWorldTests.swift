import Testing

@testable import Simulator

@Suite("Groups of entries in the simulator")
struct EntryGroupWorldTests {
    /// A crowd meets a slow backup, so that entries gather. Then a fault strikes its primary.
    private func run(_ kind: FaultKind, replicas: Int = 2, _ defect: ClusterDefect? = nil) -> World
    {
        var scenario = Scenario()
        (scenario.nodes, scenario.isCluster, scenario.replicas) = (3, true, replicas)
        (scenario.mostCores, scenario.shards) = (1, 8)
        (scenario.users, scenario.poolsPerNode) = (400, 2)
        (scenario.crowdEndNs, scenario.faultsEndNs) = (4_000_000_000, 4_000_000_000)
        let faults = [
            Fault(
                kind: .slowCPU, startNs: 1_250_000_000, endNs: 3_000_000_000, node: 1,
                magnitude: 100, id: 0),
            Fault(
                kind: kind, startNs: 1_700_000_000, endNs: 3_500_000_000, node: 0, magnitude: 1,
                id: 1),
        ]
        let world = World(scenario, seed: 1, plan: FaultPlan(faults))
        world.clusterDefect = defect
        world.run()
        return world
    }

    @Test(
        "no acknowledged entry is lost with the groups that were gathering",
        arguments: [(FaultKind.powerLoss, 2), (.blackout, 2), (.busCut, 3)] as [(FaultKind, Int)])
    func faults(kind: FaultKind, replicas: Int) {
        let world = run(kind, replicas: replicas)
        #expect(world.failure == nil)
        #expect(world.probes.contains(.entriesGathered))
    }

    @Test("the oracle objects if gathered entries count as acknowledged")
    func defect() {
        let failure = run(.powerLoss, .gatheredEntriesAcknowledged).failure
        #expect(failure?.oracle == AcknowledgementOracle.name)
    }
}
