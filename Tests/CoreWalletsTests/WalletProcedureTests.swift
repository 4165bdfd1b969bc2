import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import Procedures
import RoomTypes
import Rooms
import Testing
import Wallets

@testable import CoreTestSupport

@Suite("The steps of gifts, red packets and providers' callbacks")
struct WalletProcedureTests {
    /// The replies that a procedure gets, and the steps and the final reply that it must then give.
    struct Script: Sendable, CustomTestStringConvertible {
        let testDescription: String
        let answers: [CoreAnswer]
        let steps: String
        let outcome: String

        init(_ name: String, _ answers: [CoreAnswer], _ steps: String, _ outcome: String) {
            (testDescription, self.answers, self.steps, self.outcome) = (
                name, answers, steps, outcome
            )
        }

        func check(_ procedure: some Procedure) {
            var (procedure, left, taken) = (procedure, answers[...], [String]())
            let reply = drive(&procedure) { step in
                taken.append(step.name)
                return left.popFirst()
            }
            #expect(taken.joined(separator: " ") == steps)
            #expect(reply?.word == outcome)
        }
    }

    static func failure(_ code: ErrorCode) -> CoreAnswer { .error(code, "a step has failed") }
    static func array(_ items: Value...) -> CoreAnswer { .body(.array(items)) }
    static func info(_ state: String, granted: Int64) -> CoreAnswer {
        .body(.map([.init("state", .text(state)), .init("granted", .integer(granted))]))
    }
    static let live = array(.text("host"), .integer(7))
    static let null = CoreAnswer.body(.null)
    static let noRain = failure(.noRain)
    static let ban = failure(.noPermission)

    private func gift(count: UInt64 = 3, key: String = "k", deadlineMs: UnixMs = 0) throws
        -> GiftSend
    {
        try GiftSend(
            room: try #require(RoomID("hall".utf8)), viewer: try #require(RoomUser([0x31])),
            gift: Array("rose".utf8), count: count, key: Array(key.utf8),
            deadline: CallDeadline(ms: deadlineMs))
    }

