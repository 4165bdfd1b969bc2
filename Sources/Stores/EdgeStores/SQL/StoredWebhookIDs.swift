import EdgeLedger
import EdgeReconciler
import EdgeTypes

/// The time from which on events have a unique `webhook-id`. Nodes that share a store agree on it here.
///
/// It is the segment of a row of `cursors`, which every backup has. It never changes.
enum StoredWebhookIDs {
    private static let lane = "#webhook-ids"

    /// Stores `proposal` unless the store has a time. Nodes may do so at once.
    ///
    /// - Returns: the time that the store has now.
    static func offer(_ proposal: UnixMs?, _ engine: any SQLEngine) throws -> UnixMs? {
        let found = try read(engine)
        guard found == nil, let proposal else { return found }
        var refusal = StoreError.badRow("cursors: no \(lane)")
        do throws(StoreError) {
            try engine.run(
                "INSERT \(StoreTable.cursors.into) VALUES (?, ?, 0)",
                [.text(lane), .integer(proposal)])
        } catch { refusal = error }
        // The statement also fails if another node was first.
        guard let stored = try read(engine) else { throw refusal }
        return stored
    }

    /// True if no node has used the store, so that no event can have been sent.
    static func isUnused(_ engine: any SQLEngine) throws -> Bool {
        guard try StoredInstallation.read(engine) == nil else { return false }
        return try engine.transaction(.snapshot) {
            try engine.integers("SELECT shard FROM watermarks LIMIT 1", []).isEmpty
        }
    }

    private static func read(_ engine: any SQLEngine) throws -> UnixMs? {
        let row = try engine.transaction(.snapshot) {
            try LedgerReader(engine: engine).cursor(lane: lane)
        }
        return row.map { UnixMs(clamping: $0.segment) }
    }
}
