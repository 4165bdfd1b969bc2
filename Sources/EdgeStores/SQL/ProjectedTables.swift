import EdgeMachine
import EdgeReconciler
import EdgeTypes

/// The tables that domains declare in their `Projection`: their schema, and writing their rows.
enum ProjectedTables {
    private static let declared = Projection.all.flatMap(\.tables)
    private static let tables = declared.map {
        SQLTable($0.name, key: [$0.columns[0].name], $0.columns.dropFirst().map(\.name), .replace)
    }

    /// The schema versions that create tables. They continue the numbers of the other migrations.
    private static var versions: [(number: Int, name: String, tables: [Projection.Table])] {
        Set(declared.map(\.schema)).sorted().map { number in
            let tables = declared.filter { $0.schema == number }
            return (number, tables.map(\.name).joined(separator: ", "), tables)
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
        return """
            CREATE TABLE `\(table.name)` (
                \(columns.joined(separator: ", ")), PRIMARY KEY (`\(table.columns[0].name)`)
            ) STRICT, WITHOUT ROWID;
            CREATE VIEW \(view(of: table));

            """
    }

    private static func mysql(_ table: Projection.Table) -> [String] {
        func type(_ kind: Projection.Table.Kind) -> String {
            switch kind {
            case .id: "VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL"
            case .text: "TEXT NULL"
            case .integer: "BIGINT NULL"
            }
        }
        let made = MySQLTable(
            table.name, table.columns.map { ($0.name, type($0.kind)) },
            keys: ["PRIMARY KEY (`\(table.columns[0].name)`)"])
        return [made.sql, "CREATE OR REPLACE SQL SECURITY INVOKER VIEW \(view(of: table))"]
    }

    private static func view(of table: Projection.Table) -> String {
        let columns = table.columns.map { "`\($0.name)`" }.joined(separator: ", ")
        return "`v1_\(table.name)` AS SELECT \(columns) FROM `\(table.name)`"
    }

    /// Writes the last change of each row, inside the batch's transaction and in key order.
    static func write(_ books: BatchBooks, to engine: any SQLEngine) throws {
        for table in tables where !books.projected.isEmpty {
            var last: [String: [Projection.Cell]?] = [:]
            for change in books.projected where change.table == table.name {
                last.updateValue(change.cells, forKey: change.key.description)
            }
            var rows: [(key: String, cells: [Projection.Cell])] = []
            for (key, cells) in last.sorted(by: { $0.key < $1.key }) {
                if let cells {
                    rows.append((key, cells))
                } else {
                    try engine.run(
                        "DELETE FROM `\(table.name)` WHERE `\(table.columns[0])` = ?", [.text(key)])
                }
            }
            try engine.write(table, rows: rows.count) { index, sink in
                sink.put(rows[index].key)
                for cell in rows[index].cells {
                    switch cell {
                    case .null: sink.putNull()
                    case .integer(let value): sink.put(value)
                    case .text(let text): sink.put(text)
                    }
                }
            }
        }
    }
}
