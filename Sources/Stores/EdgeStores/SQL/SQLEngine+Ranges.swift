import EdgeLedger
import EdgeTypes

/// Reads that cover many shards. A query for each of 1,024 shards, one after the other, would take
/// half a minute with a database that is 30 ms away.
extension SQLEngine {
    /// Runs a query once for each list of parameters, in one pipeline.
    ///
    /// - Returns: the rows of each run.
    package func read<Row>(
        _ sql: String, each parameters: [[SQLValue]], _ parse: @escaping (any SQLRow) throws -> Row
    ) throws -> [[Row]] {
        var found = [[Row]](repeating: [], count: parameters.count)
        for (index, values) in parameters.enumerated() {
            try queueRead(sql, values) { found[index].append(try parse($0)) }
        }
        try flush()
        return found
    }

    /// Reads ranges of an integer key to their ends, up to 4,096 rows in a round trip.
    ///
    /// - Parameters:
    ///   - select: a query up to the end of its `FROM` clause. Its first column is the key.
    ///   - parse: returns nil to end a range before this row.
    ///   - body: gets the next rows of some ranges, each in key order and none empty. It may use the
    ///     engine, and returns false to stop.
    package func readPages<Row>(
        _ select: String, key: String, in ranges: [Range<Int64>],
        parse: @escaping (any SQLRow) throws -> Row?, body: ([[Row]]) throws -> Bool
    ) throws {
        let sql = "\(select) WHERE \(key) >= ? AND \(key) < ? ORDER BY \(key) LIMIT ?"
        let firsts = try read(sql, each: ranges.map { $0.bounds + [.integer(1)] }) {
            try parse($0) != nil
        }
        var open = zip(ranges, firsts).filter { $1 == [true] }.map(\.0)
        while !open.isEmpty {
            let some = Array(open.prefix(64))
            let limit = max(64, 1_024 / some.count)
            let parameters = some.map { $0.bounds + [.integer(Int64(limit))] }
            let pages = try read(sql, each: parameters) { (key: $0.integer(0), row: try parse($0)) }
                .map { $0.prefix { $0.row != nil } }
            open.removeFirst(some.count)
            for (range, page) in zip(some, pages) where page.count == limit {
                open.append((page[limit - 1].key + 1)..<range.upperBound)
            }
            let rows = pages.filter { !$0.isEmpty }.map { $0.compactMap { $0.row } }
            guard try rows.isEmpty || body(rows) else { return }
        }
    }

    /// For each range of keys, the key from which its rows have at least this time. Times must not
    /// fall within a range. O(log n) round trips.
    package func firstKeys(
        of table: String, key: String, time: String, in ranges: [Range<Int64>], atMs timeMs: UnixMs
    ) throws -> [Int64] {
        let sql =
            "SELECT \(key), \(time) FROM \(table)\(byKey) WHERE \(key) >= ? AND \(key) < ? "
            + "ORDER BY \(key) LIMIT 1"
        return try Bisection.firstKeys(in: ranges, atMs: timeMs) { probes in
            try read(sql, each: probes.map(\.keys.bounds)) {
                (key: $0.integer(0), timeMs: $0.integer(1))
            }.map(\.first)
        }
    }
}

extension Range<Int64> {
    /// The parameters of `key >= ? AND key < ?`.
    package var bounds: [SQLValue] { [.integer(lowerBound), .integer(upperBound)] }
}

extension WatermarkTable {
    /// The ids of a shard's entries up to its mark.
    package func entryIDs(of shard: ShardID) -> Range<Int64> {
        let last = EntryID.of(shard: shard, sequence: self[shard].sequence)
        return EntryID.of(shard: shard, sequence: 0)..<(last + 1)
    }
}
