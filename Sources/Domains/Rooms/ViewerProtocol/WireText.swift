/// A string field of a message, still in the buffer that it was read from.
public struct WireText {
    private let raw: UnsafeRawBufferPointer
    /// True if `raw` contains JSON escapes, whose grammar has been checked.
    private let isEscaped: Bool

    public init(_ bytes: UnsafeRawBufferPointer = .init(start: nil, count: 0)) {
        self.init(bytes, isEscaped: false)
    }

    init(_ bytes: UnsafeRawBufferPointer, isEscaped: Bool) {
        raw = bytes
        self.isEscaped = isEscaped
    }

    public var isEmpty: Bool { raw.isEmpty }

    /// A copy of the text. It is nil if an escape names half of a surrogate pair.
    public var bytes: [UInt8]? { isEscaped ? unescaped() : Array(raw) }

    /// Calls `body` with the text, without a copy unless it has escapes.
    public func withBytes<Result>(_ body: (UnsafeRawBufferPointer) -> Result?) -> Result? {
        isEscaped ? unescaped()?.withUnsafeBytes(body) : body(raw)
    }

    public func equals(_ word: StaticString) -> Bool {
        let wanted = UnsafeRawBufferPointer(start: word.utf8Start, count: word.utf8CodeUnitCount)
        if isEscaped { return unescaped()?.elementsEqual(wanted) == true }
        return raw.count == wanted.count && raw.elementsEqual(wanted)
    }

    /// The number that the text spells in decimal digits, if it fits 64 bits.
    public var unsigned: UInt64? {
        guard !raw.isEmpty else { return nil }
        var number: UInt64 = 0
        for byte in raw {
            let (tens, isTooLarge) = number.multipliedReportingOverflow(by: 10)
            let (sum, overflows) = tens.addingReportingOverflow(UInt64(byte &- 0x30))
            guard byte &- 0x30 < 10, !isTooLarge, !overflows else { return nil }
            number = sum
        }
        return number
    }

    private func unescaped() -> [UInt8]? {
        var text: [UInt8] = []
        var at = 0
        while at < raw.count {
            guard raw[at] == UInt8(ascii: "\\") else {
                text.append(raw[at])
                at += 1
                continue
            }
            if let byte = Self.escaped(by: raw[at + 1]) {
                text.append(byte)
                at += 2
                continue
            }
            guard var value = codeUnit(at: at) else { return nil }
            at += 6
            if (0xd800..<0xdc00).contains(value) {
                guard let low = codeUnit(at: at), (0xdc00..<0xe000).contains(low) else {
                    return nil
                }
                value = 0x1_0000 + ((value - 0xd800) << 10) + (low - 0xdc00)
                at += 6
            }
            guard let scalar = Unicode.Scalar(value) else { return nil }
            UTF8.encode(scalar) { text.append($0) }
        }
        return text
    }

    /// The value of a `\uXXXX` escape at `start`.
    private func codeUnit(at start: Int) -> UInt32? {
        guard start + 6 <= raw.count, raw[start] == UInt8(ascii: "\\"),
            raw[start + 1] == UInt8(ascii: "u")
        else { return nil }
        return raw[(start + 2)..<(start + 6)].reduce(0) { ($0 << 4) | (Self.hexDigit($1) ?? 0) }
    }

    /// The byte that a one-letter escape stands for.
    static func escaped(by letter: UInt8) -> UInt8? {
        switch Unicode.Scalar(letter) {
        case "\"", "\\", "/": letter
        case "b": 0x08
        case "f": 0x0c
        case "n": 0x0a
        case "r": 0x0d
        case "t": 0x09
        default: nil
        }
    }

    static func hexDigit(_ byte: UInt8) -> UInt32? {
        if byte &- 0x30 < 10 { return UInt32(byte - 0x30) }
        return (byte | 0x20) &- 0x61 < 6 ? UInt32((byte | 0x20) - 0x61 + 10) : nil
    }
}
