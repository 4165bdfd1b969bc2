import EdgeReconciler
import EdgeTypes

/// The time before which `--event-retention` has last deleted events, as a row of `cursors`. An
/// audit cannot work it out, because its clock and settings need not be the nodes'.
package enum EventExpiry {
    private static let lane = "#events-expired"

    package static func readMs(_ engine: any SQLEngine) throws -> UnixMs {
        UnixMs(clamping: try LedgerReader(engine: engine).cursor(lane: lane)?.segment ?? 0)
    }

    /// Call it before the events are deleted.
    package static func note(beforeMs: UnixMs, _ engine: any SQLEngine) throws {
        guard try readMs(engine) < beforeMs else { return }
        let cursor = SourceCursor(segment: UInt64(beforeMs), offset: 0)
        try engine.yieldingTransaction { try LedgerWriter(engine).keep([(lane, cursor)]) }
    }
}
