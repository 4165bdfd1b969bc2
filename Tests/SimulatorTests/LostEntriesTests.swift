import EdgeMachine
import EdgeTypes
import Pools
import Rooms
import Testing

@testable import Simulator

@Suite("A loss excuses only the lost entries")
struct LostEntriesTests {
    /// While the store is down, another node fails, and then node 0, which restarts on an empty disk.
    /// Entries are lost only if node 0 has served alone in between, which depends on the seed.
    ///
    /// - Parameter domain: if given, the run has viewers and bans, and loses records of this domain.
    private func run(hasWallets: Bool, defect: LossDefect?, losing domain: DomainID? = nil) throws
        -> World
    {
        var scenario = Scenario()
        scenario.nodes = 3
        scenario.isCluster = true
        scenario.replicas = 2
        scenario.mostCores = 1
        scenario.shards = 8
        scenario.users = hasWallets ? 2 : 20
        scenario.poolsPerNode = 1
        scenario.crowdEndNs = 16_000_000_000
        scenario.faultsEndNs = 8_000_000_000
        scenario.domains = hasWallets ? ["wallets", "locks", "timers"] : nil
        if domain != nil {
            (scenario.users, scenario.domains) = (2, ["access"])
            scenario.rooms = RoomWorkload(rooms: 4, viewers: 8)
        }
        let faults = [
            Fault(
                kind: .storeDown, startNs: 3_000_000_000, endNs: 8_000_000_000, node: 0,
                magnitude: 1, id: 2),
            Fault(
                kind: .wrongDiskOfLastMember, startNs: 3_000_000_000, endNs: 3_500_000_000, node: 0,
                magnitude: 0, id: 1),
        ]
        var lossy: World?
        for seed: UInt64 in 2...12 where lossy == nil {
            let world = World(scenario, seed: seed, plan: FaultPlan(faults))
            world.lossDefect = defect
            world.run()
            let hasLost = domain.map { world.lost.has(.records($0)) }
            if hasLost ?? world.probes.contains(.entriesLost) { lossy = world }
        }
        return try #require(lossy)
    }

    @Test("a run that has lost entries is judged to its end", arguments: [false, true])
    func judgesToTheEnd(hasWallets: Bool) throws {
        let world = try run(hasWallets: hasWallets, defect: nil)
        #expect(world.failure == nil)
        #expect(world.probes.contains(.allSettled))
        #expect(world.hasLostMoney == hasWallets)
    }

    @Test(
        "a bug that begins after the loss is found",
        arguments: [
            (LossDefect.reservedTwice, "same answer"), (.paidTwice, "same answer"),
            (.heldTwice, "wallets"),
        ])
    func findsBug(defect: LossDefect, oracle: String) throws {
        let world = try run(hasWallets: defect == .heldTwice, defect: defect)
        #expect(world.failure?.oracle == oracle)
    }

    @Test(
        "rooms and bans are judged after a loss of their records",
        arguments: [
            (Domain.rooms.id, LossDefect.publishedTwice, "room-request"),
            (Domain.access.id, .bannedAnother, "access"),
        ])
    func roomsAndBans(domain: DomainID, defect: LossDefect, oracle: String) throws {
        let world = try run(hasWallets: false, defect: nil, losing: domain)
        #expect(world.failure == nil)
        #expect(world.rooms?.isFinished == true)
        #expect(
            try run(hasWallets: false, defect: defect, losing: domain).failure?.oracle == oracle)
    }

    @Test("a last member whose journal was cut off reuses no order id")
    func cutJournal() {
        var scenario = Scenario()
        scenario.nodes = 3
        scenario.isCluster = true
        scenario.replicas = 2
        scenario.mostCores = 2
        scenario.shards = 8
        scenario.poolsPerNode = 1
        scenario.crowdEndNs = 14_000_000_000
        scenario.faultsEndNs = 10_000_000_000
        scenario.mostFaultsPerKind = 1
        scenario.faults = [.journalCut, .storeSlow, .diskStall]
        let world = World(scenario, seed: 237)
        world.run()
        #expect(world.failure == nil)
        #expect(world.probes.contains(.journalCut))
    }

    @Test(
        "a lost payment may be missing or made again, but never takes effect twice",
        arguments: [(0, true), (1, true), (2, false)])
    func lostPayment(effects: Int, isAllowed: Bool) {
        func store(payments: Int) -> StoredWallets {
            let payment = StoreModel.Payment(
                order: OrderID(rawValue: 1), payment: Text64("p"), bought: true)
            return StoredWallets(payments: Array(repeating: payment, count: payments))
        }
        let request = WalletRequest("p", first: ["paid"]) { $0.payments.count }
        for _ in 0..<2 {
            request.delivered()
            request.replied(.value(.array([.text("paid")])))
            if effects == 0 { break }
        }
        var lost = LossLedger()
        func problem() -> String? {
            request.problem(
                in: store(payments: effects), retentionMs: .max, hasSetBack: false, lost: lost)
        }
        #expect(problem() != nil)
        lost.wallets = [(store(payments: 1), store(payments: 0))]
        #expect((problem() == nil) == isAllowed)
    }
}
