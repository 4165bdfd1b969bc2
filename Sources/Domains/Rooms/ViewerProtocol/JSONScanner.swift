import EdgeMemory

/// Checks the JSON grammar and finds where values end. It never traps, whatever the input.
struct JSONScanner {
    private let bytes: UnsafeRawBufferPointer
    private(set) var offset: Int

    init(_ bytes: UnsafeRawBufferPointer, at offset: Int = 0) {
        self.bytes = bytes
        self.offset = offset
    }

    /// The next byte. It is 0 at the end, which no token contains.
    private var next: UInt8 { offset < bytes.count ? bytes[offset] : 0 }

    /// True if only white space is left.
    var isAtEnd: Bool {
        mutating get {
            skipSpace()
            return offset == bytes.count
        }
    }

    /// Reads the next value. After nil, the position is undefined.
    mutating func value() -> JSONSlice? {
        skipSpace()
        let start = offset
        guard skipValue(depth: 0) else { return nil }
        return JSONSlice(checked: UnsafeRawBufferPointer(rebasing: bytes[start..<offset]))
    }

    /// Consumes a punctuation character if it comes next.
    mutating func take(_ character: Unicode.Scalar) -> Bool {
        skipSpace()
        guard next == UInt8(ascii: character) else { return false }
        offset += 1
        return true
    }

    @inline(__always)
    private mutating func skipSpace() {
        if next > 0x20 { return }
        while next == 0x20 || next == 0x0a || next == 0x0d || next == 0x09 { offset += 1 }
    }

    private mutating func skipValue(depth: Int) -> Bool {
        skipSpace()
        switch next {
        case UInt8(ascii: "\""): return skipString()
        case UInt8(ascii: "{"): return skipMembers(until: "}", depth: depth + 1)
        case UInt8(ascii: "["): return skipMembers(until: "]", depth: depth + 1)
        case UInt8(ascii: "t"): return skip("true")
        case UInt8(ascii: "f"): return skip("false")
        case UInt8(ascii: "n"): return skip("null")
        default: return skipNumber()
        }
    }

    private mutating func skipMembers(until end: Unicode.Scalar, depth: Int) -> Bool {
        guard depth <= JSONSlice.maximumDepth else { return false }
        offset += 1
        if take(end) { return true }
        repeat {
            if end == "}" {
                skipSpace()
                guard next == UInt8(ascii: "\""), skipString(), take(":") else { return false }
            }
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

    private mutating func skipString() -> Bool {
        offset += 1
        let start = offset
        let plain = Self.plainCount(bytes, from: start)
        var bits: UInt8 = plain.isASCII ? 0 : 0x80
        offset += plain.count
        while next != UInt8(ascii: "\"") {
            let byte = next
            guard byte >= 0x20 else { return false }
            bits |= byte
            offset += 1
            if byte == UInt8(ascii: "\\"), !skipEscape() { return false }
        }
        let content = UnsafeRawBufferPointer(rebasing: bytes[start..<offset])
        offset += 1
        return bits < 0x80 || UTF8Validator.isValid(content)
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
