import EdgeCluster
import EdgeTypes
import Testing

private let (minute, hour, year) = (ClockMachine.minute, ClockMachine.hour, ClockMachine.year)
private let wrongClocks: [Int64] = [3_000, -3_000, 8 * hour, -8 * hour, year, -year, -57 * year]

@Suite("A node's time, with witnesses")
struct NodeClockWitnessTests {
    struct Vote: Sendable {
        var wall: Int64
        var witnesses: [Int64]
        var error: Int64
        var problem: ClockStatus.Problem?
    }

    static let votes: [Vote] = [
        Vote(wall: 0, witnesses: [0], error: 0),
        Vote(wall: 2_000, witnesses: [0, 0], error: 2_000),
        Vote(wall: 2_001, witnesses: [0, 0], error: 0, problem: .wrongClock),
        Vote(wall: 0, witnesses: [0, year], error: 0),
        Vote(wall: hour, witnesses: [100, 300], error: 300, problem: .wrongClock),
        Vote(wall: hour, witnesses: [0, 0, 0, -hour], error: 0, problem: .wrongClock),
        Vote(wall: 0, witnesses: [hour], error: 0, problem: .disagreement),
        Vote(wall: hour, witnesses: [0], error: hour, problem: .disagreement),
        Vote(wall: 0, witnesses: [hour, -hour], error: 0, problem: .disagreement),
    ]

    @Test("a new node uses the median of a majority, and otherwise its own clock", arguments: votes)
    func majority(_ vote: Vote) {
        var node = ClockMachine(wall: vote.wall, witnesses: vote.witnesses)
        node.run(2_000)
        #expect(node.errorMs == vote.error)
        #expect(node.problem == vote.problem)
        #expect(node.clock.status.offsetMs == vote.wall - vote.error)
    }

    @Test("a step away from witnesses is never followed", arguments: wrongClocks, [1, 2])
    func stepAway(_ stepMs: Int64, _ count: Int) {
        var node = ClockMachine.confirmed(leaving: Array(repeating: 0, count: count))
        node.step(to: stepMs)
        #expect(node.errorMs == 0)
        node.run(11 * minute)
        #expect(node.errorMs == 0)
        #expect(node.problem == .wrongClock)
        node.step(to: 0)
        let events = node.clock.takeEvents()
        #expect(events == [.becameWrong(.wrongClock, offsetMs: stepMs), .becameRight])
        #expect(node.clock.source == .wallClock)
    }

    @Test("a contradicted clock stays unused when the witnesses are gone", arguments: wrongClocks)
    func partition(_ stepMs: Int64) {
        var node = ClockMachine.confirmed(leaving: [0, 0])
        node.step(to: stepMs)
        node.witnesses = []
        node.run(20 * minute)
        #expect(node.errorMs == 0)
        #expect(node.clock.status.witnesses.isEmpty)
        #expect(node.problem == .wrongClock)
    }

    @Test(
        "a step towards the only witness is a correction", arguments: [8 * hour, -8 * hour, year])
    func stepTowards(_ wrongMs: Int64) {
        var node = ClockMachine(wall: wrongMs, witnesses: [0])
        node.run(3_000)
        #expect(node.clock.verdict.floorMs == .max)
        node.step(to: 0)
        #expect(node.errorMs == 0)
        #expect(node.shardErrorMs == 0)
        #expect(node.problem == nil)
    }

    @Test("a witness's old sample does not confirm a later step")
    func staleSample() {
        var node = ClockMachine.confirmed(leaving: [0, 8 * hour])
        node.witnesses = [0, 0]
        node.wallErrorMs = 8 * hour
        node.pass(10)
        node.observe()
        #expect(node.errorMs == 0)
        node.run(1_000)
        #expect(node.errorMs == 0)
    }

    @Test("a delayed reply is not a wrong clock", arguments: [0, 900, 5_000, hour], [true, false])
    func delay(_ delayMs: Int64, _ isOnWayBack: Bool) {
        var node = ClockMachine(witnesses: [0])
        node.ask(
            "slow", errorMs: 0, outMs: isOnWayBack ? 0 : delayMs, backMs: isOnWayBack ? delayMs : 0)
        #expect(node.problem == nil)
        #expect(node.clock.status.witnesses.count == (delayMs <= 1_000 ? 1 : 0))
    }

    @Test("impossible samples and too many witnesses are ignored")
    func badSamples() {
        var node = ClockMachine(witnesses: [0])
        let raw = node.raw
        let nowNs = raw.monotonicNs
        let samples = [
            ClockSample(witness: "a", wallMs: .max, sentNs: nowNs, receivedNs: nowNs),
            ClockSample(witness: "b", wallMs: .min, sentNs: nowNs, receivedNs: nowNs),
            ClockSample(witness: "c", wallMs: 1, sentNs: .max, receivedNs: nowNs),
            ClockSample(witness: "d", wallMs: 1, sentNs: .max, receivedNs: .max),
        ]
        for sample in samples { node.clock.record(sample, raw: raw) }
        #expect(node.clock.status.witnesses.isEmpty)
        for index in 0..<40 { node.ask("n\(index)", errorMs: 0) }
        #expect(node.clock.status.witnesses.count == NodeClock.witnessLimit)
    }

