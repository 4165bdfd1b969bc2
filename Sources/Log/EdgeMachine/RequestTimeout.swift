/// The time within which every request gets a reply, as a number of sweeps.
///
/// A node sweeps its connections twice a second. Counting sweeps costs a request no timer and no
/// reading of a clock, and a process that was suspended does not give up all its requests at once.
public struct RequestTimeout: Hashable, Sendable {
    public static let sweepMs: Int64 = 500
    public static let rangeMs: ClosedRange<Int64> = 2_000...3_600_000

    public let ms: Int64

    /// - Precondition: `ms` is in `rangeMs`.
    public init(ms: Int64 = 5_000) {
        precondition(Self.rangeMs.contains(ms))
        self.ms = ms
    }

    /// Sweeps from the one that first sees a request to the one that ends it. One interval is
    /// left for the time before the first, and one for late timers and the reply's way.
    var requestSweeps: Int64 { ms / Self.sweepMs - 2 }

    /// Sweeps without a commit after which shards reject requests. They are fewer than a request
    /// has, so that the command after one that timed out does not wait as long again.
    var stallSweeps: Int64 { max(1, requestSweeps - 2) }

    /// The detail of the error that a request gets in place of its result.
    public var detail: String {
        "the request had no result within " + (ms % 1_000 == 0 ? "\(ms / 1_000) s" : "\(ms) ms")
    }
}
