import Simulator
import Testing

@Suite("Deadlines in a simulated cluster whose arbiter and one node are down")
struct DeadlineWorldTests {
    private func run(defect: DeadlineDefect?) -> World {
        var scenario = Scenario()
        scenario.isCluster = true
        scenario.nodes = 3
        scenario.replicas = 2
        scenario.shards = 8
        scenario.users = 60
        scenario.poolsPerNode = 1
        scenario.crowdEndNs = 4_000_000_000
        scenario.faultsStartNs = 1_500_000_000
        scenario.faultsEndNs = 10_000_000_000
        scenario.faults = [.duplication]
        scenario.requestTimeoutMs = 5_000
        scenario.outageNs = 6_500_000_000
        let world = World(scenario, seed: 1)
        world.deadlineDefect = defect
        world.run()
        return world
    }

    @Test("requests run out of time, and every oracle holds")
    func holds() {
        let world = run(defect: nil)
        #expect(world.failure == nil)
        #expect(world.requestTimeouts > 0)
    }

    @Test("the oracle finds a request that has no deadline", arguments: DeadlineDefect.allCases)
    func finds(defect: DeadlineDefect) {
        #expect(run(defect: defect).failure?.oracle == "deadline")
    }
}
