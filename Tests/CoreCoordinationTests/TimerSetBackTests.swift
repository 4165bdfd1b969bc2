import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes
import Testing

@testable import CoreTestSupport
@testable import Timers

private let minuteMs: Int64 = 60_000

@Suite("Timers after a wrong clock")
struct TimerSetBackTests {
    private let core = DomainCore()

    /// The minutes after the start for which timers have fired, in the order of the firings.
    private var firings: [Int64] {
        core.records.filter { $0.domain == Projection.timers.domain }.compactMap {
            record -> Int64? in
            guard let output = Projection.timers.project(record, core.journal[0].header),
                output.event != nil, let lastMs = output.rows[0].cells?[4].number
            else { return nil }
            return (lastMs - DomainCore.startMs) / minuteMs
        }
    }

    private func pass(minutes: Int64) { core.pass(ms: minutes * minuteMs, strideMs: 4_000) }

    @Test("a cron timer neither stalls nor repeats a firing", arguments: Interruption.allCases)
    func cron(interruption: Interruption) throws {
        _ = try core.ask("timer.set t cron */5~*~*~*~*")
        core.jump(byMs: 21 * minuteMs)
        pass(minutes: 5)
        try core.undergo(interruption)
        #expect(firings == [5, 25])
        core.correct(byMs: 25 * minuteMs)
        core.pass(ms: 100)
        try core.undergo(interruption)
        pass(minutes: 35)
        #expect(firings == [5, 25, 10, 15, 20, 30, 35])
        #expect(try core.agreesWithReplica())
    }

    @Test("a timer that an earlier release has left in the future fires again")
    func spoiled() throws {
        _ = try core.ask("timer.set t cron */5~*~*~*~*")
        core.jump(byMs: 480 * minuteMs + 30_000)
        core.pass(ms: 100)
        try core.restart(changingTimers: { $0.runs = FiredRuns() })
        try core.restart(fromSnapshots: true)
        core.correct(byMs: 480 * minuteMs)
        pass(minutes: 15)
        #expect(firings == [5, 10, 15])
    }

    @Test("a set-back soon after an upgrade repeats no firing of the earlier release")
    func upgraded() throws {
        _ = try core.ask("timer.set t cron *~*~*~*~*")
        pass(minutes: 3)
        core.pass(ms: 10_000)
        try core.restart(changingTimers: { $0.runs = FiredRuns() })
        core.correct(byMs: 3 * minuteMs)
        pass(minutes: 4)
        #expect(firings == [1, 2, 3, 4])
    }

    @Test("a time that AT gave stays, and new timers fire on time")
    func fixedTimes() throws {
        core.jump(byMs: 60 * minuteMs)
        _ = try core.ask("timer.set far at \(DomainCore.startMs + 70 * minuteMs)")
        core.correct(byMs: 60 * minuteMs)
        _ = try core.ask("timer.set near at +2m")
        pass(minutes: 1)
        #expect(firings.isEmpty)
        pass(minutes: 2)
        #expect(firings == [2])
        #expect(
            try core.ask("timer.info far").parts[0] == .integer(DomainCore.startMs + 70 * minuteMs))
    }

    @Test("a jump that left no entry does not make a new cron timer skip")
    func withoutEntries() throws {
        _ = try core.ask("timer.set far at +1000m")
        core.jump(byMs: 480 * minuteMs)
        core.correct(byMs: 480 * minuteMs)
        _ = try core.ask("timer.set t cron *~*~*~*~*")
        core.pass(ms: 3 * minuteMs + 100, strideMs: 1_000)
        #expect(core.setBackCount == 0 && firings == [1, 2, 3])
    }

    @Test("a finished timer outlasts a jump, and leaves an hour after the correction")
    func finished() throws {
        let set = "timer.set t at \(DomainCore.startMs)"
        _ = try core.ask(set)
        core.jump(byMs: DomainCore.yearMs)
        _ = try core.ask("timer.set other at now")
        pass(minutes: 1)
        _ = try core.ask(set)
        #expect(firings.count == 2)
        core.correct(byMs: DomainCore.yearMs)
        core.pass(ms: 62 * minuteMs, strideMs: minuteMs)
        #expect(core.node.domainCounters[1].items == 0)
    }
}
