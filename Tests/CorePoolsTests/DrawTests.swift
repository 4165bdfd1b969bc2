import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import Pools
import Procedures
import RoomTypes
import Testing

@testable import CoreTestSupport

@Suite("Draws")
struct DrawTests {
    private let core = DomainCore(shards: 4)
    private let crowd = (1...120).map { $0 % 2 == 0 ? "\($0)" : "fan-\($0)" }

    private func create(_ line: String, beforeUpgrade: Bool) throws {
        if beforeUpgrade { try core.createBeforeUpgrade(line) } else { try core.pool(line) }
    }

    private func ranked(_ users: [String], round: Int64 = 0) -> [String] {
        let order = DrawOrder(seed: DomainCore.seed, round: round)
        return users.map { (UserName($0).map(order.rank) ?? 0, $0) }.sorted(by: <).map(\.1)
    }

    @Test(
        "the lowest ranks win, in whatever order and however often users ask",
        arguments: [(false, false), (false, true), (true, false), (true, true)], [false, true])
    func lowestRanksWin(run: (Bool, Bool), beforeUpgrade: Bool) throws {
        let (isReversed, fromSnapshots) = run
        try create("RAIN.CREATE r AMOUNT 500 COUNT 5 DRAW 10", beforeUpgrade: beforeUpgrade)
        let entered = CoreAnswer.grab(
            .entered, fen: 0, packet: nil, timeMs: DomainCore.startMs + 10_000)
        for (index, user) in (isReversed ? crowd.reversed() : crowd).enumerated() {
            for _ in 0..<(index < 10 ? 5 : 1) {
                #expect(try core.pool("RAIN.GRAB r \(user)") == entered)
            }
            if index == 60 { try core.restart(fromSnapshots: fromSnapshots) }
        }
        #expect(beforeUpgrade ? core.records.count < 80 : core.records.count == crowd.count)
        core.pass(ms: 9_900)
        #expect(core.winners("r").isEmpty)
        core.pass(ms: 100)
        let order = ranked(crowd)
        #expect(core.winners("r") == Array(order[..<5]))
        #expect(try core.word("RAIN.GRAB r \(order[4])") == "repeat")
        #expect(try core.word("RAIN.GRAB r \(order[5])") == "soldout")
        core.deliver()
        let told = core.records.count { $0.origin != nil && $0.domain == InboxDomain.id }
        #expect(told == 5)
    }

    @Test(
        "a round has its share and what earlier rounds left; the rest goes in order of arrival",
        arguments: [false, true])
    func rounds(beforeUpgrade: Bool) throws {
        try create(
            "RAIN.CREATE r AMOUNT 900 COUNT 9 DRAW 1 ROUNDS 3 OPENS +1s",
            beforeUpgrade: beforeUpgrade)
        #expect(try core.word("RAIN.GRAB r 2") == "early")
        core.pass(ms: 1_000)
        try core.pool("RAIN.GRAB r 2")
        core.pass(ms: 1_000)
        for user in crowd[2...] { try core.pool("RAIN.GRAB r \(user)") }
        #expect(try core.info("RAIN.INFO r", "draws_at") == .integer(DomainCore.startMs + 3_000))
        core.pass(ms: 1_000)
        try core.pool("RAIN.GRAB r 900")
        core.pass(ms: 1_000)
        #expect(core.winners("r") == ["2"] + ranked(Array(crowd[2...]), round: 1)[..<5] + ["900"])
        let late = try (1...3).map { try core.word("RAIN.GRAB r 90\($0)") }
        #expect(late == ["granted", "granted", "soldout"])
    }

    @Test("units that come back go to the next ranks", arguments: [false, true], [false, true])
    func returnedUnits(fromSnapshots: Bool, beforeUpgrade: Bool) throws {
        try create("STOCK.CREATE s UNITS 2 HOLD 5 DRAW 1", beforeUpgrade: beforeUpgrade)
        #expect(try core.word("STOCK.RESERVE s 2 1 k") == "entered")
        for user in crowd { try core.pool("STOCK.RESERVE s \(user) 1 k") }
        core.pass(ms: 1_000)
        try core.restart(fromSnapshots: fromSnapshots)
        let order = ranked(crowd)
        try core.pool("ORDER.CANCEL " + core.order("STOCK.RESERVE s \(order[0]) 1 k"))
        #expect(try core.word("STOCK.RESERVE s script 1 k") == "soldout")
        try core.pool("ORDER.PAY " + core.order("STOCK.RESERVE s \(order[2]) 1 k") + " p")
        core.pass(ms: 5_100)
        #expect(core.winners("s") == Array(order[..<4]))
    }

