public import EdgeLedger
import EdgeStores
public import EdgeTypes

/// How far a store has each shard's log, has checkpointed it, and has cut it.
public struct LogStanding: Sendable {
    public let ends: WatermarkTable
    public let checkpoints: [ShardID: StoredCheckpoint]
    public let cuts: WatermarkTable
    /// By shard: the entry up to which the log is to be deleted at once.
    public let requests: [ShardID: Watermark]

    /// Blocks.
    public init(_ store: StoreURL) throws {
        let engine = try store.openForReading()
        defer { engine.close() }
        requests = try LogCuts.marks(in: LogTables.requests, engine)
        cuts = try LogCuts.read(engine)
        checkpoints = try StoredCheckpoint.all(engine)
        ends = try LedgerReader(engine: engine).watermarks()
    }

    /// Reads at most one row. Blocks.
    public static func hasRequests(_ store: StoreURL) throws -> Bool {
        let engine = try store.openForReading()
        defer { engine.close() }
        return try !engine.integers("SELECT shard FROM checkpoint_requests LIMIT 1", []).isEmpty
    }

    /// The number of shards whose log still reaches back beyond their checkpoint.
    public var uncutShards: Int {
        checkpoints.count { $0.value.header.sequence > cuts[$0.key].sequence }
    }
}
