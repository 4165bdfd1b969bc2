import DownpourClient
import RouteTestSupport
import Testing

@testable import Market

@Suite("The market's goods and sales", .serialized)
struct FlashSaleTests {
    @Test("a reservation becomes an order by itself, and the unsold units go back to the stock")
    func stock() async throws {
        try await TestShop.with { shop in
            let body = #"{"product":\#(try await shop.tea()),"units":3,"price":9000}"#
            let sale = try await shop.startSale(body)
            #expect(try await shop.seller.api.send("POST /v1/sales", body).problem == "sold-out")
            let reservation = try #require(await shop.reserve(sale, as: shop.buyer.id).order)
            try await waitUntil("the order exists") { try await shop.count("market_orders") == 1 }
            let claim = "PUT /v1/reservations/\(reservation)"
            #expect(try await shop.staff.send(claim).status == 404)
            #expect(try await shop.buyer.api.call(claim)["deposit"]?.integer == 9_000)
            let end = "DELETE /v1/sales/\(try TestShop.id(sale))"
            #expect(try await shop.buyer.api.send(end).status == 403)
            try await shop.seller.api.call(end)
            let product = try await shop.seller.api.call("GET /v1/me/products")["items"]?.elements
                .first
            #expect(product?["stock"]?.integer == 4)
        }
    }

    @Test(
        "a batch of winners keeps each buyer's limit and an ended sale's stock, in few statements")
    func batch() async throws {
        try await TestShop.with(["UNPAID_PER_DAY": "2"]) { shop in
            let platform = shop.market.platform
            let sale = try await shop.startSale(#"{"product":\#(shop.tea()),"units":5}"#)
            try await shop.seller.api.call("DELETE /v1/sales/\(try TestShop.id(sale))")
            let sku = try #require(sale["sku"]?.text)
            let (ann, bob) = (shop.buyer.id, try await shop.market.user("bob").id)
            let wins = [
                ("a", ann, 1), ("a", ann, 1), ("b", ann, 1), ("c", ann, 1),
                ("d", shop.seller.id, 1),
                ("e", 7, 1), ("f", bob, 4), ("g", bob, 3),
            ].map {
                Admissions.Win(edgeOrder: $0, sku: sku, buyer: $1, quantity: $2, expiresMs: nil)
            }
            let admissions = Admissions(platform: platform, rules: try OrderRules(platform))
            for admitted in ["added", "known"] {
                let (outcomes, statements) = try await platform.database.write { db in
                    let counted = CountingConnection(db)
                    let outcomes = try admissions.admit(wins, in: counted).mapValues {
                        if case .rejected(let problem) = $0 { problem.code } else { "\($0)" }
                    }
                    return (outcomes, counted.statements)
                }
                #expect(
                    outcomes == [
                        "a": admitted, "b": admitted, "c": "unpaid", "d": "forbidden",
                        "e": "forbidden", "f": "sold-out", "g": admitted,
                    ])
                #expect(statements <= 8)
            }
            #expect(try await shop.count("market_order_details WHERE item IS NOT NULL") == 3)
        }
    }

