import Glibc
import Quantities

/// Reads text files as editors, Windows and spreadsheets save them.
public enum TextFile {
    /// The largest file, in bytes.
    public static let sizeLimit = 4 << 20

    /// The text of a file in UTF-8 or UTF-16, without its byte order mark.
    ///
    /// At most `sizeLimit` bytes are read, so a pipe or a device that never ends is rejected too.
    ///
    /// - Parameter isLossy: bytes that are not UTF-8 become U+FFFD instead of an error. That suits a
    ///   table of which only the numbers are used.
    public static func read(_ path: String, isLossy: Bool = false) throws(StrictYAMLError) -> String
    {
        try decode(bytes(path), file: path, isLossy: isLossy)
    }

    private static func bytes(_ path: String) throws(StrictYAMLError) -> [UInt8] {
        func failure() -> StrictYAMLError {
            let cause = String(cString: strerror(errno))
            return StrictYAMLError(file: path, line: 1, reason: "cannot read \(path): \(cause)")
        }
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw failure() }
        defer { close(descriptor) }
        var bytes: [UInt8] = []
        var chunk = [UInt8](repeating: 0, count: 1 << 16)
        while bytes.count <= sizeLimit {
            let count = chunk.withUnsafeMutableBytes {
                Glibc.read(descriptor, $0.baseAddress, $0.count)
            }
            if count == 0 { return bytes }
            if count < 0, errno == EINTR { continue }
            guard count > 0 else { throw failure() }
            bytes += chunk[..<count]
        }
        throw tooLarge(path)
    }

    static func tooLarge(_ file: String) -> StrictYAMLError {
        StrictYAMLError(
            file: file, line: 1,
            reason:
                "the file is larger than the limit of \(sizeLimit >> 20) MiB; split or shorten it")
    }

    static func decode(
        _ bytes: [UInt8], file: String, isLossy: Bool = false
    ) throws(StrictYAMLError) -> String {
        let utf8 = UTF8Text.converted(bytes)
        let valid = String(validating: utf8, as: UTF8.self)
        let zero = utf8.firstIndex(of: 0)
        if let valid, zero == nil { return valid }
        let text = String(decoding: utf8, as: UTF8.self)
        if isLossy, zero == nil { return text }
        let good = zip(utf8, text.utf8).prefix { $0 == $1 && $0 != 0 }
        throw StrictYAMLError(
            file: file, line: 1 + good.count { $0.0 == 0x0a },
            reason: "this line is not UTF-8 or UTF-16 text; save the file as plain text in UTF-8 "
                + "(from GBK: iconv -f GB18030 -t UTF-8)")
    }
}
