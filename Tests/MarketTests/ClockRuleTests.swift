import DownpourClient
import RouteTestSupport
import Testing

@testable import Market

@Suite("The market's rules that follow the calendar", .serialized)
struct ClockRuleTests {
    private let hourMs = MarketClock.hourMs
    private let dayMs = MarketClock.dayMs
    private let startMs = MarketClock.systemMs

    /// 10:00 in Shanghai on the Monday that is this many weeks after the latest one.
    private func monday(_ weeks: Int64) -> Int64 {
        let (firstMs, weekMs) = (4 * dayMs + 2 * hourMs, 7 * dayMs)
        return firstMs + ((startMs - firstMs) / weekMs + weeks) * weekMs
    }

    /// Adds the job that a firing of the weekly timer adds, and waits until it is done.
    private func swap(_ market: TestMarket, firedAtMs: Int64) async throws {
        let (database, key) = (market.platform.database, String(firedAtMs))
        try await database.write { try Jobs.add("offers", key: key, in: $0) }
        try await waitUntil("the job is done") {
            try await database.read {
                try $0.rows("SELECT id FROM market_jobs WHERE job_key = \(key)").isEmpty
            }
        }
    }

    @Test("a copy whose clock is behind swaps the offers to the right week")
    func slowClock() async throws {
        try await TestMarket.with { market in
            let sam = try await market.user("sam", as: .seller)
            let (car, other) = (
                try await market.publish(by: sam), try await market.publish(by: sam)
            )
            let staff = try await market.user("op", as: .operator).api
            func agree(on listing: Int64, price: Int64) async throws {
                let offer = try await staff.call(
                    "POST /v1/offers", #"{"listing":\#(listing),"price":\#(price)}"#)
                try await sam.api.call("PUT /v1/offers/\(try TestShop.id(offer))/consent")
            }
            func column(_ name: String, of path: String) async throws -> [Int64] {
                let items = try await staff.call("GET \(path)")["items"]?.elements ?? []
                return items.compactMap { $0[name]?.integer }
            }
            try market.setClock(toMs: monday(-3) - 30_000)
            try await agree(on: car, price: 5_000)
            try await swap(market, firedAtMs: monday(-3))
            #expect(try await column("price", of: "/v1/offers") == [5_000])

            // The edge returns from an outage at 10:00, with an event for the first missed Monday.
            try market.setClock(toMs: monday(-1) - 30_000)
            try await agree(on: other, price: 6_000)
            try await swap(market, firedAtMs: monday(-2))
            try market.setClock(toMs: monday(-1))
            try await waitUntil("the new offer stands") {
                try await column("price", of: "/v1/offers") == [6_000]
            }
            #expect(
                try await column("startsAt", of: "/v1/offers/swaps") == [monday(-1), monday(-3)])
        }
    }

    @Test("an ad runs only in its days and hours, and its clicks expire and are limited")
    func ads() async throws {
        try await TestMarket.with(["AD_CLICK_RATE": "2"]) { market in
            let (staff, tenMs) = (try await market.user("op", as: .operator).api, monday(2))
            let made = try await staff.call(
                "POST /v1/ads",
                """
                {"title":"Tyres","url":"https://example.com/t","clickPrice":30,"budget":3000,
                 "slot":"home","startsAt":\(tenMs),"endsAt":\(tenMs + 2 * dayMs),"hours":[10,23]}
                """)
            let ad = "/v1/ads/\(try #require(made["id"]?.integer))"
            func waitForBudget(_ fen: Int64) async throws {
                try await waitUntil("\(fen) fen are left") {
                    try await staff.call("GET \(ad)")["remaining"]?.integer == fen
                }
            }
            func token(_ viewer: RouteClient) async throws -> String? {
                try await viewer.call("GET /v1/ads/slots/home")["clickToken"]?.text
            }
            func click(_ viewer: RouteClient, _ token: String?) async throws -> RouteClient.Reply {
                try await viewer.send("POST \(ad)/clicks", #"{"clickToken":"\#(token ?? "")"}"#)
            }
            try await waitForBudget(3_000)
            for hours: Int64 in [-24, 0, 1, 13, 14, 48, 24] {
                try market.setClock(toMs: tenMs + hours * hourMs)
                let isShown = try await token(market.guest) != nil
                #expect(isShown == [0, 13, 24].contains(hours), "\(hours) hours after its start")
            }
            let old = try await token(market.guest)
            try market.setClock(toMs: market.platform.clock.nowMs + 31 * 60_000)
            let late = try await click(market.guest, old)
            #expect(late.status == 400 && late["field"]?.text == "clickToken")
            for viewer in [market.guest, try await market.user("ann").api] {
                for _ in 1...2 {
                    #expect(try await click(viewer, token(viewer))["outcome"]?.text == "charged")
                }
                #expect(try await click(viewer, token(viewer)).status == 429)
            }
            try await waitForBudget(2_880)
        }
    }

    @Test("an order keeps the price of a stored offer, and takes no coupon beside it")
    func offerPrice() async throws {
        try await TestMarket.with { market in
            let car = try await market.publish(by: market.user("sam", as: .seller))
            let (ann, price) = (try await market.user("ann").api, TestMarket.deposit - 1)
            try await ann.call("PUT /v1/cart/\(car)", #"{"quantity":1}"#)
            // Earlier releases began offers without consent. Those have no sale, and apply in the cart.
            let endsMs = monday(3)
            try await market.platform.database.write { db in
                try db.execute(
                    "INSERT INTO market_offer_swaps VALUES (99990101, 0, \(endsMs), 0, 1)")
                try db.execute(
                    """
                    INSERT INTO market_offers (listing_id, listing_version, price, week, queued_ms)
                    VALUES (\(car), 1, \(price), 99990101, 0)
                    """)
            }
            let coupons = try await ann.call("GET /v1/me/coupons")["items"]
            let coupon = try #require(coupons?.elements.first?["id"]?.integer)
            let rejected = try await ann.with("Idempotency-Key", "a")
                .send("POST /v1/checkouts", #"{"coupon":\#(coupon)}"#)
            #expect(rejected.status == 409 && rejected["field"]?.text == "coupon")
            let checkout = try await ann.with("Idempotency-Key", "b").call("POST /v1/checkouts")
            let id = try #require(checkout["orders"]?.elements.first?["id"]?.integer)
            try market.setClock(toMs: monday(4))
            let order = try await ann.call("GET /v1/orders/\(id)")
            let amounts: [Int64?] = ["price", "deposit", "balance"].map { order[$0]?.integer }
            #expect(amounts == [price, price, 0])
        }
    }
}
