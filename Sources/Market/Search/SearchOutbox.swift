/// The entries of a search index that are out of date.
///
/// MySQL commits the outbox's rows in any order, so a reader cannot keep its place by their ids.
/// They are therefore moved to a log, whose positions are given out under a lock. The log has one
/// row for each entry, and any number of indexes can follow it from any position.
struct SearchOutbox: Sendable {
    static let migration = Migration(
        4,
        [
            .table("market_search_outbox", "id ID, listing_id BIGINT NOT NULL"),
            .table(
                "market_search_log", "listing_id BIGINT PRIMARY KEY, changed_at BIGINT NOT NULL"),
            .index("market_search_log_order", on: "market_search_log", "changed_at"),
            .table(
                "market_search_state",
                "one BIGINT PRIMARY KEY, head BIGINT NOT NULL, build BIGINT NOT NULL"),
        ])

    static let batch = 500
    static let cars = SearchOutbox(tables: "market_search", key: "listing_id")
    /// Products, hosts and shows.
    static let shop = SearchOutbox(tables: "market_find", key: "entry_key")

    /// The lock on the log, held until the transaction ends.
    struct Log {
        /// Greater than the position of every transaction that held the lock before.
        let position: Int64
        /// The position of the last request to rebuild, or of the log's creation.
        let build: Int64
    }

    /// The start of the tables' names.
    private let tables: SQL
    private let key: SQL

    /// - Parameter count: the number of positions to take, from the log's `position` on.
    func lock(taking count: Int = 1, in db: any Connection) throws -> Log {
        // Positions keep up with the time, so they still grow after the database is restored.
        let floor = MarketClock.systemMs * 1_000
        let select: SQL = "SELECT head, build FROM \(tables)_state WHERE one = 1 \(db.forUpdate)"
        var state = try db.row(select)
        if state == nil {
            try db.insertIfNew("INSERT INTO \(tables)_state VALUES (1, \(floor), \(floor))")
            state = try db.row(select)
        }
        let position = max((state?.integer("head") ?? 0) + 1, floor)
        try db.execute(
            "UPDATE \(tables)_state SET head = \(position + Int64(count) - 1) WHERE one = 1")
        return Log(position: position, build: state?.integer("build") ?? floor)
    }

    func add(_ entry: Int64, in db: any Connection) throws {
        try db.execute("INSERT INTO \(tables)_outbox (\(key)) VALUES (\(entry))")
    }

    func isEmpty(in db: any Connection) throws -> Bool {
        try db.row("SELECT id FROM \(tables)_outbox LIMIT 1") == nil
    }

    /// Moves some rows to the log, and returns whether there may be more.
    func moveToLog(in db: any Connection) throws -> Bool {
        let log = try lock(taking: Self.batch, in: db)
        let rows = try db.rows(
            "SELECT id, \(key) AS entry FROM \(tables)_outbox ORDER BY id LIMIT \(Self.batch)")
        for (row, position) in zip(rows, log.position...) {
            try db.execute(
                "REPLACE INTO \(tables)_log VALUES (\(row.integer("entry")), \(position))")
            // With a list of ids, MySQL may scan the table and wait for uncommitted rows.
            try db.execute("DELETE FROM \(tables)_outbox WHERE id = \(row.integer("id"))")
        }
        return rows.count == Self.batch
    }

    /// The first changes after a position, with the columns `entry` and `changed_at`.
    func changes(after position: Int64, limit: Int, in db: any Connection) throws -> [Row] {
        try db.rows(
            """
            SELECT \(key) AS entry, changed_at FROM \(tables)_log WHERE changed_at > \(position)
            ORDER BY changed_at LIMIT \(limit)
            """)
    }

    func build(in db: any Connection) throws -> Int64 {
        try db.integer("SELECT build FROM \(tables)_state")
    }

    /// Makes every index that follows this outbox read all entries again.
    private func requestRebuild(in db: any Connection) throws {
        let log = try lock(in: db)
        try db.execute("UPDATE \(tables)_state SET build = \(log.position) WHERE one = 1")
    }

    static func requestRebuilds(in db: any Connection) throws {
        for outbox in [cars, shop] { try outbox.requestRebuild(in: db) }
    }
}
