import EdgeMemory

/// Checks the JSON grammar (RFC 8259) and finds where values end. It never traps, whatever the input,
/// and allocates nothing.
public struct JSONScanner {
    /// What a string must be, beyond the grammar.
    public enum Strings: Sendable {
        /// Any bytes. The caller checks the strings that it uses.
        case unchecked
        /// Valid UTF-8. An escape may name half of a surrogate pair, as in a truncated nickname.
        case utf8
        /// Valid UTF-8, also after its escapes are resolved.
        case unicode
    }

    @usableFromInline let bytes: UnsafeRawBufferPointer
    @usableFromInline let maximumDepth: Int
    @usableFromInline let strings: Strings
    /// Where the next byte is read.
    public var offset: Int

    /// - Parameter maximumDepth: the deepest nesting of objects and arrays in one value.
    @inlinable
    public init(
        _ bytes: UnsafeRawBufferPointer, at offset: Int = 0,
        maximumDepth: Int = JSONSlice.maximumDepth, strings: Strings = .utf8
    ) {
        self.bytes = bytes
        self.offset = offset
        self.maximumDepth = maximumDepth
        self.strings = strings
    }

    /// The next byte. It is 0 at the end, which no token contains.
    @inlinable var next: UInt8 { offset < bytes.count ? bytes[offset] : 0 }

    /// True if only white space is left.
    @inlinable public var isAtEnd: Bool {
        mutating get {
            skipSpace()
            return offset == bytes.count
        }
    }

    /// True if a string comes next.
    @inlinable public var isAtString: Bool {
        mutating get {
            skipSpace()
            return next == UInt8(ascii: "\"")
        }
    }

    /// Reads the next value. After nil, the position is undefined.
    public mutating func value() -> JSONSlice? {
        skipSpace()
        let start = offset
        guard skipValue(depth: 0) else { return nil }
        return JSONSlice(checked: UnsafeRawBufferPointer(rebasing: bytes[start..<offset]))
    }

    /// Reads the next value if it is a string. After nil, the position is undefined.
    public mutating func string() -> WireText? {
        guard take("\"") else { return nil }
        let start = offset
        let plain = Self.plainCount(bytes, from: start)
        var bits: UInt8 = plain.isASCII ? 0 : 0x80
        offset += plain.count
        // The plain bytes end at the closing quote, at an escape or at an error.
        let isEscaped = next != UInt8(ascii: "\"")
        while next != UInt8(ascii: "\"") {
            let byte = next
            guard byte >= 0x20 else { return nil }
            bits |= byte
            offset += 1
            if byte == UInt8(ascii: "\\"), !skipEscape() { return nil }
        }
        let content = UnsafeRawBufferPointer(rebasing: bytes[start..<offset])
        let text = WireText(content, isEscaped: isEscaped)
        offset += 1
        if strings != .unchecked, bits >= 0x80, !UTF8Validator.isValid(content) { return nil }
        if strings == .unicode, isEscaped, !text.resolve({ _ in }) { return nil }
        return text
    }

    /// Consumes a punctuation character if it comes next.
    @inlinable @inline(__always)
    public mutating func take(_ character: Unicode.Scalar) -> Bool {
        skipSpace()
        guard next == UInt8(ascii: character) else { return false }
        offset += 1
        return true
    }

    @inlinable @inline(__always)
    mutating func skipSpace() {
        if next > 0x20 { return }
        while next == 0x20 || next == 0x0a || next == 0x0d || next == 0x09 { offset += 1 }
    }

    private mutating func skipValue(depth: Int) -> Bool {
        skipSpace()
        switch next {
        case UInt8(ascii: "\""): return string() != nil
        case UInt8(ascii: "{"): return skipMembers(until: "}", depth: depth + 1)
        case UInt8(ascii: "["): return skipMembers(until: "]", depth: depth + 1)
        case UInt8(ascii: "t"): return skip("true")
        case UInt8(ascii: "f"): return skip("false")
        case UInt8(ascii: "n"): return skip("null")
        default: return skipNumber()
        }
    }

    private mutating func skipMembers(until end: Unicode.Scalar, depth: Int) -> Bool {
        guard depth <= maximumDepth else { return false }
        offset += 1
        if take(end) { return true }
        repeat {
            guard end != "}" || (string() != nil && take(":")) else { return false }
            guard skipValue(depth: depth) else { return false }
        } while take(",")
        return take(end)
    }

    private mutating func skip(_ word: StaticString) -> Bool {
        for index in 0..<word.utf8CodeUnitCount {
            guard next == word.utf8Start[index] else { return false }
            offset += 1
        }
        return true
    }

    private mutating func skipDigits() -> Bool {
        let start = offset
        while next &- 0x30 < 10 { offset += 1 }
        return offset > start
    }

    private mutating func skipNumber() -> Bool {
        if next == UInt8(ascii: "-") { offset += 1 }
        if next == UInt8(ascii: "0") {
            offset += 1
        } else if !skipDigits() {
            return false
        }
        if next == UInt8(ascii: ".") {
            offset += 1
            guard skipDigits() else { return false }
        }
        guard next | 0x20 == UInt8(ascii: "e") else { return true }
        offset += 1
        if next == UInt8(ascii: "+") || next == UInt8(ascii: "-") { offset += 1 }
        return skipDigits()
    }

    /// The number of bytes before the first quote, backslash or control character. `isASCII` may be
    /// false because of the few bytes after them.
    static func plainCount(
        _ bytes: UnsafeRawBufferPointer, from start: Int
    ) -> (count: Int, isASCII: Bool) {
        let (ones, tops): (UInt64, UInt64) = (0x0101_0101_0101_0101, 0x8080_8080_8080_8080)
        var (end, bits) = (start, UInt64(0))
        while bytes.count - end >= 8 {
            let word = UInt64(
                littleEndian: bytes.loadUnaligned(fromByteOffset: end, as: UInt64.self))
            bits |= word
            // A subtraction sets the top bit of the first byte that is below the bound.
            let below =
                (word &- 0x20 * ones) | ((word ^ (0x22 * ones)) &- ones)
                | ((word ^ (0x5c * ones)) &- ones)
            let found = below & ~word & tops
            if found != 0 {
                return (end + found.trailingZeroBitCount / 8 - start, bits & tops == 0)
            }
            end += 8
        }
        while end < bytes.count, bytes[end] >= 0x20, bytes[end] != 0x22, bytes[end] != 0x5c {
            bits |= UInt64(bytes[end])
            end += 1
        }
        return (end - start, bits & tops == 0)
    }

    private mutating func skipEscape() -> Bool {
        let kind = next
        guard kind == UInt8(ascii: "u") || WireText.escaped(by: kind) != nil else { return false }
        offset += 1
        guard kind == UInt8(ascii: "u") else { return true }
        for _ in 0..<4 {
            guard WireText.hexDigit(next) != nil else { return false }
            offset += 1
        }
        return true
    }
}