    @Test("winners who ask at the same time each get their own order")
    func crowd() async throws {
        try await TestShop.with { shop in
            let sale = try await shop.startSale(#"{"product":\#(shop.tea()),"units":5}"#)
            var claims: [(user: TestMarket.User, request: String)] = []
            for number in 1...5 {
                let user = try await shop.market.user("viewer\(number)")
                let reservation = try #require(await shop.reserve(sale, as: user.id).order)
                claims.append((user, "PUT /v1/reservations/\(reservation)"))
            }
            try await withThrowingTaskGroup(of: Void.self) { [staff = shop.staff] tasks in
                for (user, request) in claims + claims {
                    tasks.addTask {
                        let order = try await user.api.call(request)
                        #expect(order["buyer"]?.integer == user.id)
                    }
                    tasks.addTask {
                        let reply = try await staff.send(request)
                        #expect(reply.status == 404)
                    }
                }
                try await tasks.waitForAll()
            }
            #expect(try await shop.count("market_orders") == 5)
        }
    }

    @Test("goods need an address and a tracking number, and complete ten days after shipping")
    func delivery() async throws {
        try await TestShop.with { shop in
            let order = try await shop.win(shop.startSale(#"{"product":\#(shop.tea()),"units":1}"#))
            let place = #"{"name":"安安","phone":"13800000000","region":"杭州市","street":"文一路1号"}"#
            let foreign = try TestShop.id(await shop.staff.call("POST /v1/me/addresses", place))
            let own = try TestShop.id(await shop.buyer.api.call("POST /v1/me/addresses", place))
            let rejected = try await shop.buyer.api.send(
                "POST \(order)/payment", #"{"address":\#(foreign)}"#)
            #expect(rejected.status == 400)
            try await shop.buyer.api.call("POST \(order)/payment", #"{"address":\#(own)}"#)
            try await shop.buyer.api.call("DELETE /v1/me/addresses/\(own)")
            let ship = "PUT \(order)/shipment"
            #expect(try await shop.seller.api.send(ship, #"{"state":"shipped"}"#).status == 400)
            let shipped = try await shop.seller.api.call(
                ship, #"{"state":"shipped","carrier":"顺丰","tracking":"SF1380042917365"}"#)
            #expect(shipped["address"]?["street"]?.text == "文一路1号")
            try await shop.skip(toDay: 9)
            #expect(try await shop.state(of: order) == "paid")
            try await shop.skip(toDay: 10)
            try await shop.expect("merchant:\(shop.seller.id)", toHave: 9_000)
        }
    }

    @Test("a user whose reservations keep being rejected cannot go on blocking the units")
    func blocking() async throws {
        try await TestShop.with { shop in
            let tea = try TestShop.id(
                await shop.product(#"{"title":"茶","price":1,"stock":20}"#))
            let sale = try await shop.startSale(#"{"product":\#(tea),"units":20,"limit":20}"#)
            try await waitUntil("the edge denies the seller") {
                try await shop.reserve(sale, as: shop.seller.id).outcome == .denied
            }
            #expect(try await shop.count("market_orders") == 0)
        }
    }

    @Test("a car is sold once, through either the cart or a sale")
    func car() async throws {
        try await TestShop.with { shop in
            let listing = try await shop.market.publish(by: shop.seller)
            let body = #"{"listing":\#(listing),"units":1}"#
            try await shop.staff.call("PUT /v1/cart/\(listing)", #"{"quantity":1}"#)
            let first = try await shop.order(listing)
            #expect(try await shop.seller.api.send("POST /v1/sales", body).problem == "sold-out")
            try await shop.buyer.api.call("POST \(first)/cancellation")
            let order = try await shop.win(shop.startSale(body))
            let rival = try await shop.staff.with("Idempotency-Key", "k").send("POST /v1/checkouts")
            #expect(rival.problem == "sold-out")
            for step in ["payment", "completion"] {
                try await shop.buyer.api.call("POST \(order)/\(step)")
            }
            #expect(
                try await shop.staff.call("GET /v1/listings/\(listing)")["state"]?.text == "sold")
            try await waitUntil("the sale ends") {
                try await shop.count("market_sales WHERE state = 'ended'") == 1
            }
        }
    }

    @Test("only the offers that their sellers agree to are previewed and begin")
    func offers() async throws {
        try await TestShop.with { shop in
            var offers: [Int64] = []
            for _ in 1...2 {
                let listing = try await shop.market.publish(by: shop.seller)
                offers.append(
                    try TestShop.id(
                        await shop.staff.call(
                            "POST /v1/offers", #"{"listing":\#(listing),"price":100}"#)))
            }
            let consent = "PUT /v1/offers/\(offers[0])/consent"
            #expect(try await shop.market.user("eve", as: .seller).api.send(consent).status == 404)
            for _ in 1...2 { try await shop.seller.api.call(consent) }
            let startsMs = try #require(
                await shop.staff.call("GET /v1/offers/queue")["startsAt"]?.integer)
            let preview = try await shop.market.guest.call("GET /v1/sales?kind=offers")["items"]?
                .elements.map { $0["opensAt"]?.integer }
            #expect(preview == [startsMs])
            let week = try LocalTime(shop.market.platform.settings).week(atMs: startsMs)
            let running = try await shop.market.platform.database.write { db in
                try Offers.swap(to: week, nowMs: startsMs, in: db)
                return try Offers.all(week: week.id, in: db).map(\.id)
            }
            #expect(running == [offers[0]])
            try await shop.staff.call("DELETE /v1/offers/\(offers[0])")
            #expect(try await shop.count("market_sales WHERE state = 'ended'") == 1)
        }
    }
}

private final class CountingConnection: Connection {
    private let db: any Connection
    private(set) var statements = 0

    init(_ db: any Connection) { self.db = db }

    var dialect: Dialect { db.dialect }
    var lastInsertedID: Int64 { db.lastInsertedID }

    func rows(_ sql: SQL) throws -> [Row] {
        statements += 1
        return try db.rows(sql)
    }

    func execute(_ sql: SQL) throws -> Int {
        statements += 1
        return try db.execute(sql)
    }
}
