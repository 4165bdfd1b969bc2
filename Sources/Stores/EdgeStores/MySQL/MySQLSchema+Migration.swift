import EdgeLedger
import EdgeReconciler
import Foundation
import MySQLClient

/// The statements of the migrations, and how they are run without stopping the store.
///
/// A statement that changes a table waits for every transaction that has used the table, and all
/// writers wait behind it. So it waits for a second only, and is tried again after a longer pause.
/// The server needs the same lock at the end of an index's build, or it discards the index. Only a
/// build that was lost in this way waits for longer when it is repeated, and only up to a limit.
extension MySQLSchema {
    /// How a caller waits for tables that are in use.
    package struct Patience {
        package var duration = Duration.seconds(20)
        /// Longest wait for a statement's reply. The server completes an index after that too.
        package var replySeconds = 120
        /// The wait for a table, and so the time for which its writers are stopped. It grows from
        /// the lower bound to the upper one while the builds of an index are discarded.
        package var lockWaitSeconds = 1...60

        package init(
            duration: Duration = .seconds(20), replySeconds: Int = 120,
            lockWaitSeconds: ClosedRange<Int> = 1...60, onWait: @escaping () -> Void = {},
            onDiscard: @escaping (_ table: String) -> Void = { _ in },
            onDone: @escaping (MySQLMigration) -> Void = { _ in }
        ) {
            self.duration = duration
            self.replySeconds = replySeconds
            self.lockWaitSeconds = lockWaitSeconds
            self.onWait = onWait
            self.onDiscard = onDiscard
            self.onDone = onDone
        }
        package var onWait: () -> Void = {}
        package var onDiscard: (_ table: String) -> Void = { _ in }
        package var onDone: (MySQLMigration) -> Void = { _ in }
    }

    private static let pauseSeconds = 3.0
    private static let now = "floor(unix_timestamp(now(3)) * 1000)"

    /// The migrations that the database lacks, and the statements that must precede them.
    package func pending(_ connection: MySQLConnection, _ address: MySQLAddress) throws
        -> (first: [String], migrations: [MySQLMigration])
    {
        let (done, shown) = try versions(connection, address)
        let earlier = min(done, NextSchema.previous)
        return (
            shown < earlier ? DeferredSchema.publishing(upTo: earlier, .mysql, now: Self.now) : [],
            migrations.filter { $0.number > done }.map {
                var migration = $0
                migration.isDeferred = NextSchema.defers($0.number, found: shown)
                return migration
            }
        )
    }

    /// Applies the pending migrations. The caller holds the schema's lock.
    func migrate(_ connection: MySQLConnection, _ address: MySQLAddress, _ patience: Patience)
        throws
    {
        let dialect = try MySQLDialect(connection)
        let pending = try pending(connection, address)
        for statement in pending.first { try connection.execute(statement) }
        for migration in pending.migrations {
            var firstWait: ContinuousClock.Instant?
            while true {
                do {
                    let list = try statements(migration, dialect, connection)
                    try run(list, of: migration, connection, address, patience)
                    break
                } catch StoreError.locked(let reason) where !connection.isLost {
                    let since = firstWait ?? .now
                    firstWait = since
                    guard since.duration(to: .now) < patience.duration else {
                        throw StoreError.locked(
                            "migration \(migration.number) waits for a transaction that uses its "
                                + "tables; end it, let it finish, or run `downpour store migrate` "
                                + "with a longer --lock-wait (\(reason))")
                    }
                    patience.onWait()
                    Thread.sleep(forTimeInterval: Self.pauseSeconds)
                }
            }
            patience.onDone(migration)
        }
    }

    /// Runs the statements in few round trips, but each build of an index by itself.
    private func run(
        _ statements: [String], of migration: MySQLMigration, _ connection: MySQLConnection,
        _ address: MySQLAddress, _ patience: Patience
    ) throws {
        let brief = Self.lockWait(patience.lockWaitSeconds.lowerBound)
        var waiting = [brief]
        for sql in statements {
            // A distributed engine needs no lock of the table for an index.
            guard !connection.server.flavor.isDistributed,
                let index = migration.indexes.first(where: { Self.adding($0) == sql })
            else {
                waiting.append(sql)
                continue
            }
            if waiting.count > 1 { try Self.run(exchange(&waiting, with: [brief]), connection) }
            try build(sql, of: index.table, connection, address, patience)
        }
        try Self.run(waiting, connection)
    }

