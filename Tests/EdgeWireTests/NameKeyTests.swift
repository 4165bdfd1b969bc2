import EdgeWire
import Testing

@Suite("Names of commands")
struct NameKeyTests {
    @Test("only ASCII letters are folded, at every place, with and without bytes after the name")
    func folding() {
        for (count, padding) in [(1, 0), (7, 9), (8, 0), (9, 0), (12, 9), (16, 0)] {
            for place in 0..<count {
                for byte in UInt8.min ... .max {
                    var bytes = [UInt8](repeating: 0x61, count: count + padding)
                    bytes[place] = byte
                    let key = NameKey(bytes.span.bytes, 0..<count)
                    let word = key.map { place < 8 ? $0.low : $0.high }
                    let found = word.map { UInt8(truncatingIfNeeded: $0 >> (8 * (place % 8))) }
                    let folded = (0x41...0x5a).contains(byte) ? byte | 0x20 : byte
                    #expect(found == (byte == 0 ? nil : folded))
                }
            }
        }
    }
}
