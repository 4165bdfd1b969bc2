import Simulator
import Testing

@Suite("Consumer groups in simulated worlds")
struct EventGroupsWorldTests {
    private func world(_ defect: EventDefect?, restores: Bool, seed: UInt64) -> World {
        var scenario = Scenario()
        (scenario.isCluster, scenario.replicas) = (true, restores ? 1 : 2)
        (scenario.nodes, scenario.shards) = (restores ? 2 : 3, 4)
        (scenario.users, scenario.poolsPerNode) = (8, 1)
        (scenario.crowdEndNs, scenario.faultsEndNs) = (6_000_000_000, 9_000_000_000)
        scenario.faults = restores ? [.storeRestored, .storeDown] : [.crash, .storeDown, .leave]
        (scenario.mostFaultsPerKind, scenario.extras) = (2, [.eventGroups])
        let world = World(scenario, seed: seed)
        world.eventDefect = defect
        world.run()
        return world
    }

    @Test("the oracle holds, and events come before their rows", arguments: [false, true])
    func holds(restores: Bool) {
        let world = world(nil, restores: restores, seed: 1)
        #expect(world.failure == nil)
        #expect(world.earlyDeliveries > 0)
    }

    @Test("the oracle finds each bug", arguments: EventDefect.allCases)
    func finds(defect: EventDefect) {
        let failures = (1...20).lazy.compactMap {
            world(defect, restores: defect == .savesUnchecked, seed: $0).failure
        }
        // An event that is skipped only in memory shows at the end, when the world does not settle.
        let failure = failures.first
        #expect(
            failure?.oracle == "event-groups"
                || failure?.detail.hasSuffix("is never acknowledged") == true)
    }
}