    private func packet(fen: Fen = 300, waitMs: Int64 = 0, deadlineMs: UnixMs = 0) throws
        -> RainSend
    {
        let (room, viewer) = (try #require(RoomID("hall".utf8)), try #require(RoomUser([0x31])))
        return try RainSend(
            id: "rp-1", room: room, viewer: viewer, fen: fen, packets: 3, waitMs: waitMs,
            deadline: CallDeadline(ms: deadlineMs)
        ) { draft in
            if let text = draft.refusal { return .failure(ArgumentError(text)) }
            var definition = PoolDefinition(
                name: draft.name, kind: draft.kind, units: draft.units, amountFen: draft.amountFen,
                minFen: draft.minFen, maxFen: 0, holdMs: 0, slices: 0, regions: [],
                seed: Bits256(1, 2, 3, 4), seedWasGiven: false, commitment: .zero,
                durability: .journal, initial: draft.terms)
            definition.funder = draft.funder
            return .success(definition)
        }
    }

    private func topUp(fen: Fen = 500) -> PaymentTake {
        PaymentTake(provider: "bank", payment: "p", fen: fen, for: .topUp(WalletName(user: 1)))
    }

    // MARK: Every reply to every step

    static let gifts: [Script] = [
        .init("paid", [live, array(.text("sent"))], "room gift.pay", "sent"),
        .init("retry in a closed room", [null, array(.text("repeat"))], "room gift.pay", "repeat"),
        .init("banned", [ban, array(.text("closed"))], "room gift.pay", "-noPermission"),
        .init("banned, no such gift", [ban, failure(.noGift)], "room gift.pay", "-noPermission"),
        .init("banned after paying", [ban, array(.text("repeat"))], "room gift.pay", "repeat"),
        .init("banned, look-up lost", [ban, failure(.unknown)], "room gift.pay", "-tryAgain"),
        .init(
            "no shared read", [failure(.tryAgain), live, array(.text("sent"))],
            "room gift.host gift.pay", "sent"),
        .init(
            "room unreachable", [failure(.tryAgain), failure(.tryAgain)], "room gift.host",
            "-tryAgain"),
        .init("room's reply lost", [failure(.unknown)], "room", "-tryAgain"),
        .init("payment's reply lost", [live, failure(.unknown)], "room gift.pay", "-unknown"),
        .init("no such gift", [live, failure(.noGift)], "room gift.pay", "-noGift"),
    ]

    @Test("a gift takes its steps", arguments: gifts)
    func giftSteps(script: Script) throws { try script.check(gift()) }

    static let create = "poolInfo gift.host poolCreate"
    static let packets: [Script] = [
        .init("sent", [noRain, live, .ok, .ok], create + " room", "sent"),
        .init("room not live", [noRain, null, .ok, .ok], create + " room", "sent"),
        .init("look-up lost", [failure(.unknown), live, .ok, .ok], create + " room", "sent"),
        .init("retry", [info("open", granted: 0), live, .ok, .ok], create + " room", "sent"),
        .init(
            "retry, grabbed", [info("closed", granted: 1), live, .ok, .ok], create + " room", "sent"
        ),
        .init("retry, closing", [info("closing", granted: 0)], "poolInfo", "-exists"),
        .init("retry, closed", [info("closed", granted: 0)], "poolInfo", "-exists"),
        .init("banned", [noRain, failure(.noPermission)], "poolInfo gift.host", "-noPermission"),
        .init("banned, look-up lost", [failure(.unknown), ban], "poolInfo gift.host", "-tryAgain"),
        .init("ban check lost", [noRain, failure(.unknown)], "poolInfo gift.host", "-tryAgain"),
        .init("too poor", [noRain, live, failure(.insufficient)], create, "-insufficient"),
        .init("other values", [noRain, live, failure(.exists)], create, "-mismatch"),
        .init("creation rejected", [noRain, live, failure(.tryAgain)], create, "-tryAgain"),
        .init("creation lost", [noRain, live, failure(.unknown)], create, "-unknown"),
        .init(
            "room unreachable", [noRain, live, .ok, failure(.tryAgain)], create + " room",
            "-unknown"),
        .init(
            "room full", [noRain, live, .ok, failure(.full), .ok], create + " room poolClose",
            "-exists"),
        .init(
            "room full, closing rejected", [noRain, live, .ok, failure(.full), failure(.tryAgain)],
            create + " room poolClose", "-unknown"),
    ]

    @Test("a red packet takes its steps", arguments: packets)
    func packetSteps(script: Script) throws { try script.check(packet()) }

    static let throttled: [Script] = [
        .init("new", [noRain], "poolInfo", "-throttled"),
        .init("retry", [info("open", granted: 0), live, .ok, .ok], create + " room", "sent"),
    ]

    @Test("the rate limit stops a new red packet, but no retry", arguments: throttled)
    func packetRate(script: Script) throws { try script.check(packet(waitMs: 400)) }

    static let check = array(.text("check"), .integer(0), .integer(9))
    static let taken = array(.text("taken"))
    static let topUps: [Script] = [
        .init("new", [taken], "payment.take", "credited"),
        .init("repeated", [array(.text("repeat"))], "payment.take", "repeat"),
        .init("reply lost", [failure(.unknown)], "payment.take", "-unknown"),
        .init("in the store", [check, array(.text("repeat"))], "payment.take read", "repeat"),
        .init(
            "not in the store", [check, null, taken], "payment.take read payment.take", "credited"),
        .init("store down", [check, .storeIsDown], "payment.take read", "-tryAgain"),
        .init(
            "forgotten meanwhile", [check, null, check, failure(.mismatch)],
            "payment.take read payment.take read", "-mismatch"),
    ]

    @Test("a top-up takes its steps", arguments: topUps)
    func topUpSteps(script: Script) { script.check(topUp()) }

    static let payments: [Script] = [
        .init("paid", [taken, .outcome(.paid)], "payment.take orderPay", "paid"),
        .init(
            "counted before", [check, array(.text("repeat")), .outcome(.paid)],
            "payment.take read orderPay", "paid"),
        .init("id in use", [failure(.mismatch)], "payment.take", "-mismatch"),
    ]

    @Test("a provider's payment of an order takes its steps", arguments: payments)
    func paymentSteps(script: Script) {
        script.check(
            PaymentTake(provider: "bank", payment: "p", fen: 100, for: .order(OrderID(rawValue: 1)))
        )
    }

    // MARK: Arguments

    @Test("only a viewer's gift is checked against the room's bans")
    func bans() throws {
        let words = ["hall", "1", "rose", "3", "k"].map { Array($0.utf8) }
        let backEnd = try GiftSend(CommandArguments(WalletCommand.giftSend.spec, words: words))
        let viewers = try [gift(), backEnd].map { gift -> [String?] in
            var gift = gift
            guard case .room(.query(_, .host(let viewer))) = gift.start(),
                case .command(_, let given) = gift.resume(with: Self.failure(.tryAgain))
            else { return [] }
            return [viewer?.description, given.text("viewer")]
        }
        #expect(viewers == [["1", "1"], [nil, nil]])
    }

    @Test("a gift's arguments reach the giver's shard in their declared places")
    func giftArguments() throws {
        let words = "hall@east ann rose 3 k WALLET_REGION west PRICE 10".split(separator: " ")
        var sent = try CommandArguments(
            WalletCommand.giftSend.spec, words: words.map { Array($0.utf8) })
        sent.attribute(to: Array("shop".utf8))
        let host = Self.array(.text("mei"), .text("east"), .integer(7), .text("crowded"))
        let found = try [GiftSend(sent), gift(deadlineMs: 9)].map { gift -> String in
            var gift = gift
            guard case .command(let command, let given) = gift.resume(with: host) else { return "" }
            let values = command.spec.arguments.map { "\($0.name)=\(given.text($0.name) ?? "")" }
            return values.joined(separator: " ") + " by \(given.actor)"
        }
        let ofHost = "count=3 host=mei opened=7 host_region=east"
        #expect(
            found == [
                "wallet=user@west:ann room=hall@east gift=rose request=k \(ofHost) price=10 "
                    + "crowded=1 deadline= by shop",
                "wallet=user:1 room=hall gift=rose request=k \(ofHost) price= "
                    + "crowded=1 deadline=9 by viewer",
            ])
    }

