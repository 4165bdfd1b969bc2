/// One valid JSON value (RFC 8259) inside a buffer that the caller keeps alive.
///
/// Nothing is copied or allocated. Each lookup scans the value again, which suits small messages.
public struct JSONSlice {
    /// The value, without the white space around it.
    public let bytes: UnsafeRawBufferPointer

    /// The deepest nesting of objects and arrays that is accepted, unless a caller names another.
    @inlinable public static var maximumDepth: Int { 32 }

    /// Returns nil unless `bytes` is exactly one JSON value.
    public init?(
        validating bytes: UnsafeRawBufferPointer, maximumDepth: Int = JSONSlice.maximumDepth,
        strings: JSONScanner.Strings = .utf8
    ) {
        var scanner = JSONScanner(bytes, maximumDepth: maximumDepth, strings: strings)
        guard let value = scanner.value(), scanner.isAtEnd else { return nil }
        self = value
    }

    init(checked bytes: UnsafeRawBufferPointer) { self.bytes = bytes }

    @inlinable public var isObject: Bool { bytes[0] == UInt8(ascii: "{") }
    @inlinable public var isArray: Bool { bytes[0] == UInt8(ascii: "[") }
    @inlinable public var isNull: Bool { bytes[0] == UInt8(ascii: "n") }

    public var boolean: Bool? {
        bytes[0] == UInt8(ascii: "t") ? true : bytes[0] == UInt8(ascii: "f") ? false : nil
    }

    /// The content of a string.
    public var text: WireText? {
        guard bytes[0] == UInt8(ascii: "\"") else { return nil }
        let content = UnsafeRawBufferPointer(rebasing: bytes[1..<(bytes.count - 1)])
        let isEscaped = JSONScanner.plainCount(content, from: 0).count < content.count
        return WireText(content, isEscaped: isEscaped)
    }

    /// The exact value of a number, however it is written.
    public var number: JSONNumber? {
        bytes[0] == UInt8(ascii: "-") || bytes[0] &- 0x30 < 10 ? JSONNumber(checked: bytes) : nil
    }

    /// A whole number that fits 64 bits, written as a number or as a string of digits.
    public var unsigned: UInt64? { (text ?? WireText(bytes)).unsigned }

    /// A whole number, which may be negative.
    public var signed: Int64? {
        guard bytes[0] == UInt8(ascii: "-") else { return unsigned.flatMap { Int64(exactly: $0) } }
        let digits = WireText(UnsafeRawBufferPointer(rebasing: bytes[1...]))
        return digits.unsigned.flatMap { Int64(exactly: $0) }.map { -$0 }
    }

    /// A scanner inside the brackets. It does not repeat the checks that this value has passed.
    @inlinable var members: JSONScanner {
        JSONScanner(bytes, at: 1, maximumDepth: .max, strings: .unchecked)
    }

    /// Calls `body` with each field of an object, in order. Other values have no fields.
    @inlinable
    public func forEachField<Failure>(
        _ body: (WireText, JSONSlice) throws(Failure) -> Void
    ) throws(Failure) {
        guard isObject else { return }
        var scanner = members
        while let key = scanner.string(), scanner.take(":"), let value = scanner.value() {
            try body(key, value)
            guard scanner.take(",") else { return }
        }
    }

    /// The last field with this name. A null counts as absent.
    public subscript(name: StaticString) -> JSONSlice? {
        var found: JSONSlice?
        forEachField { key, value in
            if key.equals(name) { found = value.isNull ? nil : value }
        }
        return found
    }

    /// The fields of an object, in order.
    ///
    /// - Returns: nil for another value, for more than `limit` fields, and if a key is not text or
    ///   appears twice, because readers disagree on which of two values counts.
    /// - Complexity: O(`limit`²) comparisons of keys.
    public func distinctFields(limit: Int) -> [(key: String, value: JSONSlice)]? {
        var fields: [(key: String, value: JSONSlice)] = []
        var isValid = isObject
        forEachField { key, value in
            guard isValid, fields.count < limit,
                let name = key.withBytes({ String(decoding: $0, as: UTF8.self) }),
                !fields.contains(where: { $0.key == name })
            else { return isValid = false }
            fields.append((name, value))
        }
        return isValid ? fields : nil
    }

    /// The elements of an array. Other values have none.
    public var elements: [JSONSlice] {
        guard isArray else { return [] }
        var scanner = members
        var elements: [JSONSlice] = []
        while let value = scanner.value() {
            elements.append(value)
            guard scanner.take(",") else { break }
        }
        return elements
    }

    /// A copy without white space between tokens, so that it contains no line break.
    public func compacted() -> [UInt8] {
        var result: [UInt8] = []
        result.reserveCapacity(bytes.count)
        var isInString = false
        var isEscaped = false
        for byte in bytes where isInString || byte > 0x20 {
            result.append(byte)
            if byte == UInt8(ascii: "\""), !isEscaped { isInString.toggle() }
            isEscaped = byte == UInt8(ascii: "\\") && !isEscaped
        }
        return result
    }
}
