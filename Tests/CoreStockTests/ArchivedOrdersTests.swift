import EdgeCluster
import EdgeCore
import EdgeLedger
import EdgeMemory
import EdgeTypes
import EdgeWire
import Pools
import Testing

@testable import CoreTestSupport

/// A closed SKU's orders leave memory once the store has them; what becomes of them is decided from
/// what the store says.
@Suite("Orders of closed SKUs are archived")
struct ArchivedOrdersTests {
    private static let afterMs = StoredNode.afterMs
    private static let key = PoolKey.of(.stock, "s")

    private typealias House = StoredNode

    /// Two SKUs with orders of every kind; "s" is closed.
    private static func closed(cores: Int, archives: Bool, slices: UInt32 = 4) -> House {
        let node = TestNode(
            cores: cores, shards: 16, archiveOrdersAfterMs: archives ? afterMs : .max)
        node.send(.stock("s", units: 400, limit: 5, holdMs: 10_000, slices: slices))
        node.send(.stock("open", units: 400, limit: 5, holdMs: 900_000_000, slices: slices))
        for user in 1...40 as ClosedRange<UserID> {
            node.nowMs += 1
            let order = node.send(.reserve("s", user, 2, Text64("r\(user)"))).order
            node.send(.reserve("open", user, 1, Text64("o\(user)")))
            switch user % 5 {
            case 0: break
            case 1: node.send(.cancel(order))
            case 2:
                node.send(.pay(order, Text64("p\(user)")))
                node.send(.refund(order, "x", 60, restock: 1))
            default:
                node.send(.pay(order, Text64("p\(user)")))
                if user % 2 == 0 { node.send(.pay(order, Text64("q\(user)"))) }
                node.send(.reserve("s", user, 1, Text64("again\(user)")))
            }
        }
        node.advance(toMs: node.nowMs + 11_000)
        #expect(node.send(.on(.poolClose, "s", .stock)).isOK)
        node.advance(toMs: node.nowMs + 2_000)
        return House(node)
    }

    private static func orders(_ house: House) throws -> [OrderID] {
        try house.store.take(house.node)
        return house.store.fold.orders.map(\.order)
    }

    private static func asks(_ orders: [OrderID]) -> [Ask] {
        var asks: [Ask] = []
        for user in 1...41 as ClosedRange<UserID> {
            let few: [Ask] = [
                .orders("s", user), .reserve("s", user, 2, Text64("r\(user)")),
                .reserve("s", user, 1, Text64("r\(user)")),
                .reserve("s", user, 1, Text64("again\(user)")),
                .reserve("s", user, 1, Text64("new\(user)")),
                .reserve("s", user, 0, Text64("r\(user)")),
                .orders("open", user), .reserve("open", user, 1, Text64("o\(user)")),
            ]
            asks += few
        }
        for (index, order) in orders.enumerated() {
            let payment = Text64("p\(1 + index % 41)")
            let few: [Ask] = [
                .order(order), .order(order, by: 7), .cancel(order, by: 3),
                .pay(order, payment), .pay(order, "late", 999), .pay(order, "late"),
                .pay(order, "late"), .pay(order, payment),
                .refund(order, "x", 60, restock: 1), .refund(order, "x", 61, restock: 1),
                .refund(order, "y", 100), .refund(order, "y", 100), .refund(order, "z", 1_000),
                .refund(order, "z", 0, restock: 1), .refund(order, "free", 0), .order(order),
                .cancel(order), .refund(order, "rest", 40), .refund(order, "rest", 40),
            ]
            asks += few
        }
        return asks
    }

