import EdgeLedger
import EdgeTypes

/// Where each shard's log begins in the store, and requests to move that point.
package enum LogCuts {
    private static let cuts = SQLTable(LogTables.cuts, .replace)
    private static let requests = SQLTable(LogTables.requests, .replace)

    /// By shard: the last entry that no rebuild, audit of credits or repair needs. A verified
    /// checkpoint stands in for the log up to there, including its rows of `claims`.
    package static func read(_ engine: any SQLEngine) throws -> WatermarkTable {
        var table = WatermarkTable()
        for (shard, mark) in try marks(in: LogTables.cuts, engine) { table[shard] = mark }
        return table
    }

    package static func move(to marks: [(ShardID, Watermark)], _ engine: any SQLEngine) throws {
        try write(marks, to: cuts, engine)
    }

    /// Asks the nodes to replace all that the log holds now by new checkpoints. Call it inside a
    /// writing transaction.
    ///
    /// - Returns: the entries up to which the log will be deleted.
    @discardableResult
    package static func request(_ engine: any SQLEngine) throws -> WatermarkTable {
        let marks = try LedgerReader(engine: engine).watermarks()
        try write(marks.shards.map { ($0, marks[$0]) }, to: requests, engine)
        return marks
    }

    /// The shards that still have entries or checkpoints from before the last `request`.
    package static func pending(_ engine: any SQLEngine) throws -> [ShardID] {
        try marks(in: LogTables.requests, engine).keys.sorted()
    }

    package static func marks(
        in table: StoreTable, _ engine: any SQLEngine
    ) throws -> [ShardID: Watermark] {
        var marks: [ShardID: Watermark] = [:]
        try engine.read(table.select, []) { row in
            let (shard, mark) = try LedgerReader.watermark(row)
            marks[shard] = mark
        }
        return marks
    }

    private static func write(
        _ marks: [(ShardID, Watermark)], to table: SQLTable, _ engine: any SQLEngine
    ) throws {
        try engine.write(table, rows: marks.count) { index, sink in
            let (shard, mark) = marks[index]
            sink.put(Int64(shard))
            sink.put(Int64(mark.epoch))
            sink.put(Int64(mark.sequence))
            sink.put(mark.timeMs)
        }
    }
}
