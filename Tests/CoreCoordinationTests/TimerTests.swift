import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes
import Testing
import Timers

@testable import CoreTestSupport

@Suite("Timers")
struct TimerTests {
    private let start = DomainCore.startMs

    /// The data of the events so far.
    private func events(_ core: DomainCore) -> [String] {
        core.records.compactMap {
            Projection.timers.project($0, core.journal[0].header)?.event?.data
        }
    }

    private func event(_ afterMs: Int64, _ data: String = "null") -> String {
        "{\"scheduled\":\(start + afterMs),\"data\":\(data)}"
    }

    @Test("a timer fires once, even if its command comes again afterwards")
    func once() throws {
        let core = DomainCore()
        let set = "timer.set t at \(start + 1_000) data [1,~2]"
        #expect(try core.ask(set).parts == [.integer(start + 1_000)])
        core.pass(ms: 999)
        #expect(events(core).isEmpty)
        core.pass(ms: 100)
        #expect(try core.ask(set).parts == [.integer(start + 1_000)])
        #expect(events(core) == [event(1_000, "[1,2]")])
        #expect(try core.ask("timer.cancel t") == .integer(0))
        core.pass(ms: 3_700_000, strideMs: 100_000)
        #expect(core.node.domainCounters[1].items == 0)
    }

    @Test(
        "firings of an outage become one event, or none",
        arguments: [("once", [2_000, 4_000, 14_000] as [Int64]), ("skip", [2_000, 14_000])],
        [false, true])
    func missed(rule: (word: String, firings: [Int64]), fromSnapshots: Bool) throws {
        let core = DomainCore()
        _ = try core.ask("timer.set t cron */2~*~*~*~*~? missed \(rule.word)")
        core.pass(ms: 3_000)
        try core.restart(fromSnapshots: fromSnapshots, downMs: 10_500)
        core.pass(ms: 1_000)
        #expect(events(core) == rule.firings.map { event($0) })
    }

    @Test("a snapshot holds the timers as they were when it began")
    func snapshot() throws {
        let core = DomainCore()
        for number in 0..<600 { _ = try core.ask("timer.set t\(number) at +1h") }
        var snapshot = core.node.beginSnapshot(of: 0)
        _ = core.node.continueSnapshot(&snapshot, bytes: 100)
        for number in 0..<600 { _ = try core.ask("timer.cancel t\(number)") }
        while !core.node.continueSnapshot(&snapshot, bytes: 100) {}
        let loaded = DomainCore()
        try loaded.node.loadSnapshot(0, snapshot.content.bytes)
        #expect(loaded.node.domainCounters[1].items == 600)
    }

    @Test("pages list every timer once, although the table is rebuilt between them")
    func pages() throws {
        let core = DomainCore()
        for number in 0..<50 { _ = try core.ask("timer.set t\(number) at +1h") }
        var (names, position): ([Value], UInt32?) = ([], 0)
        while let from = position {
            let page = try core.ask("timer.list", page: .init(position: from, count: 7)).parts
            names += page[1].parts
            position = if case .integer(let next) = page[0] { UInt32(next) } else { nil }
            try core.restart(fromSnapshots: true)
        }
        #expect(names.count == 50 && Set(names).count == 50)
    }

    @Test(
        "a bad definition is rejected and leaves nothing",
        arguments: [
            "", "at +1m cron *~*~*~*~*", "at 1800000000", "at 0", "at +1m zone UTC", "cron x",
            "cron 0~0~30~2~*", "cron *~*~*~*~* zone Mars/Olympus", "at +1m data {",
        ])
    func rejected(options: String) throws {
        let core = DomainCore()
        #expect(try core.ask("timer.set t \(options)") == .text("badArgument"))
        #expect(core.journal.isEmpty)
    }
}
