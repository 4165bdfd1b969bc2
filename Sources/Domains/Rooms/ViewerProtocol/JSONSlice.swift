public import EdgeMemory

/// One valid JSON value (RFC 8259) inside a buffer that the caller keeps alive.
///
/// Nothing is copied or allocated. Each lookup scans the value again, which suits small messages.
public struct JSONSlice {
    /// The value, without the white space around it.
    public let bytes: UnsafeRawBufferPointer

    /// The deepest nesting of objects and arrays that is accepted.
    public static let maximumDepth = 32

    /// Returns nil unless `bytes` is exactly one JSON value in valid UTF-8.
    public init?(validating bytes: UnsafeRawBufferPointer) {
        var scanner = JSONScanner(bytes)
        guard let value = scanner.value(), scanner.isAtEnd else { return nil }
        self = value
    }

    init(checked bytes: UnsafeRawBufferPointer) { self.bytes = bytes }

    public var isObject: Bool { bytes[0] == UInt8(ascii: "{") }
    public var isArray: Bool { bytes[0] == UInt8(ascii: "[") }
    public var isNull: Bool { bytes[0] == UInt8(ascii: "n") }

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

    /// A whole number that fits 64 bits, written as a number or as a string of digits.
    public var unsigned: UInt64? { (text ?? WireText(bytes)).unsigned }

    /// A whole number, which may be negative.
    public var signed: Int64? {
        guard bytes[0] == UInt8(ascii: "-") else { return unsigned.flatMap { Int64(exactly: $0) } }
        let digits = WireText(UnsafeRawBufferPointer(rebasing: bytes[1...]))
        return digits.unsigned.flatMap { Int64(exactly: $0) }.map { -$0 }
    }

    /// Calls `body` with each field of an object, in order. Other values have no fields.
    public func forEachField<Failure>(
        _ body: (WireText, JSONSlice) throws(Failure) -> Void
    ) throws(Failure) {
        guard isObject else { return }
        var scanner = JSONScanner(bytes, at: 1)
        while let key = scanner.value()?.text, scanner.take(":"), let value = scanner.value() {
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

    /// The elements of an array. Other values have none.
    public var elements: [JSONSlice] {
        guard isArray else { return [] }
        var scanner = JSONScanner(bytes, at: 1)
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

extension ByteSink {
    /// Appends valid UTF-8 as a quoted JSON string.
    @inlinable
    public mutating func append(jsonString text: some Sequence<UInt8>) {
        let done: Void? = text.withContiguousStorageIfAvailable {
            append(escaping: UnsafeRawBufferPointer($0))
        }
        if done == nil { Array(text).withUnsafeBytes { append(escaping: $0) } }
    }

    @usableFromInline
    mutating func append(escaping text: UnsafeRawBufferPointer) {
        append(byte: UInt8(ascii: "\""))
        let plain = JSONScanner.plainCount(text, from: 0).count
        append(UnsafeRawBufferPointer(rebasing: text[..<plain]))
        for byte in text[plain...] {
            switch byte {
            case UInt8(ascii: "\""): append("\\\"")
            case UInt8(ascii: "\\"): append("\\\\")
            case 0x0a: append("\\n")
            case 0..<0x20:
                append("\\u00")
                append(byte: 0x30 + (byte >> 4))
                append(byte: (byte & 15) + (byte & 15 < 10 ? 0x30 : 0x57))
            default: append(byte: byte)
            }
        }
        append(byte: UInt8(ascii: "\""))
    }

    public mutating func append(contentsOf bytes: [UInt8]) {
        bytes.withUnsafeBytes { append($0) }
    }
}
