import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes
import Pools
import Testing
import Timers

@testable import CoreTestSupport

@Suite("Groups of pools")
struct GroupTests {
    private struct Beijing: TimeZoneRules {
        func offsetSeconds(in zone: String, atMs: Int64) -> Int? {
            zone == "Asia/Shanghai" ? 8 * 3_600 : nil
        }
    }

    private let core = DomainCore(shards: 16) { $0.timeZones = Beijing() }

    @Test("a starting node of a cluster with a peak creates no group or large pool without it")
    func startingWithPeak() throws {
        let large = "RAIN.CREATE large AMOUNT 900 COUNT 900"
        core.node.setHasPeak(true)
        core.nextLayout = nil
        #expect(try core.delivered("group.set g wins 1") == .text("tryAgain"))
        #expect(try core.word(large) == "tryAgain")
        #expect(try core.word("RAIN.CREATE small AMOUNT 9 COUNT 9") == "ok")
        let layout = SliceLayout(table: (0..<16).map { $0 / 2 + 1 }, shards: (0..<8).map { $0 * 2 })
        let region = ClusterLayout.Region("here", key: 1, slices: Array(1...8), of: layout)
        core.step { $0.layout = ClusterLayout(layout, regions: [region]) }
        #expect(try core.delivered("group.set g wins 1") == .text("ok"))
        #expect(try core.word(large) == "ok")
        #expect(try core.word("STOCK.CREATE s UNITS 9 GROUP g") == "ok")
        #expect(try core.info("RAIN.INFO large", "slices") == .integer(17))
        #expect(try core.info("STOCK.INFO s", "slices") == .integer(17))
    }

    @Test("a user gets WINS units in all of a group's pools", arguments: [1, 5], [false, true])
    func wins(slices: Int, fromSnapshots: Bool) throws {
        try core.delivered("group.set dress wins 2 slices \(slices)")
        for size in ["s", "m"] {
            try core.pool("STOCK.CREATE \(size) UNITS 900 LIMIT 9 GROUP dress")
        }
        try core.pool("RAIN.CREATE r AMOUNT 900 COUNT 900 GROUP dress")
        let users = (1...12).map { $0 % 2 == 0 ? "\($0)" : "fan-\($0)" }
        for user in users { #expect(try core.word("STOCK.RESERVE s \(user) 1 a") == "reserved") }
        try core.restart(fromSnapshots: fromSnapshots)
        for user in users {
            let lines = [
                "STOCK.RESERVE m \(user) 2 b", "RAIN.GRAB r \(user)", "STOCK.RESERVE m \(user) 1 c",
                "STOCK.RESERVE s \(user) 1 a",
            ]
            #expect(try lines.map { try core.word($0) } == ["limit", "granted", "limit", "repeat"])
        }
        #expect(try core.word("STOCK.CREATE s UNITS 900 LIMIT 9 GROUP dress") == "ok")
    }

    @Test(
        "an unpaid order gives its win back, counts as unpaid, and is checked again when paid late")
    func unpaid() throws {
        try core.delivered("group.set g wins 1 unpaid 2")
        for id in ["s", "m"] { try core.pool("STOCK.CREATE \(id) UNITS 9 HOLD 1 GROUP g") }
        let first = try core.order("STOCK.RESERVE s 7 1 a")
        core.pass(ms: 1_100)
        let second = try core.order("STOCK.RESERVE m 7 1 b")
        #expect(try core.word("ORDER.PAY \(first) p1") == "refund")
        try core.pool("ORDER.CANCEL \(second)")
        #expect(try core.word("STOCK.RESERVE m 7 1 c") == "limit")
        #expect(try core.word("ORDER.PAY \(first) p2") == "late")
    }

    @Test("FEN stops packets until the zone's midnight", arguments: [false, true])
    func daily(fromSnapshots: Bool) throws {
        try core.delivered("group.set day fen 150 per day zone Asia/Shanghai")
        try core.pool("RAIN.CREATE r AMOUNT 900 COUNT 9 KIND equal LIMIT 9 GROUP day")
        #expect(
            try ["a", "b", "c"].map { try core.word("RAIN.GRAB r 7 \($0)") } == [
                "granted", "granted", "limit",
            ])
        let dayMs: Int64 = 86_400_000
        let leftMs = dayMs - (core.now.wallMs + 8 * 3_600_000) % dayMs
        try core.restart(fromSnapshots: fromSnapshots, downMs: leftMs - 1)
        #expect(try core.word("RAIN.GRAB r 7 c") == "limit")
        core.pass(ms: 1)
        #expect(try core.word("RAIN.GRAB r 7 c") == "granted")
    }

    @Test("a group's limits are checked again at the draw")
    func draws() throws {
        try core.delivered("group.set g wins 1")
        for id in ["a", "b"] {
            try core.pool("STOCK.CREATE \(id) UNITS 9 DRAW 1 GROUP g")
            #expect(try core.word("STOCK.RESERVE \(id) 7 1 k") == "entered")
        }
        core.pass(ms: 1_000)
        #expect(core.winners("a") + core.winners("b") == ["7"])
    }

