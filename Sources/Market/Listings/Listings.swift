import Hummingbird

/// Sellers submit and change listings, and operators review them.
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

    private let platform: Platform
    private let depositRate: Int64

    init(_ platform: Platform) throws {
        self.platform = platform
        depositRate = try platform.settings.integer("DEPOSIT_RATE", default: 500, in: 1...10_000)
    }

    func register(in registry: inout Registry) {
        registry.routes.post("/v1/listings", submit)
        registry.routes.get("/v1/listings/{id}", show)
        registry.routes.put("/v1/listings/{id}", edit)
        registry.routes.delete("/v1/listings/{id}", withdraw)
        registry.routes.post("/v1/listings/{id}/approval", approve)
        registry.routes.post("/v1/listings/{id}/rejection", reject)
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
        return try db.insert(
            """
            INSERT INTO market_listings
              (seller_id, state, units, created_ms, \(raw: columns.map(\.name).joined(separator: ", ")))
            VALUES (\(seller), 'pending', \(submission.units ?? 1), \(platform.clock.nowMs),
              \(SQL.joined(columns.map(\.value), by: ", ")))
            """)
    }

    /// The change that publishes a listing.
    func publication(tags: [String]) -> SQL {
        """
        state = 'published', tag1 = \(tags[0]), tag2 = \(tags[1]), tag3 = \(tags[2]), reason = NULL,
        published_ms = COALESCE(published_ms, \(platform.clock.nowMs))
        """
    }

    private func submit(_ call: Call) async throws -> Response {
        let seller = try await call.user(.seller)
        let submission = try await Submission(call)
        let listing = try await platform.database.write { db in
            try Account.lock(seller.id, in: db)
            let pending = try db.integer(
                "SELECT COUNT(*) FROM market_listings WHERE seller_id = \(seller.id) AND state = 'pending'"
            )
            guard pending < Self.maxPendingPerSeller else {
                throw Problem.conflict(
                    "limit", "\(pending) of your listings are waiting for review")
            }
            return try Listing.find(add(submission, seller: seller.id, in: db), in: db)
        }
        return try .json(listing, status: .created)
    }

    private func show(_ call: Call) async throws -> Response {
        let id = try call.path("id").id()
        let user = try await call.optionalUser()
        let listing = try await platform.database.readLatest { try Listing.find(id, in: $0) }
        guard let listing,
            listing.isPublic || listing.seller == user?.id || user?.isOperator == true
        else { throw Problem.notFound("listing \(id)") }
        return try .json(listing)
    }

    /// An edit takes the listing off the market until it is approved again.
    private func edit(_ call: Call) async throws -> Response {
        let seller = try await call.user(.seller)
        let submission = try await Submission(call)
        return try await change(call) { listing in
            try Self.checkOwner(seller, of: listing)
            guard submission.units ?? listing.units == listing.units else {
                throw Problem.conflict(
                    "fixed", "units cannot be changed; submit another listing", field: "units")
            }
            let columns = submission.columns(depositRate: depositRate).map {
                SQL("\(raw: $0.name) = \($0.value)")
            }
            return
                "state = 'pending', reason = NULL, version = version + 1, \(SQL.joined(columns, by: ", "))"
        }
    }

    private func withdraw(_ call: Call) async throws -> Response {
        let user = try await call.user()
        return try await change(call) { listing in
            if !user.isOperator { try Self.checkOwner(user, of: listing) }
            return "state = 'withdrawn'"
        }
    }

    private func approve(_ call: Call) async throws -> Response {
        _ = try await call.user(.operator)
        let body = try await call.body("version", "tags")
        return try await review(
            call, body["version"].id(), publication(tags: body["tags"].tags(3...3)))
    }

    private func reject(_ call: Call) async throws -> Response {
        _ = try await call.user(.operator)
        let body = try await call.body("version", "reason")
        let reason = try body["reason"].text(1...500, multiline: true)
        return try await review(
            call, body["version"].id(), "state = 'rejected', reason = \(reason)")
    }

    private func review(_ call: Call, _ version: Int64, _ verdict: SQL) async throws -> Response {
        try await change(call) { listing in
            guard listing.state == .pending else {
                throw Problem.conflict(
                    "state", "listing \(listing.id) is \(listing.state), not pending")
            }
            guard listing.version == version else {
                let detail =
                    "version is \(listing.version) after an edit by the seller; read the listing again"
                throw Problem.conflict("changed", detail, field: "version")
            }
            return verdict
        }
    }

    /// Locks the listing in the path, applies the change that `decide` returns, and replies with it.
    private func change(
        _ call: Call, _ decide: @escaping @Sendable (Listing) throws -> SQL
    ) async throws -> Response {
        let id = try call.path("id").id()
        let listing = try await platform.database.write { db in
            guard let listing = try Listing.find(id, locking: true, in: db) else {
                throw Problem.notFound("listing \(id)")
            }
            let change = try decide(listing)
            guard listing.state != .sold else {
                throw Problem.conflict("state", "listing \(id) is sold")
            }
            try db.execute("UPDATE market_listings SET \(change) WHERE id = \(id)")
            try Listing.changed(id, in: db)
            let changed = try Listing.find(id, in: db)
            if changed?.state == .withdrawn {
                try TestDrives.cancelUpcoming(of: id, nowMs: platform.clock.nowMs, in: db)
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
        let rows = try await platform.database.readLatest {
            try $0.rows("SELECT * FROM market_listings WHERE \(condition)")
        }
        return try .json(Paging(call).page(of: rows, Listing.init))
    }
}
