import EdgeWebSocket
import NIOCore
import NIOHTTP1
import NIOWebSocket
import Testing

private func frame(_ opcode: WebSocketOpcode, _ bytes: [UInt8], fin: Bool = true) -> WebSocketFrame
{
    WebSocketFrame(fin: fin, opcode: opcode, maskKey: [0, 0, 0, 0], data: ByteBuffer(bytes: bytes))
}

/// What the last of the frames leads to.
private func outcome(_ frames: WebSocketFrame...) -> String {
    var assembler = WebSocketAssembler(maximumBytes: 4)
    switch frames.map({ assembler.take($0) }).last {
    case .message(let message, _)?: return "message \(String(buffer: message))"
    case .pong?: return "pong"
    case .close(let code, _)?: return "close \(code)"
    default: return "none"
    }
}

@Suite("WebSocket framing")
struct WebSocketTests {
    @Test("a character may be split over fragments, with a ping between them")
    func fragments() {
        let first = frame(.text, [0xe7, 0xba], fin: false)
        #expect(outcome(first, frame(.ping, []), frame(.continuation, [0xa2])) == "message 红")
    }

    @Test("each violation has its close code")
    func violations() {
        let begun = frame(.binary, [1, 2, 3], fin: false)
        #expect(outcome(frame(.continuation, [])) == "close 1002")
        #expect(outcome(begun, frame(.text, [])) == "close 1002")
        #expect(outcome(WebSocketFrame(fin: true, opcode: .text, data: .init())) == "close 1002")
        #expect(outcome(frame(.connectionClose, [0x03, 0xed])) == "close 1002")
        #expect(outcome(frame(.text, [0xff], fin: false)) == "close 1007")
        #expect(outcome(begun, frame(.continuation, [4, 5])) == "close 1009")
    }

    @Test("a frame's length takes the shortest form", arguments: [125, 126, 65_535, 65_536])
    func lengths(count: Int) {
        let encoded = [UInt8](repeating: 0, count: count).withUnsafeBytes(ServerFrame.binary.encode)
        #expect(encoded.readableBytes - count == (count < 126 ? 2 : count < 65_536 ? 4 : 10))
    }

    @Test("the handshake gives the accept value of RFC 6455's example")
    func handshake() throws {
        let head = HTTPRequestHead(
            version: .http1_1, method: .GET, uri: "/",
            headers: [
                "Upgrade": "WebSocket", "Connection": "keep-alive, Upgrade",
                "Sec-WebSocket-Version": "13", "Sec-WebSocket-Key": "dGhlIHNhbXBsZSBub25jZQ==",
            ])
        let lines = try WebSocketHandshake(head).response(subprotocol: nil).split(separator: "\r\n")
        #expect(lines.contains("Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo="))
    }
}
