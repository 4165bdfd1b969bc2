import EdgeLedger

/// One step of the schema. Steps are numbered from 1 without gaps and never change once released.
public struct SchemaMigration: Sendable {
    public var number: Int
    public var name: String
    /// It only adds what a release that does not know it may leave alone: nodes of the release before
    /// go on writing until they are upgraded as well. Kept in the store as a "+" before its name.
    public var isAdditive: Bool
    public var sql: String

    public init(number: Int, name: String, isAdditive: Bool = false, sql: String) {
        self.number = number
        self.name = name
        self.isAdditive = isAdditive
        self.sql = sql
    }
}

/// The migrations of the SQLite store, derived from `StoreSchema`.
public enum SQLiteSchema {
    /// Marks the file as ours (`PRAGMA application_id`): "Dwnp".
    package static let applicationID: Int32 = 0x4477_6e70

    public static let migrations: [SchemaMigration] = StoreSchema.versions(.sqlite).map { version in
        SchemaMigration(
            number: version.number, name: version.name, isAdditive: version.isAdditive,
            sql: statements(version).map { $0 + ";\n" }.joined())
    }

    private static func statements(_ version: StoreSchema.Version) -> [String] {
        var statements = version.newTables.flatMap(create)
        for (table, column) in version.newColumns {
            statements.append(
                "ALTER TABLE `\(table)` ADD COLUMN \(definition(column, schema: version.number))")
        }
        for (table, index) in version.newIndexes(.sqlite) {
            statements.append(
                "CREATE INDEX IF NOT EXISTS `\(index.name)` ON `\(table.name)` "
                    + "(\(quotedList(index.columns)))"
                    + (index.omitsNulls ? " WHERE `\(index.columns[0])` IS NOT NULL" : ""))
        }
        for view in version.views {
            if view.schemas[0] < version.number { statements.append("DROP VIEW `\(view.name)`") }
            statements.append(
                "CREATE VIEW `\(view.name)` AS \(view.query(.sqlite, version.number))")
        }
        return statements + version.earlierTables.flatMap { widenChecks($0, in: version) }
    }

    private static func create(_ table: StoreTable) -> [String] {
        // A single integer key that rejects nulls is the row's id, which needs no constraint.
        let first = table.columns[0]
        let hasRowID =
            table.keyColumns == 1 && first.kind == .integer && first.requiredIn.contains(.sqlite)
        var lines = table.columns.filter { $0.schema == nil }
            .map { definition($0, schema: table.schema) }
        if hasRowID {
            lines[0] = "`\(first.name)` INTEGER PRIMARY KEY"
        } else {
            lines.append("PRIMARY KEY (\(quotedList(table.key)))")
        }
        let indexes = table.indexes(addedIn: nil, .sqlite)
        lines += indexes.filter(\.isUnique).map { "UNIQUE (\(quotedList($0.columns)))" }
        let statement = """
            CREATE TABLE `\(table.name)` (
                \(lines.joined(separator: ",\n    "))
            ) STRICT\(hasRowID ? "" : ", WITHOUT ROWID")
            """
        let others: [String] = indexes.filter { !$0.isUnique }.map {
            "CREATE INDEX `\($0.name)` ON `\(table.name)` (\(quotedList($0.columns)))"
        }
        return [statement] + others
    }

    private static func definition(_ column: StoreTable.Column, schema: Int) -> String {
        var sql = "`\(column.name)` \(typeName(column.kind))"
        if let expression = column.expression {
            sql += " GENERATED ALWAYS AS (\(expression)) VIRTUAL"
        }
        if column.requiredIn.contains(.sqlite) { sql += " NOT NULL" }
        if let value = column.defaultValue { sql += " DEFAULT \(value)" }
        if !column.words.isEmpty { sql += " CHECK (`\(column.name)` IN \(words(column, schema)))" }
        return sql
    }

    private static func typeName(_ kind: StoreTable.Kind) -> String {
        switch kind {
        case .integer, .smallInteger, .flag: "INTEGER"
        // ANY converts neither integers nor digits, so every 64-bit id stays exact.
        case .userNumber: "ANY"
        case .blob: "BLOB"
        case .userText, .wallet, .word, .id, .label, .longLabel, .text, .longText, .ascii,
            .longASCII:
            "TEXT"
        }
    }

    private static func words(_ column: StoreTable.Column, _ schema: Int) -> String {
        let words = column.words.filter { $0.value <= schema }.map { "'\($0.key)'" }
        return "(\(words.joined(separator: ", ")))"
    }

    /// ALTER TABLE cannot widen a CHECK, so the table's definition is edited: no row is rewritten,
    /// and users' indexes and triggers stay.
    private static func widenChecks(
        _ table: StoreTable, in version: StoreSchema.Version
    ) -> [String] {
        var statements: [String] = []
        for column in table.columns
        where column.words.contains(where: { $0.value == version.number }) {
            precondition(
                !version.newColumns.isEmpty,
                "only an ALTER TABLE makes other connections reload the schema")
            let old = words(column, version.number - 1).replacing("'", with: "''")
            let new = words(column, version.number).replacing("'", with: "''")
            statements += [
                "PRAGMA writable_schema = ON",
                """
                UPDATE sqlite_master SET sql = replace(sql, '\(old)', '\(new)')
                WHERE type = 'table' AND name = '\(table.name)'
                """,
                "PRAGMA writable_schema = RESET",
            ]
        }
        return statements
    }
}
