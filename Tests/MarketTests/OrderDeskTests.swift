import DownpourClient
import Foundation
import RouteTestSupport
import Testing

@testable import Market

@Suite("The order desk of sellers and operators", .serialized)
struct OrderDeskTests {
    @Test("a search finds orders by each of their keys, and a seller only their own")
    func search() async throws {
        try await TestShop.with { shop in
            let bob = try await shop.secondBuyer()
            let orders = try await shop.paidTea(for: [shop.buyer, bob])
            let (first, second, car) = try await (orders[0], orders[1], shop.paidOrder())
            let place = #"{"name":"李/雷🌧","phone":"+86 139-0000-1111","region":"杭州","street":"1号"}"#
            let address = try TestShop.id(await bob.api.call("POST /v1/me/addresses", place))
            try await bob.api.call("PUT \(second)/address", #"{"address":\#(address)}"#)
            try await shop.seller.api.call("PUT \(first)/shipment", TestShop.parcel)
            try await shop.giveBack(first, tracking: "YT7719203348561")
            let cases: [(text: String, orders: [String])] = [
                (String(second.dropFirst("/v1/orders/".count)), [second]),
                ("ann", [car, first]), (String(bob.id), [second]), (" 安安 ", [first]),
                ("李/雷🌧", [second]), ("13800000000", [first]), ("+86 138 0000 0000", [first]),
                ("１３９００００１１１１", [second]), ("sf 1380042917365", [first]),
                ("YT7719203348561", [first]), ("龙", [second, first]), ("325li", [car]),
                ("安", []), ("%", []), ("13700000000", []),
            ]
            let rival = try await shop.market.user("rob", as: .seller).api
            for (text, expected) in cases {
                #expect(try await find(text, shop.seller.api) == expected, "\(text)")
                #expect(try await find(text, shop.staff, "role=operator") == expected, "\(text)")
                #expect(try await find(text, rival) == [], "\(text)")
            }
            #expect(try await find("龙", shop.seller.api, "role=seller&queue=ship") == [second])
            #expect(try await shop.buyer.api.send("GET /v1/orders?q=ann").status == 400)
            let page = try await shop.seller.api.call("GET /v1/orders?role=seller")
            #expect(page["names"]?[String(bob.id)]?.text == "bob")

            // Only operators can try the number with which a buyer signs in.
            try await shop.market.platform.database.write {
                try Account.update(bob.id, "login_phone = '+8613700000000'", in: $0)
            }
            #expect(try await find("13700000000", shop.staff, "role=operator") == [second])
            #expect(try await find("13700000000", shop.seller.api) == [])
        }
    }

    @Test("a search by day has that day's orders, even where their ids are out of order")
    func day() async throws {
        try await TestShop.with { shop in
            let orders = try await shop.paidTea(4)
            let dayMs = MarketClock.dayMs
            for (order, ms) in zip(orders, [dayMs, 2 * dayMs, 2 * dayMs - 1, dayMs - 1]) {
                let id = Int64(order.dropFirst("/v1/orders/".count))
                try await shop.market.platform.database.write {
                    try $0.execute("UPDATE market_orders SET created_ms = \(ms) WHERE id = \(id)")
                }
            }
            let day = "role=seller&since=\(dayMs)&until=\(2 * dayMs)"
            #expect(try await list(day, shop.seller.api) == [orders[2], orders[0]])
            #expect(try await find("安安", shop.seller.api, day) == [orders[2], orders[0]])
            #expect(try await list("role=operator&since=1&until=2", shop.staff) == [])
            for wrong in ["since=1", "until=1", "since=2&until=2", "since=1&until=\(2 * dayMs)"] {
                #expect(
                    try await shop.staff.send("GET /v1/orders?role=operator&\(wrong)").status == 400
                )
            }
        }
    }

