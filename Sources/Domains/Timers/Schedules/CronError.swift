/// The reason why a text is not a cron expression, worded for the person who wrote the text.
public struct CronError: Error, Hashable, Sendable, CustomStringConvertible {
    public let description: String
}

extension CronError {
    /// Quotes at most 48 characters of untrusted text, with invisible characters replaced, so that
    /// the message is safe in a log line, a terminal and a protocol reply.
    static func quote(_ text: ArraySlice<UInt8>) -> String {
        let limit = 48
        let scalars = String(decoding: text, as: UTF8.self).unicodeScalars
        let isTooLong = scalars.count > limit
        var shown = ""
        for scalar in scalars.prefix(isTooLong ? limit - 3 : limit) {
            let category = scalar.properties.generalCategory
            let isInvisible = category == .control || category == .format
            shown.unicodeScalars.append(isInvisible ? "\u{FFFD}" : scalar)
        }
        return "'\(shown)\(isTooLong ? "..." : "")'"
    }
}