    @Test(
        "in a draw from before the upgrade, units that no kept entrant can take go to an extra round",
        arguments: [false, true])
    func extraRound(fromSnapshots: Bool) throws {
        try core.delivered("group.set g wins 1")
        try core.createBeforeUpgrade("STOCK.CREATE s UNITS 2 DRAW 30 GROUP g")
        try core.pool("STOCK.CREATE other UNITS 90 GROUP g")
        let order = DrawOrder(seed: DomainCore.seed, round: 0)
        let crowd = (UInt64(1)...40).sorted {
            order.rank(of: .number($0)) < order.rank(of: .number($1))
        }
        for user in crowd { try core.pool("STOCK.RESERVE s \(user) 1 k") }
        for user in crowd[..<18] { try core.pool("STOCK.RESERVE other \(user) 1 k") }
        core.pass(ms: 33_000)
        try core.restart(fromSnapshots: fromSnapshots)
        let entered = CoreAnswer.reserve(.entered, nil, timeMs: core.now.wallMs + 10_000)
        #expect(try core.pool("STOCK.RESERVE s 99 1 k") == entered)
        core.pass(ms: 9_000)
        try core.restart(fromSnapshots: fromSnapshots)
        for user in crowd[18...] {
            #expect(try core.pool("STOCK.RESERVE s \(user) 1 k") == entered)
        }
        #expect(core.winners("s").isEmpty)
        core.pass(ms: 1_000)
        let extra = DrawOrder(seed: DomainCore.seed, round: 1)
        let best = (crowd[18...] + [99]).sorted {
            extra.rank(of: .number($0)) < extra.rank(of: .number($1))
        }
        #expect(core.winners("s") == best.prefix(2).map { "\($0)" })
        #expect(try core.word("STOCK.RESERVE s 100 1 k") == "soldout")
    }

    @Test("SET changes the limits of open pools, and DROP waits for them to close")
    func changes() throws {
        try core.delivered("group.set g wins 1 slices 4")
        try core.pool("RAIN.CREATE r AMOUNT 900 COUNT 900 LIMIT 9 GROUP g")
        func grabs(_ request: String) throws -> Set<String> {
            Set(try (1...12).map { try core.word("RAIN.GRAB r \($0) \(request)") })
        }
        #expect(try [grabs("a"), grabs("b")] == [["granted"], ["limit"]])
        try core.delivered("group.set g wins 2")
        #expect(try [grabs("b"), grabs("c")] == [["granted"], ["limit"]])
        #expect(try core.delivered("group.set g wins 2 slices 3") == .text("badArgument"))
        #expect(try core.word("RAIN.CREATE x AMOUNT 9 COUNT 9 SLICES 3 GROUP g") == "badArgument")
        #expect(try core.delivered("group.drop g") == .text("badArgument"))
        for line in ["unpaid 3", "fen off", "wins 0", "wins of", "wins 2 per day"] {
            #expect(try core.delivered("group.set g \(line)") == .text("badArgument"), "\(line)")
        }
        #expect(try grabs("c") == ["limit"])
        try core.delivered("group.set g wins off")
        #expect(try grabs("c") == ["granted"])
        try core.pool("RAIN.CLOSE r")
        try core.delivered("group.drop g")
        #expect(try core.delivered("group.info g") == .null)
        #expect(try core.word("RAIN.CREATE x AMOUNT 9 COUNT 9 GROUP g") == "badArgument")
    }

    @Test("a SKU whose only slice is not on its home shard is refilled, withdrawn from and closed")
    func onlySlice() throws {
        try core.delivered("group.set g wins 5")
        try core.pool("STOCK.CREATE s UNITS 9 GROUP g")
        try core.pool("STOCK.REFILL s 3 a")
        #expect(try core.pool("STOCK.WITHDRAW s 11 b") == .body(.integer(11)))
        try core.pool("ORDER.PAY " + core.order("STOCK.RESERVE s 7 1 k") + " p")
        try core.pool("STOCK.CLOSE s")
        #expect(try core.info("STOCK.INFO s", "sold") == .integer(1))
        #expect(try core.info("STOCK.INFO s", "state") == .text("closed"))
    }

    @Test(
        "a ban with RELEASE cancels the user's unpaid orders and no others, also after a crash",
        arguments: [nil, false, true] as [Bool?])
    func release(fromSnapshots: Bool?) throws {
        let ids = (1...6).map { "s\($0)" }
        for id in ids {
            try core.pool("STOCK.CREATE \(id) UNITS 9")
            for user in ["bot", "ann"] { try core.pool("STOCK.RESERVE \(id) \(user) 1 k") }
        }
        try core.pool("ORDER.PAY " + core.order("STOCK.RESERVE s1 bot 1 k") + " p")
        #expect(try core.delivered("user.ban bot release yes") == .text("ok"))
        #expect(try core.info("STOCK.INFO s2", "pending") == .integer(2))
        if let fromSnapshots { try core.restart(fromSnapshots: fromSnapshots) }
        core.pass(ms: 400)
        for id in ids { #expect(try core.info("STOCK.INFO \(id)", "pending") == .integer(1)) }
        #expect(try core.info("STOCK.INFO s1", "sold") == .integer(1))
    }
}
