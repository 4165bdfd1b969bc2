import EdgeMemory
import JSON
import Testing

@Suite("JSON strings")
struct JSONStringTests {
    @Test(
        "a special character is found at every place",
        arguments: ["\"", "\\", "\n", "\0", "é", "红"])
    func roundTrip(special: String) {
        for place in 0..<20 {
            let text = String(repeating: "a", count: place) + special + "bbbbbbbbb"
            var sink = ByteSink()
            sink.append(jsonString: text.utf8)
            let read = JSONSlice(validating: sink.bytes)?.text?.bytes
            #expect(read == Array(text.utf8))
        }
    }

    @Test(
        "a control character or a broken one is refused at every place",
        arguments: [0x1f, 0x80, 0xff])
    func refusal(byte: UInt8) {
        for place in 1..<20 {
            var bytes = Array(("\"" + String(repeating: "a", count: 19) + "\"").utf8)
            bytes[place] = byte
            #expect(bytes.withUnsafeBytes { JSONSlice(validating: $0) == nil })
        }
    }
}
