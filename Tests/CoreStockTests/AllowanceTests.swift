import EdgeCore
import EdgeTypes
import Pools
import Testing

@testable import CoreTestSupport

extension StoredNode {
    /// Each as `limit value left`. Asking must journal nothing.
    fileprivate func allowances(_ line: String) throws -> [String] {
        var ask = try Ask(line)
        ask.request.asksLimits = true
        let entries = node.journal.count
        let found = try #require(UserAllowances(try hear(ask).body))
        #expect(node.journal.count == entries)
        return found.items.map { "\($0.limit) \($0.value) \($0.left)" }
    }
}

/// What the console shows of a user's limits.
extension CartTests {
    @Test("a user is allowed exactly what a cart then gets")
    func allowanceOfWins() throws {
        let shop = try shop("a UNITS 9 LIMIT 5", "b UNITS 9 LIMIT 5", group: "wins 4 slices 4")
        _ = try shop.cart("ann r a=1,b=1")
        #expect(try shop.allowances("STOCK.ORDERS a ann") == ["limit 5 4", "wins 4 2"])
        #expect(try shop.allowances("STOCK.ORDERS a bo") == ["limit 5 5", "wins 4 4"])
        #expect(try shop.word("CART.RESERVE ann s a=2,b=1") == "limit")
        _ = try shop.cart("ann t a=1,b=1")
        #expect(try shop.allowances("STOCK.ORDERS b ann") == ["limit 5 3", "wins 4 0"])
    }

    @Test("an unpaid cart counts once, and a product's SKUs share what is left")
    func allowanceOfUnpaid() throws {
        let shop = try shop(
            "s UNITS 9 PRODUCT skirt", "m UNITS 9 PRODUCT skirt", "tea UNITS 9",
            group: "unpaid 2 slices 1")
        let first = try shop.cart("ann r s=1,tea=1").id
        #expect(try shop.allowances("STOCK.ORDERS m ann") == ["product 1 0"])
        try shop.say("CART.CANCEL \(first)")
        #expect(try shop.allowances("STOCK.ORDERS m ann") == ["product 1 1"])
        try shop.say("CART.CANCEL \(try shop.cart("ann s tea=1").id)")
        #expect(try shop.allowances("STOCK.ORDERS tea ann") == ["limit 1 1", "unpaid 2 0"])
    }

    @Test("a rain names the limits that are reached")
    func allowanceOfRain() throws {
        let shop = try shop(group: "fen 10 slices 1")
        try shop.say("RAIN.CREATE r AMOUNT 30 COUNT 3 KIND equal GROUP g")
        #expect(try shop.allowances("RAIN.CLAIMS r ann") == [])
        #expect(try shop.word("RAIN.GRAB r ann") == "granted")
        #expect(try shop.allowances("RAIN.CLAIMS r ann") == ["limit 1 0", "fen 10 0"])
    }
}
