import EdgeLedger
import MySQLClient

/// A table as it was made: its columns, and what belongs to all of it.
package struct MySQLTable: Sendable {
    package let name: String
    let columns: [(name: String, definition: String)]
    let keys: [String]
    /// The definitions and the partitions on a distributed engine, if they differ.
    private var distributed: (lines: [String], partitions: String?)?

    package init(_ name: String, _ columns: [(String, String)], keys: [String]) {
        self.name = name
        self.columns = columns.map { ($0.0, $0.1) }
        self.keys = keys
    }

    /// Safe to run again. It has the placeholders of `MySQLDialect`.
    func sql(_ flavor: MySQLFlavor) -> String {
        let own = flavor.isDistributed ? distributed : nil
        let lines = own?.lines ?? (columns.map { "`\($0.name)` \($0.definition)" } + keys)
        return """
            CREATE TABLE IF NOT EXISTS `\(name)` (
                \(lines.joined(separator: ",\n    "))
            ) ENGINE=InnoDB ROW_FORMAT=DYNAMIC DEFAULT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin
            """ + (own?.partitions.map { "\n" + $0 } ?? "")
    }
}

extension MySQLTable {
    /// The table as its first schema version creates it.
    ///
    /// A distributed engine takes seconds to add an index even to an empty table, so it gets the
    /// columns and indexes of all versions at once. Their migrations then find nothing to do.
    init(_ table: StoreTable) {
        let primary = "PRIMARY KEY (\(quotedList(table.key)))"
        func key(_ index: StoreTable.Index, isUnique: Bool) -> String {
            "\(isUnique ? "UNIQUE KEY" : "KEY") `\(index.name)` (\(table.keyParts(index.columns)))"
        }
        self.init(
            table.name,
            table.columns.filter { $0.schema == nil }.map { ($0.name, $0.mysqlDefinition) },
            keys: [primary]
                + table.indexes(addedIn: nil, .mysql).map { key($0, isUnique: $0.isUnique) })
        let partitions = Self.partitions(of: table)
        // TiDB has no unique index across partitions. The only one, of events' ids, follows from
        // the primary key.
        let indexes: [String] = table.indexes.filter { $0.dialects.contains(.mysql) }.map {
            key($0, isUnique: $0.isUnique && partitions == nil)
        }
        let all: [String] = table.columns.map { "`\($0.name)` \($0.mysqlDefinition)" }
        distributed = (all + [primary] + indexes, partitions)
    }
}

extension StoreTable {
    /// Only the beginning of a TEXT can be indexed. A wallet's name has 137 characters.
    fileprivate func keyParts(_ names: [String]) -> String {
        names.map { name in
            let isText = columns.contains { $0.name == name && $0.kind == .text }
            return "`\(name)`" + (isText ? "(137)" : "")
        }.joined(separator: ", ")
    }
}

extension MySQLMigration {
    init(_ version: StoreSchema.Version) {
        let views: [String] = version.views.map {
            let query = $0.query(.mysql, version.number)
            let merged = query.contains(" AS owed_fen") ? MySQLDialect.merged : ""
            return "CREATE OR REPLACE \(merged)\(MySQLDialect.invoker)VIEW `\($0.name)` AS " + query
        }
        self.init(
            number: version.number, name: version.name, isAdditive: version.isAdditive,
            tables: version.newTables.map { MySQLTable($0) }, statements: views,
            columns: version.newColumns.map {
                Column(table: $0.table, name: $0.column.name, definition: $0.column.mysqlDefinition)
            },
            indexes: version.newIndexes(.mysql).map { table, index in
                (table.name, index.name, table.keyParts(index.columns))
            })
    }
}

extension StoreTable.Column {
    fileprivate var mysqlDefinition: String {
        if let expression { return "\(mysqlType) GENERATED ALWAYS AS (\(expression)) VIRTUAL" }
        let sql = mysqlType + (requiredIn.contains(.mysql) ? " NOT NULL" : " NULL")
        return defaultValue.map { "\(sql) DEFAULT \($0)" } ?? sql
    }

    private var mysqlType: String {
        let ascii = "CHARACTER SET \(MySQLDialect.ascii) COLLATE \(MySQLDialect.ascii)_bin"
        return switch kind {
        case .integer: "BIGINT"
        case .smallInteger: "INT"
        case .flag: "TINYINT"
        case .userNumber: "BIGINT UNSIGNED"
        case .userText: MySQLDialect.name(characters: 128)
        case .wallet: MySQLDialect.name(characters: 137)
        case .word: "VARCHAR(16) \(ascii)"
        case .id: "VARCHAR(64) \(ascii)"
        case .label: "VARCHAR(64)"
        case .longLabel: "VARCHAR(191)"
        case .text: "TEXT"
        case .longText: "LONGTEXT"
        case .ascii: "TEXT \(ascii)"
        case .longASCII: "MEDIUMTEXT CHARACTER SET \(MySQLDialect.ascii)"
        case .blob: "MEDIUMBLOB"
        }
    }
}
