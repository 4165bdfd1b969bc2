import RouteTestSupport
import Testing

@testable import Market

@Suite("The valuation of a listing", .serialized)
struct ValuationRouteTests {
    @Test(
        "the price list replaces a seller's figures only with the strict rule",
        arguments: [
            (false, 3_000, [34_000_000, 10_200_000]), (false, 0, [34_000_000, 0]),
            (true, 3_000, [30_000_000, 4_500_000]),
        ] as [(Bool, Int, [Int64])])
    func figures(isStrict: Bool, retention: Int, expected: [Int64]) async throws {
        try await TestShop.with(["STRICT_LISTINGS": "\(isStrict)", "DETAIL_DEADLINE_MS": "10000"]) {
            shop in
            try await shop.staff.call(
                "PUT /v1/prices",
                #"{"brand":"宝马","series":"3系","model":"325Li","newPrice":30000000}"#)
            let car = TestMarket.car.replacing(":3000}", with: ":\(retention)}")
            let listing =
                "/v1/listings/\(try TestShop.id(await shop.seller.api.call("POST /v1/listings", car)))"
            try await shop.staff.call(
                "POST \(listing)/approval", #"{"version":1,"tags":["SUV","MPV","家用"]}"#)
            let valuation = try await shop.market.guest.call("GET \(listing)/detail")["valuation"]
            #expect(["newPrice", "floor"].compactMap { valuation?[$0]?.integer } == expected)
        }
    }
}
