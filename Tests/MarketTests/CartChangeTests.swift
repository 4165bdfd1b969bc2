import DownpourClient
import RouteTestSupport
import Testing

@testable import Market

@Suite("A cart whose sales have ended", .serialized)
struct CartChangeTests {
    private func sell(_ product: Int64, _ shop: TestShop, price: Int = 9_000) async throws -> Int64
    {
        try await TestShop.id(
            shop.startSale(#"{"product":\#(product),"units":1,"price":\#(price)}"#))
    }

    private func lines(_ shop: TestShop) async throws -> [JSON] {
        try await shop.buyer.api.call("GET /v1/cart")["goods"]?.elements ?? []
    }

    @Test("each line says what has become of its product, and names the cheapest sale that has it")
    func changes() async throws {
        try await TestShop.with { shop in
            var (products, sales) = ([Int64](), [Int64]())
            for _ in 0..<4 {
                let product = try await shop.tea()
                let sale = try await sell(product, shop)
                try await shop.buyer.api.call("PUT /v1/cart/goods/\(sale)", #"{"quantity":1}"#)
                products.append(product)
                sales.append(sale)
            }
            try await shop.seller.api.call("DELETE /v1/products/\(products[0])")
            try await shop.seller.api.call(
                "PUT /v1/products/\(products[1])", #"{"title":"龙井","price":12000}"#)
            try await shop.seller.api.call("DELETE /v1/sales/\(sales[2])")
            let ended = try await lines(shop)
            #expect(ended.map { $0["change"]?.text } == ["withdrawn", "repriced", nil, nil])
            #expect(ended.map { $0["state"]?.text } == ["ended", "ended", "ended", "started"])
            #expect(ended.allSatisfy { $0["successor"] == nil })

            _ = try await sell(products[1], shop, price: 12_000)
            let cheaper = try await sell(products[1], shop, price: 11_000)
            let line = try await lines(shop)[1]
            #expect(line["sale"]?.integer == sales[1] && line["price"]?.integer == 9_000)
            #expect(line["successor"]?["sale"]?.integer == cheaper)
            #expect(line["successor"]?["price"]?.integer == 11_000)

            try await shop.buyer.api.call("PUT /v1/cart/goods/\(cheaper)", #"{"quantity":1}"#)
            #expect(try await lines(shop).allSatisfy { $0["successor"] == nil })
        }
    }
}
