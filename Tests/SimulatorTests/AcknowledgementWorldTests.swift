import Testing

@testable import Simulator

@Suite("Acknowledgements of several shards in the simulator")
struct AcknowledgementWorldTests {
    @Test(
        "each shard commits only what its backup has acknowledged",
        arguments: [nil, ClusterDefect.positionsMerged])
    func merged(defect: ClusterDefect?) {
        var scenario = Scenario()
        (scenario.nodes, scenario.isCluster, scenario.replicas) = (3, true, 2)
        (scenario.mostCores, scenario.shards) = (1, 16)
        (scenario.users, scenario.poolsPerNode) = (300, 2)
        (scenario.crowdEndNs, scenario.faultsEndNs) = (4_000_000_000, 4_000_000_000)
        // A slow backup takes the entries of several shards in one step.
        let slow = Fault(
            kind: .slowCPU, startNs: 1_000_000_000, endNs: 4_000_000_000, node: 1, magnitude: 100,
            id: 0)
        let world = World(scenario, seed: 1, plan: FaultPlan([slow]))
        world.clusterDefect = defect
        world.run()
        #expect(
            world.failure?.oracle == defect.map { _ in AcknowledgementOracle.name },
            "\(world.failure?.detail ?? "")")
    }
}
