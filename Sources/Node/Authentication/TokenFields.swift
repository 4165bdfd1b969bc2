import Glibc
import JSON

/// The fields of a token's header or payload, read in order and without allocating.
///
/// Escapes are resolved by overwriting the input, so it can be read only once. Strings are not
/// checked, so a truncated nickname fails only in a claim that is used.
struct TokenFields {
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

    enum Value {
        case text(Text)
        case number(JSONNumber)
        case other
    }

    private var scanner: JSONScanner
    private var hasBegun = false

    init(_ bytes: UnsafeMutableRawBufferPointer) {
        // The object around the values is one level.
        scanner = JSONScanner(
            UnsafeRawBufferPointer(bytes), maximumDepth: JSONSlice.maximumDepth - 1,
            strings: .unchecked)
    }

    /// The next key, whose value the caller must read next.
    ///
    /// - Returns: nil at the end of the object, which must also be the end of the input.
    mutating func key() throws(TokenFailure) -> Text? {
        guard hasBegun || scanner.take("{") else { throw .malformed }
        if scanner.take("}") {
            guard scanner.isAtEnd else { throw .malformed }
            return nil
        }
        guard !hasBegun || scanner.take(","), let key = scanner.string(), scanner.take(":") else {
            throw .malformed
        }
        hasBegun = true
        return Text(bytes: key.resolvedInPlace())
    }

    /// Reads any value. Arrays and objects are checked and skipped.
    mutating func value() throws(TokenFailure) -> Value {
        if scanner.isAtString {
            guard let text = scanner.string() else { throw .malformed }
            return .text(Text(bytes: text.resolvedInPlace()))
        }
        guard let value = scanner.value() else { throw .malformed }
        return value.number.map(Value.number) ?? .other
    }

    /// Reads any value, and returns whether it is one of `texts` or an array that holds one.
    mutating func value(isAmong texts: [[UInt8]]) throws(TokenFailure) -> Bool {
        let isArray = scanner.take("[")
        if isArray, scanner.take("]") { return false }
        var isFound = false
        repeat {
            if case .text(let text) = try value(), texts.contains(where: text.equals) {
                isFound = true
            }
        } while isArray && scanner.take(",")
        guard !isArray || scanner.take("]") else { throw .malformed }
        return isFound
    }
}
