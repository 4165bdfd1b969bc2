import Foundation

/// Turns the pieces of a bill in UTF-8, GBK or UTF-16 into lines of UTF-8.
final class BillLines {
    private static let lineBytes = 1 << 20
    /// The header must lie within this many bytes, by which the encoding is recognised.
    private static let sampleBytes = 1 << 15

    private var isRecognised = false
    /// Nil for UTF-8.
    private var converter: iconv_t?
    private var undecoded: [UInt8] = []
    private var text: [UInt8] = []
    private var followsReturn = false

    deinit { if let converter { iconv_close(converter) } }

    /// - Parameter piece: nil at the end.
    func add(_ piece: ArraySlice<UInt8>?, _ take: (BillCell) throws -> Void) throws {
        undecoded += piece ?? []
        if !isRecognised {
            guard piece == nil || undecoded.count >= Self.sampleBytes else { return }
            try recognise()
        }
        decode()
        var rest = text[...]
        while let end = rest.firstIndex(where: { $0 == 0x0a || $0 == 0x0d }) {
            let endsPair = followsReturn && end == rest.startIndex && rest[end] == 0x0a
            if !endsPair { try take(rest[..<end]) }
            (followsReturn, rest) = (rest[end] == 0x0d, rest[(end + 1)...])
        }
        if piece == nil, !rest.isEmpty { try take(rest) }
        guard rest.count <= Self.lineBytes else { throw BillError("a line has more than 1 MiB") }
        text = Array(rest)
    }

    /// Looks for a word that every header has, since a damaged name of a product proves nothing.
    private func recognise() throws {
        isRecognised = true
        let word = "单号"
        let pairs = word.utf16.map { [UInt8($0 >> 8), UInt8($0 & 0xff)] }
        let spellings: [(encoding: String, bytes: [UInt8])] = [
            ("UTF-8", Array(word.utf8)), ("UTF-16BE", pairs.flatMap { $0 }),
            ("UTF-16LE", pairs.flatMap { $0.reversed() }),
        ]
        let sample = Data(undecoded)
        let encoding = spellings.first { sample.range(of: Data($0.bytes)) != nil }?.encoding
        if encoding == "UTF-8" { return }
        guard let opened = iconv_open("UTF-8", encoding ?? "GB18030"), Int(bitPattern: opened) != -1
        else {
            throw BillError(
                "this system's iconv cannot read \(encoding ?? "GBK"); convert the bill to UTF-8")
        }
        converter = opened
    }

    /// Moves all complete characters from `undecoded` to `text`.
    private func decode() {
        guard let converter else {
            text += undecoded
            return undecoded.removeAll(keepingCapacity: true)
        }
        var output = [UInt8](repeating: 0, count: 3 * undecoded.count)
        var (left, room) = (undecoded.count, output.count)
        // SAFETY: iconv stays within `left` and `room`, and moves each pointer with its count.
        undecoded.withUnsafeMutableBytes { input in
            output.withUnsafeMutableBytes { output in
                var from = input.baseAddress?.assumingMemoryBound(to: CChar.self)
                var to = output.baseAddress?.assumingMemoryBound(to: CChar.self)
                // A name that was cut inside a character loses that byte.
                while left > 0, iconv(converter, &from, &left, &to, &room) == -1, errno == EILSEQ {
                    (from, left) = (from?.successor(), left - 1)
                }
            }
        }
        text += output.dropLast(room)
        undecoded = Array(undecoded.suffix(left))
    }
}
