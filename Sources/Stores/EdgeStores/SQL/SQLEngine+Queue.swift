import EdgeTypes

/// An embedded engine has no round trips to save, so it runs queued statements at once.
extension SQLEngine {
    package func queue(_ sql: String, _ values: [SQLValue]) throws { try run(sql, values) }

    package func queueRead(
        _ sql: String, _ values: [SQLValue], _ row: @escaping (any SQLRow) throws -> Void
    ) throws {
        try read(sql, values, row)
    }

    package func flush() throws {}

    /// False if a writer locks the whole database instead.
    package var locksRows: Bool { !forUpdate.isEmpty }

    /// Queues `head IN (list) tail`, as several queries if the list is long, and as none if it is empty.
    ///
    /// - Parameter values: the parameters of `head`.
    package func queueRead(
        _ head: String, _ values: [SQLValue] = [], in list: [SQLValue], _ tail: String = "",
        row: @escaping (any SQLRow) throws -> Void
    ) throws {
        for start in stride(from: 0, to: list.count, by: 256) {
            var some = Array(list[start...].prefix(256))
            // The number of parameters is a power of two, so that few statements are prepared.
            while some.count.nonzeroBitCount != 1 { some.append(some[some.count - 1]) }
            let marks = Array(repeating: "?", count: some.count).joined(separator: ",")
            try queueRead("\(head) IN (\(marks))\(tail)", values + some, row)
        }
    }
}

extension SQLValue {
    package static func key(_ pool: PoolKey) -> SQLValue {
        .integer(Int64(bitPattern: pool.rawValue))
    }
}
