import EdgeTypes

/// Holds back a machine's deletions by age while `ShardStep.mayForget` forbids them, without keeping
/// its core awake. It is not durable.
public struct Forgetting: Sendable {
    private static let retryEveryMs: Int64 = 250

    /// When to ask again, by the monotonic clock; `Int64.max` unless a deletion is held back.
    public private(set) var retryMs = Int64.max

    public init() {}

    /// What `MachineStatus.wakeup.timeMs` should say of a deletion that is due at `dueMs`.
    public func wakeupMs(dueMs: UnixMs) -> UnixMs { retryMs == .max ? dueMs : .max }

    /// True if the deletion is due and allowed. Call it in every tick.
    public mutating func begin(dueMs: UnixMs, retentionMs: Int64, _ step: ShardStep) -> Bool {
        retryMs = .max
        guard dueMs <= step.timeMs else { return false }
        if step.mayForget(retentionMs: retentionMs) { return true }
        retryMs = step.monotonicMs + Self.retryEveryMs
        return false
    }
}
