import Foundation

/// A plain-text message in the format of RFC 5322.
///
/// The name, the subject and the body are sent in Base64, so no text can add a header.
struct MailMessage {
    /// With its prefix, an encoded word of this many bytes keeps a line within 76 characters.
    private static let bytesPerWord = 39

    /// Both addresses have passed `Field.email`.
    let from: String
    let to: String
    let name: String
    let subject: String
    let body: String
    /// The part of the Message-ID before the `@`.
    let id: String
    let dateMs: Int64

    var data: Data {
        let text = Data(body.replacing("\n", with: "\r\n").utf8)
        let lines = [
            "Date: \(Self.date(dateMs, format: "EEE, d MMM yyyy HH:mm:ss Z"))",
            "From: <\(from)>",
            "To: \(Self.encodedWords(name))\r\n <\(to)>",
            "Subject: \(Self.encodedWords(subject))",
            "Message-ID: <\(id)\(from.drop { $0 != "@" })>",
            "Auto-Submitted: auto-generated",
            "MIME-Version: 1.0",
            "Content-Type: text/plain; charset=UTF-8",
            "Content-Transfer-Encoding: base64",
            "",
            text.base64EncodedString(options: .lineLength76Characters),
            "",
        ]
        return Data(lines.joined(separator: "\r\n").utf8)
    }

    /// Formats a time in UTC+8.
    static func date(_ ms: Int64, format: String) -> String {
        let formatter = DateFormatter()
        formatter.locale = Locale(identifier: "en_US_POSIX")
        formatter.timeZone = TimeZone(secondsFromGMT: 8 * 3_600)
        formatter.dateFormat = format
        return formatter.string(from: Date(timeIntervalSince1970: Double(ms / 1_000)))
    }

    /// Follows RFC 2047, in which a word may not end inside a character.
    private static func encodedWords(_ text: String) -> String {
        var words = [Data()]
        for scalar in text.unicodeScalars {
            if words[words.count - 1].count + scalar.utf8.count > bytesPerWord {
                words.append(Data())
            }
            words[words.count - 1].append(contentsOf: scalar.utf8)
        }
        return words.map { "=?UTF-8?B?\($0.base64EncodedString())?=" }.joined(separator: "\r\n ")
    }
}
