import Simulator
import Testing

@Suite("Rooms in simulated worlds")
struct RoomWorldTests {
    private static func scenario() -> Scenario {
        var scenario = Scenario()
        scenario.isCluster = true
        scenario.nodes = 3
        scenario.replicas = 2
        scenario.shards = 8
        scenario.users = 2
        scenario.poolsPerNode = 1
        scenario.crowdEndNs = 8_000_000_000
        scenario.faultsEndNs = 10_000_000_000
        scenario.faults = [.crash, .pause, .busCut, .leave]
        scenario.rooms = RoomWorkload(rooms: 2, viewers: 16)
        return scenario
    }

    /// Node 0 is down for 10 s, and nothing else goes wrong.
    private static func crash(_ defect: RoomDefect?, seed: UInt64 = 1) throws -> World {
        var scenario = scenario()
        scenario.replicas = 1
        scenario.faults = [.crash]
        scenario.faultsEndNs = 16_000_000_000
        scenario.rooms = RoomWorkload(rooms: 4, viewers: 24)
        var plan = try #require(
            (1...20).lazy.map { RunBundle(scenario, seed: $0).plan }.first { !$0.faults.isEmpty })
        plan.faults = [plan.faults[0]]
        plan.faults[0].node = 0
        plan.faults[0].startNs = 3_000_000_000
        plan.faults[0].endNs = 13_000_000_000
        let world = World(scenario, seed: seed, plan: plan)
        world.roomDefect = defect
        world.run()
        return world
    }

    @Test("viewers lose their position, recover and chat, and every oracle holds")
    func healthy() throws {
        #expect(try Self.crash(nil).failure == nil)
        // Not every seed makes a viewer lose its position.
        let world = try Self.crash(nil, seed: 2)
        #expect(world.failure == nil)
        let report = try #require(world.roomReport)
        #expect(report.isFinished && report.events > 0 && report.chat > 0)
        #expect(report.recoveries > 0 && report.lostPositions > 0 && report.repeats > 0)
        #expect(report.messages > 0 && report.liveNotices > 0 && report.storeReads > 0)
        #expect(report.stories == 32 && report.histories > 0)
    }

    @Test("each defect fails its oracle", arguments: RoomDefect.allCases)
    func defects(defect: RoomDefect) throws {
        let oracle =
            switch defect {
            case .delaysChat: "room-order"
            case .altersEvents: "room-position"
            case .ignoresRequestIDs: "room-request"
            case .skipsWrites: "room-gap"
            case .claimsRecovery: "room-recovery"
            case .forgetsEvents: "room-epoch"
            case .repeatsNotices: "inbox-once"
            case .dropsNotices: "inbox-lost"
            case .mutesViewer: "room-last-event"
            case .undercountsMembers: "room-members"
            case .undercountsUsers: "room-users"
            case .ignoresRemoteUsers: "user-info"
            case .keepsDeadNodes: "room-dead-node"
            case .ignoresBans: "room-effect"
            case .dropsLikes: "room-likes"
            case .reusesReads: "room-stale-read"
            }
        let found = try Self.crash(defect).failure?.oracle
        #expect(found == oracle)
    }

    @Test("the same seed gives the same run")
    func deterministic() {
        #expect(DoubleCheck.run(RunBundle(Self.scenario(), seed: 1)) == nil)
    }

    @Test("rooms follow their shards to other nodes under faults", arguments: 1...2)
    func moves(seed: UInt64) {
        var scenario = Self.scenario()
        let nodes = (0..<3).map {
            ScenarioTopology.Node(name: "n\($0)", region: "r", zone: "z\($0)")
        }
        var topology = ScenarioTopology(nodes: nodes, members: Array(repeating: [0, 1], count: 8))
        topology.move = ScenarioTopology.Move(
            members: Array(repeating: [2, 1], count: 8), atNs: 3_000_000_000, atOnce: 4, copies: 8,
            handOvers: 4)
        scenario.topology = topology
        let world = RunBundle(scenario, seed: seed).run()
        #expect(world.failure == nil)
        #expect(world.moveReport?.done == 8)
        #expect(world.roomReport?.isFinished == true)
    }

    @Test("a large room counts all viewers, and a flush costs one message per other node")
    func capacity() {
        var scenario = RoomCapacityScenario(name: "small", nodes: 5, viewers: 3_000)
        scenario.cores = 2
        scenario.joinNs = 1_000_000_000
        scenario.showNs = 2_000_000_000
        let result = scenario.run()
        #expect(result.isClean && result.holds(scenario), "\(result.text(scenario))")
        #expect(result.members == 3_000 && result.eventDeliveries == 4 * 3_000)
        #expect(result.flushes > 0 && result.busBatches == 4 * result.flushes)
        // The last of a loop's 300 viewers waits for the writes to the others.
        #expect(result.latencyMaxNs >= 300 * scenario.writeNs)
    }
}
