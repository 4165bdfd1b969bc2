/// The syntax of header values that both HTTP listeners share.
extension String {
    /// Without the spaces and tabs around it, which are not part of a value (RFC 9110, 5.5).
    @inline(__always)
    package var trimmingHeaderSpace: String {
        guard Self.isSpace(utf8.last) || Self.isSpace(utf8.first) else { return self }
        var bytes = utf8.drop { Self.isSpace($0) }
        while Self.isSpace(bytes.last) { bytes = bytes.dropLast() }
        return String(decoding: bytes, as: UTF8.self)
    }

    @inline(__always)
    private static func isSpace(_ byte: UInt8?) -> Bool { byte == 0x20 || byte == 0x09 }

    /// The content of a quoted string (RFC 8941, 3.3.3), or the text itself if it is not one.
    package var unquoted: String {
        let (quote, backslash) = (UInt8(ascii: "\""), UInt8(ascii: "\\"))
        guard utf8.first == quote, utf8.last == quote, utf8.count >= 2 else { return self }
        var content: [UInt8] = []
        var bytes = utf8.dropFirst().dropLast().makeIterator()
        while let byte = bytes.next() {
            if byte == backslash {
                guard let next = bytes.next(), next == quote || next == backslash else {
                    return self
                }
                content.append(next)
            } else if byte == quote {
                return self
            } else {
                content.append(byte)
            }
        }
        return String(decoding: content, as: UTF8.self)
    }

    /// An `Authorization` value with one space after `Bearer`, where it may have several.
    package var withOneSpaceAfterBearer: String {
        guard utf8.dropFirst(7).first == 0x20 else { return self }
        return String(decoding: utf8.prefix(7), as: UTF8.self)
            + String(decoding: utf8.dropFirst(7).drop { $0 == 0x20 }, as: UTF8.self)
    }

    /// At most 80 bytes of a client's text, for an error message.
    package var excerpt: String {
        utf8.count <= 80 ? self : String(decoding: utf8.prefix(77), as: UTF8.self) + "..."
    }
}
