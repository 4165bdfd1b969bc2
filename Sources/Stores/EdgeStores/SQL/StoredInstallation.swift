import EdgeLedger
import EdgeReconciler

/// The store's `Installation`. Nodes that share a store agree on it here.
///
/// It is a row of `cursors`, which every backup has. The segment is the id. The offset is twice the
/// time of its drawing, plus 1 if the id is in the events' source.
enum StoredInstallation {
    private static let lane = "#installation"

    /// Offers a node's installation to a store. Nodes may do so at once.
    ///
    /// - Parameter isAgreed: true if a store has had `own` before. It then replaces a later one in a
    ///   store without entries, which a node on an empty disk may have reached first.
    /// - Returns: the installation that the store has now.
    static func offer(_ own: Installation, isAgreed: Bool, _ engine: any SQLEngine) throws
        -> Installation
    {
        let found = try read(engine)
        if let found, !isAgreed || found.drawnMs <= own.drawnMs { return found }
        let isUsed = try !engine.transaction(.write) {
            try engine.integers("SELECT shard FROM watermarks LIMIT 1", []).isEmpty
        }
        if let found, isUsed { return found }
        // An earlier release has written to this store, and its events had the plain source.
        let isInSource = own.isInSource && (isAgreed || !isUsed)
        var refusal = StoreError.badRow("cursors: no \(lane)")
        do throws(StoreError) {
            try engine.run(
                "\(found == nil ? "INSERT" : "REPLACE") \(StoreTable.cursors.into) VALUES (?, ?, ?)",
                [.text(lane), .integer(own.id), .integer(2 * own.drawnMs + (isInSource ? 1 : 0))])
        } catch { refusal = error }
        // The statement also fails if another node was first.
        guard let stored = try read(engine) else { throw refusal }
        return stored
    }

    /// It reads in a transaction, which a proxy sends to the primary.
    static func read(_ engine: any SQLEngine) throws -> Installation? {
        let row = try engine.transaction(.snapshot) {
            try LedgerReader(engine: engine).cursor(lane: lane)
        }
        guard let row else { return nil }
        guard
            let found = Installation(
                id: Int64(clamping: row.segment), isInSource: row.offset & 1 == 1,
                drawnMs: Int64(clamping: row.offset >> 1))
        else { throw StoreError.badRow("cursors: \(lane)") }
        return found
    }
}
