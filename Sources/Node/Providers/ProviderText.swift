import EdgeTypes
import Foundation
import JSON

/// A JSON object of a provider. A missing field reads as empty.
struct ProviderJSON {
    var fields: [String: Any] = [:]

    subscript(key: String) -> String { fields[key] as? String ?? "" }

    func object(_ key: String) -> ProviderJSON {
        ProviderJSON(fields: fields[key] as? [String: Any] ?? [:])
    }

    func objects(_ key: String) -> [ProviderJSON] {
        (fields[key] as? [[String: Any]] ?? []).map { ProviderJSON(fields: $0) }
    }

    /// 0 unless it is a valid amount.
    func fen(_ key: String) -> Fen {
        (fields[key] as? Fen).flatMap { (0...Limits.amountFen).contains($0) ? $0 : nil } ?? 0
    }

    static func text(_ fields: [String: Any]) -> String {
        let data = try? JSONSerialization.data(
            withJSONObject: fields, options: [.sortedKeys, .withoutEscapingSlashes])
        return String(decoding: data ?? Data(), as: UTF8.self)
    }
}

extension ProviderJSON {
    init?(_ bytes: [UInt8]) {
        // Foundation's parser recurses, so the depth is checked first.
        guard bytes.withUnsafeBytes({ JSONSlice(validating: $0, maximumDepth: 16) != nil }),
            let fields = try? JSONSerialization.jsonObject(with: Data(bytes)) as? [String: Any]
        else { return nil }
        self.fields = fields
    }
}

/// Times, amounts and forms as providers write them.
enum ProviderText {
    private static let beijingMs: Int64 = 8 * 3_600_000
    private static let unreserved = CharacterSet(
        charactersIn: "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._~")

    /// `2027-01-31 20:00:00`, in Beijing.
    static func time(_ timeMs: UnixMs, separator: String = " ") -> String {
        let date = Date(timeIntervalSince1970: Double((timeMs + beijingMs) / 1_000))
        return date.formatted(.iso8601).dropLast().replacingOccurrences(of: "T", with: separator)
    }

    /// Reads RFC 3339, or a time in Beijing; 0 for anything else.
    static func timeMs(_ text: String) -> UnixMs {
        let full =
            text.replacingOccurrences(of: " ", with: "T") + (text.utf8.count == 19 ? "+08:00" : "")
        guard let date = try? Date(full, strategy: .iso8601) else { return 0 }
        return UnixMs(min(max(0, date.timeIntervalSince1970), 1e11)) * 1_000
    }

    static func yuan(_ fen: Fen) -> String { "\(fen / 100)." + String(100 + fen % 100).dropFirst() }

    /// 0 unless the text is yuan with at most two decimals.
    static func fen(yuan: String) -> Fen {
        let parts: [Substring] =
            yuan.split(separator: ".", maxSplits: 1, omittingEmptySubsequences: false) + [""]
        let digits = String(parts[0]) + "\(parts[1])00".prefix(2)
        guard (1...14).contains(parts[0].count), parts[1].count <= 2, digits.allSatisfy(\.isNumber)
        else { return 0 }
        return Fen(digits) ?? 0
    }

    /// True for a character that both providers take. WeChat Pay rejects four bytes of UTF-8.
    static func isPlain(_ scalar: Unicode.Scalar) -> Bool {
        scalar.value <= 0xffff && !scalar.properties.isDefaultIgnorableCodePoint
            && !scalar.properties.isEmojiPresentation
            && scalar.properties.generalCategory != .control
    }

    /// A subject without emoji, cut to a number of characters. It is never empty.
    static func fitted(_ text: String, to count: Int = 120) -> String {
        let plain = String(
            String.UnicodeScalarView(text.unicodeScalars.filter(isPlain).prefix(count))
        )
        .trimmingCharacters(in: .whitespaces)
        return plain.isEmpty ? String("款项".prefix(count)) : plain
    }

    /// The text in another character set; empty if it is not valid in its own.
    static func converted(_ text: [UInt8], from source: String, to target: String) -> [UInt8] {
        guard let converter = iconv_open(target, source), Int(bitPattern: converter) != -1 else {
            return []
        }
        defer { iconv_close(converter) }
        var (input, output) = (text, [UInt8](repeating: 0, count: 2 * text.count))
        var (left, room) = (input.count, output.count)
        // SAFETY: iconv stays within `left` and `room`.
        input.withUnsafeMutableBytes { input in
            output.withUnsafeMutableBytes { output in
                var from = input.baseAddress?.assumingMemoryBound(to: CChar.self)
                var to = output.baseAddress?.assumingMemoryBound(to: CChar.self)
                _ = iconv(converter, &from, &left, &to, &room)
            }
        }
        return left == 0 ? output.dropLast(room) : []
    }

    static func escaped(_ text: String) -> String {
        text.addingPercentEncoding(withAllowedCharacters: unreserved) ?? ""
    }

    static func form(_ fields: [String: String]) -> String {
        fields.sorted { $0.key < $1.key }.map { "\($0)=\(escaped($1))" }.joined(separator: "&")
    }

    /// The values stay bytes, because a signature covers them in the sender's character set.
    ///
    /// - Returns: nil if a name occurs twice.
    static func fields(ofForm body: [UInt8]) -> [String: [UInt8]]? {
        var fields: [String: [UInt8]] = [:]
        for pair in body.split(separator: UInt8(ascii: "&")) {
            let name = pair.prefix { $0 != UInt8(ascii: "=") }
            var (rest, value) = (pair.dropFirst(name.count + 1), [UInt8]())
            while let byte = rest.popFirst() {
                if byte == UInt8(ascii: "%"),
                    let code = UInt8(String(decoding: rest.prefix(2), as: UTF8.self), radix: 16)
                {
                    value.append(code)
                    rest = rest.dropFirst(2)
                } else {
                    value.append(byte == UInt8(ascii: "+") ? 0x20 : byte)
                }
            }
            guard fields.updateValue(value, forKey: String(decoding: name, as: UTF8.self)) == nil
            else { return nil }
        }
        return fields
    }
}
