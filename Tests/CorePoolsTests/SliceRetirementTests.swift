import EdgeCluster
import EdgeCore
import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import Pools
import Procedures
import Testing

@testable import CoreTestSupport

@Suite("SKUs and rains of several slices retire")
struct SliceRetirementTests {
    private static func shop(cores: Int = 2, retires: Bool = true, live: Int = 100) -> StoredNode {
        let afterMs = retires ? StoredNode.afterMs : .max
        return StoredNode(
            TestNode(
                cores: cores, archiveAfterMs: afterMs, archiveOrdersAfterMs: afterMs,
                livePools: live))
    }

    private static func held(_ node: TestNode) -> Int {
        (0..<node.cores).reduce(0) { $0 + node.nodes[$1].pools.heldPools }
    }

    private static func retire(_ shop: StoredNode) throws {
        for _ in 0..<4 { try shop.archive() }
    }

    private static func restarts(_ node: TestNode) throws -> [TestNode] {
        [
            try TestNode(
                replaying: node.journal, cores: node.cores, nowMs: node.nowMs,
                smallRains: node.smallRains),
            try node.restartedFromSnapshots(cores: 1),
        ]
    }

    private static func replies(_ node: TestNode, _ asks: [Ask], storeOf shop: StoredNode) throws
        -> [Answer]
    {
        try shop.store.take(shop.node)
        let reader = StoredNode(node)
        (reader.store, reader.follows) = (shop.store, false)
        return try asks.map { try reader.hear($0).without("archived") }
    }

    private static func create(_ name: Text64, slices: UInt32, group: String? = nil) -> Ask {
        put(.stock(name, units: 400, limit: 5, slices: slices), into: group)
    }

    private static func put(_ creation: Ask, into group: String?) -> Ask {
        guard let group, case .definition(var definition, _) = creation.payload else {
            return creation
        }
        definition.group = GroupLink(name: group)
        return .create(definition)
    }

