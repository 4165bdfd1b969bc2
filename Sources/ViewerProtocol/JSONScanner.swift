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

    private mutating func skipSpace() {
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
        var bits: UInt8 = 0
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
