import EdgeTypes
import Simulator
import Testing

@testable import CapacitySimulator

/// Each test overloads a cluster whose costs are round numbers, so that arithmetic gives the rate.
@Suite("Capacity model")
struct CapacityModelTests {
    private static func calibration(_ change: (inout NodeCosts) -> Void = { _ in }) -> Calibration {
        var calibration = Calibration.constant(stepNs: 100, syncNs: 100_000)
        var costs = NodeCosts()
        (costs.readNs, costs.writeNs, costs.respNs, costs.httpNs) = (2_000, 6_000, 1_000, 2_000)
        change(&costs)
        calibration.node = costs
        return calibration
    }

    /// All users send within a millisecond.
    private static func crowd(
        nodes: Int = 1, _ entrance: Entrance = Entrance(), users: UInt64 = 20_000,
        overNs: UInt64 = 1_000_000
    ) -> CapacityScenario {
        var scenario = CapacityTests.scenario(users: users, nodes: nodes, slices: 64)
        scenario.pools[0].packets *= 2
        scenario.pools[0].arrivals = .notified(
            .uniform(fromNs: 0, toNs: overNs), reaction: .constant(ns: 0))
        scenario.links.client = .constant(ns: 0)
        scenario.links.node = .constant(ns: 10_000)
        scenario.entrance = entrance
        return scenario
    }

    private static func run(
        _ scenario: CapacityScenario, _ calibration: Calibration = calibration()
    ) -> CapacityResult {
        let result = scenario.run(seed: 1, calibration: calibration)
        #expect(result.contradictions.isEmpty)
        return result
    }

    private static func expect(
        _ result: CapacityResult, nsPerRequest: Double, within part: Double = 0.08,
        sourceLocation: SourceLocation = #_sourceLocation
    ) {
        let ratio = 1e9 / result.repliesPerSecond / nsPerRequest
        #expect((ratio - 1).magnitude < part, "ratio \(ratio)", sourceLocation: sourceLocation)
    }

    private static let http = Entrance(via: .http, connections: .perNode(256))

    @Test("pipelined requests share reads and writes, and HTTP requests do not")
    func entrances() {
        Self.expect(Self.run(Self.crowd()), nsPerRequest: 1_100)
        Self.expect(Self.run(Self.crowd(Self.http)), nsPerRequest: 10_000)
    }

    @Test("a proxy with one connection waits a round trip between requests")
    func proxy() {
        let result = Self.run(Self.crowd(Entrance(via: .http, connections: .perNode(1))))
        Self.expect(result, nsPerRequest: 30_000)
    }

    @Test("tokens, TLS and new connections add their costs")
    func extras() {
        let calibration = Self.calibration {
            ($0.tokenNs, $0.tlsNs, $0.connectNs, $0.handshakeNs) = (3_000, 1_000, 20_000, 100_000)
        }
        var entrance = Entrance(
            via: .http, connections: .perNode(256), hasTokens: true, hasTLS: true)
        Self.expect(Self.run(Self.crowd(entrance), calibration), nsPerRequest: 15_000)
        entrance.connections = .each
        Self.expect(Self.run(Self.crowd(entrance), calibration), nsPerRequest: 135_000)
    }

    @Test("cores add throughput, unless they share a CPU")
    func cores() {
        var scenario = Self.crowd(Self.http)
        scenario.cores = 4
        let result = Self.run(scenario)
        Self.expect(result, nsPerRequest: 2_500, within: 0.2)
        #expect(result.nodes.count == 1)
        scenario.cpus = 1
        Self.expect(Self.run(scenario), nsPerRequest: 10_000)
    }

    @Test("the store's thread and the machine's stalls take their share of the CPU")
    func background() {
        let store = Self.calibration { ($0.storeRowNs, $0.storeShare) = (50_000, 0.2) }
        Self.expect(Self.run(Self.crowd(Self.http), store), nsPerRequest: 12_500)
        let stalls = Self.calibration {
            ($0.stallsPerSecond, $0.stalls) = (20, [.init(part: 1, ns: 30_000_000)])
        }
        let calm = Self.crowd(overNs: 2_000_000_000)
        #expect(Self.run(calm).percentileNs(99) < 1_000_000)
        #expect((20_000_000...70_000_000).contains(Self.run(calm, stalls).percentileNs(99)))
    }

    @Test("viewers' events take CPU from the crowd")
    func rooms() {
        var scenario = Self.crowd(Self.http, users: 5_000, overNs: 1_000_000_000)
        let calibration = Self.calibration { $0.viewerNs = 5_000 }
        let alone = Self.run(scenario, calibration).nodes[0].utilisation
        scenario.rooms = [.init(name: "room", viewers: 10_000, eventsPerSecond: 10)]
        let added = Self.run(scenario, calibration).nodes[0].utilisation - alone
        #expect((0.45...0.6).contains(added), "\(added)")
    }

    @Test("a replicated reply waits for a backup, a journaled one also for the disk")
    func replicas() {
        var scenario = Self.crowd(nodes: 3, users: 2_000, overNs: 2_000_000_000)
        scenario.replicas = 3
        scenario.links.node = .constant(ns: 1_000_000)
        scenario.sync = .distributed(.constant(ns: 5_000_000))
        // A third of the users enter at their owner, so the fastest tenth made no other hop.
        let times = [Durability.memory, .replicated, .journal].map { durability in
            scenario.pools[0].durability = durability
            return Self.run(scenario).percentileNs(10)
        }
        #expect(times[0] < 100_000)
        #expect((2_000_000..<2_200_000).contains(times[1]))
        #expect((5_000_000..<10_000_000).contains(times[2]))
    }

    @Test("with replicas a lost node delays its users and costs none of them a packet")
    func failover() {
        var scenario = Self.crowd(nodes: 4, Self.http, users: 8_000, overNs: 4_000_000_000)
        (scenario.replicas, scenario.cores) = (2, 2)
        scenario.pools[0].durability = .journal
        scenario.losses = [CapacityScenario.Loss(nodes: 1, atNs: 500_000_000)]
        let result = Self.run(scenario)
        #expect(result.unserved == 0 && result.quarantined == 0 && result.retries > 0)
        #expect(result.percentileNs(99) > 1_000_000_000)
        #expect(
            result.digest
                == scenario.run(seed: 1, calibration: Self.calibration(), queue: .heap).digest)
    }

    @Test("a sale sells its units once, and its payments reach the store")
    func sale() {
        var scenario = Self.crowd(nodes: 3, users: 6_000, overNs: 500_000_000)
        (scenario.pools[0].kind, scenario.pools[0].durability) = (.stock, .journal)
        (scenario.pools[0].packets, scenario.pools[0].amountFen) = (2_000, 990)
        scenario.pools[0].payments.share = 0.5
        let result = Self.run(scenario)
        #expect(result.pools[0].granted == 2_000 && result.unserved == 0)
        #expect((2_900...3_100).contains(result.store.rows))
    }
}
