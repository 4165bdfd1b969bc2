import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import Pools
import Procedures
import Testing

@testable import CoreTestSupport

@Suite("A pool's timeline and its replacement")
struct PoolReplaceTests {
    private let core = DomainCore(shards: 4)

    private func field(_ key: String, of info: String) throws -> Value? {
        guard case .body(.map(let fields)) = try core.pool(info) else { return nil }
        return fields.first { $0.key == key }?.value
    }

    private static func define(_ draft: PoolDraft) -> Result<PoolDefinition, PoolProblem> {
        if let problem = draft.problem { return .failure(problem) }
        var pool = PoolDefinition(
            name: draft.name, kind: draft.kind, units: draft.units, amountFen: draft.amountFen,
            minFen: draft.minFen, maxFen: draft.maxFen, holdMs: draft.holdMs, slices: draft.slices,
            regions: draft.regions, seed: Bits256(1, 2, 3, 4), seedWasGiven: false,
            commitment: .zero,
            durability: .journal, initial: draft.terms)
        draft.addOptions(to: &pool)
        return .success(pool)
    }

    /// Replaces `p`, and returns the successor's id or the error's code; nil if the steps run out.
    private func replace(
        _ family: PoolFamily = .rain, fen: Fen, steps: Int = 20,
        with change: (inout PoolArguments) -> Void = { _ in }
    ) throws -> String? {
        var given = PoolArguments()
        change(&given)
        given.pool = "p"
        given.set(.fen, to: fen)
        let nowMs = core.now.wallMs
        var procedure = PoolReplace(
            family, given, actor: "ann", .init(nowMs: { nowMs }, define: { Self.define($0) }))
        var step = procedure.start()
        for _ in 0..<steps {
            let number: UInt32
            switch step {
            case .pools(let request, let payload): number = core.send(request, payload)
            case .command(let command, let given):
                let words = command.spec.arguments.compactMap { given.text($0.name) }
                number = try core.send(([command.spec.name] + words).joined(separator: " "))
            case .reply(.error(let code, _)): return "\(code)"
            case .reply(.body(let reply)):
                return if case .text(let id)? = reply.parts.last { id } else { nil }
            case .reply, .room, .read, .provider, .turn: return "\(step)"
            }
            core.pass(ms: 200)
            var answer = try #require(core.answers[number])
            if let creation = GroupedCreation(core.replies[number] ?? .null, .unassigned) {
                let again = core.send(creation.request, creation.payload)
                answer = try #require(core.answers[again])
            }
            step = procedure.resume(with: answer)
        }
        return nil
    }

    @Test("INFO has the true opening and the pauses after a restart", arguments: [true, false])
    func timeline(fromSnapshots: Bool) throws {
        try core.pool("RAIN.CREATE p AMOUNT 800 COUNT 80 OPENS +1h")
        #expect(try field("opened_at", of: "RAIN.INFO p") == nil)
        for line in ["ALTER p cue OPENS now", "PAUSE p", "RESUME p", "ALTER p again OPENS now"] {
            core.pass(ms: 1_000)
            #expect(try core.word("RAIN." + line) == "ok")
        }
        try core.restart(fromSnapshots: fromSnapshots)
        let times = [1_000, 2_000, 3_000].map { DomainCore.startMs + $0 }
        #expect(try field("opens", of: "RAIN.INFO p") == .integer(0))
        #expect(try field("opened_at", of: "RAIN.INFO p") == .integer(times[0]))
        #expect(try field("pauses", of: "RAIN.INFO p") == .text("\(times[1])-\(times[2])"))
    }

    @Test(
        "a replacement that stops after any step can be repeated",
        arguments: [
            "RAIN.CREATE p AMOUNT 5000 COUNT 80 SLICES 4 TIERS 1x88 REGIONS b=1,a=2",
            "STOCK.CREATE p UNITS 80 PRICE 5000 HOLD 60 DRAW 30 REQUIRE vip",
        ], 1...7)
    func interrupted(creation: String, steps: Int) throws {
        let verb = creation.prefix { $0 != "." }
        let family: PoolFamily = verb == "RAIN" ? .rain : .stock
        try #require(try core.word(creation + " OPENS +1h CLOSES +2h LIMIT 2") == "ok")
        try core.pool("\(verb).PAUSE p")
        let kept = [
            "state", "opens", "closes", "limit", "tiers", "regions", "hold", "draw", "require",
            "paused",
        ]
        let before = try kept.map { try field($0, of: "\(verb).INFO p") }
        _ = try replace(family, fen: 500, steps: steps)
        try core.restart(fromSnapshots: steps % 2 == 0)
        let states = try ["p", "p.fix"].map { try field("state", of: "\(verb).INFO \($0)") }
        #expect(states[0] == .text("closed") || states[1] == nil)
        #expect(try replace(family, fen: 500) == "p.fix")
        #expect(try kept.map { try field($0, of: "\(verb).INFO p.fix") } == before)
        #expect(try replace(family, fen: 600) == "exists")
    }

    @Test(
        "a rejected replacement leaves the pool as it was", arguments: [("+9s", 500), ("+1h", 79)])
    func rejected(opens: String, fen: Int) throws {
        try core.pool("RAIN.CREATE p AMOUNT 5000 COUNT 80 OPENS \(opens)")
        #expect(try replace(fen: Fen(fen)) == "badArgument")
        #expect(try field("state", of: "RAIN.INFO p") == .text("scheduled"))
    }

    @Test("a pool that has granted a packet gets no successor")
    func granted() throws {
        try core.pool("RAIN.CREATE p AMOUNT 5000 COUNT 80")
        try core.pool("RAIN.GRAB p 1")
        #expect(try core.ask("pool.supersede p rain 1") == .text("badArgument"))
        try core.pool("RAIN.ALTER p later OPENS +1h")
        #expect(try core.ask("pool.supersede p rain 1") == .text("ok"))
        #expect(try replace(fen: 500) == "badArgument")
        #expect(try core.word("RAIN.INFO p.fix") == "noRain")
    }

