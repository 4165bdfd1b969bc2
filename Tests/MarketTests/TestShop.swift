import DownpourClient
import Foundation
import RouteTestSupport
import Testing

@testable import Market

/// A market with a seller, a buyer who has `funds`, an operator, and a clock that can skip days.
struct TestShop {
    static let funds = 2 * TestMarket.deposit
    static let teaDraft = #"{"title":"龙井","price":10000,"stock":5}"#

    let market: TestMarket
    let seller: TestMarket.User
    let buyer: TestMarket.User
    let staff: RouteClient

    static func with(_ settings: [String: String] = [:], _ body: (TestShop) async throws -> Void)
        async throws
    {
        try await TestMarket.with(settings) { market in
            let shop = try await TestShop(
                market: market, seller: market.user("sam", as: .seller), buyer: market.user("ann"),
                staff: market.user("olga", as: .operator).api)
            try await market.fund(shop.buyer, fen: funds)
            try await body(shop)
        }
    }

    static func id(_ json: JSON?) throws -> Int64 { try #require(json?["id"]?.integer) }

    /// Moves the clock to so many days after the start, and waits for the deadlines that are due.
    func skip(toDay day: Int64) async throws {
        try market.setClock(toMs: MarketClock.systemMs + day * MarketClock.dayMs)
        let nowMs = market.platform.clock.nowMs
        try await waitUntil("the deadlines have passed") {
            try await count(
                "market_jobs WHERE kind = 'order-clock' AND (due_ms <= \(nowMs) OR attempts > 0)"
            ) == 0
        }
    }

    func count(_ rows: SQL) async throws -> Int64 {
        try await market.platform.database.readLatest {
            try $0.integer("SELECT COUNT(*) FROM \(rows)")
        }
    }

    func expect(_ wallet: String, toHave fen: Int64) async throws {
        try await waitUntil("\(wallet) has \(fen) fen") {
            try await market.platform.edge.call(.walletInfo(wallet)).balanceFen == fen
        }
    }

    func checkOut(_ listing: Int64, _ body: String = "{}") async throws -> RouteClient.Reply {
        try await buyer.api.call("PUT /v1/cart/\(listing)", #"{"quantity":1}"#)
        return try await buyer.api.with("Idempotency-Key", UUID().uuidString).send(
            "POST /v1/checkouts", body)
    }

    /// The path of a new order of the listing.
    func order(_ listing: Int64, _ body: String = "{}") async throws -> String {
        "/v1/orders/\(try await Self.id(checkOut(listing, body).json["orders"]?.elements.first))"
    }

    func paidOrder(_ body: String = "{}") async throws -> String {
        let order = try await order(market.publish(by: seller), body)
        try await buyer.api.call("POST \(order)/payment")
        return order
    }

    func state(of order: String) async throws -> String? {
        try await staff.call("GET \(order)")["state"]?.text
    }

    /// A product with five units at 10,000 fen.
    func tea() async throws -> Int64 {
        try Self.id(await product(Self.teaDraft))
    }

    /// A product that the operator has approved, by default the seller's.
    func product(_ draft: String, of owner: RouteClient? = nil) async throws -> JSON {
        try await approve((owner ?? seller.api).call("POST /v1/products", draft))
    }

    /// Approves what its seller's reply shows of a product.
    @discardableResult
    func approve(_ product: JSON) async throws -> JSON {
        let revision = try #require(product["review"]?["revision"]?.integer)
        return try await staff.call(
            "POST /v1/products/\(Self.id(product))/approval", #"{"revision":\#(revision)}"#)
    }

    func startSale(_ body: String) async throws -> JSON {
        let id = try Self.id(await seller.api.call("POST /v1/sales", body))
        return try await seller.api.call("POST /v1/sales/\(id)/start", "{}")
    }

    /// Reserves on the edge, as soon as the edge's clock has reached the sale's start.
    func reserve(_ sale: JSON, as user: Int64) async throws -> Reservation {
        let sku = try #require(sale["sku"]?.text)
        let edge = market.platform.edge
        try await waitUntil("the sale opens") {
            try await edge.call(.stockInfo(sku)).state != .scheduled
        }
        return try await edge.call(.stockReserve(sku, user: String(user)))
    }

    /// The path of the order that the buyer wins in the sale.
    func win(_ sale: JSON) async throws -> String {
        let reservation = try #require(await reserve(sale, as: buyer.id).order)
        return
            "/v1/orders/\(try Self.id(await buyer.api.call("PUT /v1/reservations/\(reservation)")))"
    }
}
