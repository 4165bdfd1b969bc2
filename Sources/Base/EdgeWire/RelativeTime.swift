public import EdgeTypes
public import Quantities

/// A time such as `+5m` on its way to a pool's home shard.
///
/// Only the home resolves it, once, so a retry through any node and at any time carries the same
/// value and is recognised. It travels in the place of a Unix time, as a number far below zero, and
/// is never journaled.
public enum RelativeTime {
    private static let base: Int64 = -(1 << 60)

    /// The number that stands for the moment in `PoolTerms` or an alteration.
    public static func encoded(_ moment: Moment) -> UnixMs {
        switch moment {
        case .unset: 0
        case .at(let unixMs): unixMs
        case .after(let ms): base + ms
        }
    }

    public static func isRelative(_ time: UnixMs) -> Bool {
        time >= base && time <= base + Moment.furthestMs
    }

    /// The Unix time that a relative time means; any other time stays as it is.
    public static func resolved(_ time: UnixMs, from nowMs: UnixMs) -> UnixMs {
        isRelative(time) ? nowMs + (time - base) : time
    }
}

extension PoolTerms {
    public var hasRelativeTime: Bool {
        RelativeTime.isRelative(opensMs) || RelativeTime.isRelative(closesMs)
    }

    /// The terms with their relative times counted from `nowMs`.
    public func resolved(from nowMs: UnixMs) -> PoolTerms {
        PoolTerms(
            opensMs: RelativeTime.resolved(opensMs, from: nowMs),
            closesMs: RelativeTime.resolved(closesMs, from: nowMs), limit: limit)
    }
}
