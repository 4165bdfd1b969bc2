import DownpourClient
import RouteTestSupport
import Testing

@testable import Market

@Suite("The market's orders")
struct OrderRouteTests {
    /// A listing's only car, reserved by a buyer who has no money yet.
    private struct Sale {
        let seller: TestMarket.User
        let buyer: TestMarket.User
        let listing: Int64
        let order: String

        init(_ market: TestMarket) async throws {
            seller = try await market.user("sam", as: .seller)
            buyer = try await market.user("ann")
            listing = try await market.publish(by: seller)
            try await buyer.api.call("PUT /v1/cart/\(listing)", #"{"quantity":1}"#)
            order = try await Self.checkOut(buyer)
        }

        static func checkOut(_ buyer: TestMarket.User) async throws -> String {
            let reply = try await buyer.api.with("Idempotency-Key", "k").call("POST /v1/checkouts")
            return "/v1/orders/\(try #require(reply["orders"]?.elements.first?["id"]?.integer))"
        }
    }

    @Test("a repeated checkout gives the same order, which keeps the car from other buyers")
    func checkout() async throws {
        try await TestMarket.with { market in
            let sale = try await Sale(market)
            #expect(try await Sale.checkOut(sale.buyer) == sale.order)
            let other = try await market.user("bob").api
            let cart = try await other.send("PUT /v1/cart/\(sale.listing)", #"{"quantity":1}"#)
            #expect((cart.status, cart.problem) == (409, "sold-out"))
            #expect(try await other.send("GET \(sale.order)").status == 404)
        }
    }

    @Test("the deposit is held once, and reaches the seller without the commission")
    func completion() async throws {
        try await TestMarket.with { market in
            let sale = try await Sale(market)
            let buyer = sale.buyer.api
            try await market.fund(sale.buyer, fen: TestMarket.deposit - 1)
            #expect(try await buyer.send("POST \(sale.order)/payment").status == 402)
            try await market.fund(sale.buyer, fen: 1)
            for _ in 1...2 { try await buyer.call("POST \(sale.order)/payment") }
            #expect(try await market.wallet(of: sale.buyer) == [0, TestMarket.deposit, 0])
            #expect(try await sale.seller.api.send("POST \(sale.order)/completion").status == 403)
            try await buyer.call("POST \(sale.order)/completion")
            try await waitUntil("the seller is paid") {
                try await market.wallet(of: sale.seller) == [0, 0, TestMarket.deposit / 10 * 9]
            }
            #expect(try await market.wallet(of: sale.buyer) == [0, 0, 0])
        }
    }

    @Test("only the seller cancels a paid order, and the deposit then returns")
    func cancellation() async throws {
        try await TestMarket.with { market in
            let sale = try await Sale(market)
            try await market.fund(sale.buyer, fen: TestMarket.deposit)
            try await sale.buyer.api.call("POST \(sale.order)/payment")
            #expect(try await sale.buyer.api.send("POST \(sale.order)/cancellation").status == 403)
            try await sale.seller.api.call("POST \(sale.order)/cancellation")
            #expect(try await market.wallet(of: sale.buyer) == [TestMarket.deposit, 0, 0])
        }
    }
}
