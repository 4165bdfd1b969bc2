import Foundation
import RouteTestSupport
import Testing

@testable import Market

@Suite("Operators' daily limits")
struct OperatorLimitTests {
    private static let deposit = TestMarket.deposit
    private static let actions = "/v1/operator-actions"
    private static let why = #"{"reason":"checked"}"#

    private static func withLimit(
        _ fen: Int64, _ body: (TestShop, RouteClient) async throws -> Void
    )
        async throws
    {
        try await TestShop.with(["OPERATOR_DAILY_FEN": "\(fen)"]) {
            try await body($0, $0.market.user("otto", as: .operator).api)
        }
    }

    private static func disputed(_ shop: TestShop) async throws -> String {
        let order = try await shop.paidOrder()
        try await shop.buyer.api.call("PUT \(order)/dispute", #"{"reason":"scratched"}"#)
        return order
    }

    private static func decide(_ order: String, _ fen: Int64, as staff: RouteClient) async throws
        -> Int
    {
        try await staff.send("POST \(order)/dispute/decision", #"{"refund":\#(fen),"verdict":"v"}"#)
            .status
    }

    /// The path of a new request.
    private static func ask(
        _ staff: RouteClient, _ action: String, _ subject: String, _ more: String = ""
    ) async throws -> String {
        let id = subject.split(separator: "/").last ?? ""
        let body = #"{"action":"\#(action)","subject":\#(id),"reason":"agreed"\#(more)}"#
        return "\(actions)/\(try TestShop.id(await staff.call("POST \(actions)", body)))"
    }

    @Test("refunds add up for 24 hours, and for each operator")
    func addsUp() async throws {
        try await Self.withLimit(1_000) { shop, other in
            let orders = try await [Self.disputed(shop), Self.disputed(shop)]
            #expect(try await Self.decide(orders[0], 600, as: shop.staff) == 200)
            #expect(try await Self.decide(orders[1], 401, as: shop.staff) == 403)
            let order = try await shop.staff.call("GET \(orders[1])")
            #expect(
                order["dispute"]?["state"] == .text("open") && order["dispute"]?["verdict"] == nil)
            #expect(try await shop.staff.call("GET /v1/me/operator-limit")["used"]?.integer == 600)
            #expect(try await other.call("GET /v1/me/operator-limit")["used"]?.integer == 0)
            try await shop.skip(toDay: 1)
            #expect(try await Self.decide(orders[1], 1_000, as: shop.staff) == 200)
        }
    }

    @Test("a larger share of a gift needs an approval of that share, which works once")
    func giftShares() async throws {
        try await TestShop.with { shop in
            func set(_ gift: String, _ share: Int) async throws -> Int {
                let body = #"{"name":"n","price":100,"share":\#(share)}"#
                return try await shop.staff.send("PUT /v1/gifts/\(gift)", body).status
            }
            #expect(try await [set("a", 10_000), set("a", 3_000)] == [403, 200])
            #expect(
                try await [set("a", 3_001), set("b", 3_001), set("b", 3_000)] == [403, 403, 200])
            try await shop.staff.call("POST /v1/starter-gifts")
            #expect(try await set("rose", 5_000) == 403)
            let request = try await Self.ask(shop.staff, "share", "7000")
            #expect(try await shop.staff.send("POST \(request)/approval", Self.why).status == 403)
            let other = try await shop.market.user("otto", as: .operator).api
            try await other.call("POST \(request)/approval", Self.why)
            #expect(
                try await [set("a", 9_000), set("a", 7_000), set("a", 7_000)] == [403, 200, 200])
            #expect(try await set("b", 7_000) == 403)
        }
    }

    @Test("of two refunds at once, only one fits")
    func race() async throws {
        try await Self.withLimit(1_000) { shop, _ in
            let (orders, staff) = try await (
                [Self.disputed(shop), Self.disputed(shop)], shop.staff
            )
            async let first = Self.decide(orders[0], 600, as: staff)
            async let second = Self.decide(orders[1], 600, as: staff)
            #expect(try await [first, second].sorted() == [200, 403])
        }
    }

    @Test("an approval is another operator's, for one operator, order and amount, and is logged")
    func approval() async throws {
        try await Self.withLimit(0) { shop, other in
            let orders = try await [Self.disputed(shop), Self.disputed(shop)]
            let request = try await Self.ask(shop.staff, "refund", orders[0], #","amount":500"#)
            #expect(
                try await Self.ask(shop.staff, "refund", orders[0], #","amount":500"#) == request)
            #expect(try await Self.decide(orders[0], 500, as: shop.staff) == 403)
            for api in [shop.staff, shop.buyer.api] {
                #expect(try await api.send("POST \(request)/approval", Self.why).status == 403)
            }
            #expect(try await other.send("POST \(request)/approval", "{}").status == 400)
            try await other.call("POST \(request)/approval", Self.why)
            #expect(try await Self.decide(orders[0], 501, as: shop.staff) == 403)
            #expect(try await Self.decide(orders[1], 500, as: shop.staff) == 403)
            #expect(try await Self.decide(orders[0], 500, as: other) == 403)
            #expect(try await Self.decide(orders[0], 500, as: shop.staff) == 200)
            try await shop.expect("user:\(shop.buyer.id)", toHave: 500)
            let logged = try await other.call("GET \(Self.actions)")["items"]?.elements ?? []
            #expect(
                logged.flatMap { item in
                    ["state", "reason", "decisionReason"].map { item[$0]?.text }
                }
                    == ["done", "agreed", "checked"])
            #expect(try await other.send("POST \(request)/approval", Self.why).status == 409)
            #expect(try await shop.staff.call("GET /v1/me/operator-limit")["used"]?.integer == 0)
        }
    }

    @Test(
        "an order is ended only with an approval that still holds",
        arguments: ["cancellation", "completion"])
    func ending(action: String) async throws {
        try await Self.withLimit(Self.deposit - 1) { shop, other in
            let order = try await shop.paidOrder()
            func approve() async throws -> String {
                #expect(try await shop.staff.send("POST \(order)/\(action)").status == 403)
                let request = try await Self.ask(shop.staff, action, order)
                try await other.call("POST \(request)/approval", Self.why)
                return request
            }
            try await other.call("POST \(approve())/rejection", Self.why)
            _ = try await approve()
            try await shop.skip(toDay: 1)
            _ = try await approve()
            #expect(try await shop.state(of: order) == "paid")
            for _ in 0..<2 { try await shop.staff.call("POST \(order)/\(action)") }
            let logged = try await other.call("GET \(Self.actions)")["items"]?.elements ?? []
            #expect(logged.map { $0["state"]?.text } == ["done", "expired", "rejected"])
        }
    }

    @Test("buyers and sellers have no limit, and do not approve about their own orders")
    func parties() async throws {
        try await Self.withLimit(0) { shop, other in
            let orders = try await [shop.paidOrder(), shop.paidOrder()]
            let roles = "PUT /v1/accounts/\(shop.buyer.id)/roles"
            #expect(try await shop.staff.send(roles, #"{"roles":["operator"]}"#).status == 403)
            let appointment = try await Self.ask(shop.staff, "appointment", "\(shop.buyer.id)")
            try await other.call("POST \(appointment)/approval", Self.why)
            try await shop.staff.call(roles, #"{"roles":["operator"]}"#)
            let request = try await Self.ask(shop.staff, "cancellation", orders[0])
            #expect(
                try await shop.buyer.api.send("POST \(request)/approval", Self.why).status == 403)
            try await shop.buyer.api.call("POST \(orders[0])/completion")
            try await shop.seller.api.call("POST \(orders[1])/cancellation")
            // The approval is used up, and removing the role needs none.
            try await shop.staff.call(roles, #"{"roles":[]}"#)
            #expect(try await shop.staff.send(roles, #"{"roles":["operator"]}"#).status == 403)
        }
    }

    @Test("there is a limit by default, and without one actions are only logged")
    func settings() async throws {
        func dailyFen(_ given: [String: String]) throws -> Int64? {
            try OperatorLimits(Settings(environment: given), clock: MarketClock(offsetFile: nil))
                .dailyFen
        }
        var off = ["DOWNPOUR_MARKET_OPERATOR_LIMITS": "false"]
        #expect(try [dailyFen([:]), dailyFen(off)] == [1_000_000, nil])
        off["DOWNPOUR_MARKET_OPERATOR_DAILY_FEN"] = "5"
        #expect(throws: SettingError.self) { try dailyFen(off) }
        try await TestShop.with(["OPERATOR_LIMITS": "false"]) { shop in
            for _ in 0..<2 { try await shop.staff.call("POST \(shop.paidOrder())/cancellation") }
            let own = try await shop.staff.call("GET /v1/me/operator-limit")
            #expect(own["used"]?.integer == 2 * Self.deposit && own["limit"] == nil)
        }
    }
}
