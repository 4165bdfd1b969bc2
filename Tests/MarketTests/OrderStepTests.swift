import DownpourClient
import RouteTestSupport
import TestRun
import Testing

@testable import Market

@Suite("The table of an order's steps", .serialized)
struct OrderStepTests {
    private static let refund = #"{"kind":"refund","reason":"不要了"}"#

    /// The moves before each pair.
    private static let starts: [[OrderWalk.Move]] = [
        [], [.ship, .askReturn, .acceptReturn], [.askRefund], [.ship], [.ship, .askReturn],
        [.ship, .confirm, .askReturn, .acceptReturn],
    ]

    @Test(
        "after any two steps, in either order, the buyer ends with the goods or the money",
        arguments: Self.starts.prefix(isLongRun ? .max : 2))
    func pairs(start: [OrderWalk.Move]) async throws {
        try await TestShop.with { shop in
            let (edge, fen) = (shop.market.platform.edge, OrderWalk.fen)
            let till = "merchant:\(shop.seller.id)"
            // Refunds after completion then do not depend on how soon earnings arrive.
            try await edge.call(.walletTransfer(from: "external:bank", to: till, fen: 10 * fen))
            try await shop.expect(till, toHave: 10 * fen)
            let tea = try await shop.product(#"{"title":"茶","price":\#(fen),"stock":200}"#)
            let sale = try await shop.startSale(
                #"{"product":\#(TestShop.id(tea)),"units":200,"limit":200}"#)
            let addresses = try await [
                shop.address(of: shop.buyer), shop.address(of: shop.buyer, street: "2号"),
            ]
            func walk(_ moves: [OrderWalk.Move]) async throws -> OrderWalk {
                var walk = try await OrderWalk(shop, sale: sale, addresses: addresses)
                for move in moves { try await walk.take(move) }
                try #require(walk.moves == moves)
                return walk
            }
            // A rejected move leaves the order as it was, so the next move can use it.
            var walks: [OrderWalk] = []
            var one = try await walk(start)
            for first in OrderWalk.Move.allCases {
                var seen = one.order.revision
                guard try await one.take(first, seeing: seen) else { continue }
                for second in OrderWalk.Move.allCases {
                    if second != .clock {
                        let isTaken = try await one.take(second, seeing: seen)
                        #expect(!isTaken, "\(one.moves) from an outdated page")
                    }
                    guard try await one.take(second) else { continue }
                    walks.append(one)
                    one = try await walk(start)
                    seen = one.order.revision
                    try await one.take(first)
                }
                walks.append(one)
                one = try await walk(start)
            }
            #expect(walks.count(where: { $0.moves.count == start.count + 2 }) >= 10)
            var sold: Int64 = 0
            for var walk in walks + [one] {
                try await walk.finish()
                let isSold = walk.buyerHasGoods && !walk.isWaived
                let details = try await edge.call(.orderDetails(walk.order.edgeOrder))
                #expect(
                    details.refundedFen + details.refundingFen == (isSold ? 0 : fen),
                    "\(walk.moves)")
                if isSold { sold += 1 }
            }
            try await shop.expect("user:\(shop.buyer.id)", toHave: TestShop.funds - sold * fen)
            try await shop.expect(till, toHave: 10 * fen + sold * 900)
        }
    }

    @Test("a seller answers a request before shipping")
    func answerFirst() async throws {
        try await TestShop.with { shop in
            let order = try await shop.paidTea(1)[0]
            let asked = try await shop.buyer.api.call("PUT \(order)/dispute", Self.refund)
            #expect(
                asked["steps"]?["seller"]?.elements.map(\.text) == ["cancel", "object", "accept"])
            let (seller, ship) = (shop.seller.api, "PUT \(order)/shipment")
            #expect(try await seller.send(ship, TestShop.parcel).problem == "refund-requested")
            try await seller.call("PUT \(order)/dispute/reply", #"{"text":"已寄出"}"#)
            try await seller.call(ship, TestShop.parcel)
            try await shop.skip(toDay: 8)
            #expect(try await shop.text("dispute.waitingFor", of: order) == "operator")
        }
    }

    @Test(
        "a buyer cannot confirm unshipped goods, which can be shipped after an operator has",
        arguments: [false, true])
    func earlyConfirmation(isCompleted: Bool) async throws {
        try await TestShop.with { shop in
            let order = try await shop.paidTea(1)[0]
            let offered = try await shop.buyer.api.call("GET \(order)")["steps"]?["buyer"]
            #expect(offered?.elements.map(\.text) == ["change-address", "request"])
            let early = try await shop.buyer.api.send("POST \(order)/completion")
            #expect(early.problem == "not-shipped")
            if isCompleted { try await shop.staff.call("POST \(order)/completion") }
            for _ in 0..<2 {
                try await shop.seller.api.call("PUT \(order)/shipment", TestShop.parcel)
            }
            #expect(try await shop.notices("order.shipped", to: shop.buyer) == 1)
        }
    }

    @Test("an order that was refunded on the edge is not shipped, even before its event arrives")
    func refundedElsewhere() async throws {
        try await TestShop.with { shop in
            let (orders, edge) = (try await shop.paidTea(2), shop.market.platform.edge)
            func refund(_ id: String) async throws {
                try await edge.call(
                    .refundCreate(edge.call(.orderDetails(id)).order, request: "staff"))
            }
            try await refund("1")
            #expect(
                try await shop.seller.api.send("PUT \(orders[0])/shipment", TestShop.parcel).problem
                    == "state")
            try await refund("2")
            let report = try await shop.seller.api.call(
                "POST /v1/me/shipments", "Order,Carrier,Tracking\n2,SF,773218840129573")
            #expect(report["rejected"]?.elements.count == 1)
        }
    }

    @Test("a return needs a number of its own")
    func returnNumber() async throws {
        try await TestShop.with { shop in
            let orders = try await shop.paidTea(for: [shop.buyer, shop.buyer, shop.secondBuyer()])
            for (order, end) in zip(orders, ["365", "372", "389"]) {
                try await shop.seller.api.call(
                    "PUT \(order)/shipment", TestShop.parcel.replacing("365", with: end))
            }
            try await shop.giveBack(orders[0], tracking: "YT7719203348561")
            try await shop.agreeOnReturn(orders[1])
            for number in [
                "SF1380042917372", "sf138 004-291７372", "SF1380042917365", "SF1380042917389",
                "YT7719203348561",
            ] {
                let reply = try await shop.buyer.api.send(
                    "PUT \(orders[1])/dispute/return", #"{"carrier":"顺丰","tracking":"\#(number)"}"#)
                #expect(reply["detail"]?.text?.contains("another parcel") == true, "\(number)")
            }
        }
    }
}
