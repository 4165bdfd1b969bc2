import EdgeMachine
import EdgeReconciler
import EdgeTypes

/// The tables that domains declare in their `Projection`: their schema, and their rows.
enum ProjectedTables {
    static let declared = Projection.all.flatMap(\.tables)
    /// Downpour's own tables of the same form. They have no view, and no records write to them.
    private static let bookkeeping =
        [MessageRetention.horizons] + EventGroups.tables + SinkTables.declared
    private static let tables = declared.map { table in
        let names = table.columns.map(\.name)
        return SQLTable(
            table.name, key: Array(names[..<table.keyColumns]), Array(names[table.keyColumns...]),
            table.isAdditive ? .add : .replace)
    }

    /// The schema versions that create tables. They continue the numbers of the other migrations.
    private static var versions: [(number: Int, name: String, tables: [Projection.Table])] {
        Set((declared + bookkeeping).map(\.schema)).sorted().map { number in
            let tables = (declared + bookkeeping).filter { $0.schema == number }
            return (number, String(tables.map(\.name).joined(separator: ", ").prefix(60)), tables)
        }
    }

    static var sqliteMigrations: [SchemaMigration] {
        versions.map {
            SchemaMigration(
                number: $0.number, name: $0.name, isAdditive: true,
                sql: $0.tables.map(sqlite).joined())
        }
    }

    static var mysqlMigrations: [MySQLMigration] {
        versions.map {
            MySQLMigration(
                number: $0.number, name: $0.name, isAdditive: true,
                statements: $0.tables.flatMap(mysql))
        }
    }

    private static func sqlite(_ table: Projection.Table) -> String {
        let columns = table.columns.map {
            "`\($0.name)` \($0.kind == .integer ? "INTEGER" : "TEXT")"
        }
        let indexes = table.indexes.map {
            "CREATE INDEX \(name(of: $0, in: table)) ON `\(table.name)` (\(list($0)));\n"
        }
        return """
            CREATE TABLE `\(table.name)` (
                \(columns.joined(separator: ", ")), PRIMARY KEY (\(key(of: table)))
            ) STRICT, WITHOUT ROWID;

            """ + indexes.joined() + (view(of: table).map { "CREATE VIEW \($0);\n" } ?? "")
    }

    private static func mysql(_ table: Projection.Table) -> [String] {
        func type(_ kind: Projection.Table.Kind) -> String {
            switch kind {
            case .id: "VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL"
            case .user:
                "VARCHAR(128) CHARACTER SET utf8mb4 COLLATE \(MySQLMigration.exactCollation) NOT NULL"
            case .wallet:
                "VARCHAR(137) CHARACTER SET utf8mb4 COLLATE \(MySQLMigration.exactCollation) NOT NULL"
            case .text: "TEXT NULL"
            case .integer: "BIGINT NULL"
            }
        }
        let columns = table.columns.enumerated().map { place, column in
            let isKey = place < table.keyColumns && column.kind == .integer
            return (column.name, isKey ? "BIGINT NOT NULL" : type(column.kind))
        }
        let made = MySQLTable(
            table.name, columns,
            keys: ["PRIMARY KEY (\(key(of: table)))"]
                + table.indexes.map { "KEY \(name(of: $0, in: table)) (\(list($0)))" })
        return [made.sql]
            + (view(of: table).map { ["CREATE OR REPLACE SQL SECURITY INVOKER VIEW \($0)"] } ?? [])
    }

    private static func view(of table: Projection.Table) -> String? {
        guard !bookkeeping.contains(where: { $0.name == table.name }) else { return nil }
        return "`v1_\(table.name)` AS \(select(table))"
    }

    static func select(_ table: Projection.Table) -> String {
        "SELECT \(list(table.columns.map(\.name))) FROM `\(table.name)`"
    }

    private static func key(of table: Projection.Table) -> String {
        list(table.columns.prefix(table.keyColumns).map(\.name))
    }

    private static func name(of index: [String], in table: Projection.Table) -> String {
        "`\(table.name)_by_\(index.joined(separator: "_"))`"
    }

    private static func list(_ columns: [String]) -> String {
        columns.map { "`\($0)`" }.joined(separator: ", ")
    }

    // MARK: Rows

    /// Writes what a batch makes of each row, inside the batch's transaction and in key order.
    static func write(_ books: BatchBooks, to engine: any SQLEngine) throws {
        let changes = books.projected
        var places: [String: [Int]] = [:]
        for index in changes.indices { places[changes[index].table, default: []].append(index) }
        for table in tables {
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
