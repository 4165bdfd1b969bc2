import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import Pools
import Testing

@Suite("Commands of pools")
struct PoolCommandTests {
    private let ticket = Ticket(core: 1, generation: 2, connection: 3, position: 4)

    private func parse(_ line: String) -> RESPRequest {
        var arguments = RESPArguments()
        let bytes = Array((line + "\r\n").utf8)
        let decoded = RESPDecoder().decode(bytes.span.bytes, from: 0, into: &arguments)
        precondition(decoded == .command(end: bytes.count, inline: true))
        let words = arguments.inlineBytes
        guard let command = PoolCommand.named(words.span.bytes, arguments) else {
            return .refused(RESPRefusal("ERR", "unknown"))
        }
        return command.parse(words.span.bytes, arguments, ticket: ticket, actor: "ann")
    }

    private func request(_ line: String) -> Request? {
        switch parse(line) {
        case .request(let request), .payload(let request, _), .create(let request, _): request
        case .refused: nil
        }
    }

    private func refusal(_ line: String) -> String? {
        guard case .refused(let refusal) = parse(line) else { return nil }
        return "\(refusal.code) \(refusal.text)"
    }

    @Test("a grab carries its pool, user, request and region")
    func grab() throws {
        #expect(refusal("RAIN.GRAB r1 000042")?.contains("money and bans are under 42") == true)
        #expect(request("RAIN.GRAB r1 0")?.user == 0)
        let plain = try #require(request("RAIN.GRAB r1 42"))
        #expect(plain.pool == PoolKey.of(.rain, "r1"))
        #expect(plain.user == 42)
        #expect(plain.requestHash == 0)
        #expect(plain.region == 0)
        #expect(plain.ticket == ticket)
        let full = try #require(request("rain.grab r1 42 req-7 region hz"))
        #expect(full.requestHash == Hash64.text("req-7"))
        #expect(full.region == RegionKey.of("hz"))
        let region = try #require(request("Rain.Grab r1 42 REGION hz"))
        #expect(region.requestHash == 0)
        #expect(region.region == RegionKey.of("hz"))
    }

    private func plainGrab(_ line: String) -> Request? {
        var arguments = RESPArguments()
        let bytes = Array((line + "\r\n").utf8)
        _ = RESPDecoder().decode(bytes.span.bytes, from: 0, into: &arguments)
        let words = arguments.inlineBytes
        return RESPRequests.plainGrab(words.span.bytes, arguments, ticket: ticket)
    }

    @Test("the short way of a grab agrees with the long one")
    func shortWay() throws {
        for line in ["RAIN.GRAB r1 42", "rain.grab a.b:c 18446744073709551615"] {
            let plain = try #require(plainGrab(line))
            let long = try #require(request(line))
            #expect(plain.pool == long.pool)
            #expect(plain.user == long.user)
            #expect(plain.operation == long.operation)
        }
        for line in ["RAIN\u{e}GRAB r1 42", "RAIN.GRAX r1 42", "RAIN.GRAB r1 x", "RAIN.GRAB r1"] {
            #expect(plainGrab(line) == nil)
        }
    }

