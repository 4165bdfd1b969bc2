import EdgeCore
import EdgeTypes
import EdgeWire
import Pools
import Testing

@testable import CoreTestSupport

@Suite("An approval binds a rain's terms")
struct RainJudgeTests {
    private static let minute: Int64 = 60_000
    private static let total = RainJudge.Stake.fen(1_500_000)

    private let core = DomainCore(shards: 4)

    private func judge(_ prizeFen: [String: Fen] = [:], laterMs: Int64 = 0) throws -> RainJudge {
        let rain = try #require(PoolFacts(try core.pool("RAIN.INFO r")))
        return RainJudge(rain, prizeFen: prizeFen, nowMs: core.now.wallMs + laterMs)
    }

    private func given(
        opens: Int64? = nil, limit: Int64? = nil, count: Int64? = nil, fen: Fen? = nil,
        tiers: String? = nil
    ) -> PoolArguments {
        var given = PoolArguments()
        if let opens { given.set(.opensMs, to: opens) }
        if let limit { given.set(.limit, to: limit) }
        if let count { given.set(.count, to: count) }
        if let fen { given.set(.fen, to: fen) }
        if let list = tiers.flatMap({ Tier.list($0) }) { given.tiers = list }
        return given
    }

    @Test(
        "an opening is free from 30 minutes before the approved time to 3 hours after it",
        arguments: [(-31, false), (-30, true), (180, true), (181, false)] as [(Int64, Bool)])
    func opening(minutes: Int64, isFree: Bool) throws {
        try core.pool("RAIN.CREATE r AMOUNT 1500000 COUNT 1500 OPENS +5h")
        let opensMs = try judge().approved.opensMs + minutes * Self.minute
        let (expected, laterMs) = (isFree ? nil : Self.total, opensMs - core.now.wallMs)
        for change in [
            RainJudge.Change.alter(given(opens: opensMs)), .replace(given(opens: opensMs)),
        ] {
            #expect(try judge().stake(of: change) == expected)
        }
        #expect(try judge(laterMs: laterMs).stake(of: .alter(given(opens: 0))) == expected)
        try core.pool("RAIN.PAUSE r")
        #expect(
            try judge(laterMs: laterMs).stake(of: .resume) == (minutes > 180 ? Self.total : nil))
    }

    @Test("a change is judged against the approved terms, and not the present ones")
    func approvedTerms() throws {
        try core.pool("RAIN.CREATE r AMOUNT 1500000 COUNT 1500 OPENS +5h")
        var judge = try judge()
        let earlier = given(opens: judge.approved.opensMs - 20 * Self.minute)
        judge.approved.opensMs += 20 * Self.minute
        judge.approved.limit = 3
        #expect(judge.stake(of: .alter(earlier)) == Self.total)
        #expect(judge.stake(of: .alter(given(limit: 3))) == nil)
        // The old rain could get its limit back while it is being replaced.
        #expect(judge.stake(of: .replace(given(count: 500))) == Self.total)
        #expect(judge.stake(of: .replace(given(limit: 1, count: 500))) == nil)
    }

    @Test("more for one person, or for a few, needs all that the rain would")
    func shares() throws {
        try core.pool("RAIN.CREATE r AMOUNT 1500000 COUNT 1500 KIND equal TIERS 1x100000 OPENS +5h")
        let judge = try judge()
        #expect(judge.stake(of: .alter(given(limit: 2))) == Self.total)
        for bound in [given(count: 1_499), given(tiers: "2x100000"), given(tiers: "1x100001")] {
            #expect(judge.stake(of: .replace(bound)) == Self.total)
        }
        #expect(judge.stake(of: .replace(given(fen: 1_600_000))) == .fen(1_600_000))
        for free in [given(), given(count: 3_000), given(fen: 1_400_000), given(tiers: "2x50000")] {
            #expect(judge.stake(of: .replace(free)) == nil)
        }
    }

    @Test("a named prize counts with its value, or needs an approval")
    func prizes() throws {
        try core.pool("RAIN.CREATE r AMOUNT 900 COUNT 100 TIERS 10x0=phone OPENS +5h")
        let draft = try judge().result(of: .resume)
        #expect(RainJudge.stake(of: draft, prizeFen: [:]) == .unknown)
        #expect(RainJudge.stake(of: draft, prizeFen: ["phone": 500]) == .fen(5_900))
        for more in [
            given(tiers: "11x0=phone"), given(tiers: "10x0=car"), given(count: 50, fen: 400),
        ] {
            #expect(try judge().stake(of: .replace(more)) == .unknown)
        }
        #expect(try judge().stake(of: .replace(given(count: 200))) == nil)
        let cheap = given(count: 200, tiers: "10x0=phone,5x0=pen")
        #expect(try judge(["phone": 500, "pen": 1]).stake(of: .replace(cheap)) == .fen(5_905))
        #expect(try judge(["phone": 500]).stake(of: .alter(given(limit: 2))) == .fen(5_900))
    }

    @Test("a rain that has long been open can be resumed for 3 hours, and pauses add up")
    func shortBreak() throws {
        try core.pool("RAIN.CREATE r AMOUNT 1500000 COUNT 1500")
        try core.pool("RAIN.PAUSE r")
        core.pass(ms: 20 * Self.minute, strideMs: Self.minute)
        try core.pool("RAIN.RESUME r")
        try core.pool("RAIN.PAUSE r")
        for (minutes, expected) in [(150, nil), (170, Self.total)] as [(Int64, RainJudge.Stake?)] {
            var later = try judge(laterMs: minutes * Self.minute)
            later.approved.opensMs -= 240 * Self.minute
            #expect(later.stake(of: .resume) == expected)
        }
    }

    @Test("a draw is free only after half of its round")
    func earlyDraw() throws {
        try core.pool("RAIN.CREATE r AMOUNT 1500000 COUNT 1 DRAW 600")
        #expect(try judge(laterMs: 4 * Self.minute).stake(of: .draw) == Self.total)
        #expect(try judge(laterMs: 6 * Self.minute).stake(of: .draw) == nil)
        try core.pool("RAIN.PAUSE r")
        core.pass(ms: 20 * Self.minute, strideMs: Self.minute)
        #expect(try judge().stake(of: .draw) == Self.total)
        try core.pool("RAIN.RESUME r")
        #expect(try judge().stake(of: .draw) == Self.total)
    }
}
