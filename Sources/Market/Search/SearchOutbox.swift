/// The listings whose entries in the search index are out of date.
enum SearchOutbox {
    static let migration = Migration(
        4, [.table("market_search_outbox", "id ID, listing_id BIGINT NOT NULL")])

    static func add(_ listing: Int64, in db: any Connection) throws {
        try db.execute("INSERT INTO market_search_outbox (listing_id) VALUES (\(listing))")
    }
}