    @Test("a rain takes its keywords in any order and case")
    func create() throws {
        let line =
            "rain.create r1 count 10 AMOUNT 5000 limit 3 Kind luck min 2 max 900 "
            + "opens 1800000000005 closes 1800000000009 "
            + "slices 4 durability memory regions a=60,b=40 seed "
            + String(repeating: "0123456789abcdef", count: 4)
        guard case .create(let request, let draft) = parse(line) else {
            Issue.record("not a creation")
            return
        }
        #expect(request.operation == .poolCreate)
        #expect(draft.units == 10 && draft.amountFen == 5_000 && draft.kind == .luck)
        #expect(draft.minFen == 2 && draft.maxFen == 900)
        #expect(
            draft.terms
                == PoolTerms(opensMs: 1_800_000_000_005, closesMs: 1_800_000_000_009, limit: 3))
        #expect(draft.slices == 4 && draft.durability == .memory)
        #expect(draft.regions.map(\.weight) == [60, 40])
        let word: UInt64 = 0xefcd_ab89_6745_2301
        #expect(draft.seed == Bits256(word, word, word, word))
    }

    @Test("payments, refunds and lists keep what they need beside the request")
    func payloads() throws {
        let order = OrderID(shard: 7, number: 99)
        guard case .payload(let pay, .text(let payment)) = parse("ORDER.PAY \(order.text) p-1 300")
        else {
            Issue.record("not a payment")
            return
        }
        #expect(pay.order == order && pay.amountFen == 300 && payment == "p-1")
        guard
            case .payload(let refund, _) = parse("order.refund \(order.text) r-1 20 RESTOCK 2")
        else {
            Issue.record("not a refund")
            return
        }
        #expect(refund.quantity == 2 && refund.amountFen == 20)
        guard
            case .payload(let list, .listing(let after, let state)) = parse(
                "stock.list STATE open CURSOR s9 COUNT 5")
        else {
            Issue.record("not a listing")
            return
        }
        #expect(list.quantity == 5 && list.family == .stock && after == "s9" && state == .open)
    }

    @Test("an operator resolves with a word and a request's id")
    func resolve() throws {
        for (line, family, resolution) in [
            ("RAIN.RESOLVE r1 q1 RELEASE", PoolFamily.rain, Resolution.release),
            ("stock.resolve r1 q1 return", .stock, .retire),
        ] {
            guard case .payload(let request, .actor(let actor)) = parse(line) else {
                Issue.record("not a decision: \(line)")
                continue
            }
            #expect(request.operation == .poolResolve && actor == "ann")
            #expect(request.family == family && request.pool == PoolKey.of(family, "r1"))
            #expect(request.requestHash == Hash64.text("q1"))
            #expect(request.quantity == Int64(resolution.rawValue))
        }
        #expect(
            refusal("rain.resolve r1 q1 keep")
                == "BADARG the last argument must be RELEASE or RETURN, not 'keep'")
        #expect(refusal("rain.resolve r1 q1")?.hasPrefix("ERR wrong number") == true)
    }

    @Test(
        "what is wrong is named",
        arguments: [
            ("rain.grab r1", "ERR wrong number of arguments for 'rain.grab' command"),
            ("rain.grab r/1 4", "BADARG 'r/1' is not an id; ids are 1-64 of A-Z a-z 0-9 . _ : -"),
            ("rain.grab r1 \(String(repeating: "u", count: 129))", "BADARG \(UserName.rule)"),
            ("rain.grab r1 4 req REGION", "ERR syntax error"),
            ("rain.grab r1 4 COUNT 5", "ERR syntax error"),
            ("rain.create r1 AMOUNT 5 AMOUNT 6", "ERR syntax error"),
            ("rain.create r1 AMOUNT 5 LIMIT 6", "BADARG AMOUNT and COUNT are required"),
            (
                "rain.create r1 AMOUNT 5 COUNT 6",
                "BADARG AMOUNT of 5 fen is too small for 6 packets: AMOUNT / COUNT must be at least 1 fen"
            ),
            (
                "rain.create r1 AMOUNT 9 COUNT 3 MAX 2",
                "BADARG MAX must be at least AMOUNT / COUNT, 3 fen, not 2"
            ),
            (
                "rain.create r1 AMOUNT 9 COUNT 3 SEED 12",
                "BADARG SEED must be 64 hexadecimal digits"
            ),
            (
                "rain.create r1 AMOUNT 9 COUNT 3 OPENS 1800000000000 CLOSES 1800000000000",
                "BADARG CLOSES must be later than OPENS, but 2027-01-15T08:00:00Z is not after 2027-01-15T08:00:00Z"
            ),
            (
                "rain.create r1 AMOUNT 9 COUNT 3 SLICES 4",
                "BADARG SLICES 4 must not exceed COUNT 3 or 16384"
            ),
            (
                "stock.create s UNITS 5 DURABILITY memory",
                "BADARG a SKU needs DURABILITY journal or replicated"
            ),
            ("stock.create s UNITS 5 REGIONS a=1,a=2", "BADARG REGIONS: 'a' is named twice"),
            (
                "stock.create s UNITS 5 REGIONS ,",
                "BADARG REGIONS must be name=weight,… of at most 16"
            ),
            ("stock.create s LIMIT 5", "BADARG UNITS is required"),
            ("stock.alter s q", "ERR wrong number of arguments for 'stock.alter' command"),
            ("rain.alter r q PRICE 5", "ERR syntax error"),
            (
                "rain.list STATE new",
                "BADARG STATE is scheduled, open, paused, closing or closed, not 'new'"
            ),
            ("order.pay 1001z00000000 p WALLET merchant:1 100", "ERR syntax error"),
            ("stock.refill s 0 q", "BADARG n: must be 1 to \(Limits.unitsPerPool), not '0'"),
            ("stock.reserve s 1 0 r", "BADARG qty: must be 1 to 10000, not '0'"),
            (
                "order.info 123",
                "BADARG '123' is not an order id; an order id is 13 letters and digits"
            ),
            (
                "order.info 10000-0000000",
                "BADARG '10000-0000000' is not an order id; an order id is 13 letters and digits"
            ),
            (
                "order.info zzzzzzzzzzzzz",
                "NOORDER order 'zzzzzzzzzzzzz' does not exist; check the id"
            ),
            (
                "order.cancel 1LO0000000000",
                "NOORDER order '1LO0000000000' does not exist; check the id"
            ),
        ])
    func refusals(_ line: String, _ expected: String) {
        #expect(refusal(line) == expected)
    }

    @Test("every command is found by its own name and by no prefix of it")
    func names() {
        for command in RESPCommand.allCases {
            let name = Array(command.info.name.uppercased().utf8)
            #expect(RESPCommand.byName[name.span.bytes, 0..<name.count] == command)
            let found = RESPCommand.byName[name.span.bytes, 0..<(name.count - 1)]
            #expect(found != command)
        }
        for command in PoolCommand.allCases {
            let name = command.spec.name
            #expect(refusal("\(name.uppercased()) ? ? ? ? ? ? ? ?") != "ERR unknown")
            #expect(refusal(String(name.dropLast())) == "ERR unknown")
        }
    }

    /// Two different valid values of an argument.
    private func samples(_ argument: PoolArgument) -> [String] {
        switch argument.type {
        case .pool, .user, .region, .request, .refundID, .payment, .cursor: ["a", "b"]
        case .order, .otherCart: [1, 2].map { OrderID(shard: 7, number: $0).text }
        case .wallet, .feeWallet: ["merchant:1", "merchant:2"]
        case .count, .seconds, .slices: ["2", "3"]
        case .fen(.minFen, _): ["2", "3"]
        case .fen: ["100", "200"]
        case .opens, .closes: ["+1h", "+2h"]
        case .seed: ["0", "f"].map { String(repeating: $0, count: 64) }
        case .regions: ["a=1", "b=1"]
        case .items: ["a=1,b=2", "a=1,b=3"]
        case .tiers: ["1x10", "1x20"]
        case .amounts: ["1,2", "1,3"]
        case .tag, .name, .note: ["a", "b"]
        case .tags: ["a", "a,b"]
        case .choice(let choice): Array(choice.words.suffix(2))
        }
    }

    @Test(
        "every declared argument reaches a request that the core takes",
        arguments: PoolCommand.allCases)
    func arguments(of command: PoolCommand) {
        let declared = command.declaration.arguments
        for varied in declared.indices {
            let requests = [0, 1].map { sample in
                var words = [command.spec.name]
                for (place, argument) in declared.enumerated() {
                    // CHARGED excludes a payment from a wallet.
                    let excluded =
                        declared[varied].key == "charged"
                        ? ["wallet", "fee", "points"] : ["charged"]
                    if excluded.contains(argument.key) { continue }
                    // ALTER needs one option, and all other options are valid together.
                    let isNeeded = argument.spec.isRequired || !command.createsPool
                    guard isNeeded || place == varied else { continue }
                    if argument.spec.hasKeyword { words.append(argument.spec.name) }
                    words.append(samples(argument)[place == varied ? sample : 0])
                }
                // These options are valid only with a draw.
                let key = declared[varied].key
                if key == "rounds" || (key == "seed" && command == .stockCreate) {
                    words += ["draw", "5"]
                }
                if key == "product" { words += ["group", "g"] }
                return parse(words.joined(separator: " "))
            }
            let texts = requests.map { String(reflecting: $0) }
            #expect(texts[0] != texts[1], "\(declared[varied].key) changes nothing")
            switch requests[0] {
            case .request(let request): #expect(request.operation.takes(nil))
            case .payload(let request, let payload): #expect(request.operation.takes(payload))
            case .create(let request, _): #expect(request.operation == .poolCreate)
            case .refused(let refusal): Issue.record("\(declared[varied].key): \(refusal.text)")
            }
        }
    }

    @Test("staff who may pay or cancel an order may do so for a cart")
    func staffOfCarts() {
        #expect(PoolCommand.cartPay.spec.staff == PoolCommand.orderPay.spec.staff)
        #expect(PoolCommand.cartCancel.spec.staff == PoolCommand.orderCancel.spec.staff)
    }

    @Test("every command but a grab and a reserve has its own route")
    func routes() {
        let routed = PoolCommand.allCases.filter { $0.spec.route != .custom }
        #expect(Set(PoolCommand.allCases).subtracting(routed) == [.rainGrab, .stockReserve])
        #expect(Set(routed.map(\.spec.route)).count == routed.count)
    }
}
