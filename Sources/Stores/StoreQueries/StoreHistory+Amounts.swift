import EdgeLedger
import EdgeReconciler
import EdgeStores
public import EdgeTypes

extension StoreHistory {
    /// The most rows of `claims` that one sample reads.
    private static let sampleRows: Int64 = 20_000
    private static let sampleShards: Int64 = 16
    private static let windowsPerShard: Int64 = 8
    /// Allows for the difference between the clocks of the rain's home and of its slices.
    private static let marginMs: Int64 = 2_000

    /// The amounts of some of a rain's claims, spread over its shards and its lifetime.
    ///
    /// A rain may have many claims, so this reads windows of each shard's claims and keeps the
    /// rain's own. A small rain on shards that others keep busy may get few or no amounts.
    /// Reads at most 20,000 rows, after O(log n) lookups on each of at most 16 shards.
    ///
    /// - Returns: nil if the store has no such rain.
    public func sampleAmounts(ofRain rain: String) throws(StoreError) -> [Fen]? {
        let times = try fetch(
            "SELECT created_at, closed_at FROM rains WHERE pool = ?", [.text(rain)]
        ) { row in (first: row.integerOrNil(0), last: row.integerOrNil(1)) }
        guard let time = times.first else { return nil }
        let shards = try fetch(
            """
            SELECT DISTINCT s.shard FROM pools p JOIN slices s ON s.pool_key = p.`key`
            WHERE p.family = 'rain' AND p.name = ? AND s.granted > 0 ORDER BY s.shard LIMIT ?
            """, [.text(rain), .integer(Self.sampleShards)]
        ) { row in ShardID(truncatingIfNeeded: row.integer(0)) }
        let fromMs = (time.first ?? 0) - Self.marginMs
        let untilMs = time.last.map { $0 + Self.marginMs }
        let windows = try claimIDs(of: shards, fromMs: fromMs, untilMs: untilMs).flatMap {
            Self.windows(in: $0, rows: Self.sampleRows / Int64(shards.count))
        }
        return try fetch(
            """
            SELECT c.amount FROM (
                SELECT pool, amount FROM claims WHERE grant_id >= ? AND grant_id < ?
                ORDER BY grant_id LIMIT ?
            ) c WHERE c.pool = ?
            """, each: windows.map { $0.ids.bounds + [.integer($0.rows), .text(rain)] }
        ) { $0.integer(0) }
    }

    /// The whole range if it has at most `rows` ids, and evenly spaced windows otherwise.
    private static func windows(in ids: Range<Int64>, rows: Int64) -> [(
        ids: Range<Int64>, rows: Int64
    )] {
        let length = ids.upperBound - ids.lowerBound
        let count = length <= rows ? 1 : windowsPerShard
        func start(_ window: Int64) -> Int64 { ids.lowerBound + length * window / count }
        return (0..<count).map { (start($0)..<start($0 + 1), rows / count) }
    }
}
