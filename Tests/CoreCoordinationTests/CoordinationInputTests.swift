import EdgeCore
import EdgeMachine
import EdgeTypes
import Testing

@testable import CoreTestSupport
@testable import Timers

@Suite("Names, changed rates, retried timers and ambiguous schedules")
struct CoordinationInputTests {
    @Test(
        "a lock or a rate may have any text as its name",
        arguments: ["sms:+8613800000000", "order:张三", "a@b.cn", String(repeating: "张", count: 42)])
    func names(name: String) throws {
        let core = DomainCore(shards: 4)
        for suffix in ["1", "2"] {
            #expect(
                try core.ask("lock.acquire \(name)\(suffix) a 9000").parts[0] == .text("acquired"))
            #expect(try core.ask("rate.take \(name)\(suffix) 1 9000").parts[0] == .text("allowed"))
        }
        #expect(try core.ask("rate.take \(name)1 1 9000").parts[0] == .text("limited"))
        try core.restart(fromSnapshots: true)
        #expect(try core.ask("lock.acquire \(name)1 b 9000").parts[0] == .text("busy"))
    }

    @Test("a new rate applies at once, and what was counted stays counted")
    func changedRate() throws {
        let core = DomainCore()
        _ = try core.ask("rate.take k 1 3600000")
        #expect(
            try core.ask("rate.take k 1000 1000").parts.starts(with: [
                .text("allowed"), .integer(998),
            ]))
        #expect(
            try core.ask("rate.take k 1 2000").parts == [
                .text("limited"), .integer(0), .integer(2_000),
            ])
        core.pass(ms: 2_000)
        #expect(try core.ask("rate.take k 1 2000").parts[0] == .text("allowed"))
    }

    @Test("a retried relative timer fires once", arguments: [false, true])
    func retriedTimer(fromSnapshots: Bool) throws {
        let core = DomainCore()
        let first = try core.ask("timer.set t at +5s request a")
        for _ in 0..<4 {
            core.pass(ms: 3_000)
            try core.restart(fromSnapshots: fromSnapshots)
            #expect(try core.ask("timer.set t at +5s request a") == first)
        }
        #expect(
            try core.ask("timer.info t").parts.starts(with: [.null, first.parts[0], .integer(1)]))
        #expect(try core.ask("timer.set t at +6s request a") == .text("mismatch"))
        #expect(try core.ask("timer.set t at +5s request b") != first)
    }

    @Test(
        "a numbered weekday is rejected with both of its readings, unless the timer is stored",
        arguments: [
            ("* * 5", ["* FRI", "* THU"]), ("* * 1-5/2", ["MON-FRI/2", "SUN-THU/2"]),
            ("* * 7#2", ["SUN#2", "SAT#2"]), ("? * 5", []), ("* * FRI#2", []), ("* * 1-7", []),
            ("* * 5 *", []), ("* 5", []),
        ] as [(String, [String])])
    func cron(rest: String, readings: [String]) throws {
        let cron = "0 0 20 \(rest)".split(separator: " ").joined(separator: "\t")
        let core = DomainCore()
        let reply = try core.ask("timer.set t cron \(cron) zone UTC")
        #expect(reply.parts.count == (readings.isEmpty ? 1 : 0))
        for reading in readings { #expect("\(core.answers)".contains(reading)) }
        let stored = DomainCore()
        let due = try stored.ask("timer.set t cron 0~20~*~*~FRI zone UTC")
        var schedules = ScheduleCache()
        let schedule = try schedules.schedule(cron, zone: "UTC")
        try stored.restart(changingTimers: { $0.definition.schedule = schedule })
        #expect(try stored.ask("timer.set t cron \(cron)") == due, "a stored timer stays")
    }

    @Test(
        "an expression that names an hour or a date needs a zone",
        arguments: [
            ("0~20~*~*~*", true), ("*~*~*~*~MON", true), ("*~*~1~*~*", true), ("*~*~*~1~*", true),
            ("0~*~*~L~*~?", true), ("0~*~*~*~*~?~2099", true), ("@daily", true),
            ("*/5~*~*~*~*", false), ("0~0-23~*~*~0-7", false), ("*~*~*~*~*~?", false),
            ("@hourly", false),
        ])
    func zone(cron: String, isNeeded: Bool) throws {
        let core = DomainCore()
        #expect(try core.ask("timer.set t cron \(cron)").parts.count == (isNeeded ? 0 : 1))
        #expect("\(core.answers)".contains("ZONE Asia/Shanghai") == isNeeded)
        #expect(try core.ask("timer.set t cron \(cron) zone UTC").parts.count == 1)
    }
}
