import Foundation
import Quantities

/// Times and amounts in the form in which a person notices a mistake.
package enum Readable {
    package static var nowMs: Int64 { Int64(Date().timeIntervalSince1970 * 1_000) }

    /// In this machine's zone, or that of `TZ`.
    package static func localTime(_ unixMs: Int64) -> String {
        let date = Date(timeIntervalSince1970: Double(min(unixMs, 1 << 43) / 1_000))
        let offset = TimeZone.current.secondsFromGMT(for: date)
        return Timestamps.text(unixMs, offsetMinutes: Int64(offset / 60))
    }

    /// `2026-12-31T20:00:00+08:00 (in 5d8h)`.
    package static func time(_ unixMs: Int64) -> String {
        let aheadMs = unixMs - nowMs
        let distance = Durations.text(ms: abs(aheadMs) / 1_000 * 1_000, parts: 2)
        return "\(localTime(unixMs)) (\(aheadMs < 0 ? "\(distance) ago" : "in \(distance)"))"
    }

    /// What follows a number in the output of `show`; empty unless the key is a time or an amount.
    static func remark(key: String, value: Any?) -> String {
        guard let number = (value as? NSNumber)?.int64Value, number > 0 else { return "" }
        if key.hasSuffix("At") || key == "created" { return "  " + time(number) }
        if key.hasSuffix("Fen") || moneyKeys.contains(key) { return "  " + Money.text(number) }
        return key == "hold" ? "  " + Durations.text(ms: min(number, 1 << 40) * 1_000) : ""
    }

    private static let moneyKeys: Set<String> = [
        "amount", "min", "max", "price", "fen", "paid", "refunded", "charged",
    ]
}
