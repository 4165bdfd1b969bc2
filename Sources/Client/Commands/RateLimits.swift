extension Command<RateDecision> {
    /// `RATE.TAKE`: counts a request against a limit of `count` in each `period`.
    ///
    /// The command has no request id, so it is not sent again if its outcome is unknown.
    public static func rateTake(
        _ key: String, count: Int, per period: Duration, burst: Int? = nil, cost: Int? = nil
    ) -> Self {
        let command = Request("RATE.TAKE", .atMostOnce).with(key).with(count)
            .with(period.wholeMs).option("BURST", burst).option("COST", cost)
        return Self(command) { try RateDecision($0) }
    }
}

/// The result of counting a request against a rate limit.
public struct RateDecision: Hashable, Sendable {
    public typealias Outcome = Word<RateDecision>

    public let outcome: Outcome
    /// How many more requests would pass now.
    public let remaining: Int
    public let retryAfterMs: Int64

    init(_ reply: Reply) throws {
        outcome = try reply[0].word()
        remaining = try reply[1].count()
        retryAfterMs = try reply[2].integer()
    }
}

extension Word<RateDecision> {
    public static let allowed = Self("allowed")
    public static let limited = Self("limited")
}
