import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import Pools
import Procedures
import Testing

@testable import CoreTestSupport

@Suite("Draws in a live show")
struct LiveDrawTests {
    /// Some tests restart it at the moment when orders are due, and need them to expire.
    private let core = DomainCore(shards: 16) { $0.outageGraceMs = 0 }
    private let startMs = DomainCore.startMs

    /// The outcomes of these users' grabs of the rain `r`, or of their reservations of a SKU.
    @discardableResult
    private func ask(_ id: String, _ users: ClosedRange<Int>) throws -> [String: Int] {
        let words = try users.map {
            try core.word(id == "r" ? "RAIN.GRAB r \($0)" : "STOCK.RESERVE \(id) \($0) 1 k")
        }
        return Dictionary(words.map { ($0, 1) }, uniquingKeysWith: +)
    }

    /// Lets time pass, and then takes the steps that a draw needs.
    private func pass(ms: Int64) {
        core.pass(ms: ms)
        for _ in 0..<100 { core.step { _ in } }
    }

    private func standing(_ line: String) throws -> [Value?] {
        try ["round", "round_state", "entrants", "draws_at"].map { try core.info(line, $0) }
    }

    /// The shares of a draw of one round, as the store keeps them.
    private var storedShares: [LotCheck.Share] {
        var (salt, shares) = (Bits256.zero, [[UInt32]: LotCheck.Share]())
        for record in core.records {
            switch PoolRecord(record) {
            case .treasuryAdvanced(_, _, _, let progress)?: salt = progress.salt
            case .shared(let round, let eligible, let units, let lot?)?:
                shares[[lot.number, round.slice]] = LotCheck.Share(
                    round: 1, slice: Int64(round.slice), eligible: eligible, units: units, lot: lot,
                    salt: salt)
            default: break
            }
        }
        return Array(shares.values)
    }

