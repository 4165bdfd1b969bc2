import EdgeCore
import EdgeLedger
import EdgeMemory
import EdgeTypes
import EdgeWire
import Pools
import Testing

@testable import CoreTestSupport

@Suite("Carts")
struct CartTests {
    /// A node of two cores with the group `g`, and a store. A SKU is free unless it has a price.
    func shop(_ skus: String..., group: String = "slices 1") throws -> StoredNode {
        let core = DomainCore(shards: 16)
        try core.delivered("group.set g \(group)")
        let journal = core.journal.map { header, entry in
            var sink = ByteSink()
            JournalCodec.encode(entry, header: header, into: &sink)
            return TestNode.Entry(core: Int(header.shard) % 2, bytes: Array(sink.bytes))
        }
        let shop = StoredNode(
            try TestNode(
                replaying: journal, cores: 2, shards: 16, nowMs: core.now.wallMs,
                archiveOrdersAfterMs: StoredNode.afterMs))
        for sku in skus {
            let price = sku.contains("PRICE") ? "" : "PRICE 0"
            try #require(try shop.word("STOCK.CREATE \(sku) \(price) GROUP g") == "ok")
        }
        return shop
    }

    @Test("a cart reserves all its lines or none", arguments: [1, 4])
    func allOrNone(slices: Int) throws {
        let shop = try shop(
            "a UNITS 9 LIMIT 9 PRICE 100 HOLD 60", "b UNITS 3 LIMIT 9 PRICE 7 HOLD 30",
            "c UNITS 9", "d UNITS 9", group: "slices \(slices)")
        try shop.say("STOCK.PAUSE d")
        for (lines, outcome, sku) in [
            ("a=1,b=4", "soldout", "b"), ("a=1,c=2", "limit", "c"), ("a=1,d=1", "paused", "d"),
        ] {
            let reply = try shop.say("CART.RESERVE 1 r \(lines)").rows
            #expect([reply[0], reply[1], reply[5]] == [.text(outcome), .null, .text(sku)])
        }
        #expect(try shop.fold().orders.isEmpty)
        let reply = try shop.say("CART.RESERVE 1 r a=2,b=3").rows
        #expect(reply[0] == .text("reserved") && reply[3] == .integer(221))
        #expect(reply[2] == .integer(shop.node.nowMs + 30_000), "the shortest hold")
        #expect(reply[4].parts.count == 2 && reply[4].parts[0] == reply[1])
        #expect(try shop.available("a", "b") == [7, 0])
    }

