import Foundation

/// Why a file gives no text. The description names the cause and the remedy.
public struct TextError: Error, CustomStringConvertible {
    /// The line at fault, from 1; nil if the fault is not in the text.
    public var line: Int?
    public let description: String

    init(_ description: String, line: Int? = nil) {
        (self.description, self.line) = (description, line)
    }
}

/// Reads the files that people write. They are UTF-8, with or without its byte order mark.
public enum TextFile {
    /// Reads at most `limitBytes`, so a pipe or a device that never ends is rejected too.
    public static func bytes(_ path: String, limitBytes: Int) throws(TextError) -> [UInt8] {
        func unreadable() -> TextError {
            TextError("cannot read \(path): \(String(cString: strerror(errno)))")
        }
        guard let file = fopen(path, "rbe") else { throw unreadable() }
        defer { fclose(file) }
        let bytes = [UInt8](unsafeUninitializedCapacity: limitBytes + 1) { buffer, count in
            count = fread(buffer.baseAddress, 1, limitBytes + 1, file)
        }
        guard ferror(file) == 0 else { throw unreadable() }
        guard bytes.count <= limitBytes else {
            throw TextError(
                "\(path) is larger than the limit of \(limitBytes >> 20) MiB; "
                    + "check the path, or shorten the file")
        }
        return bytes
    }

    public static func withoutMark(_ bytes: [UInt8]) -> [UInt8] {
        bytes.starts(with: [0xef, 0xbb, 0xbf]) ? Array(bytes.dropFirst(3)) : bytes
    }

    /// The text without its byte order mark. Zero bytes are rejected, since UTF-16 has them.
    public static func text(of bytes: [UInt8]) throws(TextError) -> String {
        let bytes = withoutMark(bytes)
        if let text = String(validating: bytes, as: UTF8.self), !bytes.contains(0) { return text }
        let good = zip(bytes, String(decoding: bytes, as: UTF8.self).utf8).prefix {
            $0 == $1 && $0 != 0
        }
        throw TextError(
            "this line is not UTF-8 text; save the file as plain text in UTF-8 "
                + "(iconv -f GB18030 -t UTF-8 converts from GBK, and -f UTF-16 from UTF-16)",
            line: line(after: bytes.prefix(good.count)))
    }

    /// The number of the line that these bytes end in, with any line ending.
    static func line(after bytes: ArraySlice<UInt8>) -> Int {
        var (line, previous) = (1, UInt8(0))
        for byte in bytes {
            if byte == 0x0d || (byte == 0x0a && previous != 0x0d) { line += 1 }
            previous = byte
        }
        return line
    }
}
