import EdgeLedger
import EdgeReconciler
import EdgeTypes

/// Records from where on every claim has a `rain.claimed` event, so that any audit can check it.
///
/// The marks are rows of `cursors`: one for each node that makes these events, and one for each
/// shard, with its watermark at the time when the last of those nodes began to.
package enum ClaimEventMarks {
    private static let prefix = "#claimed:"
    private static let shardPrefix = prefix + "shard:"

    /// By shard, the last sequence whose claim needs no event. Nil if no claim needs one.
    package static func read(_ engine: any SQLEngine) throws -> [ShardID: UInt64]? {
        let rows = try rows(engine)
        if rows.isEmpty { return nil }
        var marks: [ShardID: UInt64] = [:]
        for (lane, sequence) in rows where lane.hasPrefix(shardPrefix) {
            if let shard = ShardID(lane.dropFirst(shardPrefix.count)) { marks[shard] = sequence }
        }
        return marks
    }

    /// A node calls this before its first batch. It writes only if the node's setting has changed.
    static func note(node: String, makesEvents: Bool, _ engine: any SQLEngine) throws {
        let (known, own) = (try rows(engine), prefix + "node:" + node)
        guard makesEvents ? known[own] == nil : !known.isEmpty else { return }
        try engine.transaction(.write) {
            guard makesEvents else {
                return try engine.queue("DELETE FROM cursors WHERE lane LIKE '\(prefix)%'", [])
            }
            let marks = try LedgerReader(engine: engine).watermarks()
            let rows: [(String, UInt64)] =
                [(own, 0)] + marks.shards.map { (shardPrefix + "\($0)", marks[$0].sequence) }
            try LedgerWriter(engine).keep(rows.map { ($0, SourceCursor(segment: $1, offset: 0)) })
        }
    }

    private static func rows(_ engine: any SQLEngine) throws -> [String: UInt64] {
        var rows: [String: UInt64] = [:]
        try engine.read("SELECT lane, segment FROM cursors WHERE lane LIKE '\(prefix)%'", []) {
            rows[$0.text(0)] = UInt64(clamping: $0.integer(1))
        }
        return rows
    }
}
