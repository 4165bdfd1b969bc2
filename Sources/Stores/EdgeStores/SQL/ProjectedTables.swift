import EdgeLedger
import EdgeMachine
import EdgeReconciler
import EdgeTypes

/// The tables that domains declare in their `Projection`: their schema, and their rows.
enum ProjectedTables {
    static let declared = Projection.all.flatMap(\.tables)
    /// Downpour's own tables of the same form. They have no view, and no records write to them.
    private static let bookkeeping =
        [StoredTimes.table] + EventGroups.tables + SinkTables.declared
    private static let writers = declared.map {
        SQLTable(StoreTable($0), $0.isAdditive ? .add : .replace)
    }

    static let tables = (declared + bookkeeping).map { StoreTable($0) }
    static let views: [StoreView] = declared.map { table in
        StoreView("v1_\(table.name)", schemas: [table.schema]) { _, _ in select(table) }
    }

    static func select(_ table: Projection.Table) -> String {
        "SELECT \(quotedList(table.columns.map(\.name))) FROM `\(table.name)`"
    }

    // MARK: Rows

    /// Writes what a batch makes of each row, inside the batch's transaction and in key order.
    static func write(_ books: BatchBooks, to engine: any SQLEngine) throws {
        let changes = books.projected
        var places: [String: [Int]] = [:]
        for index in changes.indices { places[changes[index].table, default: []].append(index) }
        for table in writers {
            // The sort is stable, so the changes of a row stay in order.
            let sorted = (places[table.name] ?? [])
                .sorted { changes[$0].key.lexicographicallyPrecedes(changes[$1].key) }
            var rows: [Projection.Change] = []
            for index in sorted {
                var change = changes[index]
                if rows.last?.key == change.key, let earlier = rows.removeLast().cells,
                    table.conflict == .add
                {
                    change.cells = Projection.Cell.sum(earlier, change.cells ?? [])
                }
                rows.append(change)
            }
            for row in rows where row.cells == nil {
                let condition = table.columns.prefix(table.keyColumns).map { "`\($0)` = ?" }
                try engine.run(
                    "DELETE FROM `\(table.name)` WHERE \(condition.joined(separator: " AND "))",
                    row.key.map(SQLValue.init))
            }
            rows.removeAll { $0.cells == nil }
            if rows.isEmpty { continue }
            try engine.write(table, rows: rows.count) { place, sink in
                for cell in rows[place].key { sink.put(cell) }
                for cell in rows[place].cells ?? [] { sink.put(cell) }
            }
        }
    }

    static func read(_ query: RowQuery, from engine: any SQLEngine) throws -> [[Projection.Cell]] {
        let conditions = query.conditions.map { "`\($0.column)` \($0.relation.rawValue) ?" }
        var rows: [[Projection.Cell]] = []
        try engine.read(
            "\(select(query.table)) WHERE \(conditions.joined(separator: " AND ")) "
                + "ORDER BY `\(query.order)`\(query.isDescending ? " DESC" : "") LIMIT ?",
            query.conditions.map { SQLValue($0.value) } + [.integer(Int64(query.limit))]
        ) { rows.append(cells(of: $0, in: query.table)) }
        return rows
    }

    static func cells(of row: any SQLRow, in table: Projection.Table) -> [Projection.Cell] {
        table.columns.enumerated().map { place, column in
            if row.isNull(place) { return .null }
            return column.kind == .integer ? .integer(row.integer(place)) : .text(row.text(place))
        }
    }
}

extension StoreTable {
    /// The declaration of a projection's table. In SQLite, only its key rejects nulls.
    init(_ table: Projection.Table) {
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
            })
    }
}

extension SQLValue {
    fileprivate init(_ cell: Projection.Cell) {
        switch cell {
        case .null: self = .null
        case .integer(let value): self = .integer(value)
        case .text(let text): self = .text(text)
        }
    }
}

extension SQLSink {
    fileprivate func put(_ cell: Projection.Cell) {
        switch cell {
        case .null: putNull()
        case .integer(let value): put(value)
        case .text(let text): put(text)
        }
    }
}
