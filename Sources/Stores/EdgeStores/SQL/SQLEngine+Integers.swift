extension SQLEngine {
    /// The first column of each row.
    package func integers(_ query: String, _ values: [SQLValue]) throws -> [Int64] {
        var found: [Int64] = []
        try read(query, values) { found.append($0.integer(0)) }
        return found
    }
}
