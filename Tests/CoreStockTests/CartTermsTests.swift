import EdgeCore
import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import Pools
import Testing

@testable import CoreTestSupport

/// `DUE`, `REPLACES`, `PRODUCT`, and what else a cart has that a single order has.
extension CartTests {
    @Test("each line is paid and refunded what is due for it", arguments: [false, true])
    func due(fromSnapshots: Bool) throws {
        let shop = try shop("dress UNITS 9 PRICE 10000", "tea UNITS 9 PRICE 10000")
        let line = "ann r dress=1,tea=1 TOTAL 20000 DUE 10000,5000"
        let (cart, lines) = try shop.cart(line)
        try shop.restart(fromSnapshots: fromSnapshots)
        #expect(try shop.word("CART.RESERVE \(line)") == "repeat")
        for other in ["", "DUE 10000,5001"] {
            #expect(try shop.word("CART.RESERVE ann r dress=1,tea=1 \(other)") == "mismatch")
        }
        #expect(try shop.say("CART.INFO \(cart)").integer("payable") == 15_000)
        #expect(try shop.word("CART.PAY \(cart) p CHARGED 20000") == "mismatch")
        #expect(try shop.word("CART.PAY \(cart) p") == "paid")
        #expect(try shop.word("CART.PAY \(cart) p CHARGED 15000") == "repeat")
        #expect(try shop.word("ORDER.REFUND \(lines[0]) x 10000") == "refunded")
        #expect(try shop.word("ORDER.REFUND \(lines[1]) x 5001") == "badArgument")
        #expect(try shop.word("CART.PAY \(cart) second") == "refund")
        #expect(
            try shop.say("CART.INFO \(cart)")["due"]?.parts.map(\.parts[1]) == [.integer(15_000)])
        for amounts in ["1", "1,2,3", "1,", "1,-1", "1,x", "\(Limits.amountFen),1"] {
            #expect(throws: (any Error).self) {
                try Ask("CART.RESERVE 1 r dress=1,tea=1 DUE \(amounts)")
            }
        }
    }

    @Test("what is due, and a request id, outlast the archiving of other lines")
    func dueAfterArchiving() throws {
        let shop = try shop("a UNITS 9 PRICE 3", "b UNITS 9 PRICE 4", "c UNITS 9", "d UNITS 9")
        let ended = try shop.cart("1 r a=1,b=1 DUE 30,40").id
        try shop.say("CART.CANCEL \(ended)")
        let open = try shop.cart("2 r c=1 DUE 50").id
        for user in 3...6 { try shop.say("CART.CANCEL \(try shop.cart("\(user) r a=1").id)") }
        let before = try shop.say("CART.INFO \(ended)").description
        try shop.say("STOCK.CLOSE a")
        shop.node.advance(toMs: shop.node.nowMs + 2_000)
        try shop.archive()
        try #require(try shop.archived() > 0)
        #expect(try shop.say("CART.INFO \(ended)").description == before)
        #expect(try shop.word("CART.RESERVE 1 r a=1,b=1 DUE 30,40") == "ended")
        #expect(try shop.word("CART.RESERVE 1 r a=1,b=1 DUE 30,41") == "mismatch")
        #expect(try shop.word("CART.RESERVE 1 r d=1") == "mismatch")
        #expect(try shop.word("CART.PAY \(ended) p CHARGED 7") == "mismatch")
        #expect(try shop.word("CART.PAY \(ended) p") == "refund")
        #expect(try shop.word("CART.PAY \(open) q") == "paid")
        #expect(try shop.fold().orders.map(\.paidFen).reduce(0, +) == 50)
        #expect(shop.store.due.values.flatMap { $0.map(\.dueFen) } == [70])
    }

    @Test("a SKU without a price is not free in a cart")
    func unpriced() throws {
        let shop = try shop("a UNITS 9 PRICE 3")
        try shop.say("STOCK.CREATE b UNITS 9 GROUP g")
        #expect(try shop.word("CART.RESERVE 1 r a=1,b=1") == "badArgument")
        #expect(try shop.word("CART.RESERVE 1 r a=1,b=1 DUE 3,9") == "reserved")
        try shop.say("STOCK.ALTER b free PRICE 0")
        #expect(try shop.word("CART.RESERVE 2 r a=1,b=1") == "reserved")
    }

    @Test(
        "a replacement keeps the last units and the expiry, and frees the rest", arguments: [1, 4])
    func replaces(slices: Int) throws {
        let shop = try shop(
            "a UNITS 2 LIMIT 2 HOLD 600", "b UNITS 1 HOLD 600", "c UNITS 1 HOLD 900",
            "flash UNITS 1 HOLD 5", group: "wins 3 unpaid 1 slices \(slices)")
        let old = try shop.say("CART.RESERVE 1 r a=2,b=1").rows
        shop.node.advance(toMs: shop.node.nowMs + 10_000)
        let line = "CART.RESERVE 1 s a=2,c=1 REPLACES \(old[1].spelled)"
        let new = try shop.say(line).rows
        #expect(new[0] == .text("reserved") && new[2] == old[2])
        #expect(try shop.word(line) == "repeat")
        #expect(try shop.available("a", "b", "c") == [0, 1, 0])
        #expect(try shop.word("CART.PAY \(old[1].spelled) p") == "refund")
        let last = try shop.say("CART.RESERVE 1 t a=1,flash=1 REPLACES \(new[1].spelled)").rows
        #expect(last[2] == .integer(shop.node.nowMs + 5_000), "a new SKU's hold still counts")
        try shop.restart(fromSnapshots: false)
        #expect(try shop.available("a", "b", "c", "flash") == [1, 1, 1, 0])
    }

    @Test("a replacement that fails leaves the old cart as it was")
    func failedReplacement() throws {
        let shop = try shop("a UNITS 2 LIMIT 3 PRICE 5", "b UNITS 9 LIMIT 9", group: "wins 4")
        let (cart, lines) = try shop.cart("1 r a=2,b=1")
        for (wish, word) in [("a=3", "soldout"), ("b=5", "limit"), ("a=1 TOTAL 4", "price")] {
            #expect(try shop.word("CART.RESERVE 1 s \(wish) REPLACES \(cart)") == word)
        }
        #expect(try shop.word("CART.RESERVE 2 s b=1 REPLACES \(cart)") == "noOrder")
        #expect(try shop.word("CART.RESERVE 1 s b=1 REPLACES \(lines[1])") == "noOrder")
        #expect(try shop.word("CART.PAY \(cart) p") == "paid")
        #expect(try shop.word("CART.RESERVE 1 s b=1 REPLACES \(cart)") == "mismatch")
        #expect(try shop.fold().orders.count == 2)
    }

    @Test("a cart that has ended is no obstacle, and no late payment buys it once it is replaced")
    func replacesEnded() throws {
        let shop = try shop("a UNITS 9 LIMIT 9 HOLD 10")
        let (expired, cancelled) = (try shop.cart("1 r a=1").id, try shop.cart("2 r a=1").id)
        try shop.say("CART.CANCEL \(cancelled)")
        shop.node.advance(toMs: shop.node.nowMs + 15_000)
        for (user, old) in [(1, expired), (2, cancelled)] {
            let new = try shop.say("CART.RESERVE \(user) s a=1 REPLACES \(old)").rows
            #expect(new[0] == .text("reserved") && new[2] == .integer(shop.node.nowMs + 10_000))
            #expect(try shop.word("CART.PAY \(old) p") == "refund")
        }
    }

    @Test("a pending withdrawal gets only what a replacement leaves over")
    func replacesUnderWithdrawal() throws {
        let shop = try shop("a UNITS 3 LIMIT 3")
        let old = try shop.cart("1 r a=3").id
        try shop.say("STOCK.WITHDRAW a 3 w PENDING yes")
        #expect(try shop.word("CART.RESERVE 1 s a=2 REPLACES \(old)") == "reserved")
        shop.node.advance(toMs: shop.node.nowMs + 1_000)
        let info = try shop.say("STOCK.INFO a")
        #expect(["units", "pending", "withdrawing"].map(info.integer) == [2, 2, 2])
    }

    @Test("the SKUs of a product share their limit", arguments: [false, true])
    func product(fromSnapshots: Bool) throws {
        let shop = try shop(
            "s UNITS 9 PRODUCT skirt HOLD 10", "m UNITS 9 PRODUCT skirt", "tea UNITS 9 LIMIT 9")
        #expect(try shop.say("CART.RESERVE 1 r tea=1,s=1,m=1").rows[5] == .text("PRODUCT skirt"))
        let (cart, lines) = try shop.cart("1 r tea=2,s=1")
        try shop.restart(fromSnapshots: fromSnapshots)
        #expect(
            try shop.say("CART.RESERVE 1 x m=1").rows.suffix(2)
                == [.array([.text(lines[1])]), .text("PRODUCT skirt")])
        let single = try shop.say("STOCK.RESERVE m 1 1 x")
        #expect(single.result == .limit && single.order.text == lines[1])
        #expect(try shop.word("STOCK.RESERVE m 2 1 x") == "reserved")
        #expect(try shop.word("CART.RESERVE 1 x m=1,tea=2 REPLACES \(cart)") == "reserved")

        let late = try shop.say("STOCK.RESERVE s 3 1 x").order.text
        shop.node.advance(toMs: shop.node.nowMs + 60_000)
        #expect(try shop.word("STOCK.RESERVE m 3 1 x") == "reserved")
        #expect(try shop.word("ORDER.PAY \(late) p") == "refund")
    }

    @Test("a product's limit is equal for its SKUs, and counts those that have left memory")
    func productLimit() throws {
        let shop = try shop("a UNITS 9 PRODUCT skirt", "b UNITS 9 PRODUCT skirt")
        #expect(
            try shop.word("STOCK.CREATE c UNITS 9 LIMIT 2 PRODUCT skirt GROUP g") == "badArgument")
        #expect(try shop.word("STOCK.CREATE c UNITS 9 LIMIT 2 PRODUCT shirt GROUP g") == "ok")
        #expect(try shop.word("STOCK.CREATE b UNITS 9 PRICE 0 GROUP g") == "exists")
        #expect(try shop.word("STOCK.ALTER a x LIMIT 2") == "badArgument")
        #expect(throws: (any Error).self) { try Ask("STOCK.CREATE d UNITS 9 PRODUCT skirt") }
        try shop.say("CART.PAY \(try shop.cart("1 r a=1").id) p")
        try shop.say("STOCK.CLOSE a")
        shop.node.advance(toMs: shop.node.nowMs + 2_000)
        try shop.archive()
        try #require(try shop.archived() > 0)
        #expect(try shop.word("STOCK.RESERVE b 1 1 x") == "limit")
    }

    @Test("a rejection names its limit, and the order in the way")
    func namedLimits() throws {
        let shop = try shop("a UNITS 9", "b UNITS 9 LIMIT 9", group: "wins 3 unpaid 1")
        let (cart, lines) = try shop.cart("1 r a=1")
        func rejection(_ wish: String) throws -> [String] {
            let reply = try shop.say("CART.RESERVE 1 s \(wish)").rows
            try #require(reply.count == 6 && reply[0] == .text("limit") && reply[1] == .null)
            return ([reply[5]] + reply[4].parts).map(\.spelled)
        }
        #expect(try rejection("b=1,a=1") == ["a", lines[0]])
        #expect(try rejection("b=3") == ["WINS 3", lines[0]])
        #expect(try rejection("b=4 REPLACES \(cart)") == ["WINS 3"])
        try shop.say("CART.CANCEL \(cart)")
        #expect(try rejection("b=1") == ["UNPAID 1"])
    }

    @Test(
        "a SKU without units is sold out until it is refilled",
        arguments: ["", "SLICES 3", "GROUP g"])
    func noUnits(option: String) throws {
        let shop = try shop()
        #expect(try shop.word("STOCK.CREATE a UNITS 0 \(option)") == "ok")
        #expect(try shop.word("STOCK.RESERVE a 1 1 r") == "soldout")
        try shop.say("STOCK.REFILL a 1 erp")
        #expect(try shop.word("STOCK.RESERVE a 1 1 r") == "reserved")
        #expect(try shop.word("STOCK.RESERVE a 2 1 r") == "soldout")
    }

    @Test("a cart's id extends all its lines")
    func extend() throws {
        let shop = try shop("a UNITS 9 HOLD 10", "b UNITS 9 HOLD 60")
        let (cart, lines) = try shop.cart("1 r a=1,b=1")
        let endMs = Value.integer(shop.node.nowMs + 30_000)
        #expect(try shop.word("ORDER.EXTEND \(lines[1]) 20 e") == "badArgument")
        for word in ["extended", "repeat"] {
            #expect(try shop.say("ORDER.EXTEND \(cart) 20 e").rows == [.text(word), endMs])
        }
        try shop.restart(fromSnapshots: true)
        shop.node.advance(toMs: shop.node.nowMs + 20_000)
        #expect(try shop.say("CART.INFO \(cart)")["expires"] == endMs)
        #expect(try shop.word("CART.PAY \(cart) p") == "paid")
    }

    @Test("a cart asks for all its short lines while it waits for the first")
    func shortLines() throws {
        let shop = try shop(group: "slices 4")
        let skus = (0..<20).map { "s\($0)" }
        for sku in skus { try shop.say("STOCK.CREATE \(sku) UNITS 4 LIMIT 4 PRICE 1 GROUP g") }
        // Each SKU needs a recall, which no slice on the other core receives for now.
        var recalled: Set<PoolKey> = []
        shop.node.loses = { frame, _ in
            guard case .recall(let recall) = frame else { return false }
            recalled.insert(recall.pool)
            return true
        }
        shop.node.post([
            try Ask("CART.RESERVE 1 r " + skus.map { "\($0)=4" }.joined(separator: ","))
        ])
        shop.node.run()
        #expect(recalled.count > 1, "one line after the other would stop at the first lost recall")
        shop.node.loses = { _, _ in false }
        shop.node.advance(toMs: shop.node.nowMs + 900)
        #expect(shop.node.takeAnswers().map(\.word) == ["reserved"])
    }

    @Test("what 0.9.0 cannot read waits for the end of the upgrade")
    func upgrade() throws {
        let shop = try shop("a UNITS 9 LIMIT 9")
        let cart = try shop.cart("1 r a=1").id
        let lines = [
            "CART.RESERVE 2 r a=1 DUE 5", "CART.RESERVE 1 s a=2 REPLACES \(cart)",
            "STOCK.CREATE b UNITS 0", "STOCK.CREATE c UNITS 9 GROUP g PRODUCT skirt",
        ]
        func format() -> UInt8 {
            var snapshot = shop.node.nodes[0].beginSnapshot(of: 0)
            while !shop.node.nodes[0].continueSnapshot(&snapshot, bytes: 1 << 20) {}
            return snapshot.content.bytes[0]
        }
        shop.node.spoken = ProtocolVersion.oldestPeer
        #expect(try Set(lines.map(shop.word)) == ["tryAgain"])
        #expect(try shop.word("CART.RESERVE 3 r a=1 TAGS -") == "reserved")
        #expect(format() == SnapshotVersion.previous)
        shop.node.spoken = ProtocolVersion.newest
        #expect(try lines.map(shop.word) == ["reserved", "reserved", "ok", "ok"])
        #expect(format() == SnapshotVersion.newest)
    }
}
