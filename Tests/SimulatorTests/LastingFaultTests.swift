import Testing

@testable import Simulator

@Suite("A lasting fault of one node")
struct LastingFaultTests {
    private func run(_ kind: FaultKind, _ defect: ClusterDefect? = nil) -> World {
        var scenario = Scenario()
        scenario.nodes = 4
        scenario.isCluster = true
        scenario.replicas = 2
        scenario.mostCores = 1
        scenario.shards = 8
        scenario.users = 10
        scenario.poolsPerNode = 1
        // A full disk shows only when a segment of the journal ends. The last segment must then
        // outlast the oracle's limit, since a node that has used it up loses its shards anyway.
        let lastingNs: UInt64 = kind == .diskFull ? 24_000_000_000 : 12_000_000_000
        if kind == .diskFull { (scenario.segmentBytes, scenario.domains) = (64 << 10, ["wallets"]) }
        scenario.faultsStartNs = 4_000_000_000
        scenario.crowdEndNs = scenario.faultsStartNs + lastingNs
        scenario.faultsEndNs = scenario.crowdEndNs
        scenario.lastingFaultNs = lastingNs
        let faults = FaultPlan.lasting(scenario, RandomSource(seed: 1), kind: kind)
        let world = World(scenario, seed: 1, plan: FaultPlan(faults))
        world.clusterDefect = defect
        world.run()
        return world
    }

    @Test("every shard serves while the fault lasts", arguments: FaultPlan.lastingKinds)
    func serving(kind: FaultKind) { #expect(run(kind).failure == nil) }

    @Test(
        "the oracle objects if an unfit node keeps shards",
        arguments: [
            (FaultKind.diskFull, ClusterDefect.fullNodeKeepsShards),
            (.memoryFull, .fullNodeKeepsShards),
            (.busCut, .minorityDoesNotWait),
        ])
    func defects(kind: FaultKind, defect: ClusterDefect) {
        #expect(run(kind, defect).failure?.oracle == FitnessOracle.name)
    }
}
