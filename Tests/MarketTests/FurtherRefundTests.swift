import DownpourClient
import RouteTestSupport
import Testing

@testable import Market

@Suite("Further refunds of an order, and their limits", .serialized)
struct FurtherRefundTests {
    private static let rest = #"{"kind":"refund","reason":"没有收到"}"#
    private static let part = #"{"kind":"refund","reason":"补差价","amount":4000}"#
    private static let fen = TestShop.teaFen

    private static func agree(to request: String, _ order: String, _ shop: TestShop) async throws {
        try await shop.buyer.api.call("PUT \(order)/dispute", request)
        try await shop.seller.api.call("POST \(order)/dispute/acceptance")
        try await shop.expect(order, dispute: "refunded")
    }

    private static func refund(_ fen: Int64, _ order: String, _ shop: TestShop) async throws
        -> RouteClient.Reply
    {
        try await shop.seller.api.with("Idempotency-Key", String(fen)).send(
            "POST \(order)/refunds", #"{"amount":\#(fen)}"#)
    }

    private static func execute(_ statement: SQL, _ shop: TestShop) async throws {
        _ = try await shop.market.platform.database.write { try $0.execute(statement) }
    }

    /// Accepts a return, and returns the path for its tracking number.
    private static func acceptReturn(_ order: String, _ shop: TestShop) async throws -> String {
        try await shop.agreeOnReturn(order)
        return "\(order)/dispute/return"
    }

    private static func parcel(_ number: Int64) -> String {
        #"{"carrier":"圆通","tracking":"YT771920334856\#(number)"}"#
    }

    @Test("after partial refunds, the buyer gets the rest and no more", arguments: [false, true])
    func remainder(wasHold: Bool) async throws {
        try await TestShop.with { shop in
            let order = try await shop.paidTea(1, shipped: true)[0]
            if wasHold {
                try await shop.buyer.api.call("POST \(order)/completion")
                try await shop.expect("merchant:\(shop.seller.id)", toHave: 9_000)
                try await Self.execute("UPDATE market_orders SET paid_by = NULL", shop)
            }
            for total: Int64 in [4_000, 8_000] {
                try await Self.agree(to: Self.part, order, shop)
                try await shop.expect(order, refunded: total)
                try await shop.expect("merchant:\(shop.seller.id)", toHave: 9_000 - total / 10 * 9)
            }
            #expect(try await shop.buyer.api.send("PUT \(order)/dispute", Self.part).status == 400)
            try await Self.agree(to: Self.rest, order, shop)
            try await shop.expect(order, refunded: Self.fen)
            #expect(try await shop.staff.send("PUT \(order)/dispute", Self.rest).status == 409)
            try await shop.expect("user:\(shop.buyer.id)", toHave: TestShop.funds)
            for wallet in ["merchant:\(shop.seller.id)", Deposits.commissionWallet, Refunds.wallet]
            {
                try await shop.expect(wallet, toHave: 0)
            }
        }
    }

    @Test("a seller's acceptance does not repeat a part that staff have refunded")
    func acceptedAfterStaff() async throws {
        try await TestShop.with { shop in
            let edge = shop.market.platform.edge
            let order = try await shop.paidTea(1, shipped: true)[0]
            try await shop.buyer.api.call("PUT \(order)/dispute", Self.part)
            let id = try TestShop.id(await shop.staff.call("GET \(order)"))
            let onEdge = try await edge.call(.orderDetails(String(id))).order
            try await edge.call(.refundCreate(onEdge, fen: 4_000, request: "staff"))
            try await shop.expect(order, refunded: 4_000)
            try await shop.seller.api.call("POST \(order)/dispute/acceptance")
            #expect(try await shop.text("dispute.waitingFor", of: order) == "operator")
            try await shop.expect(order, refunded: 4_000)
        }
    }

    @Test("silence does not grant a part that staff have refunded since the request")
    func refundedByStaff() async throws {
        try await TestShop.with { shop in
            let edge = shop.market.platform.edge
            let orders = try await shop.paidTea(2, shipped: true)
            try await shop.buyer.api.call("PUT \(orders[0])/dispute", Self.part)
            for order in orders {
                let id = try TestShop.id(await shop.staff.call("GET \(order)"))
                let onEdge = try await edge.call(.orderDetails(String(id))).order
                try await edge.call(.refundCreate(onEdge, fen: 4_000, request: "staff"))
                try await shop.expect(order, refunded: 4_000)
            }
            try await shop.buyer.api.call("PUT \(orders[1])/dispute", Self.part)
            try await shop.skip(toDay: 4)
            try await shop.expect(orders[1], refunded: 8_000)
            try await waitUntil("the operators have the first request") {
                try await shop.text("dispute.waitingFor", of: orders[0]) == "operator"
            }
            try await shop.expect(orders[0], refunded: 4_000)
        }
    }

    @Test("an operator can ask for the rest when the buyer no longer can")
    func lateRemainder() async throws {
        try await TestShop.with { shop in
            let order = try await shop.paidTea(1, shipped: true)[0]
            try await Self.agree(to: Self.part, order, shop)
            try await shop.skip(toDay: 30)
            let late = try await shop.buyer.api.send("PUT \(order)/dispute", Self.rest)
            #expect(late.problem == "limit")
            try await shop.staff.call("PUT \(order)/dispute", Self.rest)
            let decide = "POST \(order)/dispute/decision"
            let tooMuch = try await shop.staff.send(decide, #"{"refund":6001,"verdict":"丢件"}"#)
            #expect(tooMuch.status == 400)
            try await shop.staff.call(decide, #"{"refund":6000,"verdict":"丢件"}"#)
            try await shop.expect("user:\(shop.buyer.id)", toHave: TestShop.funds)
        }
    }

    @Test("an order in escrow that an earlier release has refunded is not refunded again")
    func bypassedEscrow() async throws {
        try await TestShop.with { shop in
            let order = try await shop.paidTea(1, shipped: true)[0]
            try await shop.buyer.api.call("POST \(order)/completion")
            try await Self.execute(
                """
                INSERT INTO market_refund_transfers (order_id, payer, payee, fen, request, is_done)
                SELECT id, \(Refunds.wallet), 'user:2', deposit, 'old', 1 FROM market_orders
                """, shop)
            #expect(try await shop.staff.send("PUT \(order)/dispute", Self.rest).status == 409)
        }
    }

    @Test("each refund of an order is sent on to the order's top-up once")
    func topUp() async throws {
        try await TestShop.with { shop in
            let order = try await shop.paidTea(1, shipped: true)[0]
            let id = try TestShop.id(await shop.staff.call("GET \(order)"))
            try await shop.buyer.api.with("Idempotency-Key", "k").call(
                "POST /v1/me/payments", #"{"provider":"demo","amount":20000,"order":\#(id)}"#)
            try await Self.execute("UPDATE market_payments SET state = 'succeeded'", shop)
            for fen: Int64 in [1_000, 2_000, 7_000] {
                for _ in 0..<2 { #expect(try await Self.refund(fen, order, shop).status == 200) }
                try await waitUntil("\(fen) fen are sent on") {
                    try await shop.count("market_payments WHERE kind = 'refund' AND fen = \(fen)")
                        == 1
                }
            }
            #expect(try await shop.count("market_payments WHERE kind = 'refund'") == 3)
        }
    }

    @Test("earnings that are settling do not pay the refund of an order that has settled")
    func settled() async throws {
        try await TestShop.with(["SETTLEMENT_DAYS": "3"]) { shop in
            let (edge, wallet) = (shop.market.platform.edge, "merchant:\(shop.seller.id)")
            let orders = try await shop.paidTea(2, shipped: true)
            try await shop.buyer.api.call("POST \(orders[0])/completion")
            try await shop.skip(toDay: 3)
            try await shop.buyer.api.call("POST \(orders[1])/completion")
            try await shop.expect(wallet, toHave: 18_000)
            try await edge.call(.walletTransfer(from: wallet, to: Refunds.wallet, fen: 8_100))
            #expect(try await Self.refund(1_010, orders[0], shop).problem == "balance")
            #expect(try await Self.refund(1_000, orders[0], shop).status == 200)
            try await shop.buyer.api.call("PUT \(orders[0])/dispute", Self.part)
            try await shop.seller.api.call("POST \(orders[0])/dispute/acceptance")
            #expect(try await shop.text("dispute.waitingFor", of: orders[0]) == "operator")
            try await Self.agree(to: Self.rest, orders[1], shop)
            try await shop.expect(wallet, toHave: 0)
        }
    }

    @Test("a return's number can be corrected three times")
    func corrections() async throws {
        try await TestShop.with { shop in
            let order = try await shop.paidTea(1, shipped: true)[0]
            let send = "PUT \(try await Self.acceptReturn(order, shop))"
            for step: Int64 in 0...3 {
                try await shop.skip(toDay: step * 9)
                try await shop.buyer.api.call(send, Self.parcel(step))
            }
            try await shop.skip(toDay: 36)
            try await shop.buyer.api.call(send, Self.parcel(3))
            #expect(try await shop.buyer.api.send(send, Self.parcel(4)).problem == "limit")
            try await shop.skip(toDay: 37)
            try await shop.expect(order, refunded: Self.fen)
        }
    }

    @Test("an operator's cancellation of a banned seller's order is logged, and a buyer's is not")
    func bannedSeller() async throws {
        try await TestShop.with { shop in
            let orders = try await shop.paidTea(2)
            try await shop.staff.call(
                "PUT /v1/accounts/\(shop.seller.id)/ban", #"{"reason":"售假"}"#)
            try await waitUntil("the orders are held") {
                try await shop.notices("order.held", to: shop.buyer) == 2
            }
            let logged: SQL = "market_operator_actions WHERE kind = 'cancellation'"
            try await shop.buyer.api.call("POST \(orders[0])/cancellation")
            #expect(try await shop.count(logged) == 0)
            try await shop.staff.call("POST \(orders[1])/cancellation")
            #expect(try await shop.count(logged) == 1)
        }
    }

    @Test("the buyer of a return is told of its refund, and of no cancellation")
    func notices() async throws {
        try await TestShop.with { shop in
            let orders = try await shop.paidTea(2, shipped: true)
            try await shop.buyer.api.call(
                "PUT \(Self.acceptReturn(orders[0], shop))", Self.parcel(0))
            try await shop.seller.api.call("POST \(orders[0])/dispute/acceptance")
            try await shop.expect(orders[0], dispute: "refunded")
            #expect(try await shop.notices("order.refunded", to: shop.buyer) == 1)
            #expect(try await shop.notices("order.cancelled") == 0)
            try await shop.seller.api.call("POST \(orders[1])/cancellation")
            #expect(try await shop.notices("order.cancelled", to: shop.buyer) == 1)
        }
    }
}
