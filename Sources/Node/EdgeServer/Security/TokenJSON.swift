import Glibc

/// Reads the JSON (RFC 8259) of a token's header or payload in place, without allocating.
///
/// Escapes are resolved by overwriting the input, so it can be read only once.
struct TokenJSON {
    /// A string's bytes after its escapes were resolved. They may be invalid UTF-8.
    struct Text {
        let bytes: UnsafeRawBufferPointer

        func equals(_ other: [UInt8]) -> Bool {
            bytes.count == other.count && bytes.elementsEqual(other)
        }

        @inline(__always)
        static func ~= (pattern: StaticString, text: Text) -> Bool {
            guard text.bytes.count == pattern.utf8CodeUnitCount, let start = text.bytes.baseAddress
            else { return false }
            return memcmp(start, pattern.utf8Start, pattern.utf8CodeUnitCount) == 0
        }
    }

    /// A number's exact value, however it was written.
    struct Number {
        var isNegative = false
        /// The magnitude without its fraction; nil if that exceeds 64 bits.
        var whole: UInt64?
        var hasFraction = false
        /// True if it was written with digits alone.
        var isPlain = true
    }

    enum Value {
        case text(Text)
        case number(Number)
        case other
    }

    private static var depth: Int { 32 }
    private let bytes: UnsafeMutableRawBufferPointer
    private var at = 0
    private var hasBegun = false

    init(_ bytes: UnsafeMutableRawBufferPointer) { self.bytes = bytes }

    /// The next key of the outermost object, whose value the caller must read next.
    ///
    /// - Returns: nil at the end of the object, which must also be the end of the input.
    mutating func key() throws(TokenFailure) -> Text? {
        if !hasBegun { try expect("{") }
        if take("}") {
            skipSpace()
            guard at == bytes.count else { throw .malformed }
            return nil
        }
        if hasBegun { try expect(",") }
        hasBegun = true
        let key = try string()
        try expect(":")
        return key
    }

    /// Reads any value. Arrays and objects are checked and skipped.
    mutating func value(depth: Int = 1) throws(TokenFailure) -> Value {
        skipSpace()
        switch next {
        case UInt8(ascii: "\""): return .text(try string())
        case UInt8(ascii: "["), UInt8(ascii: "{"): try skipContainer(depth: depth)
        case UInt8(ascii: "t"): try word("true")
        case UInt8(ascii: "f"): try word("false")
        case UInt8(ascii: "n"): try word("null")
        default: return .number(try number())
        }
        return .other
    }

    /// Reads any value, and returns whether it is one of `texts` or an array that holds one.
    mutating func value(isAmong texts: [[UInt8]]) throws(TokenFailure) -> Bool {
        let isArray = take("[")
        if isArray, take("]") { return false }
        var isFound = false
        repeat {
            if case .text(let text) = try value(), texts.contains(where: text.equals) {
                isFound = true
            }
        } while isArray && take(",")
        if isArray { try expect("]") }
        return isFound
    }

    // MARK: Structure

    /// 0 at the end, which is valid nowhere in JSON.
    private var next: UInt8 { at < bytes.count ? bytes[at] : 0 }

    private mutating func skipSpace() {
        while next == 0x20 || next == 0x09 || next == 0x0a || next == 0x0d { at += 1 }
    }

    @inline(__always)
    private mutating func take(_ character: Unicode.Scalar) -> Bool {
        skipSpace()
        guard next == UInt8(ascii: character) else { return false }
        at += 1
        return true
    }

    @inline(__always)
    private mutating func expect(_ character: Unicode.Scalar) throws(TokenFailure) {
        guard take(character) else { throw .malformed }
    }

    private mutating func word(_ text: StaticString) throws(TokenFailure) {
        for index in 0..<text.utf8CodeUnitCount {
            guard next == text.utf8Start[index] else { throw .malformed }
            at += 1
        }
    }

    private mutating func skipContainer(depth: Int) throws(TokenFailure) {
        guard depth < Self.depth else { throw .malformed }
        let isObject = next == UInt8(ascii: "{")
        let end: Unicode.Scalar = isObject ? "}" : "]"
        at += 1
        if take(end) { return }
        repeat {
            if isObject {
                _ = try string()
                try expect(":")
            }
            _ = try value(depth: depth + 1)
        } while take(",")
        try expect(end)
    }

    // MARK: Numbers

    private mutating func digits() throws(TokenFailure) -> Range<Int> {
        let first = at
        while next &- 0x30 <= 9 { at += 1 }
        guard at > first else { throw .malformed }
        return first..<at
    }

