import EdgeMemory
import JSON
import Testing
import ViewerProtocol

/// Each command of a frame as `id kind channel epoch offset`; nil if the frame is malformed.
private func read(_ frame: [UInt8], _ format: WireFormat) -> [String]? {
    frame.withUnsafeBytes { bytes in
        var reader = CommandReader(bytes, format: format)
        var commands: [String] = []
        do {
            while let command = try reader.next() {
                let texts = [command.channel, command.epoch].map {
                    String(decoding: $0.bytes ?? [], as: UTF8.self)
                }
                commands.append(
                    "\(command.id) \(command.kind) \(texts[0]) \(texts[1]) \(command.offset)")
            }
        } catch {
            return nil
        }
        return commands
    }
}

@Suite("The client protocol")
struct ViewerProtocolTests {
    @Test("both encodings give the same commands, and unknown fields are ignored")
    func sameCommands() {
        let json =
            #"{"x":[{}],"id":7,"subscribe":{"channel":"r","recover":true,"epoch":"e","offset":300}}"#
            + "\n{}"
        let protobuf: [UInt8] = [
            18, 0x08, 7, 0x2a, 11, 0x0a, 1, 0x72, 0x18, 1, 0x32, 1, 0x65, 0x38, 0xac, 0x02,
            0xf8, 0x01, 5, 0,
        ]
        let expected = ["7 subscribe r e 300", "0 none   0"]
        #expect(read(Array(json.utf8), .json) == expected)
        #expect(read(protobuf, .protobuf) == expected)
    }

    @Test(
        "Protobuf with a false length, tag or type is malformed",
        arguments: [[5, 0x08], [2, 0x2a, 9], [1, 0x00], [2, 0x28, 1], [0xff, 0xff]] as [[UInt8]])
    func malformed(frame: [UInt8]) { #expect(read(frame, .protobuf) == nil) }

    @Test("JSON replies are separated by line breaks")
    func jsonReplies() {
        var encoder = ReplyEncoder()
        encoder.begin(.json)
        encoder.publication(Publication(offset: 3, data: Array("[1]".utf8)), channel: "room:a")
        encoder.ping()
        let text = String(decoding: encoder.takeBytes(), as: UTF8.self)
        #expect(text == #"{"push":{"channel":"room:a","pub":{"data":[1],"offset":3}}}"# + "\n{}")
    }

    @Test("a Protobuf length of two bytes comes before its message")
    func longProtobuf() {
        var encoder = ReplyEncoder()
        encoder.begin(.protobuf)
        let data = [UInt8](repeating: 0x31, count: 200)
        data.withUnsafeBytes { encoder.rpcResult(id: 1, $0) }
        let bytes = encoder.takeBytes()
        #expect(bytes == [0xd0, 1, 0x08, 1, 0x6a, 0xcb, 1, 0x0a, 0xc8, 1] + data)
    }
}