    @Test("a show that is late keeps its whole round", arguments: [1, 4], [false, true])
    func lateShow(slices: Int, fromSnapshots: Bool) throws {
        try core.pool("STOCK.CREATE s UNITS 10 DRAW 3 OPENS +1s CLOSES +5s SLICES \(slices)")
        try core.pool("STOCK.PAUSE s")
        pass(ms: 7_000)
        try core.restart(fromSnapshots: fromSnapshots)
        #expect(try ask("s", 1...2) == ["paused": 2])
        try core.pool("STOCK.RESUME s")
        #expect(try ask("s", 1...110) == ["entered": 110])
        try core.restart(fromSnapshots: fromSnapshots)
        #expect(
            try standing("STOCK.INFO s") == [
                .integer(1), .text("entering"), .integer(110), .integer(startMs + 10_000),
            ])
        pass(ms: 2_900)
        #expect(core.winners("s").isEmpty)
        pass(ms: 100)
        #expect(try ask("s", 1...110) == ["repeat": 10, "soldout": 100])
        #expect(
            try standing("STOCK.INFO s") == [.integer(1), .text("drawn"), .integer(110), .null])
        pass(ms: 1_000)
        #expect(try ask("s", 1...110) == ["repeat": 10, "closed": 100])
    }

    @Test("what a paused round leaves goes to an extra round", arguments: [1, 4])
    func extraRound(slices: Int) throws {
        try core.pool("RAIN.CREATE r AMOUNT 500 COUNT 5 DRAW 2 SLICES \(slices)")
        try ask("r", 1...2)
        try core.pool("RAIN.PAUSE r")
        #expect(try ask("r", 1...3) == ["entered": 2, "paused": 1])
        pass(ms: 500)
        try core.pool("RAIN.RESUME r")
        pass(ms: 4_500)
        #expect(try ask("r", 1...20) == ["repeat": 2, "entered": 18])
        #expect(
            try standing("RAIN.INFO r") == [
                .integer(2), .text("entering"), .integer(18), .integer(startMs + 7_000),
            ])
        pass(ms: 2_000)
        #expect(try ask("r", 1...20) == ["repeat": 5, "soldout": 15])
    }

    @Test("a last round without entries begins again at its first entry", arguments: [1, 4])
    func emptyRound(slices: Int) throws {
        func grab(_ users: ClosedRange<Int>) throws -> Set<String> {
            try Set(users.map { try core.word("RAIN.GRAB r \($0)") })
        }
        try core.pool("RAIN.CREATE r AMOUNT 500 COUNT 5 DRAW 20 SLICES \(slices)")
        core.pass(ms: 30_000, strideMs: 200)
        try core.restart(fromSnapshots: true)
        #expect(try grab(1...5) == ["entered"])
        core.pass(ms: 19_000, strideMs: 200)
        #expect(try grab(6...50) == ["entered"])
        core.pass(ms: 4_000, strideMs: 200)
        #expect(try grab(1...50) == ["repeat", "soldout"])
        #expect(core.winners("r").count == 5)
    }

    @Test("an entrant who may enter no more gets replies about the entry", arguments: [1, 4])
    func formerlyEligible(slices: Int) throws {
        try core.pool("RAIN.CREATE r AMOUNT 20 COUNT 4 DRAW 1 REQUIRE fan SLICES \(slices)")
        try core.pool("STOCK.CREATE s UNITS 4 DRAW 1 REQUIRE fan SLICES \(slices)")
        func words(_ users: ClosedRange<Int>, tag: String, key: String = "k") throws -> [String] {
            try users.flatMap { ["RAIN.GRAB r \($0)", "STOCK.RESERVE s \($0) 1 \(key)"] }
                .map { try core.word($0, tag: tag) }.sorted()
        }
        for tag in ["fan", "other"] { #expect(try Set(words(1...8, tag: tag)) == ["entered"]) }
        #expect(try words(9...9, tag: "other") == ["denied", "denied"])
        pass(ms: 1_000)
        let results = ["repeat", "soldout"].flatMap { Array(repeating: $0, count: 8) }
        #expect(try words(1...8, tag: "other", key: "new") == results)
        #expect(try words(9...9, tag: "other") == ["denied", "denied"])
    }

    @Test("no winner gets `closed` when the pool closes at the draw", arguments: [1, 4])
    func closesAtDraw(slices: Int) throws {
        try core.pool("RAIN.CREATE r AMOUNT 5000 COUNT 300 DRAW 1 CLOSES +1s SLICES \(slices)")
        try ask("r", 1...400)
        core.now.wallMs += 1_000
        let words = try (1...400).map { try core.word("RAIN.GRAB r \($0)") }
        #expect(core.winners("r").count == 300)
        #expect(
            Set(core.winners("r").compactMap { Int($0) }.map { words[$0 - 1] }) == [
                "entered", "repeat",
            ])
        #expect(try core.info("RAIN.INFO r", "state") == .text("closed"))
    }

    @Test(
        "unpaid units go down the waiting list, and only a seen order counts as unpaid",
        arguments: [1, 4], [false, true])
    func unpaidOrders(slices: Int, fromSnapshots: Bool) throws {
        try core.delivered("group.set g unpaid 1 slices \(slices)")
        try core.pool("STOCK.CREATE s UNITS 5 HOLD 1 DRAW 1 GROUP g")
        try core.pool("STOCK.CREATE other UNITS 900 GROUP g")
        try ask("s", 1...40)
        pass(ms: 1_000)
        let replies = try (1...40).map { try core.pool("STOCK.RESERVE s \($0) 1 k") }
        #expect(replies.count { $0 == .reserve(.soldOut, nil, timeMs: startMs + 1_000) } == 35)
        for _ in 1...8 {
            #expect(
                try core.pool("STOCK.RESERVE s script 1 k") == .reserve(.soldOut, nil, timeMs: 0))
            try core.restart(fromSnapshots: fromSnapshots)
            pass(ms: 1_000)
        }
        pass(ms: 900)
        #expect(core.winners("s").compactMap { Int($0) }.sorted() == Array(1...40))
        #expect(try ask("other", 1...40) == ["limit": 5, "reserved": 35])
        #expect(try core.word("STOCK.RESERVE s script 1 k") == "reserved")
    }

    @Test("a refill goes to the open round, or to the waiting list", arguments: [1, 4])
    func refills(slices: Int) throws {
        try core.pool("STOCK.CREATE s UNITS 4 DRAW 1 SLICES \(slices)")
        try ask("s", 1...90)
        #expect(try core.pool("STOCK.WITHDRAW s 5 w") == .body(.integer(4)))
        try core.pool("STOCK.REFILL s 10 a")
        pass(ms: 1_000)
        #expect(core.winners("s").count == 10)
        try core.pool("STOCK.REFILL s 70 b")
        pass(ms: 100)
        #expect(try ask("s", 1...99) == ["repeat": 80, "soldout": 19])
    }

    @Test("a late payment between rounds takes a free unit", arguments: [1, 4])
    func latePayment(slices: Int) throws {
        try core.pool("STOCK.CREATE s UNITS 10 DRAW 2 ROUNDS 5 HOLD 1 SLICES \(slices)")
        try ask("s", 1...1)
        pass(ms: 4_600)
        #expect(try core.word("ORDER.PAY " + core.order("STOCK.RESERVE s 1 1 k") + " p") == "late")
        try ask("s", 2...40)
        pass(ms: 1_400)
        #expect(core.winners("s").count == 6)
    }

    @Test("banned entrants take no unit from people", arguments: [1, 4])
    func bans(slices: Int) throws {
        try core.pool("RAIN.CREATE r AMOUNT 500 COUNT 20 DRAW 1 SLICES \(slices)")
        try ask("r", 1...300)
        for user in 31...300 { try core.delivered("user.ban \(user)") }
        try core.followBans()
        pass(ms: 1_000)
        #expect(try ask("r", 1...30) == ["repeat": 20, "soldout": 10])
    }

    @Test("with as many units as entrants, all win")
    func unitsFollowEntrants() throws {
        try core.pool("RAIN.CREATE r AMOUNT 1600 COUNT 1600 DRAW 1 SLICES 16")
        try ask("r", 1...1_600)
        pass(ms: 1_000)
        #expect(Set(core.winners("r")).count == 1_600)
    }

    @Test("six sizes in a group of 12 slices sell out under WINS 1")
    func sizes() throws {
        try core.delivered("group.set g wins 1 slices 12")
        for size in 1...6 {
            try core.pool("STOCK.CREATE s\(size) UNITS 10 DRAW 1 GROUP g")
            try ask("s\(size)", 1...60)
        }
        pass(ms: 1_000)
        #expect(
            (1...6).flatMap { core.winners("s\($0)") }.compactMap { Int($0) }.sorted()
                == Array(1...60))
    }

    @Test("the seed alone does not tell the winners, and 6 accounts of 66 win their share")
    func salt() throws {
        var wins: [Int: Int] = [:]
        for run in 1...100 {
            try core.pool("RAIN.CREATE r\(run) AMOUNT 100 COUNT 10 DRAW 1 SLICES 7", isSalted: true)
            for user in 1...66 { try core.pool("RAIN.GRAB r\(run) \(user)") }
            core.pass(ms: 2_000, strideMs: 200)
            for user in core.winners("r\(run)") { wins[Int(user) ?? 0, default: 0] += 1 }
            core.journal = []
        }
        #expect(wins.count == 66 && wins.values.reduce(0, +) == 1_000)
        #expect((70...110).contains((1...6).reduce(0) { $0 + wins[$1, default: 0] }))
        #expect(try core.info("RAIN.INFO r1", "salted") == .integer(1))
    }

    @Test("a journal that ends anywhere in a draw of several slices gives each unit to one entrant")
    func tornJournal() throws {
        try core.pool("RAIN.CREATE r AMOUNT 500 COUNT 5 DRAW 1 SLICES 3 CLOSES +1s", isSalted: true)
        try ask("r", 1...12)
        let before = core.journal.count
        pass(ms: 1_000)
        let whole = core.journal
        for end in before..<whole.count {
            core.journal = Array(whole[..<end])
            try core.restart(fromSnapshots: false)
            try core.restart(fromSnapshots: true)
            core.pass(ms: 1_000)
            #expect(try ask("r", 1...12) == ["repeat": 5, "closed": 7], "\(end)")
            let check = LotCheck(storedShares, seed: DomainCore.seed, family: .rain)
            #expect(check.problem == nil, "\(end)")
            #expect(check.allotted.map(\.units).reduce(0, +) == 5, "\(end)")
        }
    }

    @Test("a winner gets the win under each request id")
    func twoRequestIDs() throws {
        try core.pool("RAIN.CREATE r AMOUNT 5 COUNT 1 LIMIT 2 DRAW 1")
        try core.pool("STOCK.CREATE s UNITS 1 LIMIT 2 DRAW 1")
        let lines = [
            "RAIN.GRAB r 7 a", "RAIN.GRAB r 7 b", "STOCK.RESERVE s 7 1 a", "STOCK.RESERVE s 7 1 b",
        ]
        #expect(try Set(lines.map { try core.word($0) }) == ["entered"])
        pass(ms: 1_000)
        #expect(try Set(lines.map { try core.word($0) }) == ["repeat"])
        #expect(try core.order(lines[2]) == core.order(lines[3]))
        for line in ["RAIN.CLOSE r", "STOCK.CLOSE s"] { try core.pool(line) }
        #expect(try Set(lines.map { try core.word($0) }) == ["repeat"])
    }

    @Test("the host extends a round or draws it now, once for each request id")
    func host() throws {
        try core.pool("RAIN.CREATE r AMOUNT 400 COUNT 4 DRAW 10 ROUNDS 2 SLICES 3 CLOSES +20s")
        for _ in 1...2 { #expect(try core.ask("rain.extend r a 5") == .text("ok")) }
        #expect(try core.ask("rain.extend r a 6") == .text("mismatch"))
        #expect(try core.info("RAIN.INFO r", "closes") == .integer(startMs + 25_000))
        #expect(try core.word("RAIN.ALTER r z CLOSES +22s") == "badArgument")
        #expect(
            try core.pool("RAIN.GRAB r 1")
                == .grab(.entered, fen: 0, packet: nil, timeMs: startMs + 15_000))
        pass(ms: 12_000)
        #expect(core.winners("r").isEmpty)
        for _ in 1...2 { #expect(try core.ask("rain.draw r b") == .text("ok")) }
        #expect(core.winners("r") == ["1"])
        #expect(try core.ask("rain.draw r c round 1") == .text("badArgument"))
        #expect(try core.info("RAIN.INFO r", "draws_at") == .integer(startMs + 22_000))
        pass(ms: 10_000)
        #expect(try core.ask("rain.extend r d 5") == .text("badArgument"))
        #expect(try core.ask("stock.draw r e") == .text("noStock"))
    }

    @Test("a round that has ended is drawn although the pool is then paused and closed")
    func closedWhileDrawing() throws {
        try core.pool("RAIN.CREATE r AMOUNT 900 COUNT 150 DRAW 9 SLICES 2")
        try ask("r", 1...200)
        try core.delivered("rain.draw r a")
        for line in ["RAIN.PAUSE r", "RAIN.CLOSE r"] { try core.pool(line) }
        pass(ms: 500)
        #expect(try ask("r", 1...200) == ["repeat": 150, "closed": 50])
    }

    @Test("an outage skips no round, and closing cancels the open one")
    func outage() throws {
        try core.pool("RAIN.CREATE r AMOUNT 400 COUNT 4 DRAW 2 ROUNDS 2 SLICES 2")
        try ask("r", 1...1)
        try core.restart(fromSnapshots: true, downMs: 60_000)
        pass(ms: 500)
        #expect(try ask("r", 1...2) == ["repeat": 1, "entered": 1])
        try core.pool("RAIN.CLOSE r")
        pass(ms: 3_000)
        #expect(try core.info("RAIN.INFO r", "returned") == .integer(3))
    }

    @Test("a full draw rejects new entrants, and keeps the earlier ones")
    func full() throws {
        try core.pool("RAIN.CREATE r AMOUNT 400 COUNT 4 DRAW 1")
        try ask("r", 1...3)
        core.isStorageFull = true
        #expect(try ask("r", 1...5) == ["entered": 3, "full": 2])
        core.isStorageFull = false
        pass(ms: 1_000)
        #expect(core.winners("r").sorted() == ["1", "2", "3"])
    }

    @Test("a small draw takes the layout's slices in its home's region")
    func smallDraw() throws {
        let layout = SliceLayout(table: (0..<16).map { $0 / 2 + 1 }, shards: (0..<8).map { $0 * 2 })
        let regions = [
            ClusterLayout.Region("east", key: 1, slices: [1, 2, 3, 4], of: layout),
            ClusterLayout.Region("west", key: 2, slices: [5, 6, 7, 8], of: layout),
        ]
        core.step { $0.layout = ClusterLayout(layout, regions: regions) }
        for _ in 1...2 {
            #expect(
                try core.pool("RAIN.CREATE r AMOUNT 400 COUNT 10 DRAW 1", isSalted: true) == .ok)
        }
        try ask("r", 1...1_200)
        pass(ms: 1_000)
        let counts = core.records.compactMap { record -> Int64? in
            if case .shared(_, let eligible, _, _)? = PoolRecord(record) { eligible } else { nil }
        }
        #expect(counts.count == 4 && counts.allSatisfy { $0 <= 345 })
        #expect(
            Set(
                core.journal.filter { if case .claim = $0.entry { true } else { false } }.map {
                    $0.header.shard / 8
                }) == [core.journal[0].header.shard / 8])
        #expect(core.winners("r").count == 10)
    }
}

extension DomainCore {
    /// Gives the core the current list of bans, as a listener does.
    func followBans() throws {
        var (follower, list) = (AccessFollower(), AccessList())
        repeat {
            let command = AccessCommand.changes.declared
            let (request, payload) = try command.request(
                CommandArguments(command.spec, named: follower.arguments), .unassigned)
            let number = send(request, .command(payload))
            if let answer = answers[number], let update = follower.take(answer) {
                list.apply(update)
            }
        } while follower.isBehind
        node.setBans(list)
    }
}
