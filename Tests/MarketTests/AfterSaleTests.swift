import DownpourClient
import RouteTestSupport
import Testing

@testable import Market

@Suite("The clocks, returns and refunds after a sale", .serialized)
struct AfterSaleTests {
    private static let refund = #"{"kind":"refund","reason":"不想要了"}"#
    private static let giveBack = #"{"kind":"refund","reason":"尺码不对","return":true}"#
    private static let returnAddress = #"{"returnAddress":"山姆 13900000000 西湖区龙井路1号"}"#
    private static let returnParcel = #"{"carrier":"圆通","tracking":"YT7719203348561"}"#
    private static let fen = TestShop.teaFen

    @Test("goods that are not shipped are refunded after the promised days, even in a dispute")
    func unshipped() async throws {
        try await TestShop.with(["SHIP_DAYS": "5"]) { shop in
            let orders = try await shop.paidTea(3)
            let car = try await shop.paidOrder()
            try await shop.buyer.api.call("PUT \(orders[1])/dispute", #"{"reason":"不发货"}"#)
            try await shop.skip(toDay: 4)
            #expect(try await shop.text("deadline.outcome", of: orders[0]) == "unshipped")
            try await shop.seller.api.call("PUT \(orders[2])/shipment", TestShop.parcel)
            try await shop.skip(toDay: 5)
            for order in orders[0...1] { try await shop.expect(order, refunded: Self.fen) }
            for order in [orders[2], car] { #expect(try await shop.state(of: order) == "paid") }
            #expect(try await shop.notices("order.unshipped", to: shop.buyer) == 2)
        }
    }

    @Test("a seller's silence grants a refund, and an objection takes it to the operators for good")
    func reply() async throws {
        try await TestShop.with { shop in
            let orders = try await shop.paidTea(3, shipped: true)
            let (silent, part, objected) = (orders[0], orders[1], orders[2])
            for order in [silent, objected] {
                try await shop.buyer.api.call("PUT \(order)/dispute", Self.refund)
            }
            try await shop.buyer.api.call(
                "PUT \(part)/dispute", #"{"kind":"refund","reason":"少了一罐","amount":4000}"#)
            #expect(try await shop.notices("operator.dispute") == 0)
            try await shop.seller.api.call("PUT \(objected)/dispute/reply", #"{"text":"已签收"}"#)
            try await shop.buyer.api.call("PUT \(objected)/dispute", Self.refund)
            #expect(try await shop.notices("operator.dispute") == 1)
            try await shop.skip(toDay: 2)
            #expect(try await shop.text("dispute.waitingFor", of: silent) == "seller")
            try await shop.skip(toDay: 3)
            try await shop.expect(silent, refunded: Self.fen)
            try await shop.expect(part, refunded: 4_000)
            try await shop.expect("merchant:\(shop.seller.id)", toHave: 5_400)
            #expect(try await shop.text("dispute.waitingFor", of: objected) == "operator")
            let waiting = try await shop.staff.call("GET /v1/orders?role=operator&queue=dispute")
            #expect(waiting["items"]?.elements.count == 1)
            let metrics = try await shop.staff.send("GET /metrics").text
            #expect(metrics.contains("downpour_market_orders_waiting{queue=\"dispute\"} 1\n"))
            #expect(metrics.contains("orders_waiting_seconds{queue=\"dispute\"} 259"))
            try await shop.staff.call(
                "POST \(objected)/dispute/decision", #"{"refund":0,"verdict":"已签收"}"#)
            try await shop.buyer.api.call("PUT \(objected)/dispute", Self.refund)
            #expect(try await shop.text("dispute.waitingFor", of: objected) == "operator")
        }
    }

    @Test("an operator's decision still counts after a further request is withdrawn")
    func decisionLasts() async throws {
        try await TestShop.with { shop in
            let order = try await shop.paidTea(1, shipped: true)[0]
            try await shop.buyer.api.call("PUT \(order)/dispute", Self.refund)
            try await shop.staff.call(
                "POST \(order)/dispute/decision", #"{"refund":0,"verdict":"已签收"}"#)
            try await shop.buyer.api.call("PUT \(order)/dispute", Self.refund)
            try await shop.buyer.api.call("DELETE \(order)/dispute")
            try await shop.buyer.api.call("PUT \(order)/dispute", Self.refund)
            #expect(try await shop.text("dispute.waitingFor", of: order) == "operator")
        }
    }

    @Test("a seller accepts only the request that they have read")
    func replacedRequest() async throws {
        try await TestShop.with { shop in
            let order = try await shop.paidTea(1, shipped: true)[0]
            try await shop.buyer.api.call(
                "PUT \(order)/dispute", #"{"kind":"refund","reason":"少了一罐","amount":500}"#)
            try await shop.buyer.api.call("DELETE \(order)/dispute")
            try await shop.buyer.api.call("PUT \(order)/dispute", Self.refund)
            let accept = "POST \(order)/dispute/acceptance"
            #expect(try await shop.seller.api.send(accept, #"{"round":1}"#).problem == "changed")
            #expect(try await shop.state(of: order) == "paid")
            try await shop.seller.api.call(accept, #"{"round":2}"#)
            try await shop.expect(order, refunded: Self.fen)
        }
    }

    @Test("once an order's money can be withdrawn, only an operator's decision refunds it")
    func lateRefund() async throws {
        try await TestShop.with { shop in
            let order = try await shop.paidTea(1, shipped: true)[0]
            try await shop.buyer.api.call("POST \(order)/completion")
            try await shop.expect("merchant:\(shop.seller.id)", toHave: 9_000)
            func refund(key: String) async throws -> RouteClient.Reply {
                try await shop.seller.api.with("Idempotency-Key", key).send(
                    "POST \(order)/refunds", #"{"amount":100}"#)
            }
            try await shop.skip(toDay: 29)
            #expect(try await refund(key: "a").status == 200)
            try await shop.skip(toDay: 30)
            #expect(try await refund(key: "a").status == 200)
            #expect(try await refund(key: "b").problem == "too-late")
            try await shop.staff.call("PUT \(order)/dispute", Self.refund)
            #expect(try await shop.text("dispute.waitingFor", of: order) == "operator")
        }
    }

    @Test("a seller's own refund leaves the money that another buyer's dispute may need")
    func disputedEarnings() async throws {
        try await TestShop.with { shop in
            let (edge, wallet) = (shop.market.platform.edge, "merchant:\(shop.seller.id)")
            let orders = try await shop.paidTea(2, shipped: true)
            for order in orders { try await shop.buyer.api.call("POST \(order)/completion") }
            try await shop.expect(wallet, toHave: 18_000)
            try await edge.call(.walletTransfer(from: wallet, to: Refunds.wallet, fen: 8_100))
            try await shop.buyer.api.call("PUT \(orders[1])/dispute", Self.refund)
            func refund(_ fen: Int64) async throws -> RouteClient.Reply {
                try await shop.seller.api.with("Idempotency-Key", String(fen)).send(
                    "POST \(orders[0])/refunds", #"{"amount":\#(fen)}"#)
            }
            #expect(try await refund(1_010).problem == "balance")
            #expect(try await refund(1_000).status == 200)
        }
    }

    @Test("each step of a return has its clock", arguments: [false, true])
    func returns(isCompleted: Bool) async throws {
        try await TestShop.with { shop in
            let orders = try await shop.paidTea(4, shipped: true)
            let (received, ignored, kept, unanswered) = (orders[0], orders[1], orders[2], orders[3])
            for order in orders {
                if isCompleted { try await shop.buyer.api.call("POST \(order)/completion") }
                try await shop.buyer.api.call("PUT \(order)/dispute", Self.giveBack)
            }
            let early = try await shop.buyer.api.send(
                "PUT \(kept)/dispute/return", Self.returnParcel)
            #expect(early.status == 409)
            #expect(try await shop.buyer.api.send("POST \(kept)/dispute/acceptance").status == 403)
            for order in [received, ignored, kept] {
                try await shop.seller.api.call(
                    "POST \(order)/dispute/acceptance", Self.returnAddress)
            }
            let madeUp = #"{"carrier":"圆通","tracking":"1"}"#
            #expect(
                try await shop.buyer.api.send("PUT \(kept)/dispute/return", madeUp).status == 400)
            for order in [received, ignored] {
                try await shop.buyer.api.call("PUT \(order)/dispute/return", Self.returnParcel)
            }
            if isCompleted { try await shop.expect("merchant:\(shop.seller.id)", toHave: 36_000) }
            for _ in 0..<2 { try await shop.seller.api.call("POST \(received)/dispute/acceptance") }
            try await shop.expect(received, refunded: Self.fen)
            try await shop.skip(toDay: 3)
            #expect(try await shop.text("dispute.returnAddress", of: unanswered)?.first == "山")
            try await shop.skip(toDay: 7)
            #expect(try await shop.text("dispute.state", of: kept) == "withdrawn")
            #expect(try await shop.text("dispute.waitingFor", of: unanswered) == "return")
            #expect(try await shop.text("dispute.waitingFor", of: ignored) == "receipt")
            try await shop.skip(toDay: 11)
            try await shop.expect(ignored, refunded: Self.fen)
            try await shop.expect("merchant:\(shop.seller.id)", toHave: 18_000)
            try await shop.expect("user:\(shop.buyer.id)", toHave: TestShop.funds - 2 * Self.fen)
        }
    }

    @Test("an operator can make a refund wait for the goods")
    func orderedReturn() async throws {
        try await TestShop.with { shop in
            let order = try await shop.paidTea(1, shipped: true)[0]
            try await shop.buyer.api.call("PUT \(order)/dispute", #"{"reason":"有异味"}"#)
            try await shop.staff.call(
                "POST \(order)/dispute/decision",
                #"{"refund":9000,"verdict":"退货后退款","returnAddress":"龙井路1号"}"#)
            try await shop.buyer.api.call("PUT \(order)/dispute/return", Self.returnParcel)
            try await shop.skip(toDay: 10)
            try await shop.expect(order, refunded: 9_000)
        }
    }

    @Test("a seller who has taken the money out cannot make the reserve pay a refund")
    func reserve() async throws {
        try await TestShop.with { shop in
            let (edge, wallet) = (shop.market.platform.edge, "merchant:\(shop.seller.id)")
            let orders = try await shop.paidTea(2, shipped: true)
            for order in orders { try await shop.buyer.api.call("POST \(order)/completion") }
            try await shop.expect(wallet, toHave: 18_000)
            try await edge.call(.walletTransfer(from: wallet, to: Refunds.wallet, fen: 18_000))
            let own = try await shop.seller.api.with("Idempotency-Key", "k").send(
                "POST \(orders[0])/refunds", #"{"amount":100}"#)
            #expect(own.problem == "balance")
            for order in orders {
                try await shop.buyer.api.call("PUT \(order)/dispute", Self.refund)
            }
            try await shop.seller.api.call("POST \(orders[0])/dispute/acceptance")
            try await shop.skip(toDay: 3)
            for order in orders {
                #expect(try await shop.text("dispute.waitingFor", of: order) == "operator")
            }
            try await shop.expect(Refunds.wallet, toHave: 18_000)
        }
    }

    @Test(
        "a seller's own refund is paid once, and leaves the buyer's rights",
        arguments: [false, true])
    func ownRefund(isCompleted: Bool) async throws {
        try await TestShop.with { shop in
            let order = try await shop.paidTea(1, shipped: true)[0]
            if isCompleted {
                try await shop.buyer.api.call("POST \(order)/completion")
                try await shop.expect("merchant:\(shop.seller.id)", toHave: 9_000)
            }
            func refund(_ fen: Int64, key: String, as user: TestMarket.User) async throws -> Int {
                try await user.api.with("Idempotency-Key", key).send(
                    "POST \(order)/refunds", #"{"amount":\#(fen)}"#
                ).status
            }
            #expect(try await refund(1_000, key: "a", as: shop.buyer) == 403)
            for _ in 0..<2 { #expect(try await refund(1_000, key: "a", as: shop.seller) == 200) }
            #expect(try await refund(2_000, key: "a", as: shop.seller) == 422)
            try await shop.expect(order, refunded: 1_000)
            #expect(try await refund(9_001, key: "b", as: shop.seller) == 400)
            #expect(try await shop.state(of: order) == (isCompleted ? "completed" : "paid"))
            try await shop.buyer.api.call("PUT \(order)/dispute", Self.refund)
            try await shop.buyer.api.call("DELETE \(order)/dispute")
            #expect(try await refund(9_000, key: "b", as: shop.seller) == 200)
            try await shop.expect("user:\(shop.buyer.id)", toHave: TestShop.funds)
            try await shop.expect("merchant:\(shop.seller.id)", toHave: 0)
            try await shop.expect(Deposits.commissionWallet, toHave: 0)
        }
    }

    @Test("a made-up or shared tracking number does not pay the seller until it is corrected")
    func tracking() async throws {
        try await TestShop.with { shop in
            let orders = try await shop.paidTea(for: [shop.buyer, shop.buyer, shop.secondBuyer()])
            let other = TestShop.parcel.replacing("365", with: "389")
            for (order, parcel) in zip(orders, [other, TestShop.parcel, TestShop.parcel]) {
                try await shop.seller.api.call("PUT \(order)/shipment", parcel)
            }
            // Releases up to 0.8.0 could store any text.
            _ = try await shop.market.platform.database.write {
                try $0.execute(
                    "UPDATE market_order_details SET tracking = '1' WHERE tracking = 'SF1380042917389'"
                )
            }
            try await shop.seller.api.call("PUT \(orders[0])/shipment", #"{"state":"delivered"}"#)
            try await shop.skip(toDay: 30)
            for order in orders { #expect(try await shop.text("held", of: order) == "tracking") }
            #expect(try await shop.notices("operator.held") > 0)
            try await shop.seller.api.call(
                "PUT \(orders[2])/shipment", TestShop.parcel.replacing("365", with: "372"))
            try await shop.skip(toDay: 39)
            #expect(try await shop.state(of: orders[2]) == "paid")
            #expect(try await shop.text("held", of: orders[1]) == nil)
            try await shop.skip(toDay: 89)
            try await shop.expect("merchant:\(shop.seller.id)", toHave: 18_000)
            try await shop.expect(orders[0], refunded: Self.fen)
        }
    }

    @Test("a buyer is told of a new tracking number, and has the whole time for that parcel")
    func newNumber() async throws {
        try await TestShop.with { shop in
            let order = try await shop.paidTea(1, shipped: true)[0]
            try await shop.skip(toDay: 9)
            try await shop.seller.api.call(
                "PUT \(order)/shipment", TestShop.parcel.replacing("365", with: "372"))
            #expect(try await shop.notices("order.shipped", to: shop.buyer) == 2)
            try await shop.skip(toDay: 18)
            #expect(try await shop.state(of: order) == "paid")
            try await shop.skip(toDay: 19)
            try await shop.expect("merchant:\(shop.seller.id)", toHave: 9_000)
        }
    }

    @Test(
        "a tracking number is plausible if a carrier could have issued it",
        arguments: [
            ("SF1380042917365", true), ("773218840129573", true), ("JDVA00123456789", true),
            ("EA123456785CN", true), ("1Z 999 AA1 01 2345 6784", true), ("1", false),
            ("SF1", false),
            ("88888888", false), ("1234567890", false), ("SF987654321", false), ("无需物流", false),
            ("abcdefghij", false), ("4.2E+17", false),
        ])
    func plausible(text: String, isPlausible: Bool) {
        #expect(TrackingNumber.isPlausible(text) == isPlausible)
    }

    @Test("a ban stops the seller's completions and tells the buyers, and its end gives them time")
    func ban() async throws {
        try await TestShop.with { shop in
            let orders = try await shop.paidTea(2)
            let (shipped, unshipped) = (orders[0], orders[1])
            let madeUp = TestShop.parcel.replacing("SF1380042917365", with: "1")
            #expect(try await shop.seller.api.send("PUT \(shipped)/shipment", madeUp).status == 400)
            try await shop.seller.api.call("PUT \(shipped)/shipment", TestShop.parcel)
            let ban = "/v1/accounts/\(shop.seller.id)/ban"
            try await shop.staff.call("PUT \(ban)", #"{"reason":"售假"}"#)
            try await waitUntil("the buyer is told") {
                try await shop.notices("order.held", to: shop.buyer) == 2
            }
            #expect(
                try await shop.buyer.api.send("POST \(shipped)/completion").problem
                    == "seller-banned")
            #expect(try await shop.buyer.api.send("POST \(shipped)/cancellation").status == 403)
            try await shop.buyer.api.call("POST \(unshipped)/cancellation")
            try await shop.skip(toDay: 20)
            #expect(try await shop.text("held", of: shipped) == "seller-banned")
            try await shop.staff.call("DELETE \(ban)")
            try await waitUntil("the order goes on") {
                try await shop.notices("order.resumed") == 1
            }
            try await shop.skip(toDay: 29)
            #expect(try await shop.state(of: shipped) == "paid")
            try await shop.skip(toDay: 30)
            try await shop.expect("merchant:\(shop.seller.id)", toHave: 9_000)
        }
    }

    @Test("orders that an earlier release has left get their whole periods from the upgrade")
    func upgrade() async throws {
        try await TestShop.with { shop in
            let orders = try await shop.paidTea(2)
            try await shop.seller.api.call("PUT \(orders[1])/shipment", TestShop.parcel)
            try await shop.buyer.api.call("PUT \(orders[1])/dispute", Self.refund)
            try await shop.market.platform.database.write { db in
                try db.execute("DELETE FROM market_jobs WHERE kind = 'order-clock'")
                try db.execute("UPDATE market_orders SET wake_ms = NULL, ship_by_ms = NULL")
                try db.execute("UPDATE market_disputes SET due_stage = NULL, stage_due_ms = NULL")
            }
            try await shop.skip(toDay: 40)
            let platform = shop.market.platform
            let stored = StoredOrders(
                platform: platform,
                checkouts: Checkouts(platform: platform, rules: try OrderRules(platform)))
            #expect(try await stored.adopt() > 0)
            #expect(try await stored.adopt() == 0)
            for type in ["order.shipment_due", "order.reply_due"] {
                #expect(try await shop.notices(type, to: shop.seller) == 1)
            }
            try await shop.skip(toDay: 42)
            for order in orders { #expect(try await shop.state(of: order) == "paid") }
            try await shop.skip(toDay: 47)
            try await shop.expect("user:\(shop.buyer.id)", toHave: TestShop.funds)
        }
    }

    @Test(
        "orders that the seller cancels or takes off sale do not count as the buyer's unpaid ones")
    func excused() async throws {
        try await TestShop.with(["UNPAID_PER_DAY": "1"]) { shop in
            let listing = try await shop.market.publish(by: shop.seller)
            for _ in 0..<5 {
                try await shop.seller.api.call("POST \(shop.order(listing))/cancellation")
            }
            let order = try await shop.order(listing)
            try await shop.seller.api.call("DELETE /v1/listings/\(listing)")
            try await shop.buyer.api.call("POST \(order)/cancellation")
            #expect(try await shop.checkOut(shop.market.publish(by: shop.seller)).status == 201)
        }
    }
}
