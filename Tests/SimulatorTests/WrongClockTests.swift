import EdgeTypes
import Testing

@testable import Simulator

@Suite("Wrong clocks in simulated worlds")
struct WrongClockTests {
    private static let second: UInt64 = 1_000_000_000
    private static let year = 31_536_000.0

    /// The first node's clock is a year ahead for four seconds.
    private func run(
        _ kind: FaultKind, nodes: Int, defect: ClockDefect?, seed: UInt64 = 1,
        fromSecond: UInt64 = 3
    ) -> World {
        let endNs = (fromSecond + 4) * Self.second
        var scenario = Scenario()
        scenario.isCluster = true
        scenario.nodes = nodes
        scenario.mostCores = 1
        scenario.shards = 4
        scenario.users = 1
        scenario.poolsPerNode = 1
        scenario.crowdEndNs = endNs
        scenario.faultsEndNs = endNs
        scenario.clocks = WrongClocks(isStoreWitness: nodes > 1)
        // The client retries no transfers in a scenario that allows a wrong clock to be accepted.
        scenario.faults = [kind]
        let fault = Fault(
            kind: kind, startNs: fromSecond * Self.second, endNs: endNs, node: 0,
            magnitude: Self.year, id: 1)
        let world = World(scenario, seed: seed, plan: FaultPlan([fault]))
        world.clockDefect = defect
        world.run()
        return world
    }

    @Test(
        "a second effect is allowed only after the retention",
        arguments: [
            ([0], true), ([0, 999], false), ([0, 1_000], true), ([0, 1_000, 1_100], false),
        ]
            as [([UnixMs], Bool)])
    func secondEffect(timesMs: [UnixMs], isAllowed: Bool) {
        let request = WalletRequest(forgettable: "gift", first: ["sent"]) { _ in timesMs }
        request.trueMs = { 5 }
        for _ in timesMs {
            request.delivered()
            request.replied(.value(.array([.text("sent")])))
        }
        let problem = request.problem(
            in: StoredWallets(payments: []), retentionMs: 1_000, hasSetBack: true,
            lost: LossLedger())
        #expect((problem == nil) == isAllowed)
    }

    @Test(
        "with witnesses, a clock that is a year ahead decides nothing",
        arguments: [FaultKind.wrongClock, .wrongClockAtStart])
    func outvoted(kind: FaultKind) {
        let world = run(kind, nodes: 2, defect: nil)
        #expect(world.failure == nil)
        #expect(world.trueTime?.isTimeRight(since: 0) == true)
    }

    @Test(
        "a single node that has served by a wrong clock is right again after the correction",
        arguments: [FaultKind.wrongClockAtStart, .wrongClockAccepted])
    func corrected(kind: FaultKind) {
        let world = run(kind, nodes: 1, defect: nil)
        #expect(world.failure == nil)
        #expect(world.trueTime?.isTimeRight(since: 0) == false)
    }

    @Test(
        "the oracles find a node that keeps its time badly",
        arguments: [
            (ClockDefect.followsWallClock, FaultKind.wrongClock, 1, "ahead, without an excuse"),
            (.leadsAtOnce, .wrongClockAtStart, 2, "ahead, without an excuse"),
            (.floorNeverDrops, .wrongClockAtStart, 1, "ahead, after the correction"),
            (.forgetsAtOnce, .wrongClockAtStart, 1, "a second payment"),
        ])
    func finds(defect: ClockDefect, kind: FaultKind, nodes: Int, detail: String) {
        // Some defects show only if a client retries while the clock is wrong.
        var details: [String] = []
        for seed in 1...12 as ClosedRange<UInt64> {
            let world = run(kind, nodes: nodes, defect: defect, seed: seed, fromSecond: 2 + seed)
            guard let failure = world.failure else { continue }
            if failure.detail.contains(detail) { return }
            details.append(failure.detail)
        }
        Issue.record("no seed finds it; other failures: \(details)")
    }

    @Test("a suspension stops only the monotonic clock, and a slew moves only the wall clock")
    func machineClock() {
        var clock = SimulatedClock(baseMs: 1_000_000, startsNs: 0)
        clock.setSuspended(true, at: Self.second)
        clock.setSuspended(false, at: 3 * Self.second)
        #expect(clock.read(4 * Self.second).wallMs == 1_004_000)
        #expect(clock.read(4 * Self.second).monotonicNs == 2 * Self.second)
        #expect(clock.errorMs(at: 4 * Self.second) == 0)
        clock.slew(500_000, at: 4 * Self.second)
        #expect(clock.read(6 * Self.second).wallMs == 1_007_000)
        #expect(clock.read(6 * Self.second).monotonicNs == 4 * Self.second)
        #expect(clock.errorMs(at: 6 * Self.second) == 1_000)
    }
}
