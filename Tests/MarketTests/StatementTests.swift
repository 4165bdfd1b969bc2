import DownpourClient
import RouteTestSupport
import Testing

@testable import Market

@Suite("A wallet's statement", .serialized)
struct StatementTests {
    /// The lines of all pages, newest first, such as "gift -6600 Rocket 1".
    private func lines(of user: TestMarket.User, limit: Int) async throws -> [String] {
        var (lines, cursor) = ([String](), "")
        repeat {
            let page = try await user.api.call("GET /v1/me/statement?limit=\(limit)\(cursor)")
            for line in try #require(page["items"]).elements {
                let words: [String?] = [
                    line["kind"]?.text, line["amount"]?.integer.map { String($0) },
                    line["gift"]?["name"]?.text, line["gift"]?["count"]?.integer.map { String($0) },
                ]
                lines.append(words.compactMap { $0 }.joined(separator: " "))
            }
            cursor = page["next"]?.text.map { "&cursor=\($0)" } ?? ""
        } while !cursor.isEmpty
        return lines
    }

    @Test("a gift is one line with its name and price, whatever the shares and the size of a page")
    func gifts() async throws {
        try await TestShop.with { shop in
            let edge = shop.market.platform.edge
            for (name, share) in [("Rocket", 5_000), ("Ours", 0), ("Hosts", 10_000)] {
                try await edge.call(
                    .giftSet(
                        name.lowercased(), priceFen: 6_600, name: name, shareBasisPoints: share))
            }
            try await edge.call(.roomOpen("tea", host: String(shop.seller.id)))
            let sent = [("rocket", 1), ("rocket", 1), ("hosts", 1), ("ours", 1), ("rocket", 2)]
            for (index, (gift, count)) in sent.enumerated() {
                _ = try await edge.call(
                    .giftSend(
                        gift, room: "tea", user: String(shop.buyer.id), count: count,
                        request: "g\(index)"))
            }
            let expected = [
                "gift -13200 Rocket 2", "gift -6600 Ours 1", "gift -6600 Hosts 1",
                "gift -6600 Rocket 1", "gift -6600 Rocket 1", "transfer \(TestShop.funds)",
            ]
            try await waitUntil("the store has the postings") {
                try await lines(of: shop.buyer, limit: 100).count >= expected.count
            }
            for limit in [1, 2, 3, 100] {
                #expect(try await lines(of: shop.buyer, limit: limit) == expected)
            }
            #expect(
                try await lines(of: shop.seller, limit: 100) == [
                    "gift 6600 Rocket 2", "gift 6600 Hosts 1", "gift 3300 Rocket 1",
                    "gift 3300 Rocket 1",
                ])
        }
    }
}
