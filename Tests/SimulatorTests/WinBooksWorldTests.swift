import Simulator
import Strictness
import Testing

@Suite("A team's own books of wins in simulated worlds")
struct WinBooksWorldTests {
    private func failure(
        _ defect: PoolDefect?, level: StrictLevel = .newest, extras: [Extra] = [.winBooks]
    ) -> Failure? {
        var scenario = Scenario()
        (scenario.isCluster, scenario.hasRedis) = (true, true)
        (scenario.nodes, scenario.shards, scenario.users, scenario.poolsPerNode) = (2, 8, 4, 1)
        (scenario.crowdEndNs, scenario.faultsEndNs) = (4_000_000_000, 4_000_000_000)
        (scenario.faults, scenario.mostFaultsPerKind) = ([.crash], 1)
        (scenario.extras, scenario.strict) = (extras, level)
        let world = World(scenario, seed: 1)
        world.poolDefect = defect
        world.run()
        return world.failure
    }

    @Test("the oracle holds", arguments: [StrictLevel.off, .newest])
    func holds(level: StrictLevel) { #expect(failure(nil, level: level) == nil) }

    @Test("missing totals are also found in a run without the team")
    func findsMissingTotals() { #expect(failure(.totalsForgotten, extras: [])?.oracle == "totals") }

    @Test(
        "the oracle finds each bug",
        arguments: [PoolDefect.totalsForgotten, .anyCreationRetries, .usedPoolReused])
    func finds(defect: PoolDefect) { #expect(failure(defect)?.oracle == "win-books") }
}
