import RouteTestSupport
import Testing

@testable import Market

@Suite("The valuation of a listing", .serialized)
struct ValuationRouteTests {
    @Test("the price list replaces a seller's figures")
    func figures() async throws {
        try await TestShop.with(["DETAIL_DEADLINE_MS": "10000"]) { shop in
            try await shop.staff.call(
                "PUT /v1/prices",
                #"{"brand":"宝马","series":"3系","model":"325Li","newPrice":30000000}"#)
            let listing = "/v1/listings/\(try await shop.market.publish(by: shop.seller))"
            let valuation = try await shop.market.guest.call("GET \(listing)/detail")["valuation"]
            #expect(
                ["newPrice", "floor"].compactMap { valuation?[$0]?.integer } == [
                    30_000_000, 4_500_000,
                ])
        }
    }
}
