import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import Pools
import Procedures
import Quantities
import Testing

@testable import CoreTestSupport

@Suite("A pool says what it is")
struct PoolFactsTests {
    private let core = DomainCore(shards: 4)

    private func facts(_ info: String) throws -> PoolFacts {
        try #require(PoolFacts(try core.pool(info)))
    }

    private var journaledEvents: [PoolEvent.Kind] {
        core.journal.compactMap {
            if case .poolControlled(_, _, _, _, _, let event) = $0.entry {
                event?.kind
            } else {
                nil
            }
        }
    }

    /// Restarts from a journal as release 0.6.0 wrote it, with these request ids in place of the events.
    private func restartWithEarlierMarks(_ marks: [UInt64]) throws {
        try #require(journaledEvents.count == marks.count)
        var ids = marks
        for (index, (_, entry)) in core.journal.enumerated() {
            guard case .poolControlled(let key, let control, _, _, let actor, let event?) = entry
            else { continue }
            core.journal[index].entry = .poolControlled(
                key, control, requestHash: ids.removeFirst(), value: event.timeMs, actor: actor,
                event: nil)
        }
        try core.restart(fromSnapshots: false)
    }

    @Test("a recorded maker outlasts a restart, whatever the id", arguments: [true, false])
    func makers(fromSnapshots: Bool) throws {
        try core.pool("RAIN.CREATE rp-2000 AMOUNT 90 COUNT 9 SLICES 3 MAKER shop")
        try core.pool("STOCK.CREATE market:sale:1 UNITS 9 SLICES 3 MAKER viewer")
        try core.restart(fromSnapshots: fromSnapshots)
        #expect(try facts("RAIN.INFO rp-2000").maker == .shop)
        #expect(try facts("STOCK.INFO market:sale:1").maker == .viewer)
        #expect(try core.order("STOCK.RESERVE market:sale:1 7 1 a") != "none")
        // A repeat by another caller is still a repeat.
        #expect(try core.word("RAIN.CREATE rp-2000 AMOUNT 90 COUNT 9 SLICES 3") == "ok")
    }

    @Test(
        "a new pool has an option block, and a pool of 0.7.0 keeps its form without one",
        arguments: ["RAIN.CREATE p AMOUNT 90 COUNT 9", "STOCK.CREATE p UNITS 9"], [true, false])
    func optionBlock(creation: String, fromSnapshots: Bool) throws {
        let early = creation + " SLICES 3 MAKER shop"
        let late = early.split(separator: " ").map { $0 == "p" ? "q" : String($0) }.joined(
            separator: " ")
        try core.createStored(early) { ($0.hasOptionBlock, $0.isUnpriced) = (false, false) }
        #expect(try core.word(early) == "ok")
        try core.pool(late)
        let blocks: [Bool] = core.journal.compactMap {
            if case .poolCreated(let pool, _) = $0.entry { pool.hasOptionBlock } else { nil }
        }
        #expect(blocks == [false, true])

        try core.restart(fromSnapshots: fromSnapshots)
        for (line, id) in [(early, "p"), (late, "q")] {
            #expect(try core.word(line) == "ok")
            let maker = try facts("\(creation.prefix { $0 != "." }).INFO \(id)").maker
            #expect(maker == .shop)
        }
    }

