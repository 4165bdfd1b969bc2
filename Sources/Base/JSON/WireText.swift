/// A string field of a message, still in the buffer that it was read from.
public struct WireText {
    @usableFromInline let raw: UnsafeRawBufferPointer
    /// True if `raw` contains JSON escapes, whose grammar has been checked.
    @usableFromInline let isEscaped: Bool

    public init(_ bytes: UnsafeRawBufferPointer = .init(start: nil, count: 0)) {
        self.init(bytes, isEscaped: false)
    }

    init(_ bytes: UnsafeRawBufferPointer, isEscaped: Bool) {
        raw = bytes
        self.isEscaped = isEscaped
    }

    @inlinable public var isEmpty: Bool { raw.isEmpty }

    /// A copy of the text. It is nil if an escape names half of a surrogate pair.
    public var bytes: [UInt8]? { isEscaped ? unescaped() : Array(raw) }

    /// Calls `body` with the text, without a copy unless it has escapes.
    @inlinable
    public func withBytes<Result>(_ body: (UnsafeRawBufferPointer) -> Result?) -> Result? {
        isEscaped ? unescaped()?.withUnsafeBytes(body) : body(raw)
    }

    @inlinable
    public func equals(_ word: StaticString) -> Bool {
        let wanted = UnsafeRawBufferPointer(start: word.utf8Start, count: word.utf8CodeUnitCount)
        if isEscaped { return unescaped()?.elementsEqual(wanted) == true }
        return raw.count == wanted.count && raw.elementsEqual(wanted)
    }

    /// Resolves the escapes by overwriting them, which allocates nothing. Half of a surrogate pair
    /// becomes invalid UTF-8.
    ///
    /// - Precondition: the buffer may be written, and this text and the values around it are not read
    ///   again.
    @inlinable
    public func resolvedInPlace() -> UnsafeRawBufferPointer { isEscaped ? overwritten() : raw }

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

    @usableFromInline
    func unescaped() -> [UInt8]? {
        var text: [UInt8] = []
        text.reserveCapacity(raw.count)
        return resolve { text.append($0) } ? text : nil
    }

    @usableFromInline
    func overwritten() -> UnsafeRawBufferPointer {
        // SAFETY: the caller may write the buffer. UTF-8 is shorter than its escape, so only bytes
        // that were read are overwritten.
        let target = UnsafeMutableRawBufferPointer(mutating: raw)
        var count = 0
        _ = resolve {
            target[count] = $0
            count += 1
        }
        return UnsafeRawBufferPointer(rebasing: raw[..<count])
    }

    /// Passes the text's bytes to `put`, with its escapes resolved.
    ///
    /// - Returns: false if an escape names half of a surrogate pair, which is passed like a character.
    func resolve(_ put: (UInt8) -> Void) -> Bool {
        var isUnicode = true
        var at = 0
        while at < raw.count {
            if raw[at] != UInt8(ascii: "\\") {
                put(raw[at])
                at += 1
            } else if var value = codeUnit(at: at) {
                at += 6
                if (0xd800..<0xdc00).contains(value), let low = codeUnit(at: at),
                    (0xdc00..<0xe000).contains(low)
                {
                    value = 0x1_0000 + ((value - 0xd800) << 10) + (low - 0xdc00)
                    at += 6
                }
                if (0xd800..<0xe000).contains(value) { isUnicode = false }
                Self.encode(value, put)
            } else {
                put(Self.escaped(by: raw[at + 1]) ?? 0)
                at += 2
            }
        }
        return isUnicode
    }

    /// Encodes a code point as UTF-8. Unlike `UTF8.encode`, it takes a surrogate too.
    private static func encode(_ point: UInt32, _ put: (UInt8) -> Void) {
        let trailing = point < 0x80 ? 0 : point < 0x800 ? 1 : point < 0x1_0000 ? 2 : 3
        let lead: UInt32 = trailing == 0 ? 0 : 0xff80 >> trailing
        put(UInt8(truncatingIfNeeded: lead | (point >> (6 * trailing))))
        for index in (0..<trailing).reversed() {
            put(UInt8(0x80 | ((point >> (6 * index)) & 0x3f)))
        }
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
