import Simulator
import Testing

@Suite("A team's own books of wins in simulated worlds")
struct WinBooksWorldTests {
    private func failure(
        _ defect: PoolDefect?, mutant: Mutant = .none, seed: UInt64 = 1,
        extras: [Extra] = [.winBooks]
    ) -> Failure? {
        var scenario = Scenario()
        (scenario.isCluster, scenario.hasRedis) = (true, true)
        (scenario.nodes, scenario.shards, scenario.users, scenario.poolsPerNode) = (2, 8, 4, 1)
        (scenario.crowdEndNs, scenario.faultsEndNs) = (4_000_000_000, 4_000_000_000)
        (scenario.faults, scenario.mostFaultsPerKind) = ([.crash], 1)
        scenario.extras = extras
        let world = RunBundle(scenario, seed: seed, mutant: mutant).world()
        world.poolDefect = defect
        world.run()
        return world.failure
    }

    @Test("the oracle holds")
    func holds() { #expect(failure(nil) == nil) }

    @Test(
        "a region that is lost while the store lags returns no packet that was won",
        arguments: 1...3 as ClosedRange<UInt64>)
    func lostRegion(seed: UInt64) {
        var scenario = Scenario()
        (scenario.nodes, scenario.isCluster, scenario.replicas, scenario.regions) = (4, true, 2, 2)
        (scenario.mostCores, scenario.shards, scenario.users, scenario.poolsPerNode) = (1, 8, 60, 1)
        (scenario.crowdEndNs, scenario.faultsEndNs) = (8_000_000_000, 8_000_000_000)
        (scenario.extras, scenario.hasRedis) = ([.winBooks], true)
        let faults = [(FaultKind.storeDown, 1, 7), (.regionLost, 6, 7)].enumerated().map {
            id, one in
            Fault(
                kind: one.0, startNs: UInt64(one.1) * 1_000_000_000,
                endNs: UInt64(one.2) * 1_000_000_000, node: 0, magnitude: 1, id: UInt64(id + 1))
        }
        let world = World(scenario, seed: seed, plan: FaultPlan(faults))
        world.run()
        #expect(world.failure == nil)
        #expect(world.probes.contains(.shardInherited))
    }

    @Test("missing totals are found with the team and without it")
    func findsMissingTotals() {
        // With seed 1, the missing entry is first noticed as a short log.
        #expect(failure(nil, mutant: .totalsNotJournaled, seed: 2)?.oracle == "win-books")
        #expect(failure(nil, mutant: .totalsNotJournaled, extras: [])?.oracle == "totals")
    }

    @Test(
        "the oracle finds each bug",
        arguments: [PoolDefect.anyCreationRetries, .usedPoolReused])
    func finds(defect: PoolDefect) { #expect(failure(defect)?.oracle == "win-books") }
}
