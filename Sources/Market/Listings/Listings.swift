import Hummingbird

/// Sellers submit and change listings. `Reviews` has what operators do with them.
///
/// After an edit, a listing's orders cannot be paid until it is approved again. Withdrawing a
/// listing cancels its test drives.
struct Listings: Sendable {
    static let migration = Migration(
        3,
        [
            .table(
                "market_listings",
                """
                id ID, seller_id BIGINT NOT NULL, state VARCHAR(16) NOT NULL,
                version BIGINT NOT NULL DEFAULT 1, title VARCHAR(120) NOT NULL,
                description TEXT NOT NULL, brand VARCHAR(40) NOT NULL, series VARCHAR(40) NOT NULL,
                model VARCHAR(60) NOT NULL, city VARCHAR(40) NOT NULL, price BIGINT NOT NULL,
                deposit BIGINT NOT NULL, new_price BIGINT, km BIGINT NOT NULL, months BIGINT NOT NULL,
                inspection VARCHAR(11) NOT NULL, retention BIGINT NOT NULL, units BIGINT NOT NULL,
                tag1 VARCHAR(20), tag2 VARCHAR(20), tag3 VARCHAR(20), reason TEXT,
                views BIGINT NOT NULL DEFAULT 0, rating BIGINT NOT NULL DEFAULT 0,
                ratings BIGINT NOT NULL DEFAULT 0, created_ms BIGINT NOT NULL, published_ms BIGINT
                """),
            .index("market_listings_seller", on: "market_listings", "seller_id, id"),
            .index("market_listings_state", on: "market_listings", "state, id"),
            .index("market_listings_views", on: "market_listings", "state, views"),
            .index("market_listings_rating", on: "market_listings", "state, rating, ratings"),
            .index("market_listings_newest", on: "market_listings", "state, published_ms"),
            .table(
                "market_test_drives",
                """
                id ID, listing_id BIGINT NOT NULL, seller_id BIGINT NOT NULL, buyer_id BIGINT NOT NULL,
                starts_ms BIGINT NOT NULL
                """),
            .index(
                "market_drives_car", on: "market_test_drives", "listing_id, starts_ms", unique: true
            ),
            .index(
                "market_drives_buyer", on: "market_test_drives", "buyer_id, starts_ms", unique: true
            ),
            .index("market_drives_seller", on: "market_test_drives", "seller_id, starts_ms"),
        ])

    static let maxPendingPerSeller = 100

    let platform: Platform
    private let depositRate: Int64

    init(_ platform: Platform) throws {
        self.platform = platform
        depositRate = try platform.settings.integer("DEPOSIT_RATE", default: 500, in: 1...10_000)
    }

    func register(in registry: inout Registry, lists: Lists) {
        registry.onAccount(.stoppedSelling) { try withdrawAll(of: $0, in: $1) }
        registry.onAccount(.deleted) { try Self.forget(of: $0, in: $1) }
        Reviews(listings: self, lists: lists).register(in: &registry)
        registry.routes.post("/v1/listings") { try await submit($0, lists.lexicon) }
        registry.routes.get("/v1/listings/{id}", show)
        registry.routes.put("/v1/listings/{id}") { try await edit($0, lists.lexicon) }
        registry.routes.delete("/v1/listings/{id}", withdraw)
        registry.routes.get("/v1/me/listings") { call in
            let seller = try await call.user()
            return try await page(
                "seller_id = \(seller.id) AND \(try Paging(call).newestFirst)", call)
        }
        registry.routes.get("/v1/review-queue") { call in
            _ = try await call.user(.operator)
            return try await page("state = 'pending' AND \(try Paging(call).oldestFirst)", call)
        }
    }

    /// Adds a listing that waits for review, and returns its id.
    func add(_ submission: Submission, seller: Int64, in db: any Connection) throws -> Int64 {
        let columns = submission.columns(depositRate: depositRate)
        let id = try db.insert(
            """
            INSERT INTO market_listings
              (seller_id, state, units, created_ms, \(raw: columns.map(\.name).joined(separator: ", ")))
            VALUES (\(seller), 'pending', \(submission.units ?? 1), \(platform.clock.nowMs),
              \(SQL.joined(columns.map(\.value), by: ", ")))
            """)
        try ListingDetails.save(submission, of: id, seller: seller, in: db)
        return id
    }

    /// Withdraws the listings of an account that may no longer sell.
    private func withdrawAll(of seller: Int64, in db: any Connection) throws {
        let rows = try db.rows(
            """
            SELECT id FROM market_listings
            WHERE seller_id = \(seller) AND state IN ('pending', 'published') \(db.forUpdate)
            """)
        for id in rows.map({ $0.integer("id") }) {
            try db.execute("UPDATE market_listings SET state = 'withdrawn' WHERE id = \(id)")
            try Listing.changed(id, in: db)
            try TestDrives(platform: platform).cancelUpcoming(of: id, in: db)
        }
    }

    /// Erases an account's photos, places and contacts.
    private static func forget(of account: Int64, in db: any Connection) throws {
        try Photos.forget(of: account, in: db)
        try db.execute(
            "UPDATE market_listing_details SET photos = NULL, place = NULL, contact = NULL WHERE listing_id",
            among: "SELECT id FROM market_listings WHERE seller_id = \(account)")
    }