    @Test("bad values are rejected before any money moves")
    func badValues() throws {
        #expect(try run(gift(count: 0), on: funded()) == "-badArgument")
        #expect(throws: ArgumentError.self) { try packet(fen: 2) }
        let words = ["hall", "", "rose", "3", "k"].map { Array($0.utf8) }
        let given = try CommandArguments(WalletCommand.giftSend.spec, words: words)
        #expect(throws: ArgumentError(UserName.rule)) { try GiftSend(given) }
    }

    @Test("a red packet's id hashes the viewer's length, the viewer and the key")
    func packetID() throws {
        let viewer = try #require(RoomUser(Array("ann".utf8)))
        let id = RainSend.id(viewer: viewer, key: Array("0123456789abcdef".utf8)) { $0 }
        #expect(id == "rp-03616e6e303132333435363738396162")
    }

    // MARK: With a real core

    private func funded() throws -> DomainCore {
        var settings = WalletSettings()
        settings.retentionMs = 10_000
        let core = DomainCore(shards: 4, domains: Domain.all(hasStore: true, wallets: settings))
        _ = try core.settled("wallet.transfer external:bank user:1 1000 first")
        _ = try core.settled("gift.set rose price 10")
        return core
    }

    /// Runs a procedure with a live room, whose home gives `attached`, and a store that has `rows`.
    ///
    /// - Returns: nil if the listener has died after `steps` steps.
    private func run(
        _ procedure: some Procedure, on core: DomainCore, steps: Int = .max,
        host: CoreAnswer = live, attached: CoreAnswer = .ok, rows: [[Projection.Cell]] = []
    ) throws -> String? {
        var (procedure, left) = (procedure, steps)
        return try drive(&procedure) { step in
            guard left > 0 else { return nil }
            left -= 1
            let number: UInt32
            switch step {
            case .command(let command, _) where command === GiftCommand.host.declared:
                return host == Self.ban ? host : Self.live
            case .command(let command, let given):
                let (request, payload) = try command.request(given, .unassigned)
                number = core.send(request, .command(payload))
            case .pools(let request, let payload): number = core.send(request, payload)
            case .room(.query(_, .host)): return host
            case .room: return attached
            case .read(_, let reply): return reply(rows)
            case .reply, .provider, .turn: return nil
            }
            core.settle()
            return core.answers[number]
        }?.word
    }

