import Hummingbird

/// The routes of the weekly offers, and the timer that swaps them on Mondays.
struct WeeklyOffers: Sendable {
    private static let timer = "offers"
    /// How far a copy's clock may be behind the edge's.
    private static let clockSkewMs: Int64 = 60_000

    private struct List: Encodable, Sendable {
        var startsAt: Int64?
        var endsAt: Int64?
        var items: [Offers.Offer] = []
    }

    private let platform: Platform
    private let time: LocalTime

    init(_ platform: Platform) throws {
        self.platform = platform
        time = try LocalTime(platform.settings)
    }

    func register(in registry: inout Registry) {
        registry.routes.get("/v1/offers", present)
        registry.routes.post("/v1/offers", queue)
        registry.routes.get("/v1/offers/queue", queued)
        registry.routes.get("/v1/offers/swaps", swaps)
        registry.routes.delete("/v1/offers/{id}", remove)
        registry.routes.get("/v1/me/offers") { try await comingWeek(of: $0.user().id) }
        registry.routes.put("/v1/offers/{id}/consent", accept)
        registry.routes.delete("/v1/offers/{id}/consent", decline)
        registry.onTimer(Self.timer, cron: LocalTime.weekStarts, zone: time.zoneName) {
            try await swap(scheduledMs: Int64($0) ?? 0)
        }
    }

    /// After an outage the scheduled time is that of a past week, and with a slow clock it is in
    /// the future. The later of the two times gives the present week in both cases.
    private func swap(scheduledMs: Int64) async throws {
        let nowMs = platform.clock.nowMs
        let week = time.week(atMs: max(nowMs, scheduledMs))
        try await platform.database.write { db in
            if week.endsMs - nowMs <= Self.clockSkewMs {
                // This late firing may also stand for the Monday that this clock has not reached.
                try Jobs.add(Self.timer, key: String(week.endsMs), dueMs: week.endsMs, in: db)
            } else {
                try Offers.swap(to: week, nowMs: nowMs, in: db)
            }
        }
    }

    private func present(_ call: Call) async throws -> Response {
        let nowMs = platform.clock.nowMs
        let list = try await platform.database.read { db in
            guard
                let week = try db.row("SELECT * FROM market_offer_swaps ORDER BY id DESC LIMIT 1"),
                week.integer("ends_ms") > nowMs
            else { return List() }
            return List(
                startsAt: week.integer("starts_ms"), endsAt: week.integer("ends_ms"),
                items: try Offers.all(week: week.integer("id"), in: db).filter(\.valid))
        }
        return try .json(list)
    }

    private func queue(_ call: Call) async throws -> Response {
        _ = try await call.user(.operator)
        let body = try await call.body("listing", "price")
        let listing = try body["listing"].id()
        let price = try body["price"].integer(100...Submission.maxPrice)
        let offer = try await platform.database.write { db in
            let offer = try Offers.queue(
                listing: listing, price: price, nowMs: platform.clock.nowMs, in: db)
            try askSeller(about: offer, in: db)
            return offer
        }
        return try .json(offer, status: .created)
    }

    private func askSeller(about offer: Offers.Offer, in db: any Connection) throws {
        let (title, price) = (offer.listing.title, Notice.yuan(offer.price))
        try Notice(
            "offer.proposed", zh: "平台邀请「\(title)」以 \(price) 参加下周特价，请确认是否同意。",
            en: "We would like to offer \(title) for \(price) next week. Please agree or decline.",
            link: "#/my-products", ids: ["offer": offer.id]
        ).send(to: offer.listing.seller, key: String(offer.id), mail: true, in: db)
    }

    private func queued(_ call: Call) async throws -> Response {
        _ = try await call.user(.operator)
        return try await comingWeek(of: nil)
    }

    private func comingWeek(of seller: Int64?) async throws -> Response {
        let coming = time.week(atMs: time.week(atMs: platform.clock.nowMs).endsMs)
        let items = try await platform.database.readLatest {
            try Offers.all(week: Offers.queued, in: $0).filter {
                seller == nil || $0.listing.seller == seller
            }
        }
        return try .json(List(startsAt: coming.startsMs, endsAt: coming.endsMs, items: items))
    }

    private func accept(_ call: Call) async throws -> Response {
        let seller = try await call.user(.seller).id
        let id = try call.path("id").id()
        let offer = try await platform.database.write { db in
            var offer = try Self.queuedOffer(id, of: seller, in: db)
            offer.sale = try Offers.accept(offer, platform, in: db)
            return offer
        }
        return try .json(offer)
    }

    private func decline(_ call: Call) async throws -> Response {
        let seller = try await call.user().id
        let id = try call.path("id").id()
        try await platform.database.write {
            try Offers.remove(Self.queuedOffer(id, of: seller, in: $0).id, in: $0)
        }
        return .noContent
    }

    private static func queuedOffer(_ id: Int64, of seller: Int64, in db: any Connection) throws
        -> Offers.Offer
    {
        try Offers.migration.lockTables(in: db)
        let offer = try Offers.all(week: Offers.queued, in: db).first { $0.id == id }
        guard let offer, offer.listing.seller == seller else {
            throw Problem.notFound("queued offer \(id)")
        }
        return offer
    }

    private func remove(_ call: Call) async throws -> Response {
        _ = try await call.user(.operator)
        let id = try call.path("id").id()
        try await platform.database.write { try Offers.remove(id, in: $0) }
        return .noContent
    }

    private func swaps(_ call: Call) async throws -> Response {
        _ = try await call.user(.operator)
        let paging = try Paging(call)
        let rows = try await platform.database.readLatest {
            try $0.rows("SELECT * FROM market_offer_swaps WHERE \(paging.newestFirst)")
        }
        return try .json(
            paging.page(of: rows) {
                [
                    "week": $0.integer("id"), "startsAt": $0.integer("starts_ms"),
                    "endsAt": $0.integer("ends_ms"), "swappedAt": $0.integer("swapped_ms"),
                    "offers": $0.integer("offers"),
                ]
            })
    }
}
