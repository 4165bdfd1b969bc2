import EdgeMemory
import EdgeTypes
import EdgeWire
import Testing

@Suite("RESP answers")
struct RESPEncoderTests {
    private let ticket = Ticket(core: 0, generation: 0, connection: 0, position: 0)

    private func text(_ reply: Reply, _ body: Value? = nil, resp3: Bool = false) -> String {
        var sink = ByteSink(capacity: 1)
        RESPEncoder.append(reply, body: body, resp3: resp3, to: &sink)
        return String(decoding: sink.bytes, as: UTF8.self)
    }

    @Test("a grant has four fields, null in the protocol's own way")
    func grab() {
        let won = Reply(
            ticket: ticket, shape: .grab, outcome: .granted, fen: 1_234, packet: 0, timeMs: 1_700)
        #expect(text(won) == "*4\r\n$7\r\ngranted\r\n:1234\r\n:0\r\n:1700\r\n")
        let none = Reply(ticket: ticket, shape: .grab, outcome: .soldOut)
        #expect(text(none) == "*4\r\n$7\r\nsoldout\r\n:0\r\n$-1\r\n:0\r\n")
        #expect(text(none, resp3: true) == "*4\r\n$7\r\nsoldout\r\n:0\r\n_\r\n:0\r\n")
        let widest = Reply(
            ticket: ticket, shape: .grab, outcome: .cancelled, fen: .min, packet: .max,
            timeMs: .min)
        #expect(
            text(widest) == "*4\r\n$9\r\ncancelled\r\n:\(Int64.min)\r\n:\(Int64.max)\r\n"
                + ":\(Int64.min)\r\n")
    }

    @Test("every outcome's length is its text's", arguments: Outcome.allCases)
    func outcomes(_ outcome: Outcome) {
        let reply = Reply(ticket: ticket, shape: .outcome, outcome: outcome)
        #expect(text(reply) == "*1\r\n$\(outcome.text.utf8.count)\r\n\(outcome.text)\r\n")
    }

    @Test("a reservation names its order")
    func reserve() {
        let order = OrderID(shard: 3, number: 77)
        let reply = Reply(
            ticket: ticket, shape: .reserve, outcome: .reserved, timeMs: 5, order: order)
        #expect(text(reply) == "*3\r\n$8\r\nreserved\r\n$13\r\n\(order.text)\r\n:5\r\n")
        let none = Reply(ticket: ticket, shape: .reserve, outcome: .limit)
        #expect(text(none) == "*3\r\n$5\r\nlimit\r\n$-1\r\n:0\r\n")
    }

    @Test("maps are flat in RESP2 and maps in RESP3; errors stay on one line")
    func values() {
        let body = Value.map([.init("a", .integer(1)), .init("b", .array([.null, .text("x")]))])
        let reply = Reply(ticket: ticket, shape: .body)
        #expect(text(reply, body) == "*4\r\n$1\r\na\r\n:1\r\n$1\r\nb\r\n*2\r\n$-1\r\n$1\r\nx\r\n")
        #expect(
            text(reply, body, resp3: true)
                == "%2\r\n$1\r\na\r\n:1\r\n$1\r\nb\r\n*2\r\n_\r\n$1\r\nx\r\n")
        #expect(text(reply, .boolean(true)) == ":1\r\n")
        #expect(text(reply, .boolean(true), resp3: true) == "#t\r\n")
        #expect(text(reply, .boolean(false), resp3: true) == "#f\r\n")
        let error = Reply(ticket: ticket, shape: .error, error: .noRain)
        #expect(text(error, .text("no\r\n+OK")) == "-NORAIN no  +OK\r\n")
    }

    @Test("orders read back from their text, in either case, and nothing else does")
    func orders() {
        for order in [
            OrderID(shard: 0, number: 0), OrderID(shard: 16_383, number: (1 << 40) - 1),
            OrderID(shard: 5, number: 123_456_789),
        ] {
            #expect(order.text.utf8.count == 13)
            #expect(OrderID(text: order.text) == order)
            #expect(OrderID(text: order.text.uppercased()) == order)
        }
        #expect(OrderID(text: "zzzzzzzzzzzzz") == nil)
        #expect(OrderID(text: "0000000000000") == nil)
        #expect(OrderID(text: "il0ou00000000") == nil)
        #expect(OrderID(text: "") == nil)
    }
}
