/// An item as it was read from the database. Its entry is made later, outside the transaction.
protocol Indexable: Sendable {
    /// Its id in the index, above 0.
    var indexKey: Int64 { get }
    var indexEntry: IndexEntry { get }
}

/// The items of one index.
protocol Corpus: Sendable {
    var outbox: SearchOutbox { get }

    /// The items with these keys that may be found.
    func items(_ keys: [Int64], in db: any Connection) throws -> [any Indexable]

    /// The next items that may be found, by rising key. Fewer than `limit` means that none follows.
    func items(after key: Int64, limit: Int, in db: any Connection) throws -> [any Indexable]
}

/// The published listings.
struct CarCorpus: Corpus {
    let outbox = SearchOutbox.cars

    func items(_ keys: [Int64], in db: any Connection) throws -> [any Indexable] {
        try Listing.published(keys, in: db)
    }

    func items(after key: Int64, limit: Int, in db: any Connection) throws -> [any Indexable] {
        let rows = try db.rows(
            """
            SELECT * FROM market_listings WHERE state = 'published' AND id > \(key)
            ORDER BY id LIMIT \(limit)
            """)
        return try Listing.complete(rows.map(Listing.init), in: db)
    }
}

extension Listing: Indexable {
    var indexKey: Int64 { id }

    var indexEntry: IndexEntry {
        let facets = [
            Terms.facet(.city, city), Terms.facet(.brand, brand),
            Terms.facet(.cityAndBrand, city, brand), Terms.facet(.series, brand, series),
        ]
        let ofTags = tags.flatMap { [Terms.facet(.tag, $0), Terms.facet(.cityAndTag, city, $0)] }
        return IndexEntry(
            names: [title, brand, series, model], rest: [description, city] + tags,
            facets: facets + ofTags, price: currentPrice, km: km, months: months,
            published: publishedAt ?? 0)
    }
}
