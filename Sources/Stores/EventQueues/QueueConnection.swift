import EdgeStores

/// A connection to the store on which all queries of one step share a round trip.
///
/// Used from one thread at a time. Its methods block.
final class QueueConnection {
    /// The result of a query. It is complete when the `fetch` around the query has returned.
    final class Rows<Row> {
        fileprivate(set) var all: [Row] = []
    }

    let engine: any SQLEngine
    private var isChanging = false

    init(_ engine: any SQLEngine) {
        self.engine = engine
        (engine as? MySQLEngine)?.pipelines = true
    }

    deinit { engine.close() }

    /// Sends the queries of `body`. Outside `change`, they see one moment and lock nothing.
    func fetch<T>(_ body: () throws -> T) throws -> T {
        guard isChanging else { return try engine.transaction(.snapshot, body) }
        let result = try body()
        try engine.flush()
        return result
    }

    /// Runs a transaction. Its first query must take the locks, so that later ones see current rows.
    func change<T>(_ body: () throws -> T) throws -> T {
        isChanging = true
        defer { isChanging = false }
        return try engine.transaction(.write, body)
    }

    func rows<Row>(
        _ sql: String, _ values: [SQLValue] = [], _ decode: @escaping (any SQLRow) throws -> Row
    ) throws -> Rows<Row> {
        let rows = Rows<Row>()
        try engine.queueRead(sql, values) { rows.all.append(try decode($0)) }
        return rows
    }

    /// The rows of `head IN (keys) tail`.
    func rows<Row>(
        _ head: String, _ values: [SQLValue] = [], in keys: [Int64], _ tail: String = "",
        _ decode: @escaping (any SQLRow) throws -> Row
    ) throws -> Rows<Row> {
        let rows = Rows<Row>()
        try engine.queueRead(head, values, in: Set(keys).sorted().map { .integer($0) }, tail) {
            rows.all.append(try decode($0))
        }
        return rows
    }

    /// Splits ranges into those of one statement each, in the order of their shards.
    ///
    /// SQLite has no round trips to save, and would sort all rows of several ranges.
    func statements(for ranges: some Sequence<OutboxRange>) -> [[OutboxRange]] {
        Array(ranges).chunks(of: engine.locksRows ? 128 : 1).map {
            $0.sorted { $0.shard < $1.shard }
        }
    }

    /// Runs a query for each range, many in one statement.
    ///
    /// - Parameter query: gives at most one integer. Its parameters are the range's bounds and `values`.
    func probe(_ query: String, _ values: [SQLValue] = [], for ranges: [OutboxRange]) throws
        -> Rows<Int64>
    {
        let rows = Rows<Int64>()
        for some in statements(for: ranges) {
            let columns = some.map { _ in "(\(query)) AS v" }.joined(separator: ", ")
            try engine.queueRead("SELECT " + columns, some.flatMap { $0.bounds + values }) { row in
                rows.all += some.indices.compactMap { row.integerOrNil($0) }
            }
        }
        return rows
    }
}

extension Array {
    func chunks(of size: Int) -> [[Element]] {
        stride(from: 0, to: count, by: size).map { Array(self[$0...].prefix(size)) }
    }
}
