import Testing

@testable import Simulator

@Suite("Links that fail by half")
struct HalfFailureTests {
    private func run(_ kind: FaultKind, withholdsVerdicts: Bool) -> World {
        var scenario = Scenario()
        scenario.nodes = 3
        scenario.isCluster = true
        scenario.replicas = 2
        scenario.mostCores = 1
        scenario.shards = 8
        scenario.users = 10
        scenario.poolsPerNode = 1
        scenario.crowdEndNs = 17_000_000_000
        scenario.faultsEndNs = 17_000_000_000
        scenario.halfFailureNs = 12_000_000_000
        let fault = Fault(
            kind: kind, startNs: 5_000_000_000, endNs: 17_000_000_000, node: 0, magnitude: 1, id: 1)
        let world = World(scenario, seed: 1, plan: FaultPlan([fault]))
        world.linkChecks?.withholdsVerdicts = withholdsVerdicts
        world.run()
        return world
    }

    @Test(
        "the shards serve while the fault lasts",
        arguments: [FaultKind.busSmallOnly, .busOneWay])
    func serving(kind: FaultKind) {
        #expect(run(kind, withholdsVerdicts: false).failure == nil)
    }

    /// A link that drops everything also stops heartbeats, which agents notice without a verdict.
    @Test("the oracle objects if agents ignore a link that passes only small messages")
    func ignored() {
        #expect(run(.busSmallOnly, withholdsVerdicts: true).failure?.oracle == "progress")
    }
}
