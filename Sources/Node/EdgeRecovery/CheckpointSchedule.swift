import EdgeTypes

/// Decides when a shard's primary writes a new checkpoint to the store.
///
/// A checkpoint costs as much as the shard is large, so it waits until the log has grown by about as
/// much. A large shard that hardly changes gets one after `mostIntervals`.
package struct CheckpointSchedule: Sendable {
    /// The checkpoint that the store has of a shard.
    package typealias Last = (sequence: UInt64, bytes: Int, ageMs: Int64)

    private static let entryBytes = 64
    private static let mostIntervals: Int64 = 24
    /// After a start or an upgrade, a shard waits at most this long for its first checkpoint.
    private static let firstAfterMs: Int64 = 600_000

    private let intervalMs: Int64

    package init(intervalMs: Int64) { self.intervalMs = intervalMs }

    /// - Parameters:
    ///   - stored: the shard's last sequence in the store.
    ///   - requested: a sequence that a checkpoint must reach without delay; 0 if there is none.
    package func isDue(stored: UInt64, last: Last?, requested: UInt64, uptimeMs: Int64) -> Bool {
        guard stored > last?.sequence ?? 0 else { return false }
        if requested > last?.sequence ?? 0 { return true }
        guard let last else { return uptimeMs >= min(intervalMs, Self.firstAfterMs) }
        let hasGrown = stored - last.sequence >= last.bytes / Self.entryBytes
        // A wrong clock may have stamped the last one in the future.
        return last.ageMs.magnitude >= (hasGrown ? 1 : Self.mostIntervals) * intervalMs
    }
}
