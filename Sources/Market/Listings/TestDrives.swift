import Hummingbird

/// Bookings of one hour. Unique indexes keep a car, and a buyer, from being booked twice for an hour.
struct TestDrives: Sendable {
    static let maxUpcomingPerBuyer = 10
    static let horizonDays: Int64 = 30

    private struct Drive: Encodable {
        let id: Int64
        let listing: Int64
        let seller: Int64
        let buyer: Int64
        let startsAt: Int64

        init(_ row: Row) {
            id = row.integer("id")
            listing = row.integer("listing_id")
            seller = row.integer("seller_id")
            buyer = row.integer("buyer_id")
            startsAt = row.integer("starts_ms")
        }
    }

    let platform: Platform

    func register(in registry: inout Registry) {
        registry.routes.get("/v1/listings/{id}/test-drives", bookedHours)
        registry.routes.post("/v1/listings/{id}/test-drives", book)
        registry.routes.get("/v1/me/test-drives", list)
        registry.routes.delete("/v1/test-drives/{id}", cancel)
    }

    static func cancelUpcoming(of listing: Int64, nowMs: Int64, in db: any Connection) throws {
        try db.execute(
            "DELETE FROM market_test_drives WHERE listing_id = \(listing) AND starts_ms > \(nowMs)")
    }

    private func bookedHours(_ call: Call) async throws -> Response {
        let id = try call.path("id").id()
        let rows = try await platform.database.read { db in
            _ = try Listing.findPublic(id, in: db)
            return try db.rows(
                """
                SELECT starts_ms FROM market_test_drives
                WHERE listing_id = \(id) AND starts_ms > \(platform.clock.nowMs) ORDER BY starts_ms
                """)
        }
        return try .json(["booked": rows.map { $0.integer("starts_ms") }])
    }

    private func book(_ call: Call) async throws -> Response {
        let buyer = try await call.user()
        let id = try call.path("id").id()
        let startsMs = try await call.body("startsAt")["startsAt"].id()
        let nowMs = platform.clock.nowMs
        guard startsMs % MarketClock.hourMs == 0, startsMs > nowMs,
            startsMs <= nowMs + Self.horizonDays * MarketClock.dayMs
        else {
            throw Problem.invalid(
                "startsAt", "must be a full hour in the next \(Self.horizonDays) days")
        }
        let row = try await platform.database.write { db in
            let listing = try Listing.findPublic(id, in: db)
            guard listing.state == .published else {
                throw Problem.conflict("state", "listing \(id) is sold")
            }
            guard listing.seller != buyer.id else {
                throw Problem.forbidden("listing \(id) is your own")
            }
            try Account.lock(buyer.id, in: db)
            let upcoming = try db.integer(
                "SELECT COUNT(*) FROM market_test_drives WHERE buyer_id = \(buyer.id) AND starts_ms > \(nowMs)"
            )
            guard upcoming < Self.maxUpcomingPerBuyer else {
                throw Problem.conflict(
                    "limit", "you have \(upcoming) test drives ahead; cancel one first")
            }
            let isFree = try db.insertIfNew(
                """
                INSERT INTO market_test_drives (listing_id, seller_id, buyer_id, starts_ms)
                VALUES (\(id), \(listing.seller), \(buyer.id), \(startsMs))
                """)
            guard isFree else {
                let detail = "startsAt is taken: the car or you are booked for that hour"
                throw Problem.conflict("booked", detail, field: "startsAt")
            }
            return try db.row("SELECT * FROM market_test_drives WHERE id = \(db.lastInsertedID)")
        }
        return try .json(row.map(Drive.init), status: .created)
    }

    private func list(_ call: Call) async throws -> Response {
        let user = try await call.user()
        let paging = try Paging(call)
        let rows = try await platform.database.readLatest {
            try $0.rows(
                """
                SELECT * FROM market_test_drives
                WHERE (buyer_id = \(user.id) OR seller_id = \(user.id)) AND \(paging.newestFirst)
                """)
        }
        return try .json(paging.page(of: rows, Drive.init))
    }

    private func cancel(_ call: Call) async throws -> Response {
        let user = try await call.user()
        let id = try call.path("id").id()
        let deleted = try await platform.database.write {
            try $0.execute(
                """
                DELETE FROM market_test_drives
                WHERE id = \(id) AND (buyer_id = \(user.id) OR seller_id = \(user.id))
                """)
        }
        guard deleted == 1 else { throw Problem.notFound("test drive \(id)") }
        return .noContent
    }
}
