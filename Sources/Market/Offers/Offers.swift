/// The stored weekly offers: those of the present week, and the queue for the coming one.
///
/// The seller's consent makes an offer a `Sale` that opens with its week. An offer without it is
/// dropped.
enum Offers {
    static let migration = Migration(
        12,
        [
            .table(
                "market_offers",
                """
                id ID, listing_id BIGINT NOT NULL, listing_version BIGINT NOT NULL,
                price BIGINT NOT NULL, week BIGINT NOT NULL, queued_ms BIGINT NOT NULL
                """),
            .index("market_offers_listing", on: "market_offers", "listing_id, week", unique: true),
            .table(
                "market_offer_swaps",
                """
                id BIGINT PRIMARY KEY, starts_ms BIGINT NOT NULL, ends_ms BIGINT NOT NULL,
                swapped_ms BIGINT NOT NULL, offers BIGINT NOT NULL
                """),
        ])

    static let maxQueued = 100
    /// The `week` of a queued offer. Any other is the `id` of a swap.
    static let queued: Int64 = 0

    struct Offer: Encodable, Sendable {
        let id: Int64
        let listing: Listing
        let price: Int64
        /// False once the listing has been edited, withdrawn or sold.
        let valid: Bool
        /// Present once the seller has agreed.
        var sale: Sale?
    }

    /// This week's offer price, or nil if the listing has none.
    static func price(of listing: Listing, nowMs: Int64, in db: any Connection) throws -> Int64? {
        guard listing.state == .published else { return nil }
        // The start is not compared: this copy's clock may be behind the clock of the swap.
        return try db.row(
            """
            SELECT o.price AS price FROM market_offers o JOIN market_offer_swaps s ON s.id = o.week
            WHERE o.listing_id = \(listing.id) AND o.listing_version = \(listing.version)
              AND s.ends_ms > \(nowMs)
            """)?.integer("price")
    }

    /// The offers of a week or of the queue, in the order in which they were queued.
    static func all(week: Int64, in db: any Connection) throws -> [Offer] {
        let sales = try Sale.all(
            where: "offer_id IN (SELECT id FROM market_offers WHERE week = \(week))", in: db)
        let rows = try db.rows(
            """
            SELECT l.*, o.id AS offer_id, o.price AS offer_price, o.listing_version AS offer_version
            FROM market_offers o JOIN market_listings l ON l.id = o.listing_id
            WHERE o.week = \(week) ORDER BY o.id
            """
        )
        return try zip(rows, Listing.complete(rows.map(Listing.init), in: db)).map { row, listing in
            Offer(
                id: row.integer("offer_id"), listing: listing, price: row.integer("offer_price"),
                valid: listing.state == .published
                    && listing.version == row.integer("offer_version"),
                sale: sales.first { $0.offer == row.integer("offer_id") })
        }
    }

    /// Queues an offer, in place of the listing's queued one if there is one.
    @discardableResult
    static func queue(listing id: Int64, price: Int64, nowMs: Int64, in db: any Connection) throws
        -> Offer
    {
        try migration.lockTables(in: db)
        guard let listing = try Listing.find(id, in: db), listing.state == .published else {
            throw Problem.conflict("state", "listing \(id) is not published", field: "listing")
        }
        guard price < listing.price else {
            let detail = "price must be below the listing's price of \(listing.price) fen"
            throw Problem.conflict("price", detail, field: "price")
        }
        try removeAll(where: "listing_id = \(id) AND week = \(queued)", in: db)
        guard
            try db.integer("SELECT COUNT(*) FROM market_offers WHERE week = \(queued)") < maxQueued
        else {
            throw Problem.conflict("limit", "\(maxQueued) offers are queued; remove one first")
        }
        let offer = try db.insert(
            """
            INSERT INTO market_offers (listing_id, listing_version, price, week, queued_ms)
            VALUES (\(id), \(listing.version), \(price), \(queued), \(nowMs))
            """)
        return Offer(id: offer, listing: listing, price: price, valid: true)
    }

    /// Removes a queued or running offer.
    static func remove(_ id: Int64, in db: any Connection) throws {
        try migration.lockTables(in: db)
        guard try removeAll(where: "id = \(id)", in: db) else {
            throw Problem.notFound("offer \(id)")
        }
    }

    /// Removes offers with their sales, and returns whether there were any.
    @discardableResult
    private static func removeAll(where condition: SQL, in db: any Connection) throws -> Bool {
        let rows = try db.rows("SELECT id, listing_id FROM market_offers WHERE \(condition)")
        let ids = rows.map { $0.integer("id") }
        try Sale.endAll(where: "offer_id IN (\(list: ids))", in: db)
        try db.execute("DELETE FROM market_offers WHERE id IN (\(list: ids))")
        for row in rows { try Listing.changed(row.integer("listing_id"), in: db) }
        return !rows.isEmpty
    }

    /// Sets the free units of a queued offer's listing aside for a sale in the offer's week.
    @discardableResult
    static func accept(_ offer: Offer, _ platform: Platform, in db: any Connection) throws -> Sale {
        if let sale = offer.sale { return sale }
        let item = Item(offer.listing)
        guard offer.valid else { throw item.notOnSale }
        let time = try LocalTime(platform.settings)
        let queuedMs = try db.integer("SELECT queued_ms FROM market_offers WHERE id = \(offer.id)")
        let week = time.week(atMs: time.week(atMs: queuedMs).endsMs)
        return try Sale.add(
            item.id, units: max(item.freeUnits(in: db), 1), price: offer.price,
            opensMs: week.startsMs,
            closesMs: week.endsMs, offer: offer.id, platform, in: db)
    }

    /// Replaces the running offers by those that were queued before the week began. Does nothing
    /// if this week or a later one has had its swap.
    static func swap(to week: LocalTime.Week, nowMs: Int64, in db: any Connection) throws {
        try migration.lockTables(in: db)
        guard try latestWeek(in: db) < week.id else { return }
        let due: SQL = "week = \(queued) AND queued_ms < \(week.startsMs)"
        try removeAll(where: "week <> \(queued)", in: db)
        let sale: SQL = "SELECT 1 FROM market_sales WHERE offer_id = market_offers.id"
        try removeAll(where: "\(due) AND NOT EXISTS (\(sale))", in: db)
        try db.execute("UPDATE market_offers SET week = \(week.id) WHERE \(due)")
        let running = try all(week: week.id, in: db)
        for offer in running { try Listing.changed(offer.listing.id, in: db) }
        let count = running.count { $0.valid }
        try db.execute(
            """
            INSERT INTO market_offer_swaps (id, starts_ms, ends_ms, swapped_ms, offers)
            VALUES (\(week.id), \(week.startsMs), \(week.endsMs), \(nowMs), \(count))
            """)
    }

    /// Opens the present week with these offers, without waiting for a Monday. Does nothing if the
    /// week has had its swap.
    static func openPresentWeek(
        with offers: [(listing: Int64, price: Int64)], _ platform: Platform, in db: any Connection
    ) throws {
        let nowMs = platform.clock.nowMs
        let week = try LocalTime(platform.settings).week(atMs: nowMs)
        try migration.lockTables(in: db)
        guard try latestWeek(in: db) < week.id else { return }
        for offer in offers {
            let queued = try queue(
                listing: offer.listing, price: offer.price, nowMs: week.startsMs - 1, in: db)
            try accept(queued, platform, in: db)
        }
        try swap(to: week, nowMs: nowMs, in: db)
    }

    private static func latestWeek(in db: any Connection) throws -> Int64 {
        try db.integer("SELECT MAX(id) FROM market_offer_swaps")
    }
}
