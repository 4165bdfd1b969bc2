import DownpourClient
import Foundation
import RouteTestSupport
import Testing

@testable import Market

@Suite("The market's variants, shipping fees and cart of goods", .serialized)
struct GoodsTests {
    private static let place = #"{"name":"安安","phone":"13800000000","region":"杭州市","street":"1号"}"#

    /// The sale of a dress, of which a buyer may have three: two each of S, M and L at 9,000, 10,000
    /// and 12,000 fen. Shipping is 800 fen, and free from 20,000.
    private func dress(_ shop: TestShop, at path: String = "/v1/sales") async throws -> JSON {
        let product = try await shop.product(
            """
            {"title":"连衣群","shipping":800,"freeShippingFrom":20000,"variants":[
              {"name":"S","price":10000,"stock":5},{"name":"M","price":10000,"stock":5},
              {"name":"L","price":12000,"stock":5}]}
            """)
        let created = try await shop.seller.api.call(
            "POST \(path)",
            """
            {"product":\(try TestShop.id(product)),"limit":3,"variants":[
              {"id":1,"units":2,"price":9000},{"id":2,"units":2},{"id":3,"units":2}]}
            """)
        let sale = try await shop.seller.api.call(
            "POST /v1/sales/\(try TestShop.id(created))/start", "{}")
        for variant in 1...3 { try await waitUntilOpen(sku(sale, variant), shop) }
        return sale
    }

    private func waitUntilOpen(_ sku: String, _ shop: TestShop) async throws {
        try await waitUntil("the sale opens") {
            try await shop.market.platform.edge.call(.stockInfo(sku)).state != .scheduled
        }
    }

    private func sku(_ sale: JSON, _ variant: Int) throws -> String {
        try #require(sale["variants"]?.elements[variant - 1]["sku"]?.text)
    }

    private func reserve(_ sale: JSON, _ variant: Int, quantity: Int = 1, _ shop: TestShop)
        async throws -> Reservation
    {
        try await shop.market.platform.edge.call(
            .stockReserve(sku(sale, variant), user: String(shop.buyer.id), quantity: quantity))
    }

    private func claim(_ reservation: Reservation, _ shop: TestShop) async throws -> JSON {
        try await shop.buyer.api.call("PUT /v1/reservations/\(try #require(reservation.order))")
    }

