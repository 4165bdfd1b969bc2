import DownpourClient
import Hummingbird

/// Operators create, list, pause and top up ads.
struct Ads: Sendable {
    /// An ad as operators see it.
    private struct Report: Encodable, Sendable {
        let id: Int64
        let slot: String
        let title: String
        let listing: Int64?
        let url: String?
        let weight: Int64
        let clickPrice: Int64
        let startsAt: Int64
        let endsAt: Int64?
        let hours: [Int]?
        let paused: Bool
        let budget: Int64
        let wallet: String
        /// The last three are absent while the edge cannot be reached.
        let remaining: Int64?
        let spent: Int64?
        let clicks: Int64?

        init(_ ad: Ad, remaining: Int64?, spent: Int64?) {
            (id, slot, title, listing, url) = (ad.id, ad.slot, ad.title, ad.listing, ad.url)
            (weight, clickPrice, budget, wallet) = (ad.weight, ad.clickPrice, ad.budget, ad.wallet)
            (startsAt, endsAt, hours, paused) = (ad.startsMs, ad.endsMs, ad.hours, ad.isPaused)
            self.remaining = remaining
            self.spent = spent
            clicks = spent.map { $0 / ad.clickPrice }
        }
    }

    let platform: Platform

    func register(in registry: inout Registry) {
        registry.routes.post("/v1/ads", create)
        registry.routes.get("/v1/ads", list)
        registry.routes.get("/v1/ads/{id}", show)
        registry.routes.put("/v1/ads/{id}/paused", setPaused)
        registry.routes.post("/v1/ads/{id}/top-ups", topUp)
        registry.onJob(AdFunding.job, AdFunding(platform: platform).run)
    }

    private func create(_ call: Call) async throws -> Response {
        _ = try await call.user(.operator)
        let draft = try await AdDraft(call)
        let ad = try await platform.database.write {
            try draft.create(nowMs: platform.clock.nowMs, in: $0)
        }
        return try .json(await reports([ad])[0], status: .created)
    }

    private func list(_ call: Call) async throws -> Response {
        _ = try await call.user(.operator)
        let paging = try Paging(call)
        let filter: SQL =
            try call.query("slot").optional.map { "slot = \(try $0.adSlot())" } ?? "1 = 1"
        let rows = try await platform.database.readLatest {
            try $0.rows("SELECT * FROM market_ads WHERE \(filter) AND \(paging.newestFirst)")
        }
        let items = await reports(rows.prefix(paging.limit).map(Ad.init))
        return try .json(
            Paging.Page(items: items, next: rows.count > items.count ? items.last?.id : nil))
    }

    private func show(_ call: Call) async throws -> Response {
        _ = try await call.user(.operator)
        let id = try call.path("id").id()
        let ad = try await platform.database.readLatest { try Ad.find(id, in: $0) }
        return try .json(await reports([ad])[0])
    }

    private func setPaused(_ call: Call) async throws -> Response {
        _ = try await call.user(.operator)
        let id = try call.path("id").id()
        let isPaused = try await call.body("paused")["paused"].flag()
        let ad = try await platform.database.write { db in
            try Ad.migration.lockTables(in: db)
            try db.execute("UPDATE market_ads SET paused = \(isPaused) WHERE id = \(id)")
            let ad = try Ad.find(id, in: db)
            if !isPaused { try Ad.checkLimit(of: ad.slot, nowMs: platform.clock.nowMs, in: db) }
            return ad
        }
        return try .json(await reports([ad])[0])
    }

    private func topUp(_ call: Call) async throws -> Response {
        _ = try await call.user(.operator)
        let id = try call.path("id").id()
        let key = try call.header("Idempotency-Key").optional?.text(1...128)
        let fen = try await call.body("amount")["amount"].integer(1...AdFunding.maxFen)
        let ad = try await platform.database.write {
            try AdFunding.add(fen, to: id, key: key, in: $0)
        }
        return try .json(await reports([ad])[0])
    }

    /// Does not fail with the edge: an error after a committed change would invite a second one.
    private func reports(_ ads: [Ad]) async -> [Report] {
        let queries = ads.flatMap { [$0.wallet, $0.spentWallet] }.map {
            Command<WalletInfo>.walletInfo($0)
        }
        let balances = await platform.edge.batch(queries, timeout: .seconds(2)).map {
            try? $0.get().balanceFen
        }
        return ads.enumerated().map { index, ad in
            Report(ad, remaining: balances[2 * index], spent: balances[2 * index + 1])
        }
    }
}
