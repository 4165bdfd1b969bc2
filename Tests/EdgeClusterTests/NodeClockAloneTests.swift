import EdgeCluster
import EdgeTypes
import Testing

private let (minute, hour, year) = (ClockMachine.minute, ClockMachine.hour, ClockMachine.year)
/// The error of a clock that has been reset to 1970.
private let reset = 10_000 - ClockMachine.firstMs

@Suite("A node's time, without witnesses")
struct NodeClockAloneTests {
    /// A node whose right time an operator has accepted.
    private func trusted() -> ClockMachine {
        var node = ClockMachine()
        _ = node.accept()
        node.run(10_000)
        return node
    }

    @Test("a single node leads at once, and deletes only after real time has passed")
    func start() {
        let node = ClockMachine()
        #expect(node.clock.mayLead)
        #expect(node.problem == nil)
        #expect(node.clock.verdict.unconfirmedSinceNs == node.monotonicNs)
    }

    @Test("a small step is followed at once", arguments: [-1_500, 1_500, 30_000, minute])
    func smallStep(_ stepMs: Int64) {
        var node = trusted()
        let startNs = node.clock.verdict.unconfirmedSinceNs
        node.step(to: stepMs)
        #expect(node.errorMs == stepMs)
        #expect(node.problem == nil)
        #expect((node.clock.verdict.unconfirmedSinceNs != startNs) == (stepMs > 2_000))
    }

    @Test("a large step forwards waits for 10 minutes", arguments: [minute + 1, 8 * hour, year])
    func largeStep(_ stepMs: Int64) {
        var node = trusted()
        node.step(to: stepMs)
        #expect(node.problem == .pendingStep)
        #expect(node.clock.status.pendingStep?.stepMs == stepMs)
        #expect(node.clock.status.pendingStep?.followsInMs == 10 * minute - 500)
        node.run(10 * minute - 1_000)
        #expect(node.errorMs == 0)
        node.run(500)
        #expect(node.errorMs == stepMs)
        #expect(node.clock.verdict.unconfirmedSinceNs == node.monotonicNs)
        node.step(to: 0)
        #expect(node.errorMs == 0)
        #expect(node.shardErrorMs == 0)
    }

    @Test("a step that is corrected while it waits leaves no trace")
    func correctedInTime() {
        var node = trusted()
        let startNs = node.clock.verdict.unconfirmedSinceNs
        node.step(to: year)
        node.run(minute)
        node.step(to: 0)
        let events = node.clock.takeEvents()
        #expect(events == [.becameWrong(.pendingStep, offsetMs: year), .becameRight])
        #expect(node.clock.verdict.unconfirmedSinceNs == startNs)
    }

    @Test("a second step starts the wait again")
    func secondStep() {
        var node = trusted()
        node.step(to: hour)
        node.run(9 * minute)
        node.step(to: year)
        node.run(9 * minute)
        #expect(node.errorMs == 0)
    }

    @Test("accept follows a step in either direction", arguments: [year, -year])
    func accept(_ stepMs: Int64) {
        var node = trusted()
        node.step(to: stepMs)
        let result = node.accept()
        node.run(500)
        #expect(result == .accepted(stepMs: stepMs))
        #expect(node.shardErrorMs == stepMs)
        #expect(node.problem == nil)
    }

    @Test("request ids outlast a step that an operator has accepted")
    func acceptKeepsTheWait() {
        var node = trusted()
        node.step(to: year)
        _ = node.accept()
        for (ranMs, mayForget) in [(14 * minute, false), (2 * minute, true)] {
            node.run(ranMs)
            let (verdict, nowNs) = (node.clock.verdict, node.monotonicNs)
            #expect(verdict.mayForget(retentionMs: 24 * hour, monotonicNs: nowNs) == mayForget)
        }
    }

    @Test("a step into a false past is never followed", arguments: [-5_000, -8 * hour, reset])
    func falsePast(_ stepMs: Int64) {
        var node = trusted()
        node.step(to: stepMs)
        node.run(20 * minute)
        #expect(node.errorMs == 0)
        #expect(node.problem == .logAhead)
        #expect(node.clock.status.logAheadMs == -stepMs)
        #expect(node.clock.status.pendingStep?.followsInMs == nil)
    }