    @Test(
        "a draw that was due in an outage takes place before its pool closes",
        arguments: [false, true], [false, true])
    func outage(fromSnapshots: Bool, beforeUpgrade: Bool) throws {
        try create(
            "RAIN.CREATE r AMOUNT 500 COUNT 100 DRAW 2 CLOSES +2s", beforeUpgrade: beforeUpgrade)
        try core.pool("RAIN.CREATE empty AMOUNT 500 COUNT 100 DRAW 2 CLOSES +2s")
        for user in crowd { try core.pool("RAIN.GRAB r \(user)") }
        try core.restart(fromSnapshots: fromSnapshots, downMs: 60_000)
        core.pass(ms: 1_000)
        #expect(core.winners("r") == Array(ranked(crowd)[..<100]))
        for id in ["r", "empty"] {
            #expect(try core.info("RAIN.INFO \(id)", "state") == .text("closed"))
        }
    }

    @Test(
        "a journal that ends anywhere in a draw gives the same winners, and each prize one claim",
        arguments: [false, true])
    func tornJournal(beforeUpgrade: Bool) throws {
        try create(
            "RAIN.CREATE r AMOUNT 500 COUNT 3 DRAW 1 TIERS 2x0=coupon", beforeUpgrade: beforeUpgrade
        )
        for user in crowd[..<8] { try core.pool("RAIN.GRAB r \(user)") }
        let before = core.journal.count
        core.pass(ms: 1_000)
        let whole = core.journal
        for end in before..<whole.count {
            core.journal = Array(whole[..<end])
            try core.restart(fromSnapshots: false)
            core.pass(ms: 100)
            #expect(core.winners("r") == Array(ranked(Array(crowd[..<8]))[..<3]))
            let prizes = core.records.count {
                if case .prize? = PoolRecord($0) { true } else { false }
            }
            #expect(prizes == 2)
        }
    }

    @Test("a pause holds an older draw back, and closing cancels the open round")
    func pauseAndClose() throws {
        try core.createBeforeUpgrade("RAIN.CREATE r AMOUNT 400 COUNT 4 DRAW 2 ROUNDS 2")
        try core.pool("RAIN.GRAB r 1")
        try core.pool("RAIN.PAUSE r")
        core.pass(ms: 2_500)
        #expect(core.winners("r").isEmpty)
        try core.pool("RAIN.RESUME r")
        #expect(try core.word("RAIN.GRAB r 2") == "entered")
        try core.pool("RAIN.CLOSE r")
        core.pass(ms: 3_000)
        #expect(core.winners("r") == ["1"])
        #expect(try core.info("RAIN.INFO r", "returned") == .integer(3))
    }

