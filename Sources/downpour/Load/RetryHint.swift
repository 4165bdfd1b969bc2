/// The time after which a node asks a client to try again.
package enum RetryHint {
    /// A longer time is cut to this, so that a faulty reply cannot park a client for good.
    static let longestMs = 60_000

    /// Reads the end of an error such as `the node is overloaded; wait 2300 ms`.
    ///
    /// - Returns: 0 if the text names no time.
    package static func waitMs(in text: String) -> Int {
        guard text.utf8.reversed().starts(with: "sm ".utf8) else { return 0 }
        let words = Array(text.split(separator: " ").suffix(3))
        guard words.count == 3, words[0] == "wait", let waitMs = UInt32(words[1]) else { return 0 }
        return min(Int(waitMs), longestMs)
    }

    /// Reads the seconds of a `Retry-After` header.
    ///
    /// - Returns: 0 if there is no header, or it is not a number.
    package static func waitMs(retryAfter header: String?) -> Int {
        min(Int(header.flatMap { UInt32($0) } ?? 0) * 1_000, longestMs)
    }
}
