import RouteTestSupport
import Testing

@testable import Market

@Suite struct TallyTests {
    /// The sale's reserved and paid units and its revenue, the product's stock, and the seller's share
    /// of the orders that were completed after this time.
    private func totals(_ shop: TestShop, after ms: Int64) async throws -> [Int64?] {
        let sale = try await shop.seller.api.call("GET /v1/me/sales")["items"]?.elements.first
        let product = try await shop.seller.api.call("GET /v1/me/products")["items"]?.elements.first
        let seller = shop.seller.id
        let share = try await shop.market.platform.database.readLatest {
            try Refunds.sellerShares(of: seller, completedAfterMs: ms, in: $0)
        }
        return ["reserved", "paid", "revenue"].map { sale?[$0]?.integer }
            + [product?["stock"]?.integer, share]
    }

    @Test("totals are the same before and after their orders are added up, at each step")
    func steps() async throws {
        try await TestShop.with { shop in
            let fen = TestShop.teaFen
            let share = fen * 9 / 10
            func expect(_ expected: [Int64?], after ms: Int64 = 0) async throws {
                #expect(try await totals(shop, after: ms) == expected)
                while try await Tally(platform: shop.market.platform).catchUp() {}
                #expect(try await totals(shop, after: ms) == expected)
            }
            let orders = try await shop.paidTea(4)
            let sale = try #require(
                await shop.seller.api.call("GET /v1/me/sales")["items"]?.elements.first)
            let unpaid = try await shop.win(sale)
            try await shop.seller.api.call("DELETE /v1/sales/\(TestShop.id(sale))")
            try await expect([1, 4, 4 * fen, 0, 0])
            try await shop.buyer.api.call("POST \(unpaid)/cancellation")
            for order in orders.prefix(3) {
                try await shop.seller.api.call("PUT \(order)/shipment", TestShop.parcel)
            }
            try await expect([0, 4, 4 * fen, 1, 0])
            // Only the unit that was not shipped comes back.
            for order in orders.suffix(2) {
                try await shop.seller.api.call("POST \(order)/cancellation")
            }
            for order in orders.prefix(2) {
                try await shop.buyer.api.call("POST \(order)/completion")
            }
            try await expect([0, 2, 2 * fen, 2, 2 * share])
            let firstMs = try await shop.market.platform.database.readLatest {
                try $0.integer(
                    "SELECT MIN(changed_ms) FROM market_orders WHERE state = 'completed'")
            }
            try await expect([0, 2, 2 * fen, 2, 2 * share], after: firstMs - 1)
            try await expect([0, 2, 2 * fen, 2, share], after: firstMs)
            try await shop.buyer.api.call("PUT \(orders[0])/dispute", #"{"reason":"碎了"}"#)
            try await expect([0, 2, 2 * fen, 2, share])
            try await shop.staff.call(
                "POST \(orders[0])/dispute/decision", #"{"refund":1000,"verdict":"属实"}"#)
            try await waitUntil("the refund lowers the revenue") {
                try await totals(shop, after: 0)[2] == 2 * fen - 1_000
            }
            try await expect([0, 2, 2 * fen - 1_000, 2, 2 * share - 900])
        }
    }

    @Test("revenue is what was paid less refunds, of open, completed and cancelled orders")
    func refunds() async throws {
        try await TestShop.with { shop in
            let (fen, seller) = (TestShop.teaFen, shop.seller.api)
            let orders = try await shop.paidTea(3)
            try await seller.with("Idempotency-Key", "a").call(
                "POST \(orders[0])/refunds", #"{"amount":100}"#)
            try await seller.call("PUT \(orders[1])/shipment", TestShop.parcel)
            try await shop.buyer.api.call("POST \(orders[1])/completion")
            try await waitUntil("the seller can pay a refund") {
                try await shop.market.wallet(of: shop.seller)[2] > 0
            }
            try await seller.with("Idempotency-Key", "b").call(
                "POST \(orders[1])/refunds", #"{"amount":200}"#)
            func figures() async throws -> [Int64?] {
                let sale = try await seller.call("GET /v1/me/sales")["items"]?.elements.first
                return ["revenue", "refunded"].map { sale?[$0]?.integer }
            }
            func expect(_ expected: [Int64?]) async throws {
                try await waitUntil("the sale has its refunds") { try await figures() == expected }
                while try await RefundTally(platform: shop.market.platform).catchUp() {}
                #expect(try await figures() == expected)
            }
            try await seller.call("POST \(orders[2])/cancellation")
            try await expect([2 * fen - 300, fen + 300])
            // These orders are counted already.
            try await seller.with("Idempotency-Key", "c").call(
                "POST \(orders[1])/refunds", #"{"amount":400}"#)
            try await expect([2 * fen - 700, fen + 700])
            try await seller.call("POST \(orders[0])/cancellation")
            try await expect([fen - 600, 2 * fen + 600])
        }
    }
}