    @Test("a step back that was followed is undone at once")
    func backAndForth() {
        var node = ClockMachine()
        node.step(to: -hour)
        #expect(node.errorMs == -hour)
        node.step(to: 0)
        #expect(node.errorMs == 0)
    }

    @Test(
        "a node that started ahead is right once its clock is, however often it was killed",
        arguments: [8 * hour, year], [0, 1, 5])
    func startedAhead(_ wrongMs: Int64, _ kills: Int) {
        for (isNew, isCorrectedWhileDown) in [
            (true, true), (true, false), (false, true), (false, false),
        ] {
            var node = isNew ? ClockMachine(wall: wrongMs) : trusted()
            if !isNew { node.restart(wall: wrongMs) }
            node.run(6 * minute, everyMs: 10_000)
            for kill in 0..<kills {
                node.restart(wall: wrongMs, downMs: kill % 2 == 0 ? 1_000 : hour)
                node.run(2_000)
            }
            #expect(node.shardErrorMs == wrongMs)
            if isCorrectedWhileDown { node.restart(wall: 0) }
            node.step(to: 0)
            #expect(node.errorMs == 0)
            #expect(node.shardErrorMs == 0)
            #expect(node.problem == nil)
        }
    }

    @Test("a node that starts in 1970 goes on from its last time", arguments: [true, false])
    func startedIn1970(_ hasMemory: Bool) {
        var node = ClockMachine()
        node.run(10_000)
        if !hasMemory { node.saved = nil }
        node.restart(wall: reset, downMs: 48 * hour)
        node.run(5_000)
        #expect(node.errorMs == -48 * hour)
        #expect(node.clock.source == .log)
        #expect(node.clock.status.needsAccept)
        node.step(to: 0)
        #expect(node.errorMs == 0)
        #expect(node.problem == nil)
    }

    @Test("a new node leaves 1970 at once, and does not return")
    func newIn1970() {
        var node = ClockMachine(wall: reset)
        node.step(to: 0)
        #expect(node.errorMs == 0)
        node.step(to: reset)
        #expect(node.errorMs == 0)
    }

    @Test("a time that has run for a day is trusted at the next start", arguments: [23, 25])
    func settles(_ hours: Int64) {
        var node = ClockMachine()
        node.run(hours * hour, everyMs: 5 * minute)
        node.restart(wall: -8 * hour)
        #expect(node.errorMs == (hours < 24 ? -8 * hour : -5_000))
    }

    @Test("a time that has run for a day does not follow a step back", arguments: [23, 25])
    func settlesWhileRunning(_ hours: Int64) {
        var node = ClockMachine()
        node.run(hours * hour, everyMs: 5 * minute)
        node.step(to: -8 * hour)
        #expect(node.errorMs == (hours < 24 ? -8 * hour : 0))
        #expect(node.problem == (hours < 24 ? nil : .logAhead))
    }

    @Test("an error that comes back long after its correction waits like any other step")
    func errorReturns() {
        var node = ClockMachine(wall: 8 * hour)
        node.run(1_000)
        node.step(to: 0)
        node.run(11 * minute)
        node.step(to: 8 * hour)
        #expect(node.errorMs == 0)
        #expect(node.problem == .pendingStep)
    }

    @Test("a log that an earlier release left ahead waits for accept, also across restarts")
    func spoiledLog() {
        var node = ClockMachine(logMs: ClockMachine.firstMs + 8 * hour)
        for _ in 0..<2 {
            node.run(1_000)
            #expect(node.errorMs == 0)
            #expect(node.shardErrorMs > 7 * hour)
            #expect(node.problem == .logAhead)
            node.restart(wall: 0)
        }
        _ = node.accept()
        node.run(500)
        #expect(node.shardErrorMs == 0)
        node.restart(wall: 0)
        #expect(node.problem == nil)
    }

    @Test("absurd clocks and memories do not trap", arguments: [Int64.min, -1, 0, .max])
    func absurd(_ value: Int64) {
        let memory = ClockMemory(lastMs: value, earliestMs: value, floorMs: value, steadyMs: value)
        var clock = NodeClock(
            raw: Instant(wallMs: value, monotonicNs: 0), newestLogMs: value, memory: memory,
            expectedWitnesses: 0)
        clock.observe(Instant(wallMs: ~value, monotonicNs: 1))
        clock.accept(Instant(wallMs: value, monotonicNs: 2))
        #expect((0...NodeClock.latestMs).contains(clock.status.timeMs))
    }
}
