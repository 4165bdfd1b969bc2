import EdgeLedger
import EdgeReconciler
import Foundation

/// Keeps the numbers of later schemas from a store until all its nodes are upgraded.
///
/// Releases from 79132b5 on serve with a later schema, but back up only a store whose number is their
/// own: 14, or 16 to 19. So a store that is found at one of these gets the new tables at once, in ways
/// that those releases overlook: 15 and 16 are recorded as negative numbers, 17 as 0, and 18 to 20 in
/// the names of migrations 1 to 3. The new tables and columns stay empty until the cluster speaks
/// their protocol.
public enum DeferredSchema {
    /// The numbers that such a store shows meanwhile.
    public static let earlier = 14
    public static let previous = 16
    /// The version that is recorded as 0.
    public static let latest = 17
    /// The versions that have no row while they are deferred.
    public static let current = 18
    public static let ownBooks = 19
    public static let newest = 20

    /// For each of those, the migration in whose name it is recorded, and that name.
    static let marks = [
        (version: current, row: 1, name: "tables; \(current) is deferred"),
        (version: ownBooks, row: 2, name: "views; \(ownBooks) is deferred"),
        (version: newest, row: 3, name: "+\(newest) is deferred"),
    ]
    /// Nodes fill these at once. A backup needs neither.
    private static let transientTables = ["sink_seats", "sink_partitions"]

    /// SQL for the version that a row of `schema_migrations` stands for.
    static let version =
        "CASE " + marks.map { "WHEN name = '\($0.name)' THEN \($0.version) " }.joined()
        + "WHEN number = 0 THEN \(latest) ELSE abs(number) END"

    /// True if a store that shows this version may have later migrations.
    package static func mayHide(behind shown: Int) -> Bool {
        [earlier, previous, latest, current, ownBooks].contains(shown)
    }

    /// The number to record for a migration of a store that showed version `found` when it was opened.
    static func recorded(_ number: Int, found: Int) -> Int {
        guard mayHide(behind: found), number > found else { return number }
        return number == latest ? 0 : -number
    }

    /// The statement that records a migration under a result of `recorded`.
    static func recording(_ number: Int, in ledger: String, name: String, now: String) -> String {
        guard let mark = marks.first(where: { $0.version == -number }) else {
            return "INSERT INTO \(ledger) VALUES (\(number), '\(name)', \(now))"
        }
        return "UPDATE \(ledger) SET name = '\(mark.name)' WHERE number = \(mark.row)"
    }

    /// Throws if the tables of the shown version no longer have everything. That is so for a moment,
    /// between the last node's upgrade and `publish`.
    package static func requireUnused(after shown: Int, _ connection: any DumpConnection) throws {
        guard mayHide(behind: shown) else { return }
        var tables = shown == earlier ? ["log_batches", "checkpoints", "purchases"] : []
        let applied = try connection.texts("SELECT \(version) FROM schema_migrations")
        for number in [latest, current, ownBooks, newest]
        where number > shown && applied.contains("\(number)") {
            tables += StoreSchema.tables.filter { $0.schema == number && $0.dialects == .all }.map(
                \.name
            ).filter { !transientTables.contains($0) }
        }
        for table in tables where try !connection.texts("SELECT 1 FROM \(table) LIMIT 1").isEmpty {
            throw StoreError.behind("the nodes are completing an upgrade")
        }
    }

    /// Throws if a column of a deferred version has a value. O(rows).
    package static func requireUnused(
        _ column: String, of table: String, _ connection: any DumpConnection
    ) throws {
        if try hasValue(column, of: table, connection) {
            throw StoreError.behind("the nodes are completing an upgrade")
        }
    }

    static func hasValue(_ column: String, of table: String, _ connection: any DumpConnection)
        throws -> Bool
    {
        try !connection.texts("SELECT 1 FROM `\(table)` WHERE `\(column)` IS NOT NULL LIMIT 1")
            .isEmpty
    }

    /// Gives the migrations up to `number` their real numbers. Blocks, and is safe to repeat.
    ///
    /// - Throws: `StoreError`; also if the migration has not been applied yet.
    public static func publish(_ number: Int, in store: StoreURL) throws {
        precondition([previous, latest, current, ownBooks, newest].contains(number))
        let connection = try connect(store)
        let found = try connection.primaryTexts(
            "SELECT number FROM schema_migrations WHERE \(version) = \(number)")
        guard let recorded = found.first else { throw StoreError.behind("it is not migrated yet") }
        guard recorded != "\(number)" else { return }
        try connection.execute("BEGIN")
        try connection.execute("UPDATE schema_migrations SET number = -number WHERE number < 0")
        if number >= latest {
            try connection.execute(
                "UPDATE schema_migrations SET number = \(latest) WHERE number = 0")
        }
        let names = recordedNames(store.engine)
        for mark in marks where mark.version <= number {
            let isMarked = try !connection.texts(
                "SELECT 1 FROM schema_migrations WHERE name = '\(mark.name)'"
            ).isEmpty
            guard isMarked else { continue }
            try connection.execute(
                "UPDATE schema_migrations SET name = '\(names[mark.row - 1])' WHERE number = \(mark.row)"
            )
            let nowMs = Int64(Date().timeIntervalSince1970 * 1_000)
            try connection.execute(
                "REPLACE INTO schema_migrations VALUES "
                    + "(\(mark.version), '\(names[mark.version - 1])', \(nowMs))")
        }
        if store.engine == .sqlite {
            // Another node may have published a later version meanwhile.
            let shown = try connection.texts("SELECT max(number) FROM schema_migrations")[0]
            try connection.execute("PRAGMA user_version = \(shown)")
        }
        try connection.execute("COMMIT")
    }

    /// The names of all migrations, as `schema_migrations` has them.
    static func recordedNames(_ engine: StoreEngine) -> [String] {
        StoreSchema.versions(engine == .mysql ? .mysql : .sqlite).map {
            ($0.isAdditive ? "+" : "") + $0.name
        }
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
