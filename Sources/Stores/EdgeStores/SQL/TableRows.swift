import EdgeLedger
import EdgeReconciler

/// Complete rows of one table, on their way to an export file.
package struct TableRows: Equatable {
    package struct Row: Equatable {
        fileprivate let columns: [String]
        /// In the order of the stored columns. Numbers are decimal, and null is nil.
        package let cells: [String?]

        package func text(_ column: String) -> String {
            guard let place = columns.firstIndex(of: column) else {
                preconditionFailure("no column \(column)")
            }
            return cells[place] ?? ""
        }

        /// 0 for null.
        package func integer(_ column: String) -> Int64 { Int64(text(column)) ?? 0 }
    }

    package let table: StoreTable
    package var rows: [Row]

    /// Reads the rows that meet a condition, in key order.
    package init(
        _ name: String, where condition: String, _ values: [SQLValue], limit: Int? = nil,
        _ engine: any SQLEngine
    ) throws {
        guard let table = StoreSchema.tables.first(where: { $0.name == name }) else {
            preconditionFailure("no table \(name)")
        }
        let columns = table.storedColumns
        let rest = "ORDER BY \(quotedList(table.key))" + (limit.map { " LIMIT \($0)" } ?? "")
        var rows: [Row] = []
        try engine.read("\(table.select) WHERE \(condition) \(rest)", values) { row in
            rows.append(Row(columns: columns, cells: columns.indices.map { row.textOrNil($0) }))
        }
        self.table = table
        self.rows = rows
    }

    package init(_ name: String, _ choice: SQLChoice, _ engine: any SQLEngine) throws {
        try self.init(name, where: choice.sql, choice.values, engine)
    }

    package static func == (left: Self, right: Self) -> Bool {
        left.table.name == right.table.name && left.rows == right.rows
    }

    package func filter(_ isIncluded: (Row) -> Bool) -> TableRows {
        var chosen = self
        chosen.rows = rows.filter(isIncluded)
        return chosen
    }

    /// Deletes exactly these rows, inside the caller's transaction.
    package func delete(_ engine: any SQLEngine) throws {
        let last = table.keyColumns - 1
        let prefix = table.key.dropLast().map { "`\($0)` = ? AND " }.joined()
        var conditions: [String] = []
        var values: [SQLValue] = []
        var deleted = 0
        let runs = runs(sharing: last)
        for (place, run) in runs.enumerated() {
            let choice = SQLChoice(table.key[last], run.map { value($0, last) })
            conditions.append("(\(prefix)\(choice.sql))")
            values += (0..<last).map { value(run[0], $0) } + choice.values
            // A batch takes few statements, because the database may be far away.
            guard conditions.count == 128 || values.count >= 2_048 || place == runs.count - 1
            else { continue }
            deleted += try engine.run(
                "DELETE FROM `\(table.name)` WHERE \(conditions.joined(separator: " OR "))", values)
            (conditions, values) = ([], [])
        }
        guard deleted == rows.count else {
            throw StoreError.locked("another program changed \(table.name) during its export")
        }
    }

    /// Groups of up to 1,024 neighbouring rows whose first columns have the same bytes.
    package func runs(sharing columns: Int) -> [[Row]] {
        var runs: [[Row]] = []
        for row in rows {
            if let first = runs.last?.first, runs[runs.count - 1].count < 1_024,
                (0..<columns).allSatisfy({ isSameText(first.cells[$0], row.cells[$0]) })
            {
                runs[runs.count - 1].append(row)
            } else {
                runs.append([row])
            }
        }
        return runs
    }

    private func value(_ row: Row, _ place: Int) -> SQLValue {
        let column = table.columns[place]
        return column.kind == .integer
            ? .integer(row.integer(column.name)) : .text(row.text(column.name))
    }
}

/// Compares texts by their bytes; `==` would take different spellings of a letter as equal.
package func isSameText(_ a: String?, _ b: String?) -> Bool {
    guard let a, let b else { return a == nil && b == nil }
    return a.utf8.elementsEqual(b.utf8)
}