    @Test(
        "an excluded token gets a loser's replies, and a user banned after entering is passed over",
        arguments: [false, true])
    func exclusionAndBans(beforeUpgrade: Bool) throws {
        try create(
            "RAIN.CREATE r AMOUNT 400 COUNT 4 DRAW 1 EXCLUDE risk", beforeUpgrade: beforeUpgrade)
        try core.pool("RAIN.CREATE plain AMOUNT 400 COUNT 4 EXCLUDE risk")
        #expect(try core.word("RAIN.GRAB plain bot", tag: "risk") == "denied")
        #expect(
            try core.pool("RAIN.GRAB r bot", tag: "risk")
                == core.pool("RAIN.GRAB r ann", tag: "vip"))
        try core.pool("RAIN.GRAB r bo TAGS -")
        try core.delivered("user.ban bo")
        try core.followBans()
        core.pass(ms: 1_000)
        #expect(core.winners("r") == ["ann"])
        #expect(try core.word("RAIN.GRAB r bot", tag: "risk") == "soldout")
    }

    @Test("a user whom a back end's tags exclude enters, and never wins")
    func excludedByBackEnd() throws {
        try create("STOCK.CREATE s UNITS 4 DRAW 1 EXCLUDE risk", beforeUpgrade: false)
        #expect(try core.word("STOCK.RESERVE s ann 1 k TAGS -") == "entered")
        #expect(try core.word("STOCK.RESERVE s bot 1 k TAGS risk") == "entered")
        try core.followBans()
        core.pass(ms: 1_000)
        #expect(core.winners("s") == ["ann"])
    }

    @Test("a refill after an older draw with losers is drawn too, by CLOSES at the latest")
    func extraRoundBeforeClosing() throws {
        try core.createBeforeUpgrade("STOCK.CREATE s UNITS 1 DRAW 5 CLOSES +7s")
        for user in crowd[..<3] { try core.pool("STOCK.RESERVE s \(user) 1 k") }
        core.pass(ms: 5_000)
        try core.pool(
            "ORDER.PAY " + core.order("STOCK.RESERVE s \(core.winners("s")[0]) 1 k") + " p")
        try core.pool("STOCK.REFILL s 1 more")
        let entered = CoreAnswer.reserve(.entered, nil, timeMs: DomainCore.startMs + 7_000)
        #expect(try core.pool("STOCK.RESERVE s late 1 k") == entered)
        core.pass(ms: 2_100)
        #expect(core.winners("s").dropFirst() == ["late"])
    }

    @Test("a rain may hold nothing but named prizes")
    func onlyPrizes() throws {
        #expect(try core.word("RAIN.CREATE r AMOUNT 0 COUNT 2 TIERS 2x0=cup DRAW 1") == "ok")
        for user in crowd[..<3] { try core.pool("RAIN.GRAB r \(user)") }
        try core.restart(fromSnapshots: true)
        core.pass(ms: 1_000)
        #expect(core.winners("r").count == 2)
    }

    @Test(
        "each slice draws its own share, and keeps it while another has run out",
        arguments: [false, true])
    func slices(beforeUpgrade: Bool) throws {
        try create(
            "RAIN.CREATE r AMOUNT 2000 COUNT 200 DRAW 1 SLICES 2", beforeUpgrade: beforeUpgrade)
        for user in 1...600 { try core.pool("RAIN.GRAB r \(user)") }
        core.pass(ms: 1_100, strideMs: 10)
        #expect(Set(core.winners("r")).count == 200)
    }

    @Test(
        "what a draw cannot do is rejected with a reason",
        arguments: [
            ("RAIN.CREATE x AMOUNT 9 COUNT 9 DRAW 5 ROUNDS 2 CLOSES +9s", "after CLOSES"),
            ("RAIN.CREATE x AMOUNT 9 COUNT 9 ROUNDS 2", "ROUNDS needs DRAW"),
            ("RAIN.CREATE x AMOUNT 9 COUNT 9 DRAW 5 ROUNDS 10", "each round needs a unit"),
            ("RAIN.CREATE x AMOUNT 9 COUNT 9 DRAW 5 DURABILITY memory", "journal or replicated"),

            ("RAIN.CREATE x AMOUNT 0 COUNT 3 TIERS 2x0=cup", "leaves 0 fen for 1 other"),
            ("RAIN.CREATE x AMOUNT 0 COUNT 2 TIERS 2x0=cup FROM merchant:m", "between 1 and"),
            ("STOCK.CREATE s UNITS 9 LIMIT 2 DRAW 6", "DRAW 5 ROUNDS 1"),
            ("STOCK.ALTER s a OPENS +1h", "has begun"),
            ("STOCK.ALTER s b CLOSES +4s", "after CLOSES"),
            ("STOCK.RESERVE s 1 2 k", "qty must be 1"),
            ("STOCK.REFILL old 190 c", "until its last draw"),
        ])
    func rejections(line: String, reason: String) throws {
        try core.pool("STOCK.CREATE s UNITS 9 LIMIT 2 DRAW 5")
        try core.createBeforeUpgrade("STOCK.CREATE old UNITS 9 DRAW 5")
        var text = ""
        do {
            if case .error(_, let detail) = try core.pool(line) { text = detail }
        } catch let refusal as RESPRefusal { text = refusal.text }
        #expect(text.contains(reason), "\(text)")
    }

    @Test(
        "a SKU with any one of the options comes back from a snapshot",
        arguments: ["DRAW 5", "GROUP g", "EXCLUDE risk"])
    func snapshots(option: String) throws {
        try core.delivered("group.set g")
        #expect(try core.word("STOCK.CREATE s UNITS 9 \(option)") == "ok")
        try core.restart(fromSnapshots: true)
        #expect(try core.word("STOCK.CREATE s UNITS 9 \(option)") == "ok")
        #expect(try core.word("STOCK.CREATE s UNITS 9") == "exists")
    }
}
