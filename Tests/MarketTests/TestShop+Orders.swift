import DownpourClient
import RouteTestSupport
import Testing

@testable import Market

extension TestShop {
    static let teaFen: Int64 = 10_000
    static let parcel = #"{"state":"shipped","carrier":"顺丰","tracking":"SF1380042917365"}"#

    func address(of user: TestMarket.User, name: String = "安安", street: String = "文一路1号")
        async throws -> String
    {
        let place =
            #"{"name":"\#(name)","phone":"13800000000","region":"杭州市","street":"\#(street)"}"#
        return #"{"address":\#(try Self.id(await user.api.call("POST /v1/me/addresses", place)))}"#
    }

    /// The paths of paid orders of one unit of tea, one for each of these buyers.
    func paidTea(for buyers: [TestMarket.User], shipped: Bool = false) async throws -> [String] {
        let sale = try await startSale(#"{"product":\#(tea()),"units":5,"limit":5}"#)
        var orders: [String] = []
        for user in buyers {
            let won = try #require(await reserve(sale, as: user.id).order)
            let id = try Self.id(await user.api.call("PUT /v1/reservations/\(won)"))
            orders.append("/v1/orders/\(id)")
            try await user.api.call("POST /v1/orders/\(id)/payment", address(of: user))
            if shipped { try await seller.api.call("PUT /v1/orders/\(id)/shipment", Self.parcel) }
        }
        return orders
    }

    func paidTea(_ count: Int, shipped: Bool = false) async throws -> [String] {
        try await paidTea(for: Array(repeating: buyer, count: count), shipped: shipped)
    }

    func agreeOnReturn(_ order: String) async throws {
        try await buyer.api.call(
            "PUT \(order)/dispute", #"{"kind":"refund","reason":"尺码不对","return":true}"#)
        try await seller.api.call("POST \(order)/dispute/acceptance", #"{"returnAddress":"龙井路1号"}"#)
    }

    /// Returns shipped goods, and waits for their refund.
    func giveBack(_ order: String, tracking: String) async throws {
        try await agreeOnReturn(order)
        try await buyer.api.call(
            "PUT \(order)/dispute/return", #"{"carrier":"圆通","tracking":"\#(tracking)"}"#)
        try await seller.api.call("POST \(order)/dispute/acceptance")
        try await expect(order, dispute: "refunded")
    }

    func secondBuyer() async throws -> TestMarket.User {
        let user = try await market.user("bob")
        try await market.fund(user, fen: Self.funds)
        return user
    }

    /// The text at a path of keys in the order, such as `dispute.state`.
    func text(_ keys: String, of order: String) async throws -> String? {
        var value: JSON? = try await staff.call("GET \(order)")
        for key in keys.split(separator: ".") { value = value?[String(key)] }
        return value?.text
    }

    func notices(_ type: String, to user: TestMarket.User? = nil) async throws -> Int64 {
        let own: SQL = user.map { "account_id = \($0.id)" } ?? "1 = 1"
        return try await count("market_notices WHERE type = \(type) AND \(own)")
    }

    func expect(_ order: String, dispute state: String) async throws {
        try await waitUntil("the dispute of \(order) is \(state)") {
            try await text("dispute.state", of: order) == state
        }
    }

    func expect(_ order: String, refunded fen: Int64) async throws {
        try await waitUntil("\(order) has \(fen) fen refunded") {
            try await staff.call("GET \(order)")["refunded"]?.integer == fen
        }
    }
}
