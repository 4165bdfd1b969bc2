import EdgeMachine

/// The tables of the domains' projections, in memory.
struct ProjectedRows {
    private var tables: [String: [[Projection.Cell]: [Projection.Cell]]] = [:]

    mutating func apply(_ changes: [Projection.Change]) {
        for change in changes { tables[change.table, default: [:]][change.key] = change.cells }
    }

    /// O(rows of the table). The query's order must be unique among the rows that it selects.
    func rows(_ query: RowQuery) -> [[Projection.Cell]] {
        func place(_ name: String) -> Int {
            query.table.columns.firstIndex { $0.name == name } ?? 0
        }
        let order = place(query.order)
        let rows = (tables[query.table.name] ?? [:]).map { $0.key + $0.value }.filter { row in
            query.conditions.allSatisfy { column, relation, value in
                switch relation {
                case .equal: row[place(column)] == value
                case .below: row[place(column)] < value
                case .atLeast: row[place(column)] >= value
                }
            }
        }
        return Array(
            rows.sorted { ($0[order] < $1[order]) != query.isDescending }.prefix(query.limit))
    }
}
