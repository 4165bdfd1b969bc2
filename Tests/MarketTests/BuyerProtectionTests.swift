import DownpourClient
import RouteTestSupport
import Testing

@testable import Market

@Suite("Buyers' money in the market", .serialized)
struct BuyerProtectionTests {
    private static let reason = #"{"reason":"没有收到车"}"#

    private static func decision(_ fen: Int64) -> String { #"{"refund":\#(fen),"verdict":"已核实"}"# }

    @Test("a buyer is told of a delivery, and a dispute stops the automatic completion")
    func dispute() async throws {
        try await TestShop.with { shop in
            let (rejected, undecided) = try await (shop.paidOrder(), shop.paidOrder())
            for order in [rejected, undecided] {
                try await shop.seller.api.call("PUT \(order)/shipment", #"{"state":"delivered"}"#)
                try await shop.buyer.api.call("PUT \(order)/dispute", Self.reason)
            }
            let told = try await shop.count(
                "market_notices WHERE type = 'order.delivered' AND account_id = \(shop.buyer.id)")
            #expect(told == 2)
            #expect(try await shop.seller.api.send("DELETE \(rejected)/dispute").status == 403)
            #expect(try await shop.staff.send("POST \(rejected)/completion").problem == "disputed")
            try await shop.skip(toDay: 89)
            #expect(try await shop.state(of: rejected) == "paid")
            try await shop.staff.call("POST \(rejected)/dispute/decision", Self.decision(0))
            try await shop.skip(toDay: 90)
            #expect(try await shop.state(of: rejected) == "completed")
            #expect(try await shop.state(of: undecided) == "cancelled")
            try await shop.expect("user:\(shop.buyer.id)", toHave: TestMarket.deposit)
        }
    }

    @Test(
        "a refund is paid once, by the seller and the platform", arguments: [false, true],
        [TestMarket.deposit, 250_000])
    func refund(isCompleted: Bool, fen: Int64) async throws {
        try await TestShop.with { shop in
            let order = try await shop.paidOrder()
            let decide = "POST \(order)/dispute/decision"
            if isCompleted { try await shop.buyer.api.call("POST \(order)/completion") }
            try await shop.buyer.api.call("PUT \(order)/dispute", Self.reason)
            #expect(try await shop.buyer.api.send(decide, Self.decision(fen)).status == 403)
            #expect(try await shop.staff.send(decide, Self.decision(TestShop.funds)).status == 400)
            try await shop.staff.call(decide, Self.decision(fen))
            #expect(try await shop.staff.send(decide, Self.decision(fen)).status == 409)
            let kept = TestMarket.deposit - fen
            try await shop.expect(order, dispute: "refunded")
            let again = try await shop.buyer.api.send("PUT \(order)/dispute", Self.reason)
            #expect(again.status == (kept == 0 ? 409 : 200))
            try await shop.expect("user:\(shop.buyer.id)", toHave: TestShop.funds - kept)
            try await shop.expect("merchant:\(shop.seller.id)", toHave: kept / 10 * 9)
            try await shop.expect(Deposits.commissionWallet, toHave: kept / 10)
        }
    }

    @Test("a banned buyer gets a paid order refunded, and can buy nothing more")
    func banned() async throws {
        try await TestShop.with { shop in
            let paid = try await shop.paidOrder()
            let unpaid = try await shop.order(shop.market.publish(by: shop.seller))
            let account = "/v1/accounts/\(shop.buyer.id)"
            try await shop.staff.call("PUT \(account)/ban", #"{"reason":"刷单"}"#)
            try await shop.market.appoint(shop.buyer.id)
            let session = try await shop.market.guest.call(
                "POST /v1/sessions", #"{"email":"ann@example.com","password":"correct horse"}"#)
            let api = shop.market.guest.with(token: try #require(session["accessToken"]?.text))
            for request in [
                "POST \(unpaid)/payment", "GET /v1/cart", "POST /v1/me/payments",
                "POST /v1/me/withdrawals", "PUT /v1/reservations/1", "GET /v1/orders?role=operator",
            ] {
                #expect(try await api.send(request, "{}").problem == "account-banned", "\(request)")
            }
            #expect(try await api.send("POST \(paid)/cancellation").status == 403)
            #expect(try await api.call("GET /v1/orders")["items"]?.elements.count == 2)
            try await api.call("POST /v1/me/support", #"{"text":"请解封"}"#)
            try await api.call("PUT \(paid)/dispute", Self.reason)
            try await shop.staff.call(
                "POST \(paid)/dispute/decision", Self.decision(TestMarket.deposit))
            #expect(try await api.call("GET /v1/me/wallet")["balance"]?.integer == TestShop.funds)
            try await shop.staff.call("DELETE \(account)/ban")
            #expect(try await api.send("GET /v1/me").status == 401)
        }
    }

    @Test("an order keeps the listing as it was bought, and is paid only while that is published")
    func copy() async throws {
        try await TestShop.with { shop in
            let listing = try await shop.market.publish(by: shop.seller)
            let order = try await shop.order(listing)
            try await shop.seller.api.call("DELETE /v1/listings/\(listing)")
            try await shop.seller.api.call(
                "PUT /v1/listings/\(listing)", TestMarket.car.replacing(":30000,", with: ":230000,")
            )
            try await shop.staff.call(
                "POST /v1/listings/\(listing)/rejection", #"{"version":2,"reason":"no"}"#)
            #expect(try await shop.buyer.api.send("POST \(order)/payment").problem == "not-on-sale")
            #expect(try await shop.buyer.api.call("GET \(order)")["item"]?["km"]?.integer == 30_000)
        }
    }

    @Test("a buyer and a seller together gain nothing from a coupon")
    func coupon() async throws {
        try await TestShop.with { shop in
            try await shop.market.platform.edge.call(
                .walletTransfer(
                    from: "external:bank", to: Deposits.couponWallet, fen: Coupons.amountFen))
            let coupon = try TestShop.id(
                await shop.buyer.api.call("GET /v1/me/coupons")["items"]?.elements.first)
            let order = try await shop.paidOrder(#"{"coupon":\#(coupon)}"#)
            try await shop.buyer.api.call("POST \(order)/completion")
            try await shop.expect("merchant:\(shop.seller.id)", toHave: TestMarket.deposit)
            try await shop.buyer.api.call("PUT \(order)/dispute", Self.reason)
            try await shop.staff.call(
                "POST \(order)/dispute/decision", Self.decision(TestMarket.deposit))
            try await shop.expect(Deposits.couponWallet, toHave: Coupons.amountFen)
        }
    }

    @Test("an account that leaves orders unpaid gets no more that day, from a cart or a sale")
    func unpaid() async throws {
        try await TestShop.with(["UNPAID_PER_DAY": "1"]) { shop in
            _ = try await shop.paidOrder()
            let listing = try await shop.market.publish(by: shop.seller)
            try await shop.buyer.api.call("POST \(shop.order(listing))/cancellation")
            #expect(try await shop.checkOut(listing).problem == "unpaid")
            let sale = try await shop.startSale(#"{"product":\#(shop.tea()),"units":1}"#)
            let reservation = try #require(await shop.reserve(sale, as: shop.buyer.id).order)
            try await waitUntil("the unit is on sale again") {
                try await shop.market.platform.edge.call(.orderInfo(reservation)).state
                    == .cancelled
            }
            #expect(
                try await shop.buyer.api.send("PUT /v1/reservations/\(reservation)").problem
                    == "unpaid")
            try await shop.skip(toDay: 1)
            #expect(try await shop.checkOut(listing).status == 201)
        }
    }

    @Test("a checkout is rejected if the cart has another car of the same price")
    func swappedCart() async throws {
        try await TestShop.with { shop in
            let seen = try await shop.market.publish(by: shop.seller)
            let other = try await shop.market.publish(by: shop.seller)
            let body = #"{"items":[{"listing":\#(seen),"version":1,"quantity":1}]}"#
            #expect(try await shop.checkOut(other, body).problem == "changed")
            try await shop.buyer.api.call("DELETE /v1/cart/\(other)")
            #expect(try await shop.checkOut(seen, body).status == 201)
        }
    }
}
