/// Recent changes that make a cached detail page stale.
enum DetailInvalidations {
    static let migration = Migration(
        5,
        [.table("market_invalidations", "id ID, listing_id BIGINT NOT NULL, at_ms BIGINT NOT NULL")]
    )

    static func add(_ listing: Int64, in db: any Connection) throws {
        try db.execute(
            "INSERT INTO market_invalidations (listing_id, at_ms) VALUES (\(listing), \(MarketClock.systemMs))"
        )
    }
}
