import DownpourClient
import RouteTestSupport
import Testing

@testable import Market

@Suite struct ProductReviewTests {
    private static func titled(_ title: String) -> String {
        #"{"title":"\#(title)","price":10000}"#
    }

    private static func submitTea(_ shop: TestShop) async throws -> Int64 {
        try TestShop.id(await shop.seller.api.call("POST /v1/products", TestShop.teaDraft))
    }

    private static func queue(_ shop: TestShop, _ query: String = "") async throws -> [JSON] {
        try await shop.staff.call("GET /v1/product-reviews\(query)")["items"]?.elements ?? []
    }

    private static func openSales(_ shop: TestShop) async throws -> Int64 {
        try await shop.count("market_sales WHERE state = 'started'")
    }

    @Test("a product is hidden and cannot be sold until another operator approves")
    func heldBack() async throws {
        try await TestShop.with { shop in
            let tea = try await Self.submitTea(shop)
            let (path, sale) = ("/v1/products/\(tea)", #"{"product":\#(tea),"units":1}"#)
            #expect(try await shop.market.guest.send("GET \(path)").status == 404)
            #expect(try await shop.market.guest.send("GET \(path)/comments").status == 404)
            #expect(try await shop.seller.api.send("POST /v1/sales", sale).problem == "not-on-sale")
            let own = try await shop.seller.api.call("GET /v1/me/products")["items"]?.elements
            #expect(own?.first?["state"]?.text == "pending")

            let approval = "POST \(path)/approval"
            #expect(try await shop.seller.api.send(approval, #"{"revision":1}"#).status == 403)
            try await shop.market.appoint(shop.seller.id)
            #expect(
                try await shop.seller.api.send(approval, #"{"revision":1}"#).problem
                    == "own-listing")
            try await shop.seller.api.call("PUT \(path)", Self.titled("假龙井"))
            #expect(try await shop.staff.send(approval, #"{"revision":1}"#).problem == "changed")
            try await shop.staff.call(approval, #"{"revision":2}"#)
            #expect(try await shop.staff.send(approval, #"{"revision":2}"#).problem == "state")
            #expect(try await shop.market.guest.call("GET \(path)")["review"] == nil)
            try await shop.seller.api.call("POST /v1/sales", sale)
        }
    }

    @Test("an edit waits for its review while the sale goes on")
    func heldEdit() async throws {
        try await TestShop.with { shop in
            let tea = try await shop.tea()
            let path = "/v1/products/\(tea)"
            func shown() async throws -> String? {
                try await shop.market.guest.call("GET \(path)")["title"]?.text
            }
            let sale = try await shop.startSale(#"{"product":\#(tea),"units":2}"#)
            let edited = try await shop.seller.api.call(
                "PUT \(path)", #"{"title":"包治百病","price":10000,"stock":9}"#)
            #expect(edited["stock"]?.integer == 9)
            #expect(try await Self.queue(shop).first?["review"]?["edit"]?["title"]?.text == "包治百病")
            #expect(try await Self.queue(shop, "?kind=held").count == 1)
            #expect(try await Self.queue(shop, "?kind=published").isEmpty)
            #expect(try await shown() == "龙井")
            try await shop.staff.call("POST \(path)/rejection", #"{"revision":2,"reason":"夸大"}"#)
            #expect(try await shown() == "龙井")
            #expect(try await Self.queue(shop).isEmpty)

            try await shop.seller.api.call("PUT \(path)", Self.titled("明前龙井"))
            try await shop.staff.call("POST \(path)/approval", #"{"revision":3}"#)
            #expect(try await shown() == "明前龙井")
            let order = try await shop.buyer.api.call("GET \(shop.win(sale))")
            #expect(order["title"]?.text == "明前龙井")
            #expect(order["item"]?["review"] == nil)
        }
    }

    @Test("a new variant waits, and the others' stock and sales do not")
    func heldVariant() async throws {
        try await TestShop.with { shop in
            func dress(_ variants: String) -> String { #"{"title":"裙","variants":[\#(variants)]}"# }
            let id = try TestShop.id(
                await shop.seller.api.call(
                    "POST /v1/products", dress(#"{"name":"S","price":100,"stock":5}"#)))
            let path = "/v1/products/\(id)"
            try await shop.staff.call("POST \(path)/approval", #"{"revision":1}"#)
            _ = try await shop.startSale(#"{"product":\#(id),"variants":[{"id":1,"units":2}]}"#)
            let unknown = dress(#"{"id":7,"name":"XL","price":100}"#)
            #expect(try await shop.seller.api.send("PUT \(path)", unknown).status == 400)
            let edited = try await shop.seller.api.call(
                "PUT \(path)",
                dress(
                    #"{"id":1,"name":"S","price":100,"stock":8},{"name":"M","price":90,"stock":4}"#)
            )
            #expect(edited["variants"]?.elements.map { $0["stock"]?.integer } == [8])
            #expect(edited["price"]?.integer == 100)
            let approved = try await shop.staff.call("POST \(path)/approval", #"{"revision":2}"#)
            #expect(approved["variants"]?.elements.map { $0["stock"]?.integer } == [8, 4])
            #expect(try await Self.openSales(shop) == 1)
        }
    }

    @Test("without REVIEW_GOODS, each new text is queued, and a seller cannot undo a rejection")
    func afterwards() async throws {
        try await TestShop.with(["REVIEW_GOODS": "false"]) { shop in
            let tea = try await Self.submitTea(shop)
            let path = "/v1/products/\(tea)"
            _ = try await shop.startSale(#"{"product":\#(tea),"units":2}"#)
            try await shop.staff.call("POST \(path)/approval", #"{"revision":1}"#)
            try await shop.seller.api.call(
                "PUT \(path)", #"{"title":"龙井","price":10000,"stock":1}"#)
            #expect(try await Self.queue(shop).isEmpty)
            try await shop.seller.api.call("PUT \(path)", Self.titled("包治百病"))
            #expect(try await Self.queue(shop, "?kind=held").isEmpty)
            #expect(try await Self.queue(shop, "?kind=published").first?["title"]?.text == "包治百病")
            #expect(try await Self.openSales(shop) == 1)

            try await shop.staff.call("POST \(path)/rejection", #"{"revision":2,"reason":"夸大"}"#)
            #expect(try await Self.openSales(shop) == 0)
            let again = try await shop.seller.api.call("PUT \(path)", Self.titled("包治百病"))
            #expect(again["state"]?.text == "pending")
            #expect(try await shop.market.guest.send("GET \(path)").status == 404)
        }
    }

    @Test("reports reach operators, and each reporter is told the outcome")
    func reports() async throws {
        try await TestShop.with { shop in
            let tea = try await shop.tea()
            let (path, report) = ("/v1/products/\(tea)", #"{"kind":"counterfeit","text":"假货"}"#)
            func open() async throws -> [Int] {
                let items = try await shop.staff.call("GET /v1/reported-products")["items"]
                return items?.elements.compactMap { $0["reports"]?.elements.count } ?? []
            }
            func notices(_ type: String) async throws -> Int64 {
                try await shop.count(
                    "market_notices WHERE account_id = \(shop.buyer.id) AND type = \(type)")
            }
            #expect(try await shop.market.guest.send("POST \(path)/reports", report).status == 401)
            #expect(try await shop.seller.api.send("POST \(path)/reports", report).status == 403)
            for _ in 0..<2 { _ = try await shop.buyer.api.send("POST \(path)/reports", report) }
            #expect(try await open() == [1])
            #expect(try await shop.market.platform.census.counts(of: .reviews)["reported"] == 1)
            let metrics = try await shop.staff.send("GET /metrics").text
            #expect(metrics.contains("downpour_market_reviews{state=\"reported\"} 1\n"))
            for call in ["DELETE \(path)/reports", "GET /v1/reported-products"] {
                #expect(try await shop.seller.api.send(call).status == 403)
            }
            #expect(try await shop.staff.send("DELETE \(path)/reports").status == 204)
            #expect(try await notices("report.dismissed") == 1)

            #expect(try await shop.buyer.api.send("POST \(path)/reports", report).status == 204)
            _ = try await shop.startSale(#"{"product":\#(tea),"units":2}"#)
            try await shop.staff.call("POST \(path)/take-down", #"{"reason":"假冒"}"#)
            #expect(try await open().isEmpty)
            #expect(try await notices("report.upheld") == 1)
            #expect(try await Self.openSales(shop) == 0)
            #expect(try await shop.seller.api.send("PUT \(path)", Self.titled("茶")).status == 404)
            let record = try await shop.staff.call("GET /v1/take-downs?kind=products")["items"]
            #expect(record?.elements.map { $0["product"]?.integer } == [tea])
            #expect(try await shop.staff.call("GET /v1/take-downs")["items"]?.elements == [])
        }
    }
}