    @Test("everybody hears what they would have heard without the archive", arguments: [1, 3])
    func sameAnswers(cores: Int) throws {
        let plain = Self.closed(cores: cores, archives: false)
        let house = Self.closed(cores: cores, archives: true)
        try plain.archive()
        try house.archive()
        #expect(try house.archived() == 4)
        #expect(try plain.archived() == 0)
        let orders = try Self.orders(house)
        #expect(orders == (try Self.orders(plain)))
        let held = (0..<16).map { shard in
            house.node.nodes[shard % cores].pools.bookSize(of: ShardID(shard)).orders
        }
        #expect(held.reduce(0, +) <= 80)
        for ask in Self.asks(orders) {
            let expected = try plain.hear(ask)
            let told = try house.hear(ask)
            #expect(told == expected, "\(ask)")
        }
        #expect(try plain.archived() == 0)
        #expect(
            house.node.send(.info("s", .stock)).without("archived")
                == plain.node.send(.info("s", .stock)).without("archived"))
        #expect(house.node.send(.info("s", .stock)).integer("archived") == 4)
        try house.store.take(house.node)
        try plain.store.take(plain.node)
        #expect(house.store.fold.orders == plain.store.fold.orders)
        let audit = house.store.fold.checkEnd()
        #expect(audit.isClean, "\(audit.findings)")
    }

    @Test(
        "a refund that its provider has reported is not recorded again", arguments: [false, true])
    func reportedRefund(archives: Bool) throws {
        let house = Self.closed(cores: 1, archives: archives)
        try house.archive()
        try house.store.take(house.node)
        let order = try #require(house.store.fold.orders.first { $0.payment == "p3" }).order
        let asks: [Ask] = [
            .refund(order, NamedRefund.reportedID(fen: 7), 7), .refund(order, "hand", 7),
            .refund(order, "units", 7, restock: 1), .refund(order, "other", 8),
        ]
        for ask in asks + asks { _ = try house.hear(ask) }
        let info = try house.hear(.order(order))
        #expect([info.integer("refunded"), info.integer("restocked")] == [15, 1])
    }

    @Test("a node that nobody asks after its restart compacts its books all the same")
    func compactsAfterRestart() throws {
        let house = Self.closed(cores: 1, archives: true)
        try house.archive()
        let node = try TestNode(replaying: house.node.journal, shards: 16, nowMs: house.node.nowMs)
        func books() -> [(orders: Int, bytes: Int, isSparse: Bool)] {
            (0..<16).map { node.nodes[0].pools.bookSize(of: ShardID($0)) }
        }
        #expect(books().contains { $0.isSparse })
        #expect(node.deadlineMs[0] <= node.nowMs + 2)
        node.advance(toMs: node.nowMs + 100)
        #expect(!books().contains { $0.isSparse })
        #expect(books().reduce(0) { $0 + $1.orders } <= 80)
    }

    @Test("a restart from the journal or from snapshots keeps what was archived, and its payments")
    func restarts() throws {
        let house = Self.closed(cores: 2, archives: true)
        try house.archive()
        let orders = try Self.orders(house)
        let info = house.node.send(.info("s", .stock))
        for order in orders.prefix(20) {
            _ = try house.hear(.pay(order, "late"))
            _ = try house.hear(.refund(order, "late", 10))
        }
        // Of users alone; those who reserve for the first time have done so then.
        let asks = Self.asks([])
        for ask in asks { _ = try house.hear(ask) }
        let before = try asks.map { try house.hear($0) }
        for other in [
            try TestNode(
                replaying: house.node.journal, cores: 2, shards: 16, nowMs: house.node.nowMs,
                archiveOrdersAfterMs: Self.afterMs),
            try house.node.restartedFromSnapshots(cores: 1),
        ] {
            let again = House(other)
            again.store = house.store
            again.store.taken = other.journal.count
            for (ask, expected) in zip(asks, before) {
                #expect(try again.hear(ask) == expected, "\(ask)")
            }
            for order in orders.prefix(20) {
                #expect(try again.hear(.order(order)) == house.hear(.order(order)))
                let paid = try again.hear(.pay(order, "late")).result
                #expect(paid == (try house.hear(.pay(order, "late")).result))
            }
        }
        #expect(info.integer("quarantined") == 0)
    }

    @Test("what the store says is believed only as long as nothing has happened to the order")
    func stale() throws {
        let house = Self.closed(cores: 1, archives: true, slices: 1)
        try house.archive()
        let order = try #require(
            try Self.orders(house).first { house.store.fold.order($0)?.state == .paid })
        func decide(_ ask: Ask) throws -> Ask? {
            let told = house.node.send(ask)
            guard case .orders(let question)? = StoreQuestion(told.body),
                let found = house.store.find(question)
            else { return nil }
            let reply = Reply(
                ticket: Ticket(core: 0, generation: 0, connection: 0, position: 0),
                shape: .archived)
            guard
                case .decide(let request, let payload) = question.answer(
                    reply, found, asOf: house.store.asOf(question))
            else { return nil }
            return Ask(request, payload)
        }
        let left = house.store.fold.order(order).map { $0.paidFen - $0.refundedFen } ?? 0
        // Two refunds of all that is left, and both were told that it is left.
        let first = try #require(try decide(.refund(order, "one", left)))
        let second = try #require(try decide(.refund(order, "two", left)))
        #expect(house.node.send(first).result == .refunded)
        #expect(house.node.send(second).failure == .tryAgain)
        #expect(house.node.send(first).failure == .tryAgain)
        // The store does not have the first yet: nobody is believed.
        house.follows = false
        #expect(try house.hear(.refund(order, "two", left)).failure == .tryAgain)
        #expect(try house.hear(.order(order)).failure == .tryAgain)
        house.follows = true
        #expect(try house.hear(.refund(order, "two", left)).failure == .badArgument)
        #expect(try house.hear(.refund(order, "one", left)).result == .repeat)
        #expect(try house.hear(.order(order))["state"] == .text("refunded"))
    }

    @Test("nothing leaves that is open, unknown to the store, or young; or while it is off")
    func stays() throws {
        let house = Self.closed(cores: 1, archives: true)
        #expect(try house.archived() == 0)
        house.node.advance(toMs: house.node.nowMs + 10 * Self.afterMs)
        // The store has nothing.
        #expect(try house.archived() == 0)
        house.node.storeAll()
        house.node.advance(toMs: house.node.nowMs + 3_000)
        #expect(try house.archived() == 4)
        #expect(
            house.node.nodes[0].pools.orders(ofSlice: 0, PoolKey.of(.stock, "open"))?.isArchived
                == false)
        // A payment that comes later keeps its slice for as long again.
        let young = Self.closed(cores: 1, archives: true, slices: 1)
        young.node.advance(toMs: young.node.nowMs + Self.afterMs - 5_000)
        let order = try #require(try Self.orders(young).first)
        #expect(young.node.send(.pay(order, "z")).result == .refund)
        young.node.storeAll()
        young.node.advance(toMs: young.node.nowMs + Self.afterMs - 1_000)
        #expect(try young.archived() == 0)
        young.node.advance(toMs: young.node.nowMs + 4_000)
        #expect(try young.archived() == 1)
    }
}
