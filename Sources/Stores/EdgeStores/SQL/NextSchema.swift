import EdgeLedger
import EdgeReconciler

/// Keeps the number of this release's schema from a store until all its nodes are upgraded.
///
/// The previous release serves with a later schema, but backs up only a store that shows its own
/// number. So such a store gets the new tables at once, and the migration is recorded only in the name
/// of an earlier one. It must add no column, which that release would back up and could not restore.
/// The new tables stay empty until the cluster speaks this release's protocol. Only `owed_rains` does
/// not, but a restored store does as well without its rows as one of the previous release.
public enum NextSchema {
    package static let previous = 21
    static let mark = (version: previous + 1, row: 5, name: "+\(previous + 1) is deferred")

    /// True if a migration is deferred in a store that showed `found` when it was opened.
    static func defers(_ number: Int, found: Int) -> Bool {
        found == previous && number == mark.version
    }

    /// The statement that records the deferred migration.
    static let recording =
        "UPDATE schema_migrations SET name = '\(mark.name)' WHERE number = \(mark.row)"

    private static func isDeferred(_ connection: any DumpConnection, outsideTransaction: Bool)
        throws -> Bool
    {
        let sql = "SELECT 1 FROM schema_migrations WHERE name = '\(mark.name)'"
        return try !(outsideTransaction ? connection.primaryTexts(sql) : connection.texts(sql))
            .isEmpty
    }

    /// Throws if a backup with the previous schema would leave rows out. That is so for a moment,
    /// between the last node's upgrade and `publish`.
    package static func requireUnused(_ connection: any DumpConnection) throws {
        let upgrading = StoreError.behind("the nodes are completing an upgrade")
        guard try connection.texts("SELECT max(number) FROM schema_migrations") == ["\(previous)"]
        else { throw upgrading }
        guard try isDeferred(connection, outsideTransaction: false) else { return }
        for table in StoreSchema.tables where table.schema > previous && table.dialects == .all {
            if table.name == OwedMoney.rains.name { continue }
            guard try connection.texts("SELECT 1 FROM `\(table.name)` LIMIT 1").isEmpty else {
                throw upgrading
            }
        }
    }

    /// Gives the deferred migration its number. Blocks, and is safe to repeat.
    ///
    /// - Throws: `StoreError`; also if the migration has not been applied yet.
    public static func publish(in store: StoreURL, nowMs: Int64) throws {
        let connection: any DumpConnection =
            switch store {
            case .sqlite(let path): try SQLiteDumpConnection(path)
            case .mysql(let address): try MySQLConnection.open(address)
            }
        guard try isDeferred(connection, outsideTransaction: true) else {
            let row = "SELECT 1 FROM schema_migrations WHERE number = \(mark.version)"
            if try connection.primaryTexts(row).isEmpty {
                throw StoreError.behind("it is not migrated yet")
            }
            return
        }
        let isSQLite = store.engine == .sqlite
        try connection.execute(isSQLite ? "BEGIN IMMEDIATE" : "BEGIN")
        let dialect: Dialects = isSQLite ? .sqlite : .mysql
        for sql in DeferredSchema.publishing(mark, dialect, now: "\(nowMs)") {
            try connection.execute(sql)
        }
        if isSQLite { try connection.execute("PRAGMA user_version = \(mark.version)") }
        try connection.execute("COMMIT")
    }
}