    /// - Parameter lines: quantities by the variant's id.
    private func checkOut(
        _ sale: JSON, _ lines: KeyValuePairs<Int, Int>, more: String = "", total: Int? = nil,
        key: String = UUID().uuidString, _ shop: TestShop
    ) async throws -> RouteClient.Reply {
        let id = try TestShop.id(sale)
        let goods = lines.map { #"{"sale":\#(id),"variant":\#($0),"quantity":\#($1)}"# }
        return try await shop.buyer.api.with("Idempotency-Key", key).send(
            "POST /v1/checkouts",
            #"{"goods":[\#(goods.joined(separator: ","))\#(more)],"total":\#(total.map(String.init) ?? "null")}"#
        )
    }

    private func address(_ shop: TestShop) async throws -> String {
        let id = try TestShop.id(await shop.buyer.api.call("POST /v1/me/addresses", Self.place))
        return #"{"address":\#(id)}"#
    }

    private func column(_ name: String, of list: JSON?) -> [Int64?] {
        list?.elements.map { $0[name]?.integer } ?? []
    }

    private func stock(_ shop: TestShop) async throws -> [Int64?] {
        let products = try await shop.seller.api.call("GET /v1/me/products")["items"]
        return column("stock", of: products?.elements.first?["variants"])
    }

    @Test(
        "a parcel pays only the highest fee that its goods do not waive",
        arguments: [
            ([800, 1_200], 9_999, [0, 1_200]), ([800, 1_200], 10_000, [800, 0]),
            ([800, 800], 1, [800, 0]), ([0, 500], 10_000, [0, 0]),
        ] as [([Int64], Int64, [Int64])])
    func parcel(fees: [Int64], eachFen: Int64, expected: [Int64]) {
        let terms = [ShippingTerms(fee: fees[0]), ShippingTerms(fee: fees[1], freeFrom: 20_000)]
        #expect(ShippingTerms.fees(ofParcel: terms.map { ($0, eachFen) }) == expected)
    }

    @Test("variants have their own stock and price under one limit, and end together")
    func variants() async throws {
        try await TestShop.with { shop in
            let sale = try await dress(shop)
            let listed = try await shop.market.guest.call("GET /v1/sales")["items"]
            #expect(column("units", of: listed) == [6])
            #expect(
                column("price", of: listed?.elements.first?["variants"]) == [9_000, 10_000, 12_000])
            #expect(try await stock(shop) == [3, 3, 3])
            let small = try await claim(reserve(sale, 1, shop), shop)
            let large = try await claim(reserve(sale, 3, quantity: 2, shop), shop)
            #expect(try await reserve(sale, 2, shop).outcome == .limit)
            #expect([small, large].map { $0["variant"]?.text } == ["S", "L"])
            #expect(column("shipping", of: .array([small, large])) == [800, 0])
            #expect(column("deposit", of: .array([small, large])) == [9_800, 24_000])
            #expect(large["sale"] == sale["id"])
            let order = try TestShop.id(small)
            try await shop.buyer.api.call("POST /v1/orders/\(order)/payment", address(shop))
            let edge = shop.market.platform.edge
            let details = try await edge.call(.orderDetails(String(order)))
            #expect(try details.reply["shipping"].integer() == 800)
            let own = try await shop.seller.api.call("GET /v1/me/sales")["items"]
            #expect(column("paid", of: own) + column("reserved", of: own) == [1, 2])
            try await shop.seller.api.call("DELETE /v1/sales/\(try TestShop.id(sale))")
            #expect(try await stock(shop) == [4, 5, 3])
            #expect(try await reserve(sale, 2, shop).outcome == .closed)
            try await waitUntil("the group is dropped") {
                try await edge.call(.groupInfo(sku(sale, 1))) == nil
            }
            try await shop.buyer.api.call("POST /v1/orders/\(try TestShop.id(large))/cancellation")
            #expect(try await stock(shop) == [4, 5, 5])
        }
    }

    @Test("only a large sale of variants has a layout, and its small variant sells too")
    func layouts() async throws {
        try await TestShop.with { shop in
            let edge = shop.market.platform.edge
            let small = try await dress(shop)
            #expect(try await edge.call(.groupInfo(sku(small, 1)))?.slices == 1)
            let product = try await shop.product(
                """
                {"title":"Socks","variants":[
                  {"name":"S","price":100,"stock":20000},{"name":"M","price":100,"stock":1}]}
                """)
            let ids = column("id", of: product["variants"]).compactMap { $0 }
            try #require(ids.count == 2)
            let created = try await shop.seller.api.call(
                "POST /v1/sales",
                """
                {"product":\(try TestShop.id(product)),"limit":1,"variants":[
                  {"id":\(ids[0]),"units":20000},{"id":\(ids[1]),"units":1}]}
                """)
            let large = try await shop.seller.api.call(
                "POST /v1/sales/\(try TestShop.id(created))/start", "{}")
            for variant in 1...2 { try await waitUntilOpen(sku(large, variant), shop) }
            #expect(try await edge.call(.stockInfo(sku(large, 1))).layout != nil)
            #expect(try await reserve(large, 2, shop).outcome == .reserved)
            #expect(try await reserve(large, 1, shop).outcome == .limit)
        }
    }

    /// The paths of the orders of a paid checkout.
    private func buy(_ sale: JSON, _ lines: KeyValuePairs<Int, Int>, _ shop: TestShop) async throws
        -> [String]
    {
        let orders = try await checkOut(sale, lines, shop).json["orders"]?.elements ?? []
        let checkout = try #require(orders.first?["checkout"]?.integer)
        try await shop.buyer.api.call("POST /v1/checkouts/\(checkout)/payment", address(shop))
        return try orders.map { "/v1/orders/\(try TestShop.id($0))" }
    }

