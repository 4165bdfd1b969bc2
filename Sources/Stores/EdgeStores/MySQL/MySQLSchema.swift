import EdgeLedger
import EdgeReconciler

/// A step of a schema. The server commits each of its statements by itself, so that each must be
/// safe to run again after dying halfway; the step's number is written last.
package struct MySQLMigration: Sendable {
    package var number: Int
    package var name: String
    /// As of `SchemaMigration`.
    package var isAdditive = false
    /// True if it is recorded as the `NextSchema` says.
    var isDeferred = false
    /// The tables that it creates, before `statements` run.
    package var tables: [MySQLTable] = []
    /// They may have the placeholders of `MySQLDialect`.
    package var statements: [String] = []
    /// Columns that it adds to tables of earlier versions, where they are not there yet. They are
    /// added before `statements` run.
    package var columns: [Column] = []
    /// Indexes that it adds to such tables. The server builds them without blocking writers.
    var indexes: [(table: String, name: String, parts: String)] = []

    package init(
        number: Int, name: String, isAdditive: Bool = false, tables: [MySQLTable] = [],
        statements: [String] = [], columns: [Column] = [],
        indexes: [(table: String, name: String, parts: String)] = []
    ) {
        self.number = number
        self.name = name
        self.isAdditive = isAdditive
        self.tables = tables
        self.statements = statements
        self.columns = columns
        self.indexes = indexes
    }

    package struct Column: Sendable {
        package var table: String
        package var name: String
        package var definition: String

        package init(table: String, name: String, definition: String) {
            self.table = table
            self.name = name
            self.definition = definition
        }
    }
}

/// A set of tables that are brought up to date together.
package struct MySQLSchema: Sendable {
    /// Where the numbers are kept, and what the lock is called.
    package let ledger: String
    package let tables: [MySQLTable]
    package var migrations: [MySQLMigration]

    package init(ledger: String, tables: [MySQLTable], migrations: [MySQLMigration]) {
        self.ledger = ledger
        self.tables = tables
        self.migrations = migrations
    }

    /// The store's schema.
    package static let store = MySQLSchema(
        ledger: "schema_migrations",
        tables: StoreSchema.versions(.mysql)[0].newTables.map { MySQLTable($0) },
        migrations: StoreSchema.versions(.mysql).map { MySQLMigration($0) })

    /// Longest wait for another node that brings the schema up, seconds.
    private static let lockWaitSeconds = 30

    /// Brings the database's schema up to date. Nodes may do so at once; other programs' tables
    /// may be beside ours.
    ///
    /// - Throws: `.newerSchema`; `.foreign` where a table of one of our names lacks our columns;
    ///   `.denied` where the user may not make tables; `.locked` where another node takes too long,
    ///   or tables stay in use.
    package func prepare(_ address: MySQLAddress, _ patience: Patience = Patience())
        throws(StoreError)
    {
        var options = MySQLOptions()
        options.timeoutSeconds = max(address.timeoutSeconds, patience.replySeconds)
        let connection = try MySQLConnection.open(address, options)
        do {
            let pending = try pending(connection, address)
            if pending.first.isEmpty, pending.migrations.isEmpty { return }
            try locked(connection) { try migrate(connection, address, patience) }
        } catch {
            throw StoreError.of(error)
        }
    }

    /// Refuses a schema that is not this release's, without changing anything.
    ///
    /// - Throws: `.olderSchema`, and what `prepare` throws of a schema.
    func check(_ connection: MySQLConnection, _ address: MySQLAddress) throws(StoreError) {
        do {
            let found = try reached(connection, address)
            guard found >= migrations.count else {
                throw StoreError.olderSchema(
                    found: found, known: migrations.count, path: "\(address)")
            }
        } catch {
            throw StoreError.of(error)
        }
    }

    /// - Returns: the latest version that is complete; 0: none.
    func reached(_ connection: MySQLConnection, _ address: MySQLAddress) throws -> Int {
        try versions(connection, address).reached
    }

    /// As `reached`, and the version that the ledger shows, which is lower with a `DeferredSchema`.
    func versions(_ connection: MySQLConnection, _ address: MySQLAddress) throws
        -> (reached: Int, shown: Int)
    {
        // The number first: whoever makes the tables writes it last.
        var (found, adding, shown) = (0, 0, 0)
        let pipeline = MySQLPipeline()
        if let columns = try columns(of: [ledger], connection)[ledger] {
            guard columns.isSuperset(of: ["number", "name", "applied_at"]) else {
                throw StoreError.foreign(path: "\(address) (table \(ledger))")
            }
            pipeline.query(
                """
                SELECT coalesce(max(\(DeferredSchema.version)), 0),
                    coalesce(sum(number > \(migrations.count) AND name LIKE '+%'), 0),
                    coalesce(max(number), 0)
                FROM `\(ledger)`
                """
            ) { row in
                (found, adding) = (Int(row.integer(0)), Int(row.integer(1)))
                shown = Int(row.integer(2))
            }
            // A transaction that has read a table does not wait for another node's change of the
            // schema: MariaDB's catalog leaves the changing table out instead.
            pipeline.add("COMMIT")
            pipeline.add("START TRANSACTION")
        }
        let known = try columns(of: tables.map(\.name), connection, after: pipeline)
        // Steps of a later release that leave alone what this one writes.
        guard found <= migrations.count || adding == found - migrations.count else {
            throw StoreError.newerSchema(
                found: found, known: migrations.count, path: "\(address)")
        }
        for table in tables {
            guard let columns = known[table.name] else { continue }
            guard columns.isSuperset(of: table.columns.map(\.name)) else {
                throw StoreError.foreign(path: "\(address) (table \(table.name))")
            }
        }
        let missing = tables.first { known[$0.name] == nil }
        guard found == 0 || missing == nil else {
            throw StoreError.foreign(path: "\(address) (table \(missing?.name ?? "") is gone)")
        }
        return (found, shown)
    }

    /// The columns of each of these tables that is there.
    package func columns(
        of names: [String], _ connection: MySQLConnection,
        after pipeline: MySQLPipeline = MySQLPipeline()
    ) throws -> [String: Set<String>] {
        let list = names.map { "'\($0)'" }.joined(separator: ", ")
        var found: [String: Set<String>] = [:]
        pipeline.query(
            """
            SELECT table_name, column_name FROM information_schema.columns
            WHERE table_schema = database() AND table_name IN (\(list))
            """
        ) { row in
            found[row.text(0), default: []].insert(row.text(1))
        }
        try connection.readPrimary(pipeline)
        return found
    }

    private func locked(_ connection: MySQLConnection, _ body: () throws -> Void) throws {
        let name = "concat('downpour.', left(database(), 36), '.\(ledger)')"
        // The server would otherwise keep the lock of a node that has gone silent for eight hours.
        try connection.query("SET SESSION wait_timeout = \(Self.lockWaitSeconds / 2)") { _ in }
        var isHeld = false
        try connection.query("SELECT get_lock(\(name), \(Self.lockWaitSeconds))") { row in
            isHeld = row.integer(0) == 1
        }
        guard isHeld else {
            throw StoreError.locked(
                "another node has been changing the schema for \(Self.lockWaitSeconds) s")
        }
        // The connection's end frees it too.
        defer { try? connection.query("SELECT release_lock(\(name))") { _ in } }
        try body()
    }
}