    @Test("a drifting machine stays near its witnesses, and says so once", arguments: [495, 505])
    func drift(_ machineMs: Int64) {
        var node = ClockMachine.confirmed(leaving: [0, 0])
        for _ in 0..<2_000 {
            node.pass(500, monotonicMs: machineMs)
            node.wallErrorMs += machineMs - 500
            node.run(1, everyMs: 1)
            #expect(abs(node.errorMs) <= 2_010)
            #expect(!node.clock.status.needsAccept)
        }
        #expect(abs(node.errorMs) < 100)
        let events = node.clock.takeEvents()
        #expect(events.count == 2)
    }

    @Test("a suspension that the monotonic clock counts is no step", arguments: [0, 2])
    func suspension(_ count: Int) {
        var node = ClockMachine.confirmed(leaving: Array(repeating: 0, count: count))
        node.pass(9 * hour)
        #expect(node.errorMs == 0)
        node.run(1_000)
        let events = node.clock.takeEvents()
        #expect(events.isEmpty)
    }

    @Test("a machine whose clocks all stood still catches up with its witnesses")
    func frozen() {
        var node = ClockMachine.confirmed(leaving: [0, 0])
        node.pass(hour, monotonicMs: 0)
        node.step(to: -hour)
        #expect(node.errorMs == 0)
        node.step(to: 0)
        #expect(node.problem == nil)
    }

    @Test("when all clocks go back, shards wait for accept")
    func allGoBack() {
        var node = ClockMachine.confirmed(leaving: [0, 0])
        node.witnesses = [-hour, -hour]
        node.step(to: -hour)
        #expect(node.errorMs == -hour)
        #expect(node.shardErrorMs > -2_000)
        #expect(node.problem == .logAhead)
        let result = node.accept()
        #expect(result == .accepted(stepMs: 0))
        node.run(500)
        #expect(node.shardErrorMs == -hour)
        #expect(node.problem == nil)
    }

    @Test("accept does not overrule a majority, but settles a tie", arguments: [1, 2])
    func accept(_ count: Int) {
        var node = ClockMachine.confirmed(leaving: Array(repeating: 0, count: count))
        node.step(to: hour)
        let result = node.accept()
        node.run(2_000)
        #expect(result == (count == 2 ? .contradicted(offsetMs: hour) : .accepted(stepMs: hour)))
        #expect(node.errorMs == (count == 2 ? 0 : hour))
    }

    @Test("a confirmed node repairs a log that an earlier release left ahead")
    func spoiledLog() {
        var node = ClockMachine(witnesses: [0, 0], logMs: ClockMachine.firstMs + year)
        #expect(node.clock.verdict == TimeVerdict(unconfirmedSinceNs: node.monotonicNs))
        node.run(500)
        #expect(node.shardErrorMs == 0)
        #expect(node.clock.verdict.unconfirmedSinceNs == nil)
        #expect(node.problem == nil)
    }

    @Test("a restart with a wrong clock takes the witnesses' time", arguments: wrongClocks, [1, 2])
    func restart(_ wrongMs: Int64, _ count: Int) {
        var node = ClockMachine.confirmed(leaving: Array(repeating: 0, count: count))
        node.restart(wall: wrongMs)
        #expect(!node.clock.mayLead)
        node.run(500)
        #expect(node.clock.mayLead)
        // One witness cannot show that a clock is wrong which continues the log as well as its own.
        #expect(node.errorMs == (count == 1 && abs(wrongMs) < minute ? wrongMs : 0))
    }

    @Test("one witness that agrees ends a starting node's wait")
    func quickStart() {
        var node = ClockMachine(witnesses: [0, 0, 0, 0])
        node.ask("wrong", errorMs: hour)
        #expect(!node.clock.mayLead)
        node.ask("right", errorMs: 0)
        #expect(node.clock.mayLead)
    }

    @Test("silent witnesses delay a start longer after a long gap", arguments: [5_000, 8 * hour])
    func silentStart(_ downMs: Int64) {
        var node = ClockMachine.confirmed(leaving: [0, 0])
        node.restart(wall: 0, downMs: downMs)
        node.witnesses = []
        node.run(downMs < minute ? 200 : 1_950, everyMs: 50)
        #expect(!node.clock.mayLead)
        node.run(50, everyMs: 50)
        #expect(node.clock.mayLead)
        #expect(node.clock.verdict.floorMs == .max)
    }

    @Test("a quiet node seldom changes its verdict or writes its memory")
    func quiet() {
        var node = ClockMachine.confirmed(leaving: [0, 0])
        var (verdicts, saves) = (0, 0)
        for _ in 0..<1_200 {
            let (verdict, saved) = (node.clock.verdict, node.saved)
            node.run(500)
            if node.clock.verdict != verdict { verdicts += 1 }
            if node.saved != saved { saves += 1 }
        }
        #expect(verdicts == 10)
        #expect(saves == 2)
    }
}
