import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes
import Testing

@testable import CoreTestSupport

private let hourMs = DomainCore.hourMs

@Suite("A shard's time is set back")
struct SetBackTests {
    private let core = DomainCore()

    /// The shard gets an entry while the clock is eight hours ahead.
    private func spoil() throws {
        core.jump(byMs: 8 * hourMs)
        _ = try core.ask("lock.acquire l a 60000")
    }

    @Test("an idle shard goes back once, also after a restart", arguments: Interruption.allCases)
    func idle(interruption: Interruption) throws {
        try spoil()
        try core.undergo(interruption)
        core.correct(byMs: 8 * hourMs)
        #expect(core.node.standing(of: 0).timeMs == DomainCore.startMs)
        #expect(core.node.shardTimes(now: core.now).setBackCount == 1)
        try core.undergo(interruption)
        core.correct(byMs: 0)
        #expect(core.setBackCount == 1 && core.node.shardTimes(now: core.now).aheadMs == 0)
        #expect(try core.agreesWithReplica())
    }

    @Test("a shard stops at the floor, and goes on when the floor is lowered")
    func floor() throws {
        try spoil()
        core.correct(byMs: 8 * hourMs, floorMs: .max)
        #expect(core.node.shardTimes(now: core.now).aheadMs == 8 * hourMs)
        core.correct(byMs: 0, floorMs: core.now.wallMs + hourMs)
        core.pass(ms: 500)
        #expect(core.node.shardTimes(now: core.now).aheadMs == hourMs - 500)
        #expect(core.node.shardTimes(now: core.now).aheadCount == 1 && core.setBackCount == 1)
        core.correct(byMs: 0)
        #expect(core.node.shardTimes(now: core.now).aheadCount == 0 && core.setBackCount == 2)
    }

    @Test("a step within the tolerance writes nothing")
    func tolerance() throws {
        _ = try core.ask("lock.acquire l a 60000")
        core.correct(byMs: TimeVerdict.toleranceMs)
        #expect(core.setBackCount == 0)
        core.correct(byMs: 1)
        #expect(core.setBackCount == 1)
    }

    @Test("a lock keeps its ttl, and tokens keep growing even if the log's end is lost")
    func locks() throws {
        func token(_ core: DomainCore, _ name: String) throws -> Int64 {
            guard case .integer(let token) = try core.ask("lock.acquire \(name) a 60000").parts[1]
            else { throw CancellationError() }
            return token
        }
        try spoil()
        let first = try token(core, "l")
        core.correct(byMs: 8 * hourMs)
        #expect(try core.ask("lock.info l").parts[2] == .integer(core.now.wallMs + 60_000))
        let saved = core.journal.count
        let second = try token(core, "m")
        core.pass(ms: 1_000)
        let third = try token(core.crashed(after: saved), "n")
        #expect(first < second && second < third)
    }

    @Test("a rate limit does not go by the wall clock")
    func rates() throws {
        func take() throws -> Value? { try core.ask("rate.take k 1 60000").parts.first }
        #expect(try take() == .text("allowed"))
        try spoil()
        #expect(try take() == .text("limited"))
        core.correct(byMs: 8 * hourMs)
        core.pass(ms: 60_000, strideMs: 10_000)
        #expect(try take() == .text("allowed"))
    }
}
