import EdgeLedger
import EdgeReconciler

/// Keeps the numbers of later schemas from a store until all its nodes are upgraded.
///
/// Releases 79132b5 and 2f162ea serve with a later schema, but back up only a store whose number is
/// their own: 14 and 16. So a store that is found at one of these gets the new tables at once, under
/// numbers that those releases overlook: 15 and 16 as negative numbers, and 17 as 0, because 2f162ea
/// counts negative ones. The new tables stay empty until the cluster speaks their protocol.
public enum DeferredSchema {
    /// The numbers that such a store shows meanwhile.
    public static let earlier = 14
    public static let previous = 16
    /// The version that is recorded as 0.
    public static let latest = 17

    /// SQL for the version that a row of `schema_migrations` stands for.
    static let version = "CASE number WHEN 0 THEN \(latest) ELSE abs(number) END"

    /// True if a store that shows this version may have later migrations.
    package static func mayHide(behind shown: Int) -> Bool { shown == earlier || shown == previous }

    /// The number to record for a migration of a store that showed version `found` when it was opened.
    static func recorded(_ number: Int, found: Int) -> Int {
        guard mayHide(behind: found), number > found else { return number }
        return number == latest ? 0 : -number
    }

    /// Throws if the tables of the shown version no longer have everything. That is so for a moment,
    /// between the last node's upgrade and `publish`.
    package static func requireUnused(after shown: Int, _ connection: any DumpConnection) throws {
        guard mayHide(behind: shown) else { return }
        var tables = shown == earlier ? ["log_batches", "checkpoints", "purchases"] : []
        if try !connection.texts("SELECT 1 FROM schema_migrations WHERE number = 0").isEmpty {
            tables += StoreSchema.tables.filter { $0.schema == latest && $0.dialects == .all }
                .map(\.name)
        }
        for table in tables where try !connection.texts("SELECT 1 FROM \(table) LIMIT 1").isEmpty {
            throw StoreError.behind("the nodes are completing an upgrade")
        }
    }

    /// Gives the migrations up to `previous` or `latest` their real numbers. Blocks, and is safe to
    /// repeat.
    ///
    /// - Throws: `StoreError`; also if the migration has not been applied yet.
    public static func publish(_ number: Int, in store: StoreURL) throws {
        precondition(number == previous || number == latest)
        let connection = try connect(store)
        let found = try connection.primaryTexts(
            "SELECT number FROM schema_migrations WHERE \(version) = \(number)")
        guard let recorded = found.first else { throw StoreError.behind("it is not migrated yet") }
        guard recorded != "\(number)" else { return }
        try connection.execute("BEGIN")
        try connection.execute("UPDATE schema_migrations SET number = -number WHERE number < 0")
        if number == latest {
            try connection.execute(
                "UPDATE schema_migrations SET number = \(latest) WHERE number = 0")
        }
        if store.engine == .sqlite {
            // Another node may have published a later version meanwhile.
            let shown = try connection.texts("SELECT max(number) FROM schema_migrations")[0]
            try connection.execute("PRAGMA user_version = \(shown)")
        }
        try connection.execute("COMMIT")
    }

    /// True once every node that writes to the store knows the `latest` schema.
    public static func isPublished(in store: StoreURL) throws -> Bool {
        try !connect(store).primaryTexts("SELECT 1 FROM schema_migrations WHERE number = \(latest)")
            .isEmpty
    }

    private static func connect(_ store: StoreURL) throws -> any DumpConnection {
        switch store {
        case .sqlite(let path): try SQLiteDumpConnection(path)
        case .mysql(let address): try MySQLConnection.open(address)
        }
    }
}