    @Test(
        "a parcel's fee stays while one of its lines ships", arguments: [false, true],
        [false, true])
    func sharedFee(isRequested: Bool, otherShips: Bool) async throws {
        try await TestShop.with { shop in
            let (buyer, seller) = (shop.buyer.api, shop.seller.api)
            let paths = try await buy(dress(shop), [1: 1, 2: 1], shop)
            if isRequested {
                try await buyer.call(
                    "PUT \(paths[0])/dispute", #"{"kind":"refund","reason":"不要了"}"#)
            }
            try await seller.call(
                "POST \(paths[0])/\(isRequested ? "dispute/acceptance" : "cancellation")")
            try await shop.expect(paths[0], refunded: 9_000)
            #expect(try await shop.state(of: paths[0]) == "cancelled")
            if otherShips {
                try await seller.call("PUT \(paths[1])/shipment", TestShop.parcel)
                try await buyer.call("POST \(paths[1])/completion")
            } else {
                try await seller.call("POST \(paths[1])/cancellation")
            }
            let paidFen: Int64 = otherShips ? 10_800 : 0
            try await shop.expect("user:\(shop.buyer.id)", toHave: TestShop.funds - paidFen)
            try await shop.expect("merchant:\(shop.seller.id)", toHave: paidFen / 10 * 9)
        }
    }

    @Test(
        "a returned size frees the buyer's limit, and is not sold again", arguments: [0, 1],
        [false, true])
    func exchange(line: Int, isCompleted: Bool) async throws {
        try await TestShop.with { shop in
            let sale = try await dress(shop)
            let order = try await buy(sale, [1: 1, 2: 2], shop)[line]
            try await shop.seller.api.call("PUT \(order)/shipment", TestShop.parcel)
            if isCompleted {
                try await shop.buyer.api.call("POST \(order)/completion")
                try await shop.expect("merchant:\(shop.seller.id)", toHave: [8_100, 18_000][line])
            }
            #expect(try await reserve(sale, 3, shop).outcome == .limit)
            try await shop.giveBack(order, tracking: "YT7719203348561")
            try await waitUntil("another size is reserved") {
                try await reserve(sale, 3, quantity: line + 1, shop).outcome == .reserved
            }
            try await waitUntil("the returned size has the units that it had") {
                try await shop.market.platform.edge.call(.stockInfo(sku(sale, line + 1))).available
                    == 1 - line
            }
        }
    }

    @Test("a checkout's key is for its own lines, and the limit names an unpaid order")
    func secondCheckout() async throws {
        try await TestShop.with { shop in
            let sale = try await dress(shop)
            #expect(try await checkOut(sale, [1: 2, 2: 1], key: "k", shop).status == 201)
            #expect(try await checkOut(sale, [2: 1, 1: 2], key: "k", shop).status == 201)
            #expect(try await checkOut(sale, [1: 1, 2: 1], key: "k", shop).problem == "mismatch")
            #expect(try await checkOut(sale, [3: 1], key: "k", shop).problem == "mismatch")
            let cars = try await shop.buyer.api.with("Idempotency-Key", "k").send(
                "POST /v1/checkouts")
            #expect(cars.problem == "mismatch")
            let over = try await checkOut(sale, [3: 1], shop)
            #expect(over["detail"]?.text?.contains("your unpaid order") == true)
        }
    }

    @Test("orders that share a shipping fee keep one address")
    func oneAddress() async throws {
        try await TestShop.with { shop in
            let paths = try await buy(dress(shop), [1: 1, 2: 1], shop)
            try await shop.buyer.api.call(
                "PUT \(paths[1])/address", shop.address(of: shop.buyer, street: "2号"))
            for path in paths { #expect(try await shop.text("address.street", of: path) == "2号") }
            #expect(try await shop.notices("order.address_changed", to: shop.seller) == 2)
        }
    }

    @Test("a sale goes on after a new title, stock or variant, and ends after a new price")
    func editing() async throws {
        try await TestShop.with { shop in
            let sale = try await dress(shop)
            let edit = "PUT /v1/products/\(try #require(sale["product"]?.integer))"
            let won = try await reserve(sale, 2, shop)
            // This edit has neither variants nor shipping.
            let kept = try await shop.approve(
                shop.seller.api.call(edit, #"{"title":"连衣裙","price":10000}"#))
            #expect(kept["variants"]?.elements.count == 3)
            #expect(kept["shipping"]?.integer == 800)
            func body(_ price: Int) -> String {
                """
                {"title":"连衣裙","variants":[{"id":1,"name":"S","price":10000,"stock":9},
                  {"id":2,"name":"M","price":10000},{"id":3,"name":"L","price":\(price)},
                  {"name":"XL","price":13000,"stock":1}]}
                """
            }
            try await shop.approve(shop.seller.api.call(edit, body(12_000)))
            #expect(try await stock(shop) == [9, 3, 3, 1])
            #expect(try await claim(won, shop)["variant"]?.text == "M")
            #expect(try await claim(reserve(sale, 1, shop), shop)["title"]?.text == "连衣裙")
            #expect(
                try await shop.count("market_sales WHERE state = 'started' AND title = '连衣裙'") == 3)
            try await shop.seller.api.call(edit, body(11_000))
            #expect(try await shop.count("market_sales WHERE state = 'ended'") == 3)
        }
    }

    @Test("wrong variants are rejected by name, and change nothing")
    func wrongInput() async throws {
        try await TestShop.with { shop in
            let sale = try await dress(shop)
            let product = try #require(sale["product"]?.integer)
            let (edit, sell) = ("PUT /v1/products/\(product)", "POST /v1/sales")
            let small = #"{"name":"S","price":1}"#
            let cases = [
                (edit, #""title":"a","variants":[\#(small),\#(small)]"#, "variants[1].name"),
                (
                    edit, #""title":"a","variants":[{"id":9,"name":"S","price":1}]"#,
                    "variants[0].id"
                ),
                (edit, #""title":"a","price":1,"stock":3"#, "stock"),
                (edit, #""title":"a","price":1,"freeShippingFrom":3"#, "shipping"),
                (sell, #""product":\#(product),"units":1"#, "variants"),
                (sell, #""product":\#(product),"variants":[{"id":9,"units":1}]"#, "variants[0].id"),
                (
                    sell,
                    #""product":\#(product),"variants":[{"id":1,"units":1},{"id":2,"units":4}]"#,
                    "variants[1].units"
                ),
            ]
            for (route, fields, field) in cases {
                let reply = try await shop.seller.api.send(route, "{\(fields)}")
                #expect(reply.json["field"]?.text == field)
            }
            #expect(try await stock(shop) == [3, 3, 3])
        }
    }

    @Test("a cart of two sellers' goods is checked out once, and paid at once")
    func cart() async throws {
        try await TestShop.with { shop in
            let sale = try await dress(shop)
            let other = try await shop.market.user("tess", as: .seller).api
            let tea = try await shop.product(
                #"{"title":"龙井","price":5000,"stock":5,"shipping":600}"#, of: other)
            let teaSale = try TestShop.id(
                await other.call("POST /v1/sales", #"{"product":\#(TestShop.id(tea)),"units":5}"#))
            let started = try await other.call("POST /v1/sales/\(teaSale)/start", "{}")
            try await waitUntilOpen(#require(started["sku"]?.text), shop)
            let (api, put) = (shop.buyer.api, "PUT /v1/cart/goods/\(try TestShop.id(sale))")
            #expect(try await api.send(put, #"{"quantity":1}"#).status == 400)
            #expect(try await api.send(put, #"{"variant":1,"quantity":3}"#).problem == "sold-out")
            for variant in 1...3 {
                try await api.call(put, #"{"variant":\#(variant),"quantity":1}"#)
            }
            #expect(
                try await api.send(put, #"{"variant":1,"quantity":2}"#).problem == "purchase-limit")
            let cart = try await api.call("PUT /v1/cart/goods/\(teaSale)", #"{"quantity":1}"#)
            #expect(column("available", of: cart["goods"]) == [2, 2, 2, 5])

            let more = #",{"sale":\#(teaSale),"quantity":1}"#
            let stale = try await checkOut(sale, [1: 1, 2: 1], more: more, total: 24_000, shop)
            #expect(stale.problem == "changed")
            var replies: [JSON] = []
            for _ in 1...2 {
                replies.append(
                    try await checkOut(
                        sale, [1: 1, 2: 1], more: more, total: 25_400, key: "k", shop
                    ).json)
            }
            let orders = try #require(replies[0]["orders"])
            #expect(column("id", of: replies[1]["orders"]) == column("id", of: orders))
            #expect(column("shipping", of: orders) == [800, 0, 600])
            #expect(column("variant", of: try await api.call("GET /v1/cart")["goods"]) == [3])

            let (address, first) = (try await address(shop), orders.elements[1])
            let alone = try await api.send("POST /v1/orders/\(TestShop.id(first))/payment", address)
            #expect(alone.problem == "together")
            let path = "/v1/checkouts/\(try #require(first["checkout"]?.integer))"
            #expect(try await shop.staff.send("GET \(path)").status == 404)
            for _ in 1...2 {
                let paid = try await api.call("POST \(path)/payment", address)["orders"]
                #expect(paid?.elements.map { $0["state"]?.text } == ["paid", "paid", "paid"])
            }
            try await shop.expect("user:\(shop.buyer.id)", toHave: TestShop.funds - 25_400)
            #expect(try await shop.count("market_orders") == 3)
        }
    }

    @Test("a checkout that passes the limit reserves nothing, and leaves no order")
    func allOrNone() async throws {
        try await TestShop.with { shop in
            let sale = try await dress(shop)
            #expect(try await checkOut(sale, [1: 2, 2: 2], shop).problem == "purchase-limit")
            #expect(try await checkOut(sale, [2: 3], shop).problem == "sold-out")
            // This event comes after those of the reservations that were dropped.
            #expect(try await reserve(sale, 1, quantity: 2, shop).outcome == .reserved)
            try await waitUntil("the order exists") { try await shop.count("market_orders") > 0 }
            #expect(try await shop.count("market_orders") == 1)
            #expect(try await shop.count("market_orders WHERE state = 'reserved'") == 1)
        }
    }

    @Test("orders that pass a threshold together are cancelled together, and need the whole sum")
    func threshold() async throws {
        try await TestShop.with { shop in
            let sale = try await dress(shop)
            let orders = try #require(await checkOut(sale, [1: 1, 3: 1], shop).json["orders"])
            #expect(column("shipping", of: orders) == [0, 0])
            try await shop.market.platform.edge.call(
                .walletTransfer(
                    from: "user:\(shop.buyer.id)", to: "user:other", fen: TestShop.funds - 20_999))
            let checkout = try #require(orders.elements[0]["checkout"]?.integer)
            let (pay, address) = ("POST /v1/checkouts/\(checkout)/payment", try await address(shop))
            #expect(try await shop.buyer.api.send(pay, address).status == 402)
            try await shop.buyer.api.call(
                "POST /v1/orders/\(try TestShop.id(orders.elements[0]))/cancellation")
            #expect(try await shop.buyer.api.send(pay, address).status == 409)
            try await waitUntil("both are cancelled") {
                try await shop.count("market_orders WHERE state = 'cancelled'") == 2
            }
            try await shop.expect("user:\(shop.buyer.id)", toHave: 20_999)
        }
    }

    @Test("an abandoned cart counts as one unpaid order")
    func unpaid() async throws {
        try await TestShop.with(["UNPAID_PER_DAY": "2"]) { shop in
            let sale = try await dress(shop)
            for _ in 1...2 {
                let orders = try #require(
                    await checkOut(sale, [1: 1, 2: 1, 3: 1], shop).json["orders"])
                for order in orders.elements {
                    try await shop.buyer.api.call(
                        "POST /v1/orders/\(try TestShop.id(order))/cancellation")
                }
            }
            #expect(try await checkOut(sale, [1: 1], shop).problem == "unpaid")
        }
    }

    @Test("a viewer who is banned in a show's room cannot check its goods out")
    func banned() async throws {
        try await TestShop.with { shop in
            let (host, platform) = (shop.seller.api, shop.market.platform)
            try await host.call("PUT /v1/me/host", #"{"introduction":"女装"}"#)
            try await shop.staff.call("POST /v1/hosts/\(shop.seller.id)/approval")
            let show = try await host.call(
                "POST /v1/shows", #"{"title":"上新","startsAt":\#(platform.clock.nowMs + 60_000)}"#)
            let path = "/v1/shows/\(try TestShop.id(show))"
            try await host.call("POST \(path)/start")
            let sale = try await dress(shop, at: "\(path)/sales")
            #expect(try await checkOut(sale, [1: 1], shop).status == 201)
            let room = try #require(sale["room"]?.text)
            try await platform.edge.call(.roomBan(room, user: String(shop.buyer.id)))
            #expect(try await checkOut(sale, [2: 1], shop).status == 403)
        }
    }
}
