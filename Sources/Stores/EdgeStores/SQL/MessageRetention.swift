import EdgeLedger
import EdgeMachine
import EdgeReconciler
import EdgeTypes

/// Deletes the rows of projections that are past their time: chat, direct messages and room events.
public enum MessageRetention {
    /// By table: the time before which rows may have been deleted. The audit does not miss those.
    static let horizons = Projection.Table(
        "retention_horizons", schema: 11, [("name", .id), ("deleted_before", .integer)])
    private static let horizonRows = SQLTable(StoreTable(horizons), .replace)
    /// About so many rows go in one transaction, so that the reconciler never waits for long.
    private static let rowsAtOnce: Int64 = 2_000

    /// Blocks until nothing is left to delete. Several nodes may run it at once.
    public static func prune(_ store: StoreURL, retentionMs: Int64, nowMs: UnixMs) throws {
        let reader = try store.openForReading()
        defer { reader.close() }
        var writer: (any SQLEngine)?
        defer { writer?.close() }
        for table in ProjectedTables.declared {
            guard let expiry = table.expiry else { continue }
            let endMs = nowMs - max(retentionMs, expiry.leastMs)
            while let beforeMs = try nextCut(table, expiry.column, endMs: endMs, reader) {
                let engine = try writer ?? store.openForWriting()
                writer = engine
                try engine.transaction(.write) {
                    let horizonMs = max(beforeMs, try horizons(engine)[table.name] ?? 0)
                    try engine.write(horizonRows, rows: 1) { _, sink in
                        sink.put(table.name)
                        sink.put(horizonMs)
                    }
                    try engine.run(
                        "DELETE FROM `\(table.name)` WHERE `\(expiry.column)` < ?",
                        [.integer(beforeMs)])
                }
            }
        }
    }

    /// The time that ends the next batch; nil if no row is older than `endMs`.
    private static func nextCut(
        _ table: Projection.Table, _ column: String, endMs: UnixMs, _ engine: any SQLEngine
    ) throws -> UnixMs? {
        var lastMs: UnixMs?
        try engine.read(
            "SELECT `\(column)` FROM `\(table.name)` WHERE `\(column)` < ? ORDER BY `\(column)` LIMIT ?",
            [.integer(endMs), .integer(rowsAtOnce)]
        ) { lastMs = $0.integer(0) }
        return lastMs.map { $0 + 1 }
    }

    static func horizons(_ engine: any SQLEngine) throws -> [String: UnixMs] {
        var found: [String: UnixMs] = [:]
        try engine.read(ProjectedTables.select(horizons), []) { found[$0.text(0)] = $0.integer(1) }
        return found
    }
}
