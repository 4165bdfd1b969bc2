import EdgeLedger
import EdgeReconciler

extension DeferredSchema {
    /// The statements that take the versions from `ownBooks` on out of a store in which they are still
    /// deferred; empty if nothing is left of them. It changes nothing. O(rows).
    ///
    /// An earlier release dumps every column that it finds, and cannot restore those that it does
    /// not know. The indexes stay, since they do no harm and take long to build.
    ///
    /// - Throws: `StoreError`; `.notForThis` if the upgrade is finished.
    package static func undoing(_ connection: any DumpConnection, _ engine: StoreEngine) throws
        -> [String]
    {
        let shown = Int(try connection.primaryTexts("SELECT max(number) FROM schema_migrations")[0])
        guard let shown, shown < newest else { throw finished(newest) }
        // The latest goes first, so that a later migration completes what an interrupted undo left.
        let statements = try marks.reversed().filter { $0.version > max(shown, current) }.flatMap {
            try undoing($0, connection, engine)
        }
        guard let server = connection as? MySQLConnection else { return statements }
        return try statements.map(MySQLDialect(server).fill)
    }

    private static func finished(_ version: Int) -> StoreError {
        .notForThis(
            "the upgrade to schema \(version) is finished; only a backup from before it leads back")
    }

    private static func undoing(
        _ mark: (version: Int, row: Int, name: String), _ connection: any DumpConnection,
        _ engine: StoreEngine
    ) throws -> [String] {
        let dialect: Dialects = engine == .mysql ? .mysql : .sqlite
        let version = StoreSchema.versions(dialect)[mark.version - 1]
        let columns = try version.newColumns.filter { table, column in
            try columnNames(of: table, connection, engine).contains(column.name)
        }
        let tables = try version.newTables.filter {
            try !columnNames(of: $0.name, connection, engine).isEmpty
        }
        guard !columns.isEmpty || !tables.isEmpty else { return [] }
        for (table, column) in columns + tables.map({ ($0.name, $0.columns[0]) })
        where try hasValue(column.name, of: table, connection) {
            throw finished(mark.version)
        }

        var statements = [
            "UPDATE schema_migrations SET name = '\(recordedNames(engine)[mark.row - 1])' "
                + "WHERE name = '\(mark.name)'"
        ]
        for view in version.views {
            precondition(view.schemas[0] < mark.version, "a new view would have to be dropped")
            let definition = "VIEW `\(view.name)` AS \(view.query(dialect, mark.version - 1))"
            statements +=
                engine == .mysql
                ? ["CREATE OR REPLACE \(MySQLDialect.invoker)\(definition)"]
                : ["DROP VIEW `\(view.name)`", "CREATE \(definition)"]
        }
        return statements + tables.map { "DROP TABLE `\($0.name)`" }
            + columns.map { "ALTER TABLE `\($0.table)` DROP COLUMN `\($0.column.name)`" }
    }

    private static func columnNames(
        of table: String, _ connection: any DumpConnection, _ engine: StoreEngine
    ) throws -> [String] {
        try connection.primaryTexts(
            engine == .sqlite
                ? "SELECT name FROM pragma_table_xinfo('\(table)')"
                : "SELECT column_name FROM information_schema.columns "
                    + "WHERE table_schema = database() AND table_name = '\(table)'")
    }
}
