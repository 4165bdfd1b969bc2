import NIOCore
import Testing

@testable import DownpourClient

@Suite struct ClientCodecTests {
    private func parse(_ text: String) throws -> [Reply] {
        var (buffer, replies) = (ByteBuffer(string: text), [Reply]())
        try ReplyParser.parse(&buffer, into: &replies)
        return replies
    }

    @Test("replies are the same wherever the bytes are split")
    func splits() throws {
        let bytes = Array(
            ("+OK\r\n-NORAIN no such rain\r\n:-9223372036854775808\r\n$-1\r\n*-1\r\n*0\r\n"
                + "*2\r\n$8\r\n红\r\n包\r\n*1\r\n$0\r\n\r\n").utf8)
        let expected: [Reply] = [
            .text("OK"), .error(DownpourError(.noRain, "no such rain")), .integer(.min), .null,
            .null, .array([]), .array([.text("红\r\n包"), .array([.text("")])]),
        ]
        for cut in 0...bytes.count {
            var (buffer, replies) = (ByteBuffer(bytes: bytes[..<cut]), [Reply]())
            try ReplyParser.parse(&buffer, into: &replies)
            buffer.writeBytes(bytes[cut...])
            try ReplyParser.parse(&buffer, into: &replies)
            #expect(replies == expected)
            #expect(buffer.readableBytes == 0)
        }
    }

    @Test(
        "bytes that are not RESP are an error, and never a trap",
        arguments: [
            "HTTP/1.1 400\r\n", ":\r\n", ":9223372036854775808\r\n", ":99999999999999999999\r\n",
            "$-2\r\n", "$9223372036854775807\r\n", "*9223372036854775807\r\n", "$1\r\nab\r\n",
            String(repeating: "*1\r\n", count: 100),
        ])
    func invalid(text: String) {
        #expect(throws: DownpourError.self) { try parse(text) }
    }

    @Test(
        "arguments of any length and number arrive as they were given", arguments: [1, 9, 10, 120])
    func encoding(count: Int) throws {
        let words = (0..<count).map { String(repeating: "x", count: $0) } + ["a b\r\n*1 雨"]
        var buffer = ByteBuffer()
        Command.raw(words).request.write(to: &buffer)
        #expect(try parse(String(buffer: buffer)) == [.array(words.map { .text($0) })])
    }

    @Test("unknown outcomes, error codes and extra items are accepted")
    func additions() throws {
        let reply = Reply.array([.text("queued"), .integer(0), .null, .integer(0), .text("new")])
        let grab = try Command.rainGrab("r", user: "u").result(of: reply).get()
        #expect(grab.outcome.rawValue == "queued" && grab.packet == nil)
        #expect(DownpourError(line: "NEWCODE some text").code.rawValue == "NEWCODE")
    }

    @Test("a reply of another form is an error that leaves the outcome open")
    func wrongForm() {
        let command = Command.rainGrab("r", user: "u", request: "q")
        let error = #expect(throws: DownpourError.self) { try command.result(of: .null).get() }
        #expect(error?.code == .unexpectedReply && error?.mayHaveApplied == true)
    }

    @Test("request ids differ, and durations round up without overflowing")
    func values() {
        #expect(Set((0..<2_000).map { _ in RequestID.make() }).count == 2_000)
        #expect(Duration.milliseconds(1).wholeSeconds == 1)
        #expect(Duration.seconds(Int64.max).wholeMs > 0)
    }

    @Test(
        "an invalid address is rejected",
        arguments: [
            [], [""], ["host"], ["host:"], [":1"], ["host:0"], ["host:70000"], ["::1:7601"],
        ])
    func addresses(nodes: [String]) {
        let error = #expect(throws: DownpourError.self) { try DownpourClient(.init(nodes: nodes)) }
        #expect(error?.code == .invalidConfiguration)
    }
}
