import Glibc

/// An encoding that a provider declares, or that a user names for a spreadsheet's file.
public enum Charset: String, Sendable {
    case utf8 = "UTF-8"
    /// GB 18030, which contains GBK and GB 2312. The euro sign of code page 936 is read too.
    case gbk = "GB18030"
    /// With a byte order mark.
    case utf16 = "UTF-16"

    /// The names that `init(name:)` takes, for messages.
    public static let choices = "utf-8, gbk or utf-16"

    public init?(name: some StringProtocol) {
        switch String(name.lowercased().filter { $0 != "-" && $0 != "\"" }) {
        case "utf8": self = .utf8
        case "gbk", "gb2312", "gb18030": self = .gbk
        case "utf16": self = .utf16
        default: return nil
        }
    }

    /// The bytes in another encoding; nil if they are not valid in this one.
    public func convert(_ bytes: [UInt8], to target: Charset) -> [UInt8]? {
        guard target != self else { return bytes }
        guard let transcoder = Transcoder(from: self, to: target) else { return nil }
        let converted = transcoder.convert(bytes[...])
        return transcoder.isIntact ? converted : nil
    }

    /// The text of a file, without its byte order mark. The error has the first line that is not
    /// in this encoding.
    public func text(of bytes: [UInt8]) throws(TextError) -> String {
        guard self != .utf8 else { return try TextFile.text(of: bytes) }
        guard let transcoder = Transcoder(from: self, to: .utf8) else {
            throw TextError("this system's iconv lacks \(rawValue); convert the file to UTF-8")
        }
        let converted = transcoder.convert(bytes[...])
        guard transcoder.isIntact else {
            throw TextError(
                "this line is not \(rawValue) text; save the file as plain text in UTF-8",
                line: TextFile.line(after: converted.prefix(transcoder.intactBytes)))
        }
        return try TextFile.text(of: converted)
    }
}

/// Converts a text that arrives in pieces.
public final class Transcoder {
    private let converter: iconv_t
    /// The beginning of a character that the next piece completes.
    private var pending: [UInt8] = []
    private var hasSkipped = false
    /// What replaces the byte 0x80, which is the euro sign in code page 936 but not in GB 18030.
    private let euro: [UInt8]?
    /// The length of the output before the first invalid byte.
    private(set) var intactBytes = 0

    /// Nil if this system's iconv lacks one of the encodings.
    public init?(from source: Charset, to target: Charset) {
        guard let opened = iconv_open(target.rawValue, source.rawValue),
            Int(bitPattern: opened) != -1
        else { return nil }
        converter = opened
        euro = source == .gbk && target == .utf8 ? Array("€".utf8) : nil
    }

    deinit { iconv_close(converter) }

    /// True if all bytes so far were complete characters.
    public var isIntact: Bool { !hasSkipped && pending.isEmpty }

    /// Skips invalid bytes, such as those of a name that was cut inside a character.
    public func convert(_ piece: ArraySlice<UInt8>) -> [UInt8] {
        var input = pending + piece
        var output = [UInt8](repeating: 0, count: 3 * input.count + 2)
        var (left, room) = (input.count, output.count)
        // SAFETY: iconv stays within `left` and `room`, and moves each pointer with its count.
        // The output has three bytes for each of the input's, which is the length of a euro sign.
        input.withUnsafeMutableBytes { input in
            output.withUnsafeMutableBytes { output in
                var from = input.baseAddress?.assumingMemoryBound(to: CChar.self)
                var to = output.baseAddress?.assumingMemoryBound(to: CChar.self)
                while left > 0, iconv(converter, &from, &left, &to, &room) == -1, errno == EILSEQ {
                    if let euro, input[input.count - left] == 0x80 {
                        UnsafeMutableRawBufferPointer(rebasing: output.suffix(room)).copyBytes(
                            from: euro)
                        (to, room) = (to?.advanced(by: euro.count), room - euro.count)
                    } else if !hasSkipped {
                        (hasSkipped, intactBytes) = (true, intactBytes + output.count - room)
                    }
                    (from, left) = (from?.successor(), left - 1)
                }
            }
        }
        if !hasSkipped { intactBytes += output.count - room }
        pending = Array(input.suffix(left))
        return output.dropLast(room)
    }
}
