import EdgeLedger
public import EdgeReconciler
import EdgeStores
import EdgeTypes
import RedisSync

extension StoreURL {
    /// A connection of its own for a follower of the store.
    public func openRows() throws(StoreError) -> any RowsSource {
        switch self {
        case .sqlite(let path): return SQLRowsSource(try SQLiteEngine(writing: path))
        case .mysql(let address):
            let engine = try MySQLEngine(address)
            try engine.checkSchema()
            return SQLRowsSource(engine)
        }
    }
}

/// What followers read of a store that speaks SQL.
package final class SQLRowsSource: RowsSource {
    private let engine: any SQLEngine
    private var reader: LedgerReader { LedgerReader(engine: engine) }

    /// - Parameter engine: it closes it.
    init(_ engine: any SQLEngine) { self.engine = engine }

    deinit { close() }

    package func close() { engine.close() }

    package func identity() throws(StoreError) -> String { try StoreIdentity.of(engine) }

    package func watermarks() throws(StoreError) -> WatermarkTable {
        try run { try reader.watermarks() }
    }

    /// A pool's row, and behind it its units, its amount and its slices.
    package static let selectPools =
        LedgerTables.selectPools.replacing(
            " FROM pools",
            with: """
                , CASE family WHEN 'rain' THEN (SELECT r.count FROM rains r WHERE r.pool = pools.name)
                    ELSE (SELECT s.units FROM stock s WHERE s.sku = pools.name) END,
                CASE family WHEN 'rain' THEN (SELECT r.amount FROM rains r WHERE r.pool = pools.name)
                    ELSE (SELECT s.price FROM stock s WHERE s.sku = pools.name) END,
                CASE family WHEN 'rain' THEN (SELECT r.slices FROM rains r WHERE r.pool = pools.name)
                    ELSE (SELECT s.slices FROM stock s WHERE s.sku = pools.name) END
                FROM pools
                """)
    private static let factColumn = StoreTable.pools.storedColumns.count
    private static let keysAtOnce = 32

    /// A pool of `selectPools`.
    package static func pool(_ row: any SQLRow) throws -> MirroredPool {
        guard let slices = UInt32(exactly: row.integer(factColumn + 2)) else {
            throw StoreError.badRow("slices of \(row.text(2))")
        }
        var pool = try LedgerTables.pool(row)
        pool.noteWithdrawals(leaving: row.integer(factColumn))
        return MirroredPool(
            row: pool, units: row.integer(factColumn),
            amountFen: row.integer(factColumn + 1), slices: slices)
    }

    package func pools(_ keys: [PoolKey]) throws(StoreError) -> [MirroredPool] {
        try run {
            var pools: [MirroredPool] = []
            let marks = Array(repeating: "?", count: Self.keysAtOnce).joined(separator: ", ")
            for start in stride(from: 0, to: keys.count, by: Self.keysAtOnce) {
                // One statement for any number: the rest is filled with the last.
                let values = (start..<(start + Self.keysAtOnce)).map { index in
                    SQLValue.integer(Int64(bitPattern: keys[min(index, keys.count - 1)].rawValue))
                }
                try engine.read(Self.selectPools + " WHERE `key` IN (\(marks))", values) { row in
                    pools.append(try Self.pool(row))
                }
            }
            return pools
        }
    }

    package func pools(after: PoolKey?, limit: Int) throws(StoreError) -> [MirroredPool] {
        try run {
            let from = after.map { SQLValue.integer(Int64(bitPattern: $0.rawValue)) }
            var pools: [MirroredPool] = []
            try engine.read(
                Self.selectPools + (from == nil ? "" : " WHERE `key` > ?")
                    + " ORDER BY `key` LIMIT ?",
                [from, .integer(Int64(limit))].compactMap { $0 }
            ) { row in pools.append(try Self.pool(row)) }
            return pools
        }
    }

    package func slices(ofShards shards: [ShardID]) throws(StoreError) -> ShardSlices {
        try run {
            try engine.transaction(.snapshot) {
                ShardSlices(
                    rows: try reader.slices(of: shards), watermarks: try reader.watermarks())
            }
        }
    }

    package func events(after entries: [Int64], limit: Int) throws(StoreError) -> [[EventRow]] {
        try run { try reader.events(after: entries, limit: limit) }
    }

    package func deleteEvents(in ranges: [ClosedRange<Int64>], olderThanMs: UnixMs)
        throws(StoreError) -> Int
    {
        try run { try reader.deleteEvents(in: ranges, olderThanMs: olderThanMs, limit: 10_000) }
    }

    /// Kept among the cursors, where no lane is called so.
    private static let groupPrefix = "#group:"

    package func eventGroups() throws(StoreError) -> [String] {
        try run {
            var names: [String] = []
            try engine.read("SELECT lane FROM cursors WHERE lane LIKE '#group:%'", []) { row in
                names.append(String(row.text(0).dropFirst(Self.groupPrefix.count)))
            }
            return names
        }
    }

    package func keep(eventGroup name: String) throws(StoreError) {
        guard name.utf8.count <= 150 else { return }
        try run {
            _ = try engine.run(
                "REPLACE INTO cursors (lane, segment, `offset`) VALUES (?, 0, 0)",
                [.text(Self.groupPrefix + name)])
        }
    }

    package func forget(eventGroup name: String) throws(StoreError) {
        try run {
            _ = try engine.run(
                "DELETE FROM cursors WHERE lane = ?", [.text(Self.groupPrefix + name)])
        }
    }

    private func run<T>(_ body: () throws -> T) throws(StoreError) -> T {
        do { return try body() } catch { throw StoreError.of(error) }
    }
}
