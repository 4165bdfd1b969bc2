import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeReconciler
import EdgeTypes

/// The tables that domains declare in their `Projection`: their schema, and their rows.
package enum ProjectedTables {
    package static let declared = Projection.all.flatMap(\.tables)
    /// Downpour's own tables of the same form. They have no view, and no records write to them.
    private static let bookkeeping =
        [StoredTimes.table, FeatureTables.erasures, FeatureTables.operatorActions]
        + [FeatureTables.userNames] + QueueTables.declared
    private static let writers = declared.map {
        SQLTable(StoreTable($0), $0.isAdditive ? .add : .replace)
    }

    static let tables =
        (declared + bookkeeping).map { StoreTable($0) } + QueueTables.partitionTables
    static let views: [StoreView] = declared.map { table in
        StoreView("v1_\(table.name)", schemas: [table.schema]) { _, _ in select(table) }
    }

    package static func select(_ table: Projection.Table) -> String {
        "SELECT \(quotedList(table.columns.map(\.name))) FROM `\(table.name)`"
    }

    // MARK: Rows

    /// Writes what a batch makes of each row, inside the batch's transaction and in key order.
    static func write(_ books: BatchBooks, to engine: any SQLEngine) throws {
        for (table, changes) in zip(writers, books.projected) {
            if !changes.deleted.isEmpty { try delete(changes.deleted, books.rows, table, engine) }
            if !changes.written.isEmpty { try write(changes.written, books.rows, table, engine) }
        }
    }

    /// Writes complete rows that no record has made.
    package static func write(
        _ rows: [[Projection.Cell]], into name: String, _ engine: any SQLEngine
    ) throws {
        guard let table = writers.first(where: { $0.name == name }) else {
            preconditionFailure("there is no table \(name)")
        }
        try engine.write(table, rows: rows.count) { index, sink in
            for cell in rows[index] {
                if let number = cell.number {
                    sink.put(number)
                } else {
                    sink.put(orNull: cell.text)
                }
            }
        }
    }

    private static func delete(
        _ starts: [UInt32], _ rows: FlatRows, _ table: SQLTable, _ engine: any SQLEngine
    ) throws {
        let keys = starts.map { start in
            (0..<table.keyColumns).map { SQLValue(rows.value(at: Int(start) + $0)) }
        }
        let condition = table.columns.prefix(table.keyColumns).map { "`\($0)` = ?" }
        let delete = "DELETE FROM `\(table.name)` WHERE \(condition.joined(separator: " AND "))"
        // A row that began in this batch is missing, and deleting it would lock a gap: see `BatchReader`.
        let values = table.columns.indices.map { $0 < table.keyColumns ? "?" : "0" }
        let placeholder =
            "\(table.insertHead)(\(values.joined(separator: ",")))\(table.keepingTail)"
        for key in keys {
            if engine.locksRows { try engine.queue(placeholder, key) }
            try engine.queue(delete, key)
        }
    }

    private static func write(
        _ starts: [UInt32], _ rows: FlatRows, _ table: SQLTable, _ engine: any SQLEngine
    ) throws {
        let (bytes, columns) = (rows.bytes, table.columns.count)
        let stride = MemoryLayout<FlatRows.Cell>.stride
        try rows.cells.withUnsafeBufferPointer { cells in
            func values(_ row: Int) -> UnsafeBufferPointer<FlatRows.Cell> {
                UnsafeBufferPointer(rebasing: cells[Int(starts[row])...].prefix(columns))
            }
            try engine.write(table, rows: starts.count) { row, sink in
                // In key order, rows are scattered over megabytes.
                if row + 8 < starts.count {
                    UnsafeRawBufferPointer(cells).prefetch(
                        from: Int(starts[row + 8]) * stride, bytes: columns * stride)
                    for case .text(let start, let count) in values(row + 4) {
                        bytes.prefetch(from: Int(start), bytes: min(Int(count), 64))
                    }
                }
                sink.put(values(row), in: bytes)
            }
        }
    }

    package static func read(_ query: RowQuery, from engine: any SQLEngine) throws -> [[Projection
        .Cell]]
    {
        let conditions = query.conditions.map { "t.`\($0.column)` \($0.relation.rawValue) ?" }
        let (own, further) = (query.table.columns, query.joinedColumns)
        let names = own.map { "t.`\($0.name)`" } + further.map { "j.`\($0.name)`" }
        var source = "`\(query.table.name)` t"
        if let joined = query.joined {
            let key = own.prefix(query.table.keyColumns).map { "j.`\($0.name)` = t.`\($0.name)`" }
            source += " LEFT JOIN `\(joined.name)` j ON \(key.joined(separator: " AND "))"
        }
        let columns = own + further
        var rows: [[Projection.Cell]] = []
        try engine.read(
            "SELECT \(names.joined(separator: ", ")) FROM \(source) "
                + "WHERE \(conditions.joined(separator: " AND ")) "
                + "ORDER BY t.`\(query.order)`\(query.isDescending ? " DESC" : "") LIMIT ?",
            query.conditions.map { SQLValue($0.value) } + [.integer(Int64(query.limit))]
        ) { rows.append(cells(of: $0, columns: columns)) }
        return rows
    }

    package static func cells(of row: any SQLRow, in table: Projection.Table) -> [Projection.Cell] {
        cells(of: row, columns: table.columns)
    }

    private static func cells(
        of row: any SQLRow, columns: [(name: String, kind: Projection.Table.Kind)]
    ) -> [Projection.Cell] {
        columns.enumerated().map { place, column in
            if row.isNull(place) { return .null }
            return column.kind == .integer ? .integer(row.integer(place)) : .text(row.text(place))
        }
    }
}

extension StoreTable {
    /// The declaration of a projection's table. In SQLite, only its key rejects nulls.
    package init(_ table: Projection.Table) {
        let columns = table.columns.enumerated().map { place, column -> Column in
            let kind: Kind =
                switch column.kind {
                case .id: .id
                case .user: .userText
                case .wallet: .wallet
                case .text: .text
                case .integer: .integer
                }
            let isOptional = place >= table.keyColumns && (kind == .text || kind == .integer)
            return Column(column.name, kind, requiredIn: isOptional ? [] : .mysql)
        }
        self.init(
            table.name, schema: table.schema, keyColumns: table.keyColumns, columns,
            indexes: table.indexes.map {
                Index("\(table.name)_by_\($0.joined(separator: "_"))", $0)
            } + HistoryIndexes.of(table.name))
    }
}

extension SQLValue {
    package init(_ cell: Projection.Cell) {
        switch cell {
        case .null: self = .null
        case .integer(let value): self = .integer(value)
        case .text(let text): self = .text(text)
        }
    }
}