    @Test("a common name is searched in parts, which together miss no order")
    func commonName() async throws {
        try await TestShop.with { shop in
            let orders = try await shop.paidTea(2)
            let (seller, buyer) = (shop.seller.id, shop.buyer.id)
            let newest = Int64(OrderSearch.maxRows) + 200
            try await shop.market.platform.database.write { db in
                for number in 1...OrderSearch.maxCandidates {
                    _ = try Accounts.create(
                        email: "ann\(number)@example.com", name: "ann", passwordHash: "",
                        isSeller: false, nowMs: 1, in: db)
                }
                for id in 100...newest {
                    try db.execute(
                        """
                        INSERT INTO market_orders (id, checkout_id, buyer_id, seller_id, listing_id,
                          title, quantity, price, deposit, commission, state, tally, nonce, created_ms,
                          changed_ms)
                        VALUES (\(id), 0, \(id == newest ? buyer : seller), \(seller), 1, 'car', 1, 1, 1,
                          0, 'expired', 'expired', '', 1, 1)
                        """)
                }
            }
            let first = try await shop.seller.api.call("GET /v1/orders?role=seller&q=ann")
            #expect(first["items"]?.elements.count == 1)
            #expect(first["next"]?.integer != nil)
            #expect(
                try await find("ann", shop.seller.api) == [
                    "/v1/orders/\(newest)", orders[1], orders[0],
                ])
        }
    }

    @Test("an erased buyer's orders are no longer found by their name, phone or parcel")
    func erasure() async throws {
        try await TestShop.with { shop in
            let order = try await shop.paidTea(1, shipped: true)[0]
            try await shop.buyer.api.call("POST \(order)/completion")
            let texts = ["安安", "13800000000", "SF1380042917365"]
            for text in texts { #expect(try await find(text, shop.seller.api) == [order]) }
            let buyer = shop.buyer.id
            try await shop.market.platform.database.write {
                try Orders.erase(account: buyer, in: $0)
            }
            for text in texts { #expect(try await find(text, shop.seller.api) == []) }
            let kept: SQL = "recipient_name IS NOT NULL OR recipient_phone IS NOT NULL"
            #expect(try await shop.count("market_order_details WHERE \(kept)") == 0)
        }
    }

    @Test("a seller's queues have what waits for that seller")
    func sellersQueues() async throws {
        try await TestShop.with { shop in
            let orders = try await shop.paidTea(4)
            for order in orders.prefix(3) {
                try await shop.seller.api.call("PUT \(order)/shipment", TestShop.parcel)
            }
            try await shop.buyer.api.call(
                "PUT \(orders[0])/dispute", #"{"kind":"refund","reason":"碎了"}"#)
            try await shop.buyer.api.call("PUT \(orders[1])/dispute", #"{"reason":"碎了"}"#)
            try await shop.agreeOnReturn(orders[2])
            try await expect("ship", [orders[3]], shop.seller.api, as: "seller")
            try await expect("request", [orders[0]], shop.seller.api, as: "seller")
            try await expect("dispute", [orders[1]], shop.staff, as: "operator")
            try await shop.buyer.api.call(
                "PUT \(orders[2])/dispute/return", #"{"carrier":"圆通","tracking":"YT7719203348561"}"#
            )
            try await expect("request", [orders[2], orders[0]], shop.seller.api, as: "seller")
            try await expect("request", [], shop.buyer.api, as: "seller")
            #expect(try await shop.seller.api.send("GET /v1/order-queues").status == 403)
        }
    }

    @Test("a granted refund that no wallet can pay waits in a queue, until the reserve is filled")
    func unfundedRefund() async throws {
        try await TestShop.with { shop in
            let (edge, wallet) = (shop.market.platform.edge, "merchant:\(shop.seller.id)")
            let order = try await shop.paidTea(1, shipped: true)[0]
            try await shop.buyer.api.call("POST \(order)/completion")
            try await shop.expect(wallet, toHave: 9_000)
            try await edge.call(.walletTransfer(from: wallet, to: "platform:spent", fen: 9_000))
            try await shop.buyer.api.call("PUT \(order)/dispute", #"{"reason":"碎了"}"#)
            try await shop.staff.call(
                "POST \(order)/dispute/decision", #"{"refund":4000,"verdict":"属实"}"#)
            try await shop.expect(order, status: "refund-stuck")
            #expect(try await shop.staff.call("GET \(order)")["refundUnfunded"]?.integer == 4_000)
            try await expect("refund", [order], shop.staff, as: "operator")
            try await expect("refund", [order], shop.seller.api, as: "seller")
            #expect(try await shop.notices("operator.refund") == 1)

            try await edge.call(
                .walletTransfer(from: "external:bank", to: Refunds.wallet, fen: 4_000))
            try await shop.expect(order, status: "partly-refunded")
            try await expect("refund", [], shop.staff, as: "operator")
        }
    }

    @Test("an open request withholds only the seller's share of what can still be refunded")
    func withheld() async throws {
        try await TestShop.with(["SETTLEMENT_DAYS": "0"]) { shop in
            let orders = try await shop.paidTea(2, shipped: true)
            for order in orders { try await shop.buyer.api.call("POST \(order)/completion") }
            try await shop.expect("merchant:\(shop.seller.id)", toHave: 18_000)
            try await shop.refund(9_000, of: orders[0])
            try await shop.expect(orders[0], refunded: 9_000)
            try await shop.buyer.api.call(
                "PUT \(orders[0])/dispute", #"{"kind":"refund","reason":"碎了","amount":100}"#)
            let earnings = try await shop.seller.api.call("GET /v1/me/earnings")
            #expect(earnings["withheld"]?.integer == 900)
            #expect(earnings["withdrawable"]?["sales"]?.integer == 9_000)
        }
    }

    @Test("an order's status says whether all or a part was refunded, whoever began the refund")
    func status() async throws {
        try await TestShop.with { shop in
            let orders = try await shop.paidTea(5, shipped: true)
            for order in orders.prefix(2) {
                try await shop.buyer.api.call("POST \(order)/completion")
            }
            try await shop.expect("merchant:\(shop.seller.id)", toHave: 18_000)
            try await shop.refund(TestShop.teaFen, of: orders[0])
            try await shop.buyer.api.call(
                "PUT \(orders[2])/dispute", #"{"kind":"refund","reason":"碎了","amount":5000}"#)
            try await shop.expect(orders[2], status: "requested")
            try await shop.seller.api.call("POST \(orders[2])/dispute/acceptance")
            try await shop.refund(TestShop.teaFen, of: orders[3])
            try await shop.refund(100, of: orders[4])
            let statuses = ["refunded", "completed", "partly-refunded", "refunded", "shipped"]
            for (order, status) in zip(orders, statuses) {
                try await shop.expect(order, status: status)
            }
            let sheet = try await shop.seller.api.with("Accept-Language", "zh").send(
                "GET /v1/me/orders.csv"
            ).text
            let lines = sheet.split(whereSeparator: \.isNewline).dropFirst()
            #expect(lines.count == 5)
            for (line, word) in zip(lines, ["已退款", "已完成", "部分退款", "已退款", "已发货"]) {
                #expect(line.contains(word), "\(line)")
            }
        }
    }

    /// The paths of the orders on all pages.
    private func list(_ query: String, _ api: RouteClient) async throws -> [String] {
        var (orders, cursor): ([String], String?) = ([], "")
        while let after = cursor {
            let page = try await api.call("GET /v1/orders?limit=1&\(query)\(after)")
            orders += try (page["items"]?.elements ?? []).map {
                "/v1/orders/\(try TestShop.id($0))"
            }
            cursor = page["next"]?.integer.map { "&cursor=\($0)" }
        }
        return orders
    }

    private func find(_ text: String, _ api: RouteClient, _ query: String = "role=seller")
        async throws -> [String]
    {
        let escaped = text.utf8.map { String(format: "%%%02X", $0) }.joined()
        return try await list("\(query)&q=\(escaped)", api)
    }

    private func expect(_ queue: String, _ orders: [String], _ api: RouteClient, as role: String)
        async throws
    {
        #expect(try await list("role=\(role)&queue=\(queue)", api) == orders)
        let lengths = try await api.call("GET /v1/order-queues?role=\(role)")["items"]?.elements
        let length = try #require(lengths?.first { $0["queue"]?.text == queue })
        #expect(length["count"]?.integer == Int64(orders.count))
        #expect((length["since"]?.integer == nil) == orders.isEmpty)
    }
}

extension TestShop {
    fileprivate func expect(_ order: String, status: String) async throws {
        try await waitUntil("\(order) is \(status)") {
            try await text("status", of: order) == status
        }
    }

    fileprivate func refund(_ fen: Int64, of order: String) async throws {
        try await seller.api.with("Idempotency-Key", UUID().uuidString).call(
            "POST \(order)/refunds", #"{"amount":\#(fen)}"#)
    }
}
