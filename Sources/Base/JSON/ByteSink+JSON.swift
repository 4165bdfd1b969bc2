public import EdgeMemory

/// How a line feed in a string is escaped. Every other control character is always `\u00XX`.
public enum JSONLineFeed: Sendable {
    /// `\n`
    case letter
    /// `\u000a`, as in the events of pools and in CloudEvents' attributes.
    case hexadecimal
}

extension ByteSink {
    /// Appends valid UTF-8 as a quoted JSON string.
    @inlinable
    public mutating func append(
        jsonString text: some Sequence<UInt8>, lineFeed: JSONLineFeed = .letter
    ) {
        let done: Void? = text.withContiguousStorageIfAvailable {
            append(escaping: UnsafeRawBufferPointer($0), lineFeed)
        }
        if done == nil { Array(text).withUnsafeBytes { append(escaping: $0, lineFeed) } }
    }

    @usableFromInline
    mutating func append(escaping text: UnsafeRawBufferPointer, _ lineFeed: JSONLineFeed) {
        append(byte: UInt8(ascii: "\""))
        let plain = JSONScanner.plainCount(text, from: 0).count
        append(UnsafeRawBufferPointer(rebasing: text[..<plain]))
        for byte in text[plain...] {
            switch byte {
            case UInt8(ascii: "\""): append("\\\"")
            case UInt8(ascii: "\\"): append("\\\\")
            case 0x0a where lineFeed == .letter: append("\\n")
            case 0..<0x20:
                append("\\u00")
                append(byte: 0x30 + (byte >> 4))
                append(byte: (byte & 15) + (byte & 15 < 10 ? 0x30 : 0x57))
            default: append(byte: byte)
            }
        }
        append(byte: UInt8(ascii: "\""))
    }

    /// Appends bytes as they are, such as JSON that is already encoded.
    public mutating func append(contentsOf bytes: [UInt8]) {
        bytes.withUnsafeBytes { append($0) }
    }
}
