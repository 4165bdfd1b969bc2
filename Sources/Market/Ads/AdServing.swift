import DownpourClient
import Hummingbird

/// Shows ads to viewers, and charges for their clicks.
struct AdServing: Sendable {
    private struct Impression: Encodable {
        let id: Int64
        let title: String
        let listing: Int64?
        let url: String?
        let clickToken: String
    }

    private let platform: Platform
    private let time: LocalTime
    /// Clicks of one viewer in an hour, on all ads together.
    private let clickRate: Int

    init(_ platform: Platform) throws {
        self.platform = platform
        time = try LocalTime(platform.settings)
        clickRate = Int(
            try platform.settings.integer("AD_CLICK_RATE", default: 20, in: 1...1_000_000))
    }

    func register(in registry: inout Registry) {
        registry.routes.get("/v1/ads/slots/{slot}", serve)
        registry.routes.post("/v1/ads/{id}/clicks", click)
    }

    private func serve(_ call: Call) async throws -> Response {
        let slot = try call.path("slot").adSlot()
        let nowMs = platform.clock.nowMs
        let rows = try await platform.database.read {
            try $0.rows(
                """
                SELECT * FROM market_ads WHERE \(Ad.active(in: slot, nowMs: nowMs))
                  AND (listing_id IS NULL OR EXISTS (
                    SELECT 1 FROM market_listings l WHERE l.id = listing_id AND l.state = 'published'))
                """)
        }
        var ads = rows.map(Ad.init).filter { $0.isScheduled(atMs: nowMs, time) }
        while let ad = Self.takeByWeight(from: &ads) {
            // A stale balance can only show an ad for a second too long: the click's transfer decides.
            guard try await platform.edge.cached(.walletInfo(ad.wallet)).balanceFen >= ad.clickPrice
            else { continue }
            return try .json(
                Impression(
                    id: ad.id, title: ad.title, listing: ad.listing, url: ad.url,
                    clickToken: ClickToken.issue(for: ad, nowMs: nowMs)))
        }
        return .noContent
    }

    private static func takeByWeight(from ads: inout [Ad]) -> Ad? {
        guard !ads.isEmpty else { return nil }
        var point = Int64.random(in: 0..<ads.reduce(0) { $0 + $1.weight })
        var index = 0
        while point >= ads[index].weight {
            point -= ads[index].weight
            index += 1
        }
        return ads.remove(at: index)
    }

    /// The transfer is the click's only record, so a copy that dies leaves nothing half done.
    private func click(_ call: Call) async throws -> Response {
        let id = try call.path("id").id()
        let token = try await call.body("clickToken")["clickToken"]
        let user = try await call.optionalUser()
        let ad = try await platform.database.readLatest { try Ad.find(id, in: $0) }
        let nowMs = platform.clock.nowMs
        let nonce = try ClickToken.verify(token, for: ad, nowMs: nowMs)
        guard ad.isScheduled(atMs: nowMs, time) else { return try .json(["outcome": "inactive"]) }
        let viewer = user.map { "user \($0.id)" } ?? "address \(call.clientAddress)"
        try await call.limit("ad-click", by: viewer, to: clickRate, per: .seconds(3_600))
        let outcome: String
        do {
            let transfer = try await platform.edge.call(
                .walletTransfer(
                    from: ad.wallet, to: ad.spentWallet, fen: ad.clickPrice,
                    request: "click:\(nonce)"))
            outcome =
                switch transfer.outcome {
                case .transferred: "charged"
                case .repeated: "repeat"
                default: "exhausted"
                }
        } catch {
            guard error.code == .used else { throw error }
            outcome = "repeat"
        }
        return try .json(["outcome": outcome])
    }
}