    @Test("a banned viewer pays nothing, and gets the result of a payment from before the ban")
    func retriesUnderBan() throws {
        let core = try funded()
        #expect(try run(gift(), on: core, host: Self.ban) == "-noPermission")
        #expect(try run(packet(), on: core, host: Self.ban) == "-noPermission")
        #expect(try core.money("user:1") == [1000, 0])
        #expect(try run(gift(), on: core) == "sent")
        #expect(try run(packet(), on: core) == "sent")
        let paid = try core.money("user:1")
        #expect(try run(gift(), on: core, host: Self.ban) == "repeat")
        #expect(try run(packet(), on: core, host: Self.ban) == "sent")
        #expect(try run(gift(count: 4), on: core, host: Self.ban) == "-noPermission")
        #expect(try run(packet(fen: 301), on: core, host: Self.ban) == "-noPermission")
        #expect(try core.money("user:1") == paid)
    }

    @Test("an expired copy of a payment pays nothing, and gets the result of one that has")
    func deadlines() throws {
        let (core, late) = (try funded(), UnixMs(CallDeadline.rangeMs.upperBound))
        let gifts = try [1, late, 1].map { try run(gift(deadlineMs: $0), on: core) }
        #expect(gifts == ["-tryAgain", "sent", "repeat"])
        #expect(try run(packet(deadlineMs: 1), on: core) == "-tryAgain")
        #expect(try core.money("user:1") == [970, 0])
        let sent = try run(packet(deadlineMs: late), on: core)
        #expect(try run(packet(deadlineMs: 1), on: core) == sent)
        #expect(try core.money("user:1") == [670, 0])
    }

