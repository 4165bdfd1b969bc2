import Foundation

/// The time of business rules, such as a coupon's expiry, in Unix milliseconds.
struct MarketClock: Sendable {
    static let hourMs: Int64 = 3_600_000
    static let dayMs = 24 * hourMs

    /// A file with a number of milliseconds to add to the system's time. Tests use it to skip days.
    let offsetFile: String?

    var nowMs: Int64 {
        let text = offsetFile.flatMap { try? String(contentsOfFile: $0, encoding: .utf8) }
        let offsetMs = text.flatMap { Int64($0.trimmingCharacters(in: .whitespacesAndNewlines)) }
        return Self.systemMs + (offsetMs ?? 0)
    }

    /// The time without the offset, for values that the edge or other programs check.
    static var systemMs: Int64 { Int64(Date().timeIntervalSince1970 * 1_000) }
}