    private func build(
        _ sql: String, of table: String, _ connection: MySQLConnection, _ address: MySQLAddress,
        _ patience: Patience
    ) throws {
        let (name, brief) = ("\(address) \(sql)", patience.lockWaitSeconds.lowerBound)
        let seconds = DiscardedBuilds.shared.lockWaitSeconds(
            of: name, within: patience.lockWaitSeconds)
        if seconds > brief,
            let key = migrations.flatMap(\.tables).first(where: { $0.name == table })?.columns.first
        {
            // The longer wait is for the end of the build. This changes nothing, as a key has no
            // default, but fails after the brief wait if the table is in use already.
            let probe = "ALTER TABLE `\(table)` ALTER COLUMN `\(key.name)` DROP DEFAULT"
            try Self.run([Self.lockWait(brief), probe], connection)
        }
        let began = ContinuousClock.now
        do { try Self.run([Self.lockWait(seconds), sql], connection) } catch {
            // A statement that did not get its first lock fails as soon as its wait is over. One
            // whose reply took too long goes on, and is repeated only if it was discarded.
            let hasBegun =
                seconds > brief || began.duration(to: .now) > .milliseconds(1_000 * brief + 250)
            if hasBegun { DiscardedBuilds.shared.note(name) }
            if hasBegun, !connection.isLost, case StoreError.locked = error {
                patience.onDiscard(table)
            }
            throw error
        }
    }

    private static func run(_ statements: [String], _ connection: MySQLConnection) throws {
        let pipeline = MySQLPipeline()
        for sql in statements { pipeline.add(sql) }
        try connection.run(pipeline)
    }

    private static func lockWait(_ seconds: Int) -> String {
        "SET SESSION lock_wait_timeout = \(seconds)"
    }

    private static func adding(_ index: (table: String, name: String, parts: String)) -> String {
        "ALTER TABLE `\(index.table)` ADD KEY `\(index.name)` (\(index.parts))"
    }

    /// What is left to do of a migration. The last statement records it.
    package func statements(
        _ migration: MySQLMigration, _ dialect: MySQLDialect,
        _ connection: MySQLConnection
    ) throws -> [String] {
        var list = [
            """
            CREATE TABLE IF NOT EXISTS `\(ledger)` (
                number INT NOT NULL PRIMARY KEY, name VARCHAR(64) NOT NULL,
                applied_at BIGINT NOT NULL
            ) ENGINE=InnoDB
            """
        ]
        let altered = migration.columns.map(\.table) + migration.indexes.map(\.table)
        let known = altered.isEmpty ? [:] : try columns(of: altered, connection)
        // A script for a distributed engine creates a missing table with all that is added later.
        func needsChanges(_ table: String) -> Bool {
            known[table] != nil || !dialect.flavor.isDistributed
        }
        for column in migration.columns
        where needsChanges(column.table) && known[column.table]?.contains(column.name) != true {
            list.append(
                "ALTER TABLE `\(column.table)` ADD COLUMN `\(column.name)` \(column.definition)")
        }
        // A copy of a table, on which an administrator has tried the SQL, has the same indexes.
        var existing: Set<[String]> = []
        if !migration.indexes.isEmpty {
            try connection.readPrimary(
                "SELECT table_name, index_name FROM information_schema.statistics "
                    + "WHERE table_schema = database()"
            ) { existing.insert([$0.text(0), $0.text(1)]) }
        }
        for index in migration.indexes
        where needsChanges(index.table) && !existing.contains([index.table, index.name]) {
            list.append(Self.adding(index))
        }
        // This index serves their queries.
        if migration.indexes.contains(where: { $0.name == "orders_by_sale" }) {
            for index in ["orders_by_state", "orders_by_sku"]
            where existing.contains(["orders", index]) {
                list.append("ALTER TABLE `orders` DROP KEY `\(index)`")
            }
        }
        let name = (migration.isAdditive ? "+" : "") + migration.name
        list += migration.tables.map { $0.sql(dialect.flavor) } + migration.statements
        return list.map(dialect.fill) + [
            migration.isDeferred
                ? NextSchema.recording
                : "INSERT INTO `\(ledger)` VALUES (\(migration.number), '\(name)', \(Self.now))"
        ]
    }
}
