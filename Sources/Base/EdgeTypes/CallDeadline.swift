/// The time on the cluster's clock after which one copy of a phone's call must take nothing.
///
/// A phone that sends a call twice can then wait until its first copy is harmless. The deadline is
/// checked where the call would first take something, and after the look for its request id.
public struct CallDeadline: Hashable, Sendable {
    /// What a phone may send. The highest is the largest integer that JavaScript holds exactly.
    public static let rangeMs: ClosedRange<UInt64> = 1...((1 << 53) - 1)
    /// The text of the temporary error. Clients recognise it by the words before the semicolon.
    public static let expiredText =
        "the deadline has passed; nothing was applied, so retry with a later one"

    /// 0 if the call has no deadline.
    public let ms: UnixMs

    @inlinable
    public init(ms: UnixMs = 0) { self.ms = ms }

    @inlinable
    public func hasPassed(nowMs: UnixMs) -> Bool { ms != 0 && nowMs > ms }
}
