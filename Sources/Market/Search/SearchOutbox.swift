/// The listings whose entries in the search index are out of date.
///
/// MySQL commits the outbox's rows in any order, so a reader cannot keep its place by their ids.
/// They are therefore moved to a log, whose positions are given out under a lock. The log has one
/// row for each listing, and any number of indexes can follow it from any position.
enum SearchOutbox {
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

    /// The lock on the log, held until the transaction ends.
    struct Log {
        /// Greater than the position of every transaction that held the lock before.
        let position: Int64
        /// The position of the last request to rebuild, or of the log's creation.
        let build: Int64

        /// - Parameter count: the number of positions to take, from `position` on.
        init(taking count: Int = 1, in db: any Connection) throws {
            // Positions keep up with the time, so they still grow after the database is restored.
            let floor = MarketClock.systemMs * 1_000
            let select: SQL =
                "SELECT head, build FROM market_search_state WHERE one = 1 \(db.forUpdate)"
            var state = try db.row(select)
            if state == nil {
                try db.insertIfNew("INSERT INTO market_search_state VALUES (1, \(floor), \(floor))")
                state = try db.row(select)
            }
            position = max((state?.integer("head") ?? 0) + 1, floor)
            build = state?.integer("build") ?? floor
            try db.execute(
                "UPDATE market_search_state SET head = \(position + Int64(count) - 1) WHERE one = 1"
            )
        }
    }

    static func add(_ listing: Int64, in db: any Connection) throws {
        try db.execute("INSERT INTO market_search_outbox (listing_id) VALUES (\(listing))")
    }

    static func isEmpty(in db: any Connection) throws -> Bool {
        try db.row("SELECT id FROM market_search_outbox LIMIT 1") == nil
    }

    /// Moves some rows to the log, and returns whether there may be more.
    static func moveToLog(in db: any Connection) throws -> Bool {
        let log = try Log(taking: batch, in: db)
        let rows = try db.rows(
            "SELECT id, listing_id FROM market_search_outbox ORDER BY id LIMIT \(batch)")
        for (row, position) in zip(rows, log.position...) {
            try db.execute(
                "REPLACE INTO market_search_log VALUES (\(row.integer("listing_id")), \(position))")
            // With a list of ids, MySQL may scan the table and wait for uncommitted rows.
            try db.execute("DELETE FROM market_search_outbox WHERE id = \(row.integer("id"))")
        }
        return rows.count == batch
    }

    /// The first changes after a position, with the columns `listing_id` and `changed_at`.
    static func changes(after position: Int64, limit: Int, in db: any Connection) throws -> [Row] {
        try db.rows(
            "SELECT * FROM market_search_log WHERE changed_at > \(position) ORDER BY changed_at LIMIT \(limit)"
        )
    }

    static func build(in db: any Connection) throws -> Int64 {
        try db.integer("SELECT build FROM market_search_state")
    }

    /// Makes every index read all listings again.
    static func requestRebuild(in db: any Connection) throws {
        let log = try Log(in: db)
        try db.execute("UPDATE market_search_state SET build = \(log.position) WHERE one = 1")
    }
}