    private mutating func number() throws(TokenFailure) -> Number {
        var number = Number(isNegative: next == UInt8(ascii: "-"))
        if number.isNegative { at += 1 }
        let integer = try digits()
        guard integer.count == 1 || bytes[integer.lowerBound] != 0x30 else { throw .malformed }
        if next == UInt8(ascii: ".") {
            at += 1
            _ = try digits()
        }
        let mantissa = integer.lowerBound..<at
        // How many digits stand before the decimal point once the exponent is applied.
        var places = integer.count + (try exponent())
        number.isPlain = at == integer.upperBound && !number.isNegative
        var whole: UInt64? = 0
        for index in mantissa where index != integer.upperBound {
            let digit = bytes[index] - 0x30
            if places > 0 {
                whole = Self.appending(digit, to: whole)
            } else if digit != 0 {
                number.hasFraction = true
            }
            places -= 1
        }
        // Twenty more zeros overflow everything but zero.
        for _ in 0..<min(20, max(0, places)) { whole = Self.appending(0, to: whole) }
        number.whole = whole
        return number
    }

    private mutating func exponent() throws(TokenFailure) -> Int {
        guard next | 0x20 == UInt8(ascii: "e") else { return 0 }
        at += 1
        let sign = next == UInt8(ascii: "-") ? -1 : 1
        if next == UInt8(ascii: "-") || next == UInt8(ascii: "+") { at += 1 }
        var value = 0
        for index in try digits() { value = min(1_000_000, value * 10 + Int(bytes[index] - 0x30)) }
        return sign * value
    }

    private static func appending(_ digit: UInt8, to value: UInt64?) -> UInt64? {
        guard let value else { return nil }
        let (tens, overflow) = value.multipliedReportingOverflow(by: 10)
        let (sum, carry) = tens.addingReportingOverflow(UInt64(digit))
        return overflow || carry ? nil : sum
    }

    // MARK: Strings

    private mutating func string() throws(TokenFailure) -> Text {
        try expect("\"")
        let first = at
        var end = at
        while true {
            let byte = next
            guard byte >= 0x20 else { throw .malformed }
            at += 1
            if byte == UInt8(ascii: "\"") { break }
            if byte == UInt8(ascii: "\\") {
                write(try escape(), at: &end)
            } else {
                bytes[end] = byte
                end += 1
            }
        }
        return Text(bytes: UnsafeRawBufferPointer(rebasing: bytes[first..<end]))
    }

    private mutating func escape() throws(TokenFailure) -> UInt32 {
        let byte = next
        at += 1
        switch byte {
        case UInt8(ascii: "\""), UInt8(ascii: "\\"), UInt8(ascii: "/"): return UInt32(byte)
        case UInt8(ascii: "b"): return 0x08
        case UInt8(ascii: "f"): return 0x0c
        case UInt8(ascii: "n"): return 0x0a
        case UInt8(ascii: "r"): return 0x0d
        case UInt8(ascii: "t"): return 0x09
        case UInt8(ascii: "u"): break
        default: throw .malformed
        }
        let high = try hex()
        guard (0xd800..<0xdc00).contains(high) else { return high }
        let mark = at
        if (try? word("\\u")) != nil, let low = try? hex(), (0xdc00..<0xe000).contains(low) {
            return 0x1_0000 + ((high - 0xd800) << 10) + (low - 0xdc00)
        }
        at = mark
        return high
    }

    private mutating func hex() throws(TokenFailure) -> UInt32 {
        var value: UInt32 = 0
        for _ in 0..<4 {
            switch next {
            case 0x30...0x39: value = (value << 4) | UInt32(next - 0x30)
            case 0x41...0x46, 0x61...0x66: value = (value << 4) | UInt32((next | 0x20) - 0x57)
            default: throw .malformed
            }
            at += 1
        }
        return value
    }

    /// Writes UTF-8, which is always shorter than the escape. Half a surrogate pair, as in a
    /// truncated nickname, becomes invalid UTF-8, so it fails only in a claim that is used.
    private func write(_ scalar: UInt32, at end: inout Int) {
        let trailing = scalar < 0x80 ? 0 : scalar < 0x800 ? 1 : scalar < 0x1_0000 ? 2 : 3
        let lead: UInt32 = trailing == 0 ? 0 : 0xff80 >> trailing
        bytes[end] = UInt8(truncatingIfNeeded: lead | (scalar >> (6 * trailing)))
        for index in 0..<trailing {
            let bits = scalar >> (6 * (trailing - 1 - index))
            bytes[end + 1 + index] = UInt8(0x80 | (bits & 0x3f))
        }
        end += 1 + trailing
    }
}
