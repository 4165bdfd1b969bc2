import EdgeLedger

/// All tables and views of the store, and what each version of its schema adds.
package enum StoreSchema {
    /// What one version changes in one dialect. Tables come first, because views refer to them.
    struct Version {
        let number: Int
        let name: String
        /// As in `SchemaMigration`.
        let isAdditive: Bool
        /// The tables that exist before this version.
        let earlierTables: [StoreTable]
        let newTables: [StoreTable]
        /// The views that it creates or replaces.
        let views: [StoreView]

        func newIndexes(_ dialect: Dialects) -> [(table: StoreTable, index: StoreTable.Index)] {
            earlierTables.flatMap { table in
                table.indexes(addedIn: number, dialect).map { (table, $0) }
            }
        }

        var newColumns: [(table: String, column: StoreTable.Column)] {
            earlierTables.flatMap { table in
                table.columns.filter { $0.schema == number }.map { (table: table.name, column: $0) }
            }
        }
    }

    package static let tables =
        StoreTable.ledger + ProjectedTables.tables + LogTables.all + FeatureTables.ledgerRetention
        + [OwedMoney.rains, OwedMoney.refunds]
        + ClaimUserIndex.tables + [FeatureTables.poolTitles, FeatureTables.exportFiles]
        + [FeatureTables.eventUsers.table, FeatureTables.rainFunders.table] + Closing.tables
    static let views = StoreView.ledger + ProjectedTables.views + CashierViews.all

    /// The columns that the versions after `schema` add to a table.
    package static func columns(of table: String, after schema: Int) -> [String] {
        let declared = tables.first { $0.name == table }?.columns ?? []
        return declared.filter { $0.schema ?? 0 > schema }.map(\.name)
    }

    /// All versions, from 1 on.
    static func versions(_ dialect: Dialects) -> [Version] {
        let tables = tables.filter { $0.dialects.contains(dialect) }
        let numbers =
            tables.flatMap { table in table.columns.map { $0.schema ?? table.schema } }
            + views.flatMap(\.schemas) + tables.flatMap(\.indexes).compactMap(\.schema)
        let names = names(dialect)
        return (1...(numbers.max() ?? 1)).map { number in
            let new = tables.filter { $0.schema == number }
            let listed = String(new.map(\.name).joined(separator: ", ").prefix(60))
            return Version(
                number: number, name: names[number] ?? listed, isAdditive: number > 2,
                earlierTables: tables.filter { $0.schema < number }, newTables: new,
                views: views.filter { $0.schemas.contains(number) })
        }
    }

    /// The names that `schema_migrations` records. Other versions are named after their tables.
    private static func names(_ dialect: Dialects) -> [Int: String] {
        [
            1: "tables", 2: "views", 3: dialect == .sqlite ? "archive" : "request hashes",
            4: "order requests", 5: "closed totals", 6: "returned totals", 7: "text users",
            8: "settlements", 9: "log entries", 16: "live shop", 17: "closings",
            18: "partitions and packs", 19: "own books", 20: "events from memory",
            21: "request ids", 22: "true amounts",
        ]
    }
}

/// Names in backticks, separated by commas.
package func quotedList(_ names: some Sequence<String>) -> String {
    names.map { "`\($0)`" }.joined(separator: ", ")
}

extension StoreTable {
    /// - Parameter schema: nil for those that the table is created with.
    func indexes(addedIn schema: Int?, _ dialect: Dialects) -> [Index] {
        indexes.filter { $0.schema == schema && $0.dialects.contains(dialect) }
    }

    /// A query for the stored columns of all rows.
    package var select: String { "SELECT \(quotedList(storedColumns)) FROM \(name)" }

    /// What follows `INSERT` in a statement that writes the stored columns.
    package var into: String { "INTO \(name) (\(quotedList(storedColumns)))" }
}
