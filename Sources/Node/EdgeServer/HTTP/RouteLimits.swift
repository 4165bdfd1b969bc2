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
        /// Each caller's fair share, which is a hundredth of the rate.
        var callers: UserBuckets
        /// Calls beyond that get half of the rate together, so a few callers cannot shut the rest out.
        let extraLimit: RateLimit
        var extra: TokenBucket

        init(_ rate: UInt32, nowMs: Int64) {
            precondition(rate >= 2)
            limit = RateLimit(perSecond: rate, burst: 2 * rate)
            all = TokenBucket(limit, nowMs: nowMs)
            let fair = max(1, rate / 100)
            callers = UserBuckets(RateLimit(perSecond: fair, burst: fair), users: 1_024)
            extraLimit = RateLimit(perSecond: rate / 2, burst: rate)
            extra = TokenBucket(extraLimit, nowMs: nowMs)
        }

        mutating func admit(_ caller: UInt64, nowMs: Int64) -> Bool {
            (callers.take(caller, nowMs: nowMs) == 0 || extra.take(extraLimit, nowMs: nowMs) == 0)
                && all.take(limit, nowMs: nowMs) == 0
        }
    }

    private var buckets: [Key: Buckets] = [:]

    /// True if a request is within its rate. Two seconds' worth may come at once.
    mutating func admit(_ key: Key, of caller: UInt64, perSecond: Int, nowMs: Int64) -> Bool {
        buckets[key, default: Buckets(UInt32(perSecond), nowMs: nowMs)].admit(caller, nowMs: nowMs)
    }
}