    @Test("a retry gets the same cart, also after a restart", arguments: [false, true])
    func retry(fromSnapshots: Bool) throws {
        let shop = try shop("a UNITS 9 LIMIT 9 PRICE 5", "b UNITS 9", "c UNITS 9")
        let first = try shop.say("CART.RESERVE anna r a=2,b=1").rows
        try shop.restart(fromSnapshots: fromSnapshots)
        #expect(
            try shop.say("CART.RESERVE anna r a=2,b=1 TOTAL 10").rows
                == [.text("repeat")] + first.dropFirst())
        let turned = try shop.say("CART.RESERVE anna r b=1,a=2").rows
        #expect(turned[1] == first[1] && turned[4].parts == first[4].parts.reversed())
        for other in ["a=1,b=1", "a=2", "a=2,b=1,c=1", "a=2,b=1 TOTAL 9", "c=1", "a=2,b=1 DUE 5,5"]
        {
            #expect(try shop.word("CART.RESERVE anna r \(other)") == "mismatch")
        }
        #expect(try shop.word("CART.CANCEL \(first[1].spelled)") == "cancelled")
        #expect(try shop.word("CART.RESERVE anna r a=2,b=1") == "ended")
        #expect(try shop.available("a", "b", "c") == [9, 9, 9])
    }

    @Test("one payment buys all lines, and is divided by their worth")
    func payment() throws {
        let shop = try shop("a UNITS 9 LIMIT 9 PRICE 100", "b UNITS 9 PRICE 100")
        let (cart, lines) = try shop.cart("1 r a=2,b=1")
        for line in ["ORDER.PAY \(lines[1]) p", "ORDER.CANCEL \(cart)"] {
            #expect(try shop.word(line) == "badArgument")
        }
        #expect(try shop.word("CART.PAY \(lines[1]) p") == "noOrder")
        #expect(
            try ["p CHARGED 100", "p", "p CHARGED 99"].map {
                try shop.word("CART.PAY \(cart) \($0)")
            }
                == ["paid", "repeat", "mismatch"])
        #expect(try shop.fold().orders.map(\.paidFen) == [66, 34])
        #expect(try shop.word("CART.CANCEL \(cart)") == "paid")
        #expect(try shop.word("CART.PAY \(cart) second") == "refund")
        #expect(try shop.word("ORDER.PAY \(lines[1]) second") == "badArgument")
        #expect(try shop.say("ORDER.REFUND \(lines[1]) x 34 RESTOCK 1").failure == nil)
        let info = try shop.say("CART.INFO \(cart)")
        #expect(info["state"] == .text("paid"))
        #expect(["fen", "charged", "refunded"].map(info.integer) == [300, 100, 34])
        #expect(info["due"]?.parts.map(\.parts) == [[.text("second"), .integer(300)]])
    }

    @Test("a late payment buys all lines, or is due as one refund", arguments: [1, 4])
    func late(slices: Int) throws {
        let shop = try shop(
            "a UNITS 2 PRICE 3 HOLD 10", "b UNITS 2 PRICE 4 HOLD 900", group: "slices \(slices)")
        let carts = try (1...2).map { try shop.cart("\($0) r a=1,b=1").id }
        shop.node.advance(toMs: shop.node.nowMs + 15_000)
        #expect(try shop.fold().orders.map(\.state) == Array(repeating: .expired, count: 4))
        #expect(try shop.word("STOCK.RESERVE b 3 1 r") == "reserved")
        #expect(try carts.map { try shop.word("CART.PAY \($0) p\($0)") } == ["late", "refund"])
        #expect(try shop.available("a", "b") == [1, 0])
        #expect(
            try shop.say("CART.INFO \(carts[1])")["due"]?.parts.map(\.parts[1]) == [.integer(7)])
    }

    @Test("of the carts that want the last units, one gets them all", arguments: 1...8)
    func lastUnits(round: Int) throws {
        let shop = try shop("a UNITS 1", "b UNITS 1", "c UNITS 1", group: "slices 4")
        let lines = ["a=1,b=1,c=1", "c=1,b=1,a=1"]
        let replies = shop.node.send(
            try (0..<6).map { try Ask("CART.RESERVE \(round * 10 + $0) r \(lines[$0 % 2])") })
        #expect(
            replies.map(\.word).sorted() == ["reserved"] + Array(repeating: "soldout", count: 5))
        #expect(try shop.fold().orders.count == 3)
    }

    @Test("a group's limit counts all units of a cart")
    func groupLimit() throws {
        let shop = try shop("a UNITS 9 LIMIT 9", "b UNITS 9 LIMIT 9", group: "wins 3")
        #expect(try shop.word("CART.RESERVE 1 r a=2,b=2") == "limit")
        let cart = try shop.cart("1 r a=2,b=1").id
        #expect(try shop.word("STOCK.RESERVE b 1 1 other") == "limit")
        try shop.say("CART.CANCEL \(cart)")
        #expect(try shop.word("CART.RESERVE 1 again a=1,b=2") == "reserved")
    }

    @Test("a cart's SKUs exist and are in one group")
    func rejected() throws {
        let shop = try shop("a UNITS 9")
        try shop.say("STOCK.CREATE alone UNITS 9")
        for lines in ["a=1,alone=1", "alone=1,a=1", "alone=1"] {
            #expect(try shop.word("CART.RESERVE 1 r \(lines)") == "badArgument")
        }
        for lines in ["a=1,none=1", "none=1,a=1"] {
            #expect(try shop.word("CART.RESERVE 1 r \(lines)") == "noStock")
        }
        for lines in ["a", "a=0", "a=1,a=1", "a=1,", "=1", "a=x"] {
            #expect(throws: (any Error).self) { try Ask("CART.RESERVE 1 r \(lines)") }
        }
        #expect(try shop.fold().orders.isEmpty)
    }

    @Test("nothing is reserved at another price than the user has seen")
    func price() throws {
        let shop = try shop("a UNITS 9 LIMIT 9 PRICE 100", "b UNITS 9 PRICE 5")
        #expect(try shop.word("STOCK.RESERVE a 1 2 r PRICE 100") == "reserved")
        try shop.say("STOCK.ALTER a x PRICE 120")
        #expect(try shop.word("STOCK.RESERVE a 1 2 r PRICE 100") == "repeat")
        #expect(try shop.word("STOCK.RESERVE a 1 2 r PRICE 120") == "mismatch")
        let order = try shop.say("STOCK.RESERVE a 2 2 r PRICE 100")
        #expect(order.result == .price && order.fen == 120)
        let cart = try shop.say("CART.RESERVE 2 r a=2,b=1 TOTAL 205").rows
        #expect(cart[0] == .text("price") && cart[3] == .integer(245))
        #expect(try shop.available("a", "b") == [7, 9])
        #expect(try shop.word("CART.RESERVE 2 r a=2,b=1 TOTAL 245") == "reserved")
    }

    @Test("the store answers as memory did, once lines are archived", arguments: ["a", "b", "a b"])
    func archived(closed: String) throws {
        let shop = try shop("a UNITS 9 PRICE 3", "b UNITS 9 PRICE 4")
        let carts = try (1...2).map { try shop.cart("\($0) r a=1,b=1").id }
        try shop.say("CART.PAY \(carts[0]) p")
        try shop.say("CART.CANCEL \(carts[1])")
        let lines =
            carts.flatMap { ["CART.INFO \($0)", "CART.CANCEL \($0)"] }
            + ["1 r a=1,b=1", "2 r a=1,b=1"].map { "CART.RESERVE \($0)" } + [
                "CART.PAY \(carts[0]) p"
            ]
        func answers() throws -> [String] { try lines.map { try shop.say($0).description } }
        let before = try answers()
        for sku in closed.split(separator: " ") { try shop.say("STOCK.CLOSE \(sku)") }
        shop.node.advance(toMs: shop.node.nowMs + 2_000)
        try shop.archive()
        try #require(try shop.archived() > 0)
        #expect(try answers() == before)
        for _ in 0..<2 { #expect(try shop.word("CART.PAY \(carts[1]) q") == "refund") }
        try shop.store.take(shop.node)
        #expect(shop.store.payments.count { !$0.bought } == 1)
    }

    @Test("a store's batch takes a whole cart, and the audit finds a split one")
    func units() throws {
        let shop = try shop("a UNITS 9", "b UNITS 9", "c UNITS 9")
        try shop.say("CART.PAY \(try shop.cart("1 r a=1,b=1,c=1").id) p")
        var (fold, batch) = (LedgerFold(), EntryBatch(capacity: 1, adoptsStarts: true))
        var (split, inside) = ([Bool](), [Bool]())
        for stored in shop.node.journal {
            let (header, entry) = try stored.bytes.withUnsafeBytes {
                let frame = try JournalFrame.parse($0)
                return (frame.header, try frame.entry())
            }
            try fold.apply(header, entry)
            if batch.isFull { batch.next() }
            _ = try batch.append(header, entry)
            var report = AuditReport()
            fold.checkCarts(&report)
            if case .unit = entry { continue }
            split.append(!report.isClean)
            inside.append(batch.isInsideUnit && !batch.isFull)
        }
        #expect(split == inside && split.count { $0 } == 4)
    }
}
