import EdgeLedger
import EdgeReconciler
import EdgeTypes

/// The tables that record each `StoreGap`.
package enum StoredGaps {
    static let tables = [gaps, orders, slices]

    private static let gaps = StoreTable(
        "gaps", schema: 18,
        ["id", "shard", "first_sequence", "last_sequence", "began_at", "ended_at", "next_order"]
            .map { StoreTable.Column($0, .integer) }
            + [.init("losses", .longLabel), .init("balanced", .integer)])
    /// The orders that changed in a gap, so that some of their events are missing.
    static let orders = StoreTable(
        "gap_orders", schema: 18, keyColumns: 2,
        [.init("gap_id", .integer), .init("order_id", .id)])
    /// The slices of SKUs of which the snapshot had all orders.
    static let slices = StoreTable(
        "gap_slices", schema: 18, keyColumns: 3,
        [.init("gap_id", .integer), .init("pool_key", .integer), .init("slice", .integer)])
    private static let newGaps = SQLTable(gaps, .refuse)

    /// The gaps of one shard, or of all, in order. Most stores have none.
    package static func read(of shard: ShardID? = nil, _ engine: any SQLEngine) throws -> [StoreGap]
    {
        guard Int(shard ?? 0) < Limits.shards else { return [] }
        let ids = shard.map { EntryID.all(of: $0) } ?? 0...Int64.max
        var found: [StoreGap] = []
        try engine.read(
            gaps.select + " WHERE id >= ? AND id <= ? ORDER BY id",
            [.integer(ids.lowerBound), .integer(ids.upperBound)]
        ) { row in
            guard (0..<Int64(Limits.shards)).contains(row.integer(1)), row.integer(2) > 0,
                row.integer(2) <= row.integer(3), row.integer(3) < (1 << 48),
                row.integer(4) <= row.integer(5)
            else { throw StoreError.badRow("gaps, id \(row.integer(0))") }
            let losses = row.text(7).split(separator: ",").map(String.init)
            found.append(
                StoreGap(
                    shard: ShardID(row.integer(1)),
                    sequences: UInt64(row.integer(2))...UInt64(row.integer(3)),
                    timesMs: row.integer(4)...row.integer(5),
                    nextOrder: UInt64(clamping: row.integer(6)),
                    losses: Set(losses.compactMap(StoreGap.Loss.init)),
                    isBalanced: row.integer(8) != 0))
        }
        return found
    }

    static func add(_ gap: StoreGap, _ engine: any SQLEngine) throws {
        try engine.write(newGaps, rows: 1) { _, sink in
            sink.put(gap.id)
            sink.put(Int64(gap.shard))
            sink.put(Int64(gap.sequences.lowerBound))
            sink.put(Int64(gap.sequences.upperBound))
            sink.put(gap.timesMs.lowerBound)
            sink.put(gap.timesMs.upperBound)
            sink.put(Int64(gap.nextOrder))
            sink.put(gap.losses.map(\.rawValue).sorted().joined(separator: ","))
            sink.put(gap.isBalanced ? 1 : 0)
        }
    }

    /// True if the gap may have left orders of a slice on its shard missing or out of date.
    package static func hidesOrders(_ gap: StoreGap, of slice: SliceKey, _ engine: any SQLEngine)
        throws -> Bool
    {
        guard gap.losses.contains(.orders) else { return false }
        let createdMs = try engine.integers(
            "SELECT created_at FROM pools WHERE `key` = ?", [.key(slice.pool)])
        guard createdMs.first ?? 0 <= gap.timesMs.upperBound else { return false }
        return try engine.integers(
            "SELECT 1 FROM gap_slices WHERE gap_id = ? AND pool_key = ? AND slice = ?",
            [.integer(gap.id), .key(slice.pool), .integer(Int64(slice.slice))]
        ).isEmpty
    }

    /// True if one of the gaps may have held claims or orders of a pool that have no rows now.
    package static func hideRows(
        _ gaps: [StoreGap], of pool: PoolKey, _ family: PoolFamily, _ engine: any SQLEngine
    ) throws -> Bool {
        guard !gaps.isEmpty else { return false }
        var touched: [(gap: StoreGap, slice: SliceKey)] = []
        try engine.read(
            "SELECT s.shard, s.slice, p.created_at, p.closed_at FROM pools p "
                + "JOIN slices s ON s.pool_key = p.`key` WHERE p.`key` = ?", [.key(pool)]
        ) { row in
            let endMs = family == .rain && row.integer(3) > 0 ? row.integer(3) : .max
            for gap in gaps where Int64(gap.shard) == row.integer(0) {
                guard row.integer(2) <= gap.timesMs.upperBound, endMs >= gap.timesMs.lowerBound
                else { continue }
                touched.append((gap, SliceKey(pool: pool, slice: UInt32(clamping: row.integer(1)))))
            }
        }
        return try touched.contains {
            try family == .rain || hidesOrders($0.gap, of: $0.slice, engine)
        }
    }
}