    /// Creates a group whose first slice is not on the home shard of the pool.
    private static func group(_ node: TestNode, slices: UInt32, apartFrom pool: PoolKey) throws
        -> String
    {
        let placement = Placement(shards: node.shards, cores: node.cores)
        let name = try #require(
            ["g", "h", "i", "j"].first {
                placement.home(of: GroupLink(name: $0).key) != placement.home(of: pool)
            })
        let commands = NodeConfiguration(shards: node.shards).domains.flatMap(\.commands)
        let set = try #require(commands.first { $0.spec.name == "group.set" })
        let words = [name, "wins", "9", "slices", "\(slices)"].map { Array($0.utf8) }
        let (request, command) = try set.request(
            CommandArguments(set.spec, words: words), .unassigned)
        try #require(node.send(Ask(request, .command(command))).isOK)
        return name
    }

    /// Sells two units each to six users, and closes the SKU.
    @discardableResult
    private static func sell(
        _ node: TestNode, _ name: Text64 = "s", slices: UInt32 = 1, group: String? = nil
    )
        -> [OrderID]
    {
        node.send(create(name, slices: slices, group: group))
        node.send(.refill(name, 7, "more"))
        let orders = node.send((1...6).map { Ask.reserve(name, $0, 2) }).map(\.order)
        node.send(orders.map { Ask.pay($0, "p") })
        node.send(.on(.poolClose, name, .stock))
        return orders
    }

    @Test(
        "a retired SKU gives the replies of one that stays in memory",
        arguments: [1, 3, 10] as [UInt32], [false, true])
    func sale(slices: UInt32, isGrouped: Bool) throws {
        let (kept, shop) = (Self.shop(retires: false), Self.shop())
        var group: String?
        for node in [kept.node, shop.node] where isGrouped {
            group = try Self.group(node, slices: slices, apartFrom: .of(.stock, "s"))
        }
        let orders = Self.sell(shop.node, slices: slices, group: group)
        #expect(Self.sell(kept.node, slices: slices, group: group) == orders)
        try Self.retire(shop)
        #expect(Self.held(shop.node) == 0)
        var reads: [Ask] = [
            .info("s", .stock), Self.create("s", slices: slices, group: group),
            .stock("s", units: 1),
        ]
        reads += [.refill("s", 7, "more"), .refill("s", 8, "more"), .refill("s", 7, "new")]
        reads += [.reserve("s", 1, 2), .reserve("s", 1, 1), .reserve("s", 9), .reserve("s", 1, 0)]
        reads += [.on(.poolClose, "s", .stock), .on(.poolPause, "s", .stock), .info("t", .stock)]
        reads += (1...7).map { Ask.orders("s", $0) } + orders.map { Ask.order($0) }
        let resolve = Ask.resolve("s", .retire, "back", .stock)
        var asks: [Ask] = reads + [resolve, .pay(orders[0], "p"), .pay(orders[0], "late")]
        asks += (orders + orders).map { Ask.refund($0, "x", 200, restock: 1) }
        asks += [
            .refund(orders[0], "y", 1), .info("s", .stock), .resolve("s", .release, "no", .stock),
        ]
        asks += [resolve, .refund(orders[1], "z", 0, restock: 1), resolve]
        for ask in asks + reads {
            #expect(try shop.hear(ask).without("archived") == kept.hear(ask).without("archived"))
        }
        let last = try Self.replies(kept.node, reads, storeOf: kept)
        #expect(["sold", "quarantined", "returned"].map(last[0].integer) == [5, 0, 402])
        let events = try [kept.node, shop.node].map { node in
            try node.journal.compactMap { frame in
                try frame.bytes.withUnsafeBytes {
                    try JournalFrame.parse($0).entry().unitsEvent?.data
                }
            }.sorted()
        }
        #expect(events[0] == events[1] && events[1].contains { $0.hasSuffix("false}") })
        for node in try Self.restarts(shop.node) {
            #expect(Self.held(node) == 0)
            #expect(try Self.replies(node, reads, storeOf: shop) == last)
        }
        #expect(shop.store.fold.checkEnd().isClean)
    }

    @Test("a refund returns its units, wherever its closed sale is", arguments: [0, 1, 4])
    func restock(rounds: Int) throws {
        let shop = Self.shop()
        let orders = Self.sell(shop.node, slices: 3)
        for _ in 0..<rounds { try shop.archive() }
        let before = try shop.hear(.info("s", .stock))
        for order in orders + orders { _ = try shop.hear(.refund(order, "x", 200, restock: 1)) }
        let after = try shop.hear(.info("s", .stock))
        let changes = ["sold", "quarantined", "returned"].map {
            after.integer($0) - before.integer($0)
        }
        let count = Int64(orders.count)
        #expect(changes == [-count, 0, count])
        let event = #"{"sku":"s","resolution":"return","units":1,"inTotals":false}"#
        let events = try shop.node.entries().compactMap(\.unitsEvent).filter {
            $0.type == .stockResolved
        }
        #expect(events.map(\.data) == orders.map { _ in event })
        for node in try Self.restarts(shop.node) {
            #expect(
                try Self.replies(node, [.info("s", .stock)], storeOf: shop) == [
                    after.without("archived")
                ])
        }
        #expect(shop.store.fold.checkEnd().isClean)
    }

    @Test("a refund leaves its units to an operator beside those that 0.8.0 has quarantined")
    func restockBesideQuarantine() throws {
        let shop = Self.shop()
        let orders = Self.sell(shop.node, slices: 1)
        try Self.retire(shop)
        shop.follows = false
        #expect(try shop.hear(.refund(orders[0], "x", 200, restock: 1)).result == .refunded)
        let stored = StoredNode(try shop.node.restartedWithEarlierRefund())
        try stored.store.take(stored.node)
        #expect(try stored.hear(.refund(orders[1], "x", 200, restock: 1)).result == .refunded)
        let before = try stored.hear(.info("s", .stock))
        #expect(before.integer("quarantined") == 2)
        for _ in 0..<2 { #expect(try stored.hear(.resolve("s", .retire, "back", .stock)).isOK) }
        let after = try stored.hear(.info("s", .stock))
        #expect(after.integer("quarantined") == 0)
        #expect(after.integer("returned") == before.integer("returned") + 2)
        #expect(stored.store.fold.checkEnd().isClean)
    }

    @Test(
        "INFO waits until the store has a refund, on whichever shard it is",
        arguments: [false, true])
    func freshTotals(isGrouped: Bool) throws {
        let shop = Self.shop()
        let group =
            isGrouped ? try Self.group(shop.node, slices: 1, apartFrom: .of(.stock, "s")) : nil
        let orders = Self.sell(shop.node, slices: isGrouped ? 1 : 4, group: group)
        try Self.retire(shop)
        let unsold = try shop.hear(.info("s", .stock)).integer("returned")
        shop.follows = false
        for (count, order) in zip(Int64(1)..., orders) {
            #expect(try shop.hear(.refund(order, "x", 1, restock: 1)).result == .refunded)
            #expect(try shop.hear(.info("s", .stock)).failure == .tryAgain)
            try shop.store.take(shop.node)
            #expect(try shop.hear(.info("s", .stock)).integer("returned") == unsold + count)
        }
    }

    @Test("new SKUs take the slots of retired ones, and open orders stay intact")
    func slots() throws {
        let shop = Self.shop(cores: 1)
        var open: [OrderID] = []
        for wave in 0..<4 {
            for number in 0..<3 { Self.sell(shop.node, Text64("s\(wave)-\(number)"), slices: 8) }
            let name = Text64("open\(wave)")
            shop.node.send(.stock(name, units: 80, holdMs: 900_000_000, slices: 8))
            open += shop.node.send((1...4).map { Ask.reserve(name, $0) }).map(\.order)
            try Self.retire(shop)
        }
        let slots = (0..<8).reduce(0) { $0 + shop.node.nodes[0].pools.books[$1].sliceCount }
        #expect(slots < 8 * 10)
        for node in try Self.restarts(shop.node) + [shop.node] {
            #expect(Self.held(node) == 4)
            for (index, order) in open.enumerated() {
                #expect(node.send(.order(order))["sku"] == .text("open\(index / 4)"))
                #expect(node.send(.pay(order, "p")).result == .paid)
            }
            let problems = (0..<8).compactMap { node.nodes[0].pools.books[$0].checkBooks() }
            #expect(problems.isEmpty)
        }
    }

    @Test(
        "a rain retires although messages are lost, and late ones do not reopen it",
        arguments: [(4, false), (20, false), (1, true), (4, true)] as [(UInt32, Bool)])
    func rain(slices: UInt32, isGrouped: Bool) throws {
        let shop = Self.shop(cores: slices == 1 ? 8 : 4)
        let node = shop.node
        let group =
            isGrouped ? try Self.group(node, slices: slices, apartFrom: .of(.rain, "a")) : nil
        var sent: [(frame: ShardMessage, core: Int)] = []
        node.loses = { frame, core in
            sent.append((frame, core))
            if case .retirement = frame { return true }
            return false
        }
        let create = Self.put(
            .rain("a", fen: 9_000, count: 400, limit: 2, slices: slices), into: group)
        node.send(create)
        node.send((1...9).flatMap { [Ask.grab("a", $0, "x"), .grab("a", $0, "y")] })
        node.send(.on(.poolClose, "a"))
        var asks: [Ask] = [create, .rain("a", fen: 9, count: 9), .info("a"), .grab("a", 1)]
        asks += (1...10).flatMap { [Ask.grab("a", $0, "y"), .claims("a", $0)] }
        let before = try Self.replies(node, asks, storeOf: shop)
        try Self.retire(shop)
        #expect(Self.held(node) == node.cores)
        node.loses = { _, _ in false }
        try Self.retire(shop)
        for other in try Self.restarts(node) + [node] {
            #expect(Self.held(other) == 0)
            #expect(try Self.replies(other, asks, storeOf: shop) == before)
        }
        let entries = node.journal.count
        for (frame, core) in sent + sent { node.receive(frame, core: core) }
        #expect(node.journal.count == entries)
        for core in 0..<4 {
            node.entryCore = core
            #expect(try Self.replies(node, asks, storeOf: shop) == before)
        }
    }

    @Test("false hits in the filters of all shards do not block a name")
    func falseHit() throws {
        let shop = Self.shop(cores: 4)
        Self.sell(shop.node, slices: 8)
        try Self.retire(shop)
        // A store without the record makes the hits false ones.
        shop.store.records = [:]
        #expect(try shop.hear(.reserve("s", 1)).failure == .noStock)
        #expect(try shop.hear(Self.create("s", slices: 8)).isOK)
        let replies = shop.node.send((1...20).map { Ask.reserve("s", $0) })
        #expect(replies.allSatisfy { $0.result == .reserved })
    }

    @Test("a group's pools retire, and its counts stay")
    func groupPools() throws {
        let shop = Self.shop()
        let group = try Self.group(shop.node, slices: 3, apartFrom: .of(.stock, "s0"))
        for number in 0..<4 { Self.sell(shop.node, Text64("s\(number)"), slices: 3, group: group) }
        #expect(Self.held(shop.node) == 8)
        try Self.retire(shop)
        #expect(Self.held(shop.node) == 0)
        shop.node.send(Self.create("later", slices: 3, group: group))
        let replies = shop.node.send([.reserve("later", 1, 2), .reserve("later", 2, 1)])
        #expect(replies.map(\.result) == [.limit, .reserved])
    }

    @Test("four cores hold four times the open SKUs, even if a crowd finds each sold out")
    func limit() {
        let node = Self.shop(cores: 4, live: 2).node
        let created = (0..<60).count { number in
            let name = Text64("s\(number)")
            guard node.send(.stock(name, units: 1)).isOK else { return false }
            node.send((1...140).map { Ask.reserve(name, $0) })
            return true
        }
        #expect(created == 8)
        #expect(Self.held(node) == 32)
    }
}
