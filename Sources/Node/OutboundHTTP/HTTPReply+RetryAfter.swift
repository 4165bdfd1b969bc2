import Foundation
import HTTPCalls

extension HTTPReply {
    private static let longestRetryAfterSeconds = 3_600.0

    /// Reads `Retry-After`, which is a number of seconds or a date (RFC 9110, 10.2.3).
    package func retryAfterMs(nowMs: Int64) -> Int? {
        guard let text = header("Retry-After") else { return nil }
        var seconds = UInt64(text).map { Double($0) }
        if seconds == nil {
            let format = DateFormatter()
            format.locale = Locale(identifier: "en_US_POSIX")
            format.timeZone = TimeZone(secondsFromGMT: 0)
            format.dateFormat = "EEE, dd MMM yyyy HH:mm:ss 'GMT'"
            seconds = format.date(from: text).map {
                $0.timeIntervalSince1970 - Double(nowMs) / 1_000
            }
        }
        guard let seconds, seconds > 0 else { return nil }
        return Int(min(seconds, Self.longestRetryAfterSeconds) * 1_000)
    }
}