    @Test("a repeat after the opening time starts nothing", arguments: ["", " DRAW 30"])
    func late(options: String) throws {
        try core.pool("RAIN.CREATE p AMOUNT 5000 COUNT 80 OPENS +20s" + options)
        #expect(try replace(fen: 500, steps: 3) == nil)
        core.pass(ms: 20_000, strideMs: 1_000)
        #expect(try replace(fen: 500) == "badArgument")
        #expect(try core.word("RAIN.INFO p.fix") == "noRain")
    }

    @Test("only a pool that the shop has made belongs to the shop")
    func shop() throws {
        try core.pool("RAIN.CREATE p AMOUNT 5000 COUNT 80 OPENS +1h MAKER shop")
        #expect(try replace(fen: 500) == "badArgument")
        #expect(try field("state", of: "RAIN.INFO p") == .text("scheduled"))
    }

    @Test("a tag, a room and a group can be changed or removed, but not to a missing group")
    func audience() throws {
        try core.delivered("group.set g WINS 2")
        try core.pool("RAIN.CREATE p AMOUNT 5000 COUNT 80 OPENS +1h REQUIRE vpi ROOM a EXCLUDE bot")
        #expect(try replace(fen: 500) { $0.texts[.group] = "missing" } == "badArgument")
        #expect(try field("state", of: "RAIN.INFO p") == .text("scheduled"))
        let id = try replace(fen: 500) {
            ($0.texts[.require], $0.texts[.group], $0.cleared) = ("vip", "g", [.room])
        }
        #expect(id == "p.fix")
        let shown = try ["require", "room", "exclude", "group"].map {
            try field($0, of: "RAIN.INFO p.fix")
        }
        #expect(shown == [.text("vip"), nil, .text("bot"), .text("g")])
    }

    private static func inAnHour(_ given: inout PoolArguments) {
        given.set(.opensMs, to: DomainCore.startMs + 3_600_000)
    }

    @Test(
        "a pool that is paused past its opening can be replaced",
        arguments: [
            "RAIN.CREATE p AMOUNT 5000 COUNT 80 SLICES 4", "RAIN.CREATE p AMOUNT 90 COUNT 9 DRAW 5",
            "STOCK.CREATE p UNITS 80 SLICES 4", "STOCK.CREATE p UNITS 80 DRAW 5",
        ], 1...5)
    func pausedPastOpening(creation: String, steps: Int) throws {
        let verb = creation.prefix { $0 != "." }
        let family: PoolFamily = verb == "RAIN" ? .rain : .stock
        try #require(try core.word(creation + " OPENS +20s") == "ok")
        try core.pool("\(verb).PAUSE p")
        core.pass(ms: 60_000, strideMs: 1_000)
        #expect(try replace(family, fen: 500) == "badArgument", "it needs a new opening")
        #expect(try replace(family, fen: 500, steps: steps, with: Self.inAnHour) == nil)
        try core.restart(fromSnapshots: steps % 2 == 0)
        #expect(try replace(family, fen: 500, with: Self.inAnHour) == "p.fix")
        #expect(try field("state", of: "\(verb).INFO p") == .text("closed"))
        #expect(try field("paused", of: "\(verb).INFO p.fix") == .integer(1))
    }

    @Test("a paused pool with a winner or an entrant stays", arguments: ["", " DRAW 30"])
    func pausedAfterUse(options: String) throws {
        try core.pool("RAIN.CREATE p AMOUNT 5000 COUNT 80" + options)
        try core.pool("RAIN.GRAB p 1")
        try core.pool("RAIN.PAUSE p")
        #expect(try replace(fen: 500, with: Self.inAnHour) == "badArgument")
        #expect(try field("state", of: "RAIN.INFO p") == .text("paused"))
    }

    @Test("a draw can be put off only if it was paused before its start", arguments: [10, 21])
    func postponedDraw(pausedAfterSeconds: Int) throws {
        try core.pool("RAIN.CREATE p AMOUNT 90 COUNT 9 DRAW 5 OPENS +20s")
        core.pass(ms: Int64(pausedAfterSeconds) * 1_000, strideMs: 1_000)
        try core.pool("RAIN.PAUSE p")
        core.pass(ms: 60_000, strideMs: 1_000)
        let reply = try core.word("RAIN.ALTER p later OPENS +10s")
        try #require(reply == (pausedAfterSeconds < 20 ? "ok" : "badArgument"))
        guard reply == "ok" else { return }
        try core.pool("RAIN.RESUME p")
        #expect(try field("draws_at", of: "RAIN.INFO p") == .integer(core.now.wallMs + 15_000))
        core.pass(ms: 11_000)
        #expect(try core.word("RAIN.GRAB p 1") == "entered")
        core.pass(ms: 6_000)
        #expect(core.winners("p") == ["1"])
    }

    @Test("the successor takes the first free id, and keeps the region")
    func ids() throws {
        for id in ["p", "p.fix"] { try core.pool("RAIN.CREATE \(id) AMOUNT 90 COUNT 9 OPENS +1h") }
        #expect(try replace(fen: 500) == "p.fix2")
        #expect(ReplaceCommand.successor(of: "a-r1@east", revision: 1) == "a-r1.fix@east")
        let long = String(repeating: "a", count: 63)
        let names = ["show", "show-r1", "show.fix", long + "1", long + "2"].map { Text64($0) }
        #expect(
            Set(names.map { ReplaceCommand.successor(of: $0, revision: 1) }).count == names.count)
    }
}
