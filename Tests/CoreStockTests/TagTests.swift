import EdgeCore
import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import Pools
import Testing

@testable import CoreTestSupport

@Suite("A back end says what its user is")
struct TagTests {
    private static let restrictions = "REQUIRE fan EXCLUDE bot ROOM show"

    /// A grab, a reservation and a cart.
    private func words(_ shop: StoredNode, _ user: String, _ tags: String) throws -> [String] {
        try [
            "RAIN.GRAB r \(user)", "STOCK.RESERVE s \(user) 1 k", "CART.RESERVE \(user) c t=1,u=1",
        ]
        .map { try shop.word("\($0) \(tags)") }
    }

    private func shop(_ options: String, spoken: UInt16 = ProtocolVersion.newest) throws
        -> StoredNode
    {
        let shop = try CartTests().shop("t UNITS 90")
        shop.node.spoken = spoken
        for line in [
            "RAIN.CREATE r AMOUNT 900 COUNT 90", "STOCK.CREATE s UNITS 90 SLICES 3",
            "STOCK.CREATE u UNITS 90 PRICE 1 GROUP g",
        ] {
            for _ in 0..<2 { try #require(try shop.word("\(line) \(options)") == "ok") }
        }
        shop.node.spoken = ProtocolVersion.newest
        return shop
    }

    @Test("REQUIRE and EXCLUDE apply to its tags, and ROOM does not", arguments: [false, true])
    func rules(fromSnapshots: Bool) throws {
        let shop = try shop(Self.restrictions)
        try shop.restart(fromSnapshots: fromSnapshots)
        for (core, user) in [(0, "1"), (1, "2"), (0, "ann"), (1, "bo")] {
            shop.node.entryCore = core
            #expect(try Set(words(shop, user, "")) == ["badArgument"])
            for tags in ["-", "fans", "fan,bot"] {
                #expect(try Set(words(shop, user, "TAGS \(tags)")) == ["denied"])
            }
            #expect(try words(shop, user, "TAGS new,fan") == ["granted", "reserved", "reserved"])
            #expect(try Set(words(shop, user, "TAGS -")) == ["repeat"], "a win stays")
        }
        #expect(try shop.say("CART.RESERVE 9 c t=1,u=1 TAGS -").rows[5] == .text("u"))
    }

    @Test(
        "no tags are needed for the shop's pools, earlier ones, or those that name none",
        arguments: [
            ("\(restrictions) MAKER shop", ProtocolVersion.newest),
            (restrictions, ProtocolVersion.oldestPeer),
            ("ROOM show", ProtocolVersion.newest),
        ])
    func exempt(options: String, spoken: UInt16) throws {
        let shop = try shop(options, spoken: spoken)
        for (user, tags) in [("1", ""), ("ann", "TAGS bot")] {
            #expect(try words(shop, user, tags) == ["granted", "reserved", "reserved"])
        }
    }

    @Test("tags do not reach a node of 0.9.0, and their loss is no reason to reject a request")
    func upgrade() throws {
        let shop = try shop(Self.restrictions)
        for line in [
            "RAIN.GRAB r 1", "RAIN.GRAB r ann", "STOCK.RESERVE s 1 1 k NOTE n",
            "CART.RESERVE 1 c u=1",
        ] {
            var (request, payload) = try DomainCore.parse("\(line) TAGS fan", isSalted: false)
            request.dropTags(from: &payload)
            let plain = try Ask(line).payload
            #expect(payload?.options == plain?.options && payload?.userText == plain?.userText)
            #expect(try shop.hear(Ask(request, payload)).word == "tryAgain")
        }
    }

    @Test("a malformed list is rejected")
    func malformed() {
        let many = (0...UserTags.capacity).map { "t\($0)" }.joined(separator: ",")
        for tags in ["a,", ",a", "a,,b", String(repeating: "x", count: 65), many, "a TAGS b"] {
            #expect(throws: (any Error).self) { try Ask("RAIN.GRAB r 1 TAGS \(tags)") }
        }
    }
}
