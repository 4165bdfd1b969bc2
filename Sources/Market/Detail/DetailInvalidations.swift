/// Recent changes that make a cached detail page stale.
///
/// The id of a listing's latest change is its version. A page is cached with the version that was
/// read before its parts, and is served only while this copy knows no higher one. So no page has to
/// be deleted, and a fill that races with a change stores a page that is already rejected.
enum DetailInvalidations {
    static let migration = Migration(
        5,
        [
            .table(
                "market_invalidations", "id ID, listing_id BIGINT NOT NULL, at_ms BIGINT NOT NULL"),
            .index("market_invalidations_listing", on: "market_invalidations", "listing_id, id"),
            .index("market_invalidations_time", on: "market_invalidations", "at_ms"),
        ])

    /// Well above the greatest maximum age of a page.
    private static let retentionMs: Int64 = 900_000
    private static let pruneBatch = 5_000

    /// The versions that this process has written or read.
    static let known = KnownVersions()

    static func add(_ listing: Int64, in db: any Connection) throws {
        // With this lock, one listing's changes commit in the order of their ids.
        guard
            try db.row("SELECT id FROM market_listings WHERE id = \(listing) \(db.forUpdate)")
                != nil
        else { return }
        let version = try db.insert(
            "INSERT INTO market_invalidations (listing_id, at_ms) VALUES (\(listing), \(MarketClock.systemMs))"
        )
        // This copy shows the change at once. A rollback only leaves the page uncached for a while.
        known.raise(listing, to: version)
    }

    static func version(of listing: Int64, in db: any Connection) throws -> Int64 {
        try db.integer("SELECT MAX(id) FROM market_invalidations WHERE listing_id = \(listing)")
    }

    /// Deletes some old rows, and returns whether there may be more.
    static func prune(_ database: any Database) async throws -> Bool {
        let cutoffMs = MarketClock.systemMs - retentionMs
        // The newest row stays, so that a lower maximum id can only mean a restored database.
        let old = try await database.readLatest { db in
            try db.rows(
                """
                SELECT id FROM market_invalidations
                WHERE at_ms < \(cutoffMs) AND id < (SELECT MAX(id) FROM market_invalidations)
                LIMIT \(pruneBatch)
                """
            ).map { $0.integer("id") }
        }
        guard !old.isEmpty else { return false }
        try await database.write {
            try $0.execute("DELETE FROM market_invalidations WHERE id IN (\(list: old))")
        }
        return old.count == pruneBatch
    }
}