    @Test(
        "a gift is paid once, after whichever step its node dies", arguments: 0...2, [false, true])
    func giftOnce(steps: Int, fromSnapshots: Bool) throws {
        let core = try funded()
        _ = try run(gift(), on: core, steps: steps)
        try core.restart(fromSnapshots: fromSnapshots)
        #expect(try run(gift(), on: core) == (steps == 2 ? "repeat" : "sent"))
        #expect(try run(gift(count: 4), on: core) == "-mismatch")
        #expect(
            try ["user:1", "user:host", "platform:gifts"].map(core.money)
                == [[970, 0], [15, 0], [15, 0]])
    }

    @Test("a crowd's gifts make two visits and one entry each, and share all other entries")
    func giftCosts() throws {
        let (core, count) = (try funded(), 30)
        let (entries, crowded) = (
            core.journal.count, Self.array(.text("host"), .integer(7), .text("crowded"))
        )
        var visits = 0
        for number in 0..<count {
            var procedure = try gift(key: "k\(number)")
            let reply = try drive(&procedure) { step in
                visits += 1
                guard case .command(let command, let given) = step else { return crowded }
                let (request, payload) = try command.request(given, .unassigned)
                let sent = core.send(request, .command(payload))
                return core.answers[sent]
            }
            #expect(reply?.word == "sent")
        }
        #expect(visits == 2 * count)
        core.pass(ms: GiftNote.gatherMs(shards: 4))
        core.settle()
        #expect(try core.money("user:host") == [15 * Fen(count), 0])
        // A flush; a record for the host, the platform and the room, each with its acknowledgement;
        // and a few of the room's own.
        #expect(core.journal.count - entries <= count + 12)
    }

    enum EndOfGathering: CaseIterable { case deadline, transfer, restart }

    @Test(
        "a crowded room's gift is paid at once, and credited with its shard's next flush",
        arguments: EndOfGathering.allCases)
    func crowdedGift(end: EndOfGathering) throws {
        let (core, crowded) = (
            try funded(), Self.array(.text("host"), .integer(7), .text("crowded"))
        )
        #expect(try run(gift(), on: core, host: crowded) == "sent")
        #expect(try ["user:1", "user:host"].map(core.money) == [[970, 0], [0, 0]])
        switch end {
        case .deadline: core.pass(ms: GiftNote.gatherMs(shards: 4))
        case .transfer: _ = try core.settled("wallet.transfer user:1 user:2 1 other")
        case .restart: try core.restart(fromSnapshots: true)
        }
        core.settle()
        #expect(try ["user:host", "platform:gifts"].map(core.money) == [[15, 0], [15, 0]])
    }

    @Test(
        "a red packet is paid once, after whichever step its node dies", arguments: 0...4,
        [false, true])
    func packetOnce(steps: Int, fromSnapshots: Bool) throws {
        let core = try funded()
        _ = try run(packet(), on: core, steps: steps)
        try core.restart(fromSnapshots: fromSnapshots, downMs: 5_000)
        #expect(try run(packet(), on: core) == "sent")
        #expect(try run(packet(fen: 301), on: core) == "-mismatch")
        #expect(try ["user:1", "escrow:rp-1"].map(core.money) == [[700, 0], [300, 0]])

        let won = try core.settled(DomainCore.request(.grab, .rain, "rp-1", user: 2))
        core.pass(ms: 24 * 3_600_000, strideMs: 3_600_000)
        for _ in 0..<5 { core.settle() }
        guard case .integer(let fen) = won, fen > 0 else { throw CancellationError() }
        #expect(
            try ["user:1", "user:2", "escrow:rp-1"].map(core.money)
                == [[1_000 - fen, 0], [fen, 0], [0, 0]])
    }

    @Test(
        "a red packet for a full room goes back, after whichever step its node dies",
        arguments: 0...5)
    func packetReturned(steps: Int) throws {
        let (core, full) = (try funded(), Self.failure(.full))
        _ = try run(packet(), on: core, steps: steps, attached: full)
        try core.restart(fromSnapshots: false)
        #expect(try run(packet(), on: core, attached: full) == "-exists")
        for _ in 0..<5 { core.settle() }
        #expect(try ["user:1", "escrow:rp-1"].map(core.money) == [[1_000, 0], [0, 0]])
    }

    @Test("a top-up that has left memory is found in the store", arguments: [false, true])
    func forgottenTopUp(fromSnapshots: Bool) throws {
        let core = try funded()
        #expect(try run(topUp(), on: core) == "credited")
        #expect(try run(topUp(), on: core) == "repeat")
        core.pass(ms: 12_000)
        try core.restart(fromSnapshots: fromSnapshots)
        let row: [Projection.Cell] = [
            .text("bank"), .text("p"), .text("user:1"), .null, .integer(500),
        ]
        #expect(try run(topUp(), on: core, steps: 1) == nil)
        #expect(try run(topUp(), on: core, rows: [row]) == "repeat")
        #expect(try run(topUp(fen: 501), on: core, rows: [row]) == "-mismatch")
        #expect(try core.money("user:1") == [1_500, 0])
    }
}

/// Runs a procedure until it replies; nil if `perform` has no reply to a step.
private func drive(
    _ procedure: inout some Procedure, perform: (ProcedureStep) throws -> CoreAnswer?
) rethrows -> CoreAnswer? {
    var step = procedure.start()
    while true {
        if case .reply(let reply) = step { return reply }
        guard let answer = try perform(step) else { return nil }
        step = procedure.resume(with: answer)
    }
}

extension ProcedureStep {
    fileprivate var name: String {
        switch self {
        case .command(let command, _): command.spec.name
        case .pools(let request, _): "\(request.operation)"
        case .room: "room"
        case .read: "read"
        case .provider, .turn: "provider"
        case .reply: "reply"
        }
    }
}

extension CoreAnswer {
    /// The reply's first word, or its error's code after a minus sign.
    fileprivate var word: String {
        if case .error(let code, _) = self { return "-\(code)" }
        if case .outcome(let outcome) = self { return "\(outcome)" }
        if case .body(let body) = self, case .text(let word)? = body.parts.first { return word }
        return "\(self)"
    }
}
