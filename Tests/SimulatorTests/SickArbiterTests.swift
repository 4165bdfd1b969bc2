import EdgeCluster
import EdgeReplica
import EdgeTypes
import Testing

@testable import Simulator

@Suite("A sick arbiter")
struct SickArbiterTests {
    private static let second: UInt64 = 1_000_000_000

    private func scenario(nodes: Int, replicas: Int) -> Scenario {
        var scenario = Scenario()
        (scenario.nodes, scenario.isCluster, scenario.replicas) = (nodes, true, replicas)
        (scenario.mostCores, scenario.shards) = (2, 8)
        (scenario.users, scenario.poolsPerNode) = (10, 1)
        scenario.faults = FaultKind.sickArbiters
        (scenario.crowdEndNs, scenario.faultsEndNs) = (18 * Self.second, 18 * Self.second)
        return scenario
    }

    private func fault(_ kind: FaultKind, _ seconds: Range<Double>) -> Fault {
        Fault(
            kind: kind, startNs: UInt64(seconds.lowerBound * 1e9),
            endNs: UInt64(seconds.upperBound * 1e9), node: 1,
            magnitude: kind == .arbiterSlow ? 700 : 1, id: kind.number << 16)
    }

    /// Node 1 pauses from 9 s to 11 s.
    private func run(
        _ kind: FaultKind, from start: Double = 8.9, replicas: Int = 2,
        _ defect: ClusterDefect? = nil
    ) -> World {
        let plan = FaultPlan([fault(kind, start..<17), fault(.pause, 9..<11)])
        let world = World(scenario(nodes: 3, replicas: replicas), seed: 1, plan: plan)
        world.clusterDefect = defect
        world.run()
        return world
    }

    @Test(
        "every shard serves again after a pause", arguments: FaultKind.sickArbiters, [2, 3])
    func pause(kind: FaultKind, replicas: Int) {
        #expect(run(kind, replicas: replicas).failure == nil)
    }

    @Test(
        "a fault that begins between the test write and the proposal loses nothing",
        arguments: [FaultKind.arbiterLocked, .arbiterFull, .arbiterHangs])
    func late(kind: FaultKind) { #expect(run(kind, from: 9.6).failure == nil) }

    @Test(
        "the oracle catches a wrong test write and a wrong withdrawal",
        arguments: [
            (
                FaultKind.arbiterRejectsChanges, ClusterDefect.nothingWithdrawn,
                SickArbiterOracle.name
            ),
            (.arbiterFull, .probeOnlyReads, SickArbiterOracle.name),
            (.arbiterHangs, .unknownTakenForFailed, SickArbiterOracle.safetyName),
            (.arbiterHangs, .withdrawalNotAwaited, SickArbiterOracle.safetyName),
        ] as [(FaultKind, ClusterDefect, String)])
    func defects(kind: FaultKind, defect: ClusterDefect, oracle: String) {
        // The hang begins just after the test write.
        let world = run(kind, from: kind == .arbiterHangs ? 9.8 : 4, defect)
        #expect(world.failure?.oracle == oracle)
    }

    @Test("of five nodes, the three keep all that they can, and the two leave the balancer")
    func split() {
        var scenario = scenario(nodes: 5, replicas: 2)
        scenario.shards = 16
        let world = World(scenario, seed: 1, plan: FaultPlan([fault(.busSplit, 7..<17)]))
        var expected: [Bool] = []
        world.schedule(
            7 * Self.second - 1,
            .sweep {
                expected = world.arbiter.rows.map { row in
                    row?.members.allSatisfy { [1, 2].contains($0.node) } == true
                }
            })
        world.schedule(
            16 * Self.second,
            .sweep {
                let led = world.arbiter.rows.map { [1, 2].contains($0?.primary.node) }
                #expect(led == expected && expected.contains(true))
                let symptoms = world.nodes.map { $0.replicas?.node.symptoms }
                #expect(symptoms == [[], [.outnumbered], [.outnumbered], [], []])
            })
        world.run()
        #expect(world.failure == nil)
    }

    // MARK: The protocol alone

    private func model(_ seed: UInt64, replicas: Int, _ mutant: ReplicationMutant = .none)
        -> ReplicationWorld
    {
        var scenario = ReplicationScenario()
        (scenario.replicas, scenario.mutant, scenario.hasSickArbiter) = (replicas, mutant, true)
        let world = ReplicationWorld(scenario, seed: seed)
        world.run()
        return world
    }

    @Test("withdrawals lose no write, and allow no stale read", arguments: [2, 3])
    func withdrawals(replicas: Int) {
        let worlds = (1...10).map { model($0, replicas: replicas) }
        #expect(worlds.allSatisfy { $0.failure == nil })
        #expect(worlds.count { $0.withdrawals > 0 } > 5)
    }

    /// Mutant, replicas, the first seed that catches it.
    static let modelMutants: [(ReplicationMutant, Int, UInt64)] = [
        (.unknownWithdrawn, 2, 15), (.runningAttemptsIgnored, 2, 1),
        (.resumesWithoutHandshake, 2, 1),
    ]

    @Test("each wrong withdrawal is caught, and only with the bug", arguments: modelMutants)
    func caught(mutant: ReplicationMutant, replicas: Int, seed: UInt64) {
        #expect(model(seed, replicas: replicas, mutant).failure != nil)
        #expect(model(seed, replicas: replicas).failure == nil)
    }
}
