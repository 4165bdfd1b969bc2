import Foundation
import Logging
import MySQLClient
import Supervision

/// A numbered change of the schema. Once released, a migration is never edited.
///
/// MySQL cannot roll back a change of the schema, so each step must be safe to run again.
struct Migration: Sendable {
    enum Step: Sendable {
        /// Columns are in MySQL's types, which SQLite accepts. `id ID` is a generated primary key.
        case table(String, String)
        case index(String, on: String, String, unique: Bool = false)
        /// Copies of an earlier release still insert rows, so the column needs a default or NULL,
        /// and those copies' INSERTs must name their columns.
        case column(String, on: String, String)
        /// A statement that fills a new column.
        case fill(SQL)

        fileprivate var summary: String {
            switch self {
            case .table(let name, _): "creating the table \(name)"
            case .index(let name, let table, _, _): "building the index \(name) of \(table)"
            case .column(let name, let table, _): "adding the column \(name) to \(table)"
            case .fill: "filling a new column"
            }
        }
    }

    /// The longest wait for one step. An index of a large table can take hours.
    static let stepSeconds = 86_400

    let number: Int
    let steps: [Step]

    init(_ number: Int, _ steps: [Step]) {
        self.number = number
        self.steps = steps
    }

    /// Applies the migrations that the database lacks. Copies that start together take turns.
    ///
    /// - Parameter database: on MySQL, its connection must serve nothing else afterwards.
    static func apply(_ migrations: [Migration], to database: any Database) async throws {
        let log = SystemLog.logger(label: "market")
        try await database.write { db in
            if db.dialect == .mysql {
                // A change of the schema ends the transaction, and the lock outlives it.
                try db.execute("SET SESSION wait_timeout = 15")
                while try db.integer("SELECT GET_LOCK('market_migrations', 25)") != 1 {
                    log.info("waiting for another copy, which is migrating the database")
                }
            }
            defer {
                if db.dialect == .mysql {
                    _ = try? db.rows("SELECT RELEASE_LOCK('market_migrations')")
                }
            }
            try run(.table("market_migrations", "number BIGINT PRIMARY KEY, applied_ms BIGINT"), db)
            let applied = try db.rows("SELECT number FROM market_migrations")
                .map { Int($0.integer("number")) }
            for migration in migrations.sorted(by: { $0.number < $1.number })
            where !applied.contains(migration.number) {
                let isDistributed = db.flavor?.isDistributed ?? false
                for step in migration.steps {
                    // A new database has hundreds of steps, and no rows to make one slow.
                    if !applied.isEmpty {
                        log.info("migration \(migration.number): \(step.summary)")
                    }
                    try runWhenFree(isDistributed ? migration.withIndexes(step) : step, db)
                }
                try db.insertIfNew(
                    """
                    INSERT INTO market_migrations VALUES (\(migration.number), \(MarketClock.systemMs))
                    """)
            }
        }
    }

    /// Makes other transactions that call this for the same migration wait. It serves rules that
    /// span the rows of a service's tables, such as a limit on their number.
    func lockTables(in db: any Connection) throws {
        _ = try db.rows(
            "SELECT number FROM market_migrations WHERE number = \(number) \(db.forUpdate)")
    }

    /// Moves a new table's indexes into its definition. A distributed engine takes seconds to add an
    /// index even to an empty table.
    private func withIndexes(_ step: Step) -> Step {
        guard case .table(let table, var definition) = step else { return step }
        for case .index(let name, let indexed, let columns, let unique) in steps
        where indexed == table {
            definition += ", \(unique ? "UNIQUE KEY" : "KEY") \(name) (\(columns))"
        }
        return .table(table, definition)
    }

    /// The tables that grow with the orders, each with its primary key. A table with a second unique
    /// key, such as `market_orders`, cannot be here: that key would have to span the partitions.
    private static let partitioned = [
        "market_order_details": "detail_order", "market_shipments": "order_id",
        "market_events": "event",
    ]

    private static func options(of table: String, _ flavor: MySQLFlavor) -> String {
        let common = "ENGINE=InnoDB CHARSET=utf8mb4 COLLATE=utf8mb4_bin"
        switch flavor {
        case .mysql, .mariaDB: return common
        case .oceanBase:
            guard let key = partitioned[table] else { return common }
            return "\(common) PARTITION BY KEY (\(key)) PARTITIONS \(MySQLFlavor.partitions)"
        case .tiDB:
            // Ids must rise across its servers: they order lists and version cached pages. It splits
            // a large table by itself.
            return common + " AUTO_ID_CACHE=1"
        }
    }

    /// A change of a table waits for every transaction that has used the table, and all other
    /// statements wait behind it. So it waits for a second only, and is tried again after a pause.
    private static func runWhenFree(_ step: Step, _ db: any Connection) throws {
        guard let session = db as? MySQLSession else { return try run(step, db) }
        try db.execute("SET SESSION lock_wait_timeout = 1")
        defer { _ = try? db.execute("SET SESSION lock_wait_timeout = DEFAULT") }
        for _ in 0..<5 {
            do { return try run(step, db) } catch is Unavailable where !session.isLost {
                Thread.sleep(forTimeInterval: 3)
            }
        }
        try run(step, db)
    }

    private static func run(_ step: Step, _ db: any Connection) throws {
        let isMySQL = db.dialect == .mysql
        switch step {
        case .table(let name, let columns):
            let key =
                isMySQL ? "BIGINT PRIMARY KEY AUTO_INCREMENT" : "INTEGER PRIMARY KEY AUTOINCREMENT"
            let options = db.flavor.map { Self.options(of: name, $0) } ?? ""
            let body = columns.replacing("id ID", with: "id \(key)")
            try db.execute("CREATE TABLE IF NOT EXISTS \(raw: name) (\(raw: body)) \(raw: options)")
        case .column(let name, let table, let type):
            let existing: SQL =
                isMySQL
                ? "SHOW COLUMNS FROM \(raw: table) WHERE Field = \(name)"
                : "SELECT name FROM pragma_table_xinfo(\(table)) WHERE name = \(name)"
            guard try db.row(existing) == nil else { return }
            try db.execute("ALTER TABLE \(raw: table) ADD COLUMN \(raw: name) \(raw: type)")
        case .fill(let statement): try db.execute(statement)
        case .index(let name, let table, let columns, let unique):
            let kind = (unique ? "UNIQUE INDEX" : "INDEX") + (isMySQL ? "" : " IF NOT EXISTS")
            do {
                try db.execute(
                    "CREATE \(raw: kind) \(raw: name) ON \(raw: table) (\(raw: columns))")
            } catch let error as SQLError where MySQLFailure(code: error.code) == .duplicateIndex {}
        }
    }
}