    /// The change that publishes a listing.
    func publication(tags: [String]) -> SQL {
        """
        state = 'published', tag1 = \(tags[0]), tag2 = \(tags[1]), tag3 = \(tags[2]), reason = NULL,
        published_ms = COALESCE(published_ms, \(platform.clock.nowMs))
        """
    }

    private func submission(_ call: Call, _ lexicon: Lexicon) async throws -> Submission {
        var submission = try await Submission(call)
        try submission.useNames(of: lexicon)
        return submission
    }

    private func submit(_ call: Call, _ lexicon: Lexicon) async throws -> Response {
        let seller = try await call.verifiedUser(.seller)
        let submission = try await submission(call, lexicon)
        let listing = try await platform.database.write { db in
            try Account.lock(seller.id, in: db)
            let pending = try db.integer(
                "SELECT COUNT(*) FROM market_listings WHERE seller_id = \(seller.id) AND state = 'pending'"
            )
            guard pending < Self.maxPendingPerSeller else {
                throw Problem.conflict(
                    "limit", "\(pending) of your listings are waiting for review")
            }
            return try Listing.find(
                add(submission, seller: seller.id, in: db), withContact: true, in: db)
        }
        return try .json(listing, status: .created)
    }

    private func show(_ call: Call) async throws -> Response {
        let id = try call.path("id").id()
        let user = try await call.optionalUser()
        let found = try await platform.database.readLatest {
            try Listing.find(id, withContact: true, in: $0)
        }
        guard var listing = found else { throw Problem.notFound("listing \(id)") }
        if listing.seller != user?.id, user?.isOperator != true {
            guard listing.isPublic else { throw Problem.notFound("listing \(id)") }
            listing.contact = nil
        }
        return try .json(listing)
    }

    /// An edit takes the listing off the market until it is approved again.
    private func edit(_ call: Call, _ lexicon: Lexicon) async throws -> Response {
        let seller = try await call.user(.seller)
        let submission = try await submission(call, lexicon)
        return try await change(call) { listing, db in
            try Self.checkOwner(seller, of: listing)
            guard submission.units ?? listing.units == listing.units else {
                throw Problem.conflict(
                    "fixed", "units cannot be changed; submit another listing", field: "units")
            }
            try ListingDetails.save(submission, of: listing.id, seller: seller.id, in: db)
            var edited = submission
            if (edited.brand, edited.series, edited.model) != (
                listing.brand, listing.series, listing.model
            ) {
                // The inspector graded another car.
                try ListingDetails.set("grades = NULL", of: listing.id, in: db)
            } else if listing.inspected == true {
                edited.inspection = listing.inspection
            }
            let columns = edited.columns(depositRate: depositRate).map {
                SQL("\(raw: $0.name) = \($0.value)")
            }
            return
                "state = 'pending', reason = NULL, version = version + 1, \(SQL.joined(columns, by: ", "))"
        }
    }

    private func withdraw(_ call: Call) async throws -> Response {
        let user = try await call.user()
        return try await change(call) { listing, db in
            if !user.isOperator { try Self.checkOwner(user, of: listing) }
            if user.id != listing.seller, listing.state != .withdrawn {
                try Reviews.recordTakeDown(of: listing, by: user, reason: "", platform, in: db)
            }
            return "state = 'withdrawn'"
        }
    }

    /// Locks the listing in the path, applies the change that `decide` returns, and replies with it.
    func change(
        _ call: Call, evenIfSold: Bool = false,
        _ decide: @escaping @Sendable (Listing, any Connection) throws -> SQL
    ) async throws -> Response {
        let id = try call.path("id").id()
        let listing = try await platform.database.write { db in
            guard let listing = try Listing.find(id, locking: true, in: db) else {
                throw Problem.notFound("listing \(id)")
            }
            let change = try decide(listing, db)
            guard evenIfSold || listing.state != .sold else {
                throw Problem.conflict("state", "listing \(id) is sold")
            }
            try db.execute("UPDATE market_listings SET \(change) WHERE id = \(id)")
            try Listing.changed(id, in: db)
            let changed = try Listing.find(id, withContact: true, in: db)
            if changed?.state == .withdrawn {
                try TestDrives(platform: platform).cancelUpcoming(of: id, in: db)
            }
            return changed
        }
        return try .json(listing)
    }

    private static func checkOwner(_ user: Account, of listing: Listing) throws {
        guard listing.seller == user.id else {
            throw Problem.forbidden("listing \(listing.id) belongs to another seller")
        }
    }

    private func page(_ condition: SQL, _ call: Call) async throws -> Response {
        let paging = try Paging(call)
        let page = try await platform.database.readLatest { db in
            let rows = try db.rows("SELECT * FROM market_listings WHERE \(condition)")
            let page = paging.page(of: rows, Listing.init)
            return Paging.Page(
                items: try Listing.complete(page.items, withContact: true, in: db), next: page.next)
        }
        return try .json(page)
    }
}
