import EdgeMemory
import EdgeTypes

/// One event loop's token buckets for the routes whose `CrowdCost` is a rate.
struct RouteLimits {
    enum Key: Hashable {
        case route(CommandLabel)
        /// See `HTTPRoute.archivedPerSecond`.
        case archived
    }

    private struct Buckets {
        let limit: RateLimit
        var all: TokenBucket
        /// One caller gets half of the rate, and so cannot shut the others out.
        var callers: UserBuckets

        init(_ rate: UInt32, nowMs: Int64) {
            precondition(rate >= 2)
            limit = RateLimit(perSecond: rate, burst: 2 * rate)
            all = TokenBucket(limit, nowMs: nowMs)
            callers = UserBuckets(RateLimit(perSecond: rate / 2, burst: rate), users: 1_024)
        }

        mutating func admit(_ caller: UInt64, nowMs: Int64) -> Bool {
            callers.take(caller, nowMs: nowMs) == 0 && all.take(limit, nowMs: nowMs) == 0
        }
    }

    private var buckets: [Key: Buckets] = [:]

    /// True if a request is within its rate. Two seconds' worth may come at once.
    mutating func admit(_ key: Key, of caller: UInt64, perSecond: Int, nowMs: Int64) -> Bool {
        buckets[key, default: Buckets(UInt32(perSecond), nowMs: nowMs)].admit(caller, nowMs: nowMs)
    }
}