    @Test("pools of earlier releases are classed by their ids")
    func earlierMakers() {
        let digest = String(repeating: "0a", count: 12)
        let table: [(id: String, family: PoolFamily, maker: PoolMaker)] = [
            ("market:sale:7:1700000000000", .stock, .shop), ("market:car:7", .stock, .shop),
            ("show-7-" + digest, .rain, .shop), ("show-7-opening", .rain, .backEnd),
            ("market:tea", .stock, .backEnd), ("rp-1", .rain, .viewer), ("rp-1", .stock, .backEnd),
        ]
        for row in table { #expect(PoolMaker(ofEarlierPool: row.id, row.family) == row.maker) }
    }

    @Test("the pauses that 0.6.0 has stored come before later ones", arguments: [true, false])
    func earlierMarks(fromSnapshots: Bool) throws {
        try core.createStored("RAIN.CREATE rp-1 AMOUNT 90 COUNT 9 OPENS +1h MAKER shop") {
            ($0.recordedMaker, $0.hasOptionBlock) = (nil, false)
        }
        for verb in ["PAUSE", "RESUME"] {
            core.pass(ms: 1_000)
            try core.pool("RAIN.\(verb) rp-1")
        }
        try restartWithEarlierMarks([0x9e37_6d61_726b_0200, 0x9e37_6d61_726b_0301])

        core.pass(ms: 1_000)
        try core.pool("RAIN.PAUSE rp-1")
        #expect(journaledEvents == [.paused])
        try core.restart(fromSnapshots: fromSnapshots)
        let pool = try facts("RAIN.INFO rp-1")
        #expect(pool.maker == .viewer)
        #expect(pool.pauses.map { $0.fromMs - DomainCore.startMs } == [1_000, 3_000])
        #expect(pool.pauses.map(\.untilMs) == [DomainCore.startMs + 2_000, nil])
    }

    @Test("a pool that 0.6.0 has replaced keeps its pause and successor", arguments: [true, false])
    func earlierReplacement(fromSnapshots: Bool) throws {
        let closesMs: UnixMs = DomainCore.startMs + 7_200_000
        let terms = "COUNT 9 OPENS +1h CLOSES \(closesMs)"
        try core.createStored("RAIN.CREATE p AMOUNT 90 \(terms)") {
            ($0.recordedMaker, $0.hasOptionBlock) = (nil, false)
        }
        core.pass(ms: 1_000)
        try core.pool("RAIN.PAUSE p")
        _ = try core.send("pool.supersede p rain 1")
        core.pass(ms: 1_000)
        try core.pool("RAIN.CREATE p.fix AMOUNT 900 \(terms)")
        try core.pool("RAIN.PAUSE p.fix")
        let paused: UInt64 = 0x9e37_6d61_726b_0200
        try restartWithEarlierMarks([paused, 0x9e37_6d61_726b_0501, paused])
        core.pass(ms: 1_000)
        try core.restart(fromSnapshots: fromSnapshots)
        core.pass(ms: 1_000)

        let old = try facts("RAIN.INFO p")
        let new = try facts("RAIN.INFO p.fix")
        #expect(journaledEvents.isEmpty)
        #expect(old.successor?.description == "p.fix")
        #expect(old.isClosed && old.isPaused)
        #expect(old.draft.terms.closesMs == closesMs)
        #expect(old.pauses.map { $0.fromMs - DomainCore.startMs } == [1_000])
        #expect(new.draft.amountFen == 900)
        #expect(new.isPaused)
        #expect(new.pauses.map { $0.fromMs - DomainCore.startMs } == [2_000])
    }

    @Test("a sale of the shop of 0.6.0 cannot be replaced", arguments: [true, false])
    func earlierSale(fromSnapshots: Bool) throws {
        try core.createStored("STOCK.CREATE market:sale:1:1 UNITS 1 PRICE 5 OPENS +1h") {
            ($0.recordedMaker, $0.hasOptionBlock) = (nil, false)
        }
        try core.restart(fromSnapshots: fromSnapshots)
        let sale = try facts("STOCK.INFO market:sale:1:1")
        let reason = sale.replacementProblem(nowMs: core.now.wallMs)?.cause?.reason
        #expect(reason == .shop)
    }

    @Test(
        "a crash quarantines a scheduled rain only if a release before 0.5.0 may have written its log",
        arguments: [ProtocolVersion.oldest, 21, 22, ProtocolVersion.newest])
    func earlierOpenings(remembered: UInt16) throws {
        let core = DomainCore { $0.rememberedProtocol = remembered }
        let rain = Ask.rain(
            "r", fen: 90, count: 9, opens: DomainCore.startMs + 3_600_000, durability: .memory)
        _ = core.send(rain.request, rain.payload)
        try core.restart(fromSnapshots: false)
        #expect(try core.info("RAIN.INFO r", "quarantined") == .integer(remembered < 22 ? 9 : 0))
    }

    @Test("a prize's name may have spaces")
    func prizeNames() throws {
        let (request, payload) = try DomainCore.parse(
            "RAIN.CREATE p AMOUNT 0 COUNT 1 TIERS 1x0=phone", isSalted: false)
        guard case .definition(var definition, let actor)? = payload else {
            preconditionFailure("a creation without a definition")
        }
        definition.tiers = try #require(Tier.list("1x0= iPhone  16 Pro "))
        let number = core.send(request, .definition(definition, actor: actor))
        #expect(core.replies[number] == .text("ok"))
        try core.restart(fromSnapshots: false)
        #expect(try facts("RAIN.INFO p").draft.tiers.map(\.prize) == ["iPhone 16 Pro"])
    }

    @Test(
        "INFO gives back the definition that has created the pool",
        arguments: [
            "RAIN.CREATE p AMOUNT 5000 COUNT 80 KIND luck MIN 2 MAX 900 TIERS 1x88,2x0=cup "
                + "REGIONS a=2,b=1",
            "STOCK.CREATE p UNITS 80 PRICE 5000 HOLD 60 GROUP g",
        ])
    func roundTrip(creation: String) throws {
        try core.delivered("group.set g WINS 2")
        let line =
            creation + " OPENS 1900000000000 CLOSES 1900000600000 LIMIT 2 DURABILITY journal "
            + "REQUIRE vip EXCLUDE risky ROOM gala DRAW 30 ROUNDS 2 MAKER shop"
        try #require(try core.word(line) == "ok")
        let words = line.split(separator: " ").map(String.init)
        let draft = try facts(creation.prefix { $0 != "." } + ".INFO p").draft
        var shown: [String: String] = [:]
        for option in PoolOption.allCases where option != .id {
            switch draft.value(of: option) {
            case .integer(let number)?: shown[option.rawValue.uppercased()] = "\(number)"
            case .text(let text)?: shown[option.rawValue.uppercased()] = text
            default: break
            }
        }
        let given = stride(from: 2, to: words.count, by: 2).map { (words[$0], words[$0 + 1]) }
        #expect(shown == Dictionary(uniqueKeysWithValues: given))
    }

    @Test("every argument of a creation is an option of the definition")
    func options() {
        let arguments = [PoolCommand.rainCreate, .stockCreate].flatMap(\.declaration.arguments)
        let keys = Set(arguments.map(\.key)).subtracting(["sku", "request"])
        #expect(keys == Set(PoolOption.allCases.map(\.rawValue)))
    }

    @Test("another payer or audience puts at stake all that the caller has not counted")
    func stakes() throws {
        try core.pool("RAIN.CREATE p AMOUNT 5000 COUNT 80 OPENS +1h REQUIRE vip")
        let old = try facts("RAIN.INFO p")
        var (retagged, untagged) = (PoolArguments(), PoolArguments())
        (retagged.texts[.require], untagged.cleared) = ("friend", [.require])
        for given in [retagged, untagged] {
            let added = ([0, 2_000, 5_000] as [Fen]).map { old.addedFen(given, countedFen: $0) }
            #expect(added == [5_000, 3_000, 0])
        }
        #expect(old.addedFen(PoolArguments(), countedFen: 0) == 0)
    }

    @Test("only a fixed opening over a minute ago is past")
    func pastOpenings() {
        let nowMs = DomainCore.startMs
        let times = [0, RelativeTime.encoded(.after(ms: 5)), nowMs - 60_000, nowMs - 60_001]
        let reasons = times.map {
            PoolProblem.past(opensMs: $0, nowMs: nowMs, isStaff: true)?.cause?.reason
        }
        #expect(reasons == [nil, nil, nil, .past])
    }

    @Test("staff may alter an opening to a minute ago", arguments: ["", " MAKER shop"])
    func openingOfStaff(maker: String) throws {
        try core.pool("STOCK.CREATE p UNITS 5 OPENS +1h" + maker)
        func alter(_ id: UInt64, opensMs: UnixMs) -> Value? {
            var request = Request(
                ticket: .unassigned, operation: .poolAlter, family: .stock, pool: .of(.stock, "p"),
                requestHash: id)
            request.isFromStaff = true
            let number = core.send(
                request, .alteration(opensMs: opensMs, closesMs: nil, limit: nil, actor: "ann"))
            return core.replies[number]
        }
        let oldestMs = core.now.wallMs - 60_000
        #expect(alter(1, opensMs: oldestMs - 1) == .text("badArgument"))
        #expect(alter(2, opensMs: oldestMs) == .text("ok"))
        core.pass(ms: 1_000)
        // A retry, and a request that keeps the time.
        #expect([2, 3].map { alter($0, opensMs: oldestMs) } == [.text("ok"), .text("ok")])
    }

    @Test("a back end's opening may be 30 days ago, and its retry passes later")
    func openingOfBackEnd() throws {
        func code(_ line: String) throws -> ErrorCode? {
            if case .error(let code, _) = try core.pool(line) { code } else { nil }
        }
        let oldestMs = core.now.wallMs - 30 * 86_400_000
        let creation = "RAIN.CREATE p AMOUNT 50 COUNT 5 OPENS "
        #expect(try code(creation + "\(oldestMs - 1)") == .badArgument)
        #expect(try code(creation + "\(oldestMs)") == nil)
        core.pass(ms: 1_000)
        #expect(try code(creation + "\(oldestMs)") == nil)
        #expect(try code("RAIN.ALTER p a OPENS \(oldestMs + 1)") == .badArgument)
    }
}
