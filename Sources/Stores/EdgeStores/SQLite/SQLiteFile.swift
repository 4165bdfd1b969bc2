import EdgeLedger
import EdgeReconciler
import Foundation
import GRDB
import GRDBSQLite

/// How a SQLite store is opened.
public struct SQLiteOptions: Sendable {
    /// Page cache of the writing connection: claims are appended, a few pages a shard; orders are
    /// looked up all over, but the system caches the file too.
    public var cacheBytes = 16 << 20
    /// The cache while large batches are written. Pages that do not fit are written several times.
    public var backlogCacheBytes = 64 << 20
    /// How long a write waits for another writer before it is refused as locked.
    public var lockWaitMs = 250
    /// The write-ahead log is carried over into the file each time it has grown by so much.
    public var checkpointBytes = 16 << 20
    /// The size of a new file's pages. Each page costs several system calls whenever it is written.
    /// Pages of 16 KiB would make small batches dearer, as those change one row in a page.
    public var pageBytes = 8 << 10

    public init() {}
}

/// Opens SQLite files: pragmas, identity, schema.
package enum SQLiteFile {
    /// Held while a file is created, so that no other thread has locked it when it is closed.
    private static let making = NSLock()

    /// STRICT tables came with 3.37. An older library would report our files as damaged.
    static var isLibrarySupported: Bool { sqlite3_libversion_number() >= 3_037_000 }

    /// Opens a connection for writing, makes the file where there is none, brings its schema up.
    package static func openForWriting(
        path: String, options: SQLiteOptions, migrations: [SchemaMigration],
        applicationID: Int32 = SQLiteSchema.applicationID
    ) throws(StoreError) -> DatabaseQueue {
        try make(path)
        var configuration = Configuration()
        configuration.label = "downpour.store"
        configuration.foreignKeysEnabled = false
        configuration.busyMode = waiting(forMs: options.lockWaitMs)
        // A rollback that fails must be an error of the next batch, not a trap.
        configuration.allowsUnsafeTransactions = true
        configuration.prepareDatabase { database in
            // FULL: a commit is on the disk before it returns. The watermark lets the journal
            // drop segments, so what it said once must hold after the power was cut; with NORMAL
            // it could go back. One sync a batch of thousands costs next to nothing.
            try database.execute(
                sql: """
                    PRAGMA page_size = \(options.pageBytes);
                    PRAGMA synchronous = FULL;
                    PRAGMA cache_size = -\(options.cacheBytes / 1_024);
                    PRAGMA journal_size_limit = \(options.checkpointBytes * 4);
                    """)
        }
        let queue = try open(path, configuration)
        do {
            try insist(forMs: options.lockWaitMs) {
                try queue.inDatabase { database in
                    // Before anything is written: a file of another program stays as it is.
                    try identify(database, path, migrations, applicationID)
                    try database.execute(sql: "PRAGMA journal_mode = WAL")
                    let pageBytes = try Int.fetchOne(database, sql: "PRAGMA page_size") ?? 4_096
                    WALCheckpoints.install(
                        on: database.sqliteConnection,
                        afterPages: options.checkpointBytes / pageBytes)
                    try migrate(database, migrations, applicationID)
                }
            }
        } catch {
            try? queue.close()
            throw StoreError.of(error)
        }
        return queue
    }

    /// Looks every millisecond at first. SQLite's own timeout soon sleeps for 10 to 100 at a time, while
    /// shards that change hands wait for the arbiter's file.
    private static func waiting(forMs waitMs: Int) -> Database.BusyMode {
        let often = 50
        return .callback { tries in
            let waitedMs = min(tries, often) + max(tries - often, 0) * 10
            guard waitedMs < waitMs else { return false }
            usleep(tries < often ? 1_000 : 10_000)
            return true
        }
    }

    /// Tries again while another process makes the file: SQLite does not wait for some of the locks
    /// that a change of the journal's mode takes.
    private static func insist(forMs waitMs: Int, _ body: () throws -> Void) throws {
        let deadline = ContinuousClock.now + .milliseconds(waitMs)
        while true {
            do { return try body() } catch {
                guard case .locked = StoreError.of(error), ContinuousClock.now < deadline else {
                    throw error
                }
                Thread.sleep(forTimeInterval: 0.01)
            }
        }
    }

    /// Opens a connection that cannot write. The file must be there, with a schema this release
    /// knows; a schema that is behind is refused too: views may be missing.
    static func openForReading(
        path: String, options: SQLiteOptions = SQLiteOptions()
    ) throws(StoreError) -> DatabaseQueue {
        guard FileManager.default.fileExists(atPath: path) else {
            throw .cannotOpen("there is no file \(path)")
        }
        var configuration = Configuration()
        configuration.label = "downpour.store.read"
        configuration.busyMode = .timeout(5)
        configuration.prepareDatabase { database in
            try database.execute(
                sql: "PRAGMA query_only = 1; PRAGMA cache_size = -\(options.cacheBytes / 1_024)")
        }
        let queue = try open(path, configuration)
        do {
            try queue.inDatabase { database in
                try identify(
                    database, path, SQLiteSchema.migrations, SQLiteSchema.applicationID)
                let version = try applied(database)
                let known = SQLiteSchema.migrations.count
                guard version >= known else {
                    throw StoreError.olderSchema(found: version, known: known, path: path)
                }
            }
        } catch {
            try? queue.close()
            throw StoreError.of(error)
        }
        return queue
    }

    /// The store holds what users won and paid, and seeds until their rains close: only its owner
    /// may read it. An existing file keeps its mode.
    ///
    /// A file that exists is not opened here: closing any descriptor of it would drop all locks that
    /// SQLite holds in this process, and another process could then delete the write-ahead log.
    private static func make(_ path: String) throws(StoreError) {
        making.lock()
        defer { making.unlock() }
        if faccessat(AT_FDCWD, path, R_OK | W_OK, AT_EACCESS) == 0 { return }
        let descriptor = descriptor(of: path)
        guard descriptor >= 0 else {
            let text = "\(path): \(String(cString: strerror(errno)))"
            switch errno {
            case EROFS, EACCES, EPERM: throw .readOnly(text)
            case ENOSPC, EDQUOT: throw .full(text)
            default: throw .cannotOpen(text)
            }
        }
        Foundation.close(descriptor)
    }

    private static func descriptor(of path: String) -> Int32 {
        Foundation.open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
    }

    private static func open(
        _ path: String, _ configuration: Configuration
    ) throws(StoreError) -> DatabaseQueue {
        guard isLibrarySupported else {
            throw .cannotOpen(
                "\(path) needs SQLite 3.37 or later, but this system has "
                    + String(cString: sqlite3_libversion())
                    + "; use Downpour's tarball or image, which bring their own")
        }
        do {
            return try DatabaseQueue(path: path, configuration: configuration)
        } catch {
            throw StoreError.of(error)
        }
    }

    /// Refuses files of other programs and of later releases.
    private static func identify(
        _ database: Database, _ path: String, _ migrations: [SchemaMigration],
        _ applicationID: Int32
    ) throws {
        let known = migrations.count
        // All as of one moment: another process may be making the file.
        try database.execute(sql: "BEGIN DEFERRED")
        defer { try? database.execute(sql: "COMMIT") }
        let identity = try Int32.fetchOne(database, sql: "PRAGMA application_id") ?? 0
        let version = try Int.fetchOne(database, sql: "PRAGMA user_version") ?? 0
        if identity != applicationID {
            let tables = try Int.fetchOne(database, sql: "SELECT count(*) FROM sqlite_master")
            guard identity == 0, version == 0, tables == 0 else {
                throw StoreError.foreign(path: path)
            }
        }
        guard try version <= known || onlyAdds(database, since: known, to: version) else {
            throw StoreError.newerSchema(found: version, known: known, path: path)
        }
    }

    /// Whether all steps after the last known one leave alone what this release writes.
    private static func onlyAdds(
        _ database: Database, since known: Int, to version: Int
    ) throws -> Bool {
        try Int.fetchOne(
            database,
            sql: "SELECT count(*) FROM schema_migrations WHERE number > ? AND name LIKE '+%'",
            arguments: [known]) == version - known
    }

    /// The last migration that the file has, even if its number is deferred.
    private static func applied(_ database: Database) throws -> Int {
        let version = try Int.fetchOne(database, sql: "PRAGMA user_version") ?? 0
        guard DeferredSchema.shown.contains(version) else { return version }
        return try Int.fetchOne(
            database, sql: "SELECT max(\(DeferredSchema.version)) FROM schema_migrations")
            ?? version
    }

    private static let now = "strftime('%s', 'now') * 1000"

    /// The statements that show what earlier releases have deferred; nil if there is nothing.
    private static func publishing(_ database: Database) throws -> String? {
        let applied = try min(applied(database), NextSchema.previous)
        guard try Int.fetchOne(database, sql: "PRAGMA user_version") ?? 0 < applied else {
            return nil
        }
        return
            (DeferredSchema.publishing(upTo: applied, .sqlite, now: now)
            + ["PRAGMA user_version = \(applied)"]).map { $0 + ";\n" }.joined()
    }

    /// Applies the migrations that are missing, each in its own transaction with its number.
    static func migrate(
        _ database: Database, _ migrations: [SchemaMigration], _ applicationID: Int32
    ) throws {
        let found = try Int.fetchOne(database, sql: "PRAGMA user_version") ?? 0
        // A store that is up to date opens without the write lock. Each check is repeated under the
        // lock, because another process may be migrating too.
        if try publishing(database) != nil {
            try database.inTransaction(.immediate) {
                if let sql = try publishing(database) { try database.execute(sql: sql) }
                return .commit
            }
        }
        for (index, migration) in migrations.enumerated() {
            precondition(migration.number == index + 1, "migrations are numbered from 1")
            guard try applied(database) < migration.number else { continue }
            try database.inTransaction(.immediate) {
                guard try applied(database) < migration.number else { return .commit }
                try database.execute(sql: script(migration, found: found, applicationID))
                return .commit
            }
        }
    }

    /// The statements that apply and record a migration.
    private static func script(_ migration: SchemaMigration, found: Int, _ applicationID: Int32)
        -> String
    {
        let name = (migration.isAdditive ? "+" : "") + migration.name.replacing("'", with: "''")
        let sql = migration.sql.trimmingCharacters(in: CharacterSet(charactersIn: "; \n"))
        if NextSchema.defers(migration.number, found: found) {
            return "\(sql);\n\(NextSchema.recording);\n"
        }
        return """
            PRAGMA application_id = \(applicationID);
            CREATE TABLE IF NOT EXISTS schema_migrations (
                number INTEGER PRIMARY KEY, name TEXT NOT NULL,
                applied_at INTEGER NOT NULL
            ) STRICT;
            \(sql);
            INSERT INTO schema_migrations VALUES (\(migration.number), '\(name)', \(now));
            PRAGMA user_version = \(migration.number);

            """
    }

    /// The statements of each migration that a store lacks. The file must exist, and is not changed.
    package static func pendingScripts(_ path: String) throws(StoreError) -> [String] {
        guard FileManager.default.fileExists(atPath: path) else {
            throw .cannotOpen("there is no file \(path)")
        }
        var configuration = Configuration()
        configuration.busyMode = .timeout(5)
        let queue = try open(path, configuration)
        defer { try? queue.close() }
        let (migrations, id) = (SQLiteSchema.migrations, SQLiteSchema.applicationID)
        do {
            return try queue.inDatabase { database in
                try identify(database, path, migrations, id)
                let found = try Int.fetchOne(database, sql: "PRAGMA user_version") ?? 0
                return try [publishing(database)].compactMap { $0 }
                    + migrations.dropFirst(applied(database)).map { script($0, found: found, id) }
            }
        } catch { throw StoreError.of(error) }
    }
}
