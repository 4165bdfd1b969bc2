import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes
import Pools
import Testing

@testable import CoreTestSupport

@Suite("Corrections of a sale")
struct CorrectionTests {
    private let t0 = TestNode.startMs

    /// The node after a restart from its journal, after one from snapshots, and itself.
    private func restarts(of node: TestNode) throws -> [TestNode] {
        [
            try TestNode(replaying: node.journal, cores: node.cores, nowMs: node.nowMs),
            try node.restartedFromSnapshots(cores: node.cores), node,
        ]
    }

    private func sellOut(_ node: TestNode, from first: UserID = 1_000) -> Int64 {
        var sold: Int64 = 0
        while node.send(.reserve("s", first + UserID(sold))).result == .reserved { sold += 1 }
        return sold
    }

    private func reply(_ outcome: String, _ expiresMs: UnixMs) -> [Value] {
        [.text(outcome), .integer(expiresMs)]
    }

    // MARK: Withdrawals

    @Test(
        "withdrawn units cannot be sold, and a retry gets the same count", arguments: [1, 2, 7],
        [1, 2])
    func withdrawing(slices: UInt32, cores: Int) throws {
        let first = TestNode(cores: cores)
        first.send(.stock("s", units: 100, slices: slices))
        for user in 0..<10 { first.send(.reserve("s", UserID(user))) }
        #expect(first.send(.withdraw("s", 70, "w")).body == .integer(70))
        for node in try restarts(of: first) {
            #expect(node.send(.withdraw("s", 70, "w")).body == .integer(70))
            #expect(node.send(.withdraw("s", 71, "w")).failure == .mismatch)
            #expect(node.send(.refill("s", 70, "w")).failure == .mismatch)
            #expect(node.send(.stock("s", units: 100, slices: slices)).isOK)
            let books = Books(node.send(.info("s", .stock)))
            #expect(books.balances && books.funded == 30 && books.held == 20)
            #expect(sellOut(node) == 20)
        }
    }

    @Test(
        "a withdrawal of more than is unsold takes the rest, once", arguments: [1, 7],
        [false, true])
    func withdrawingAll(slices: UInt32, hasRegions: Bool) throws {
        let first = TestNode(cores: 2)
        let regions = [RegionShare(name: "a", weight: 1), RegionShare(name: "b", weight: 3)]
        first.send(
            .stock("s", units: 50, slices: slices, regions: hasRegions && slices > 1 ? regions : [])
        )
        let region: Text64 = hasRegions && slices > 1 ? "a" : ""
        let order = first.send(.reserve("s", 1, region: region)).order
        #expect(first.send(.withdraw("s", 1_000, "w")).body == .integer(49))
        #expect(first.send(.reserve("s", 2, region: region)).result == .soldOut)
        #expect(first.send(.withdraw("s", 5, "none")).body == .integer(0))
        first.send(.cancel(order))
        for node in try restarts(of: first) {
            #expect(node.send(.withdraw("s", 1_000, "w")).body == .integer(49))
            #expect(node.send(.withdraw("s", 5, "none")).body == .integer(0))
            #expect(node.send(.refill("s", 4, "more")).isOK)
            let last = node.send(.reserve("s", 3, region: region))
            #expect(last.result == .reserved)
            let books = Books(node.send(.info("s", .stock)))
            #expect(books.balances && books.funded == 5 && books.held == 4)
            #expect(node.send(.on(.poolClose, "s", .stock)).isOK)
            #expect(node.send(.withdraw("s", 1, "closing")).body == .integer(1))
            node.send(.cancel(last.order))
            #expect(node.send(.withdraw("s", 1, "late")).failure == .badArgument)
            #expect(node.send(.withdraw("s", 1_000, "w")).body == .integer(49))
        }
    }

    @Test("a crash after any entry of a withdrawal loses no unit", arguments: [1, 5])
    func crashing(slices: UInt32) throws {
        let first = TestNode()
        first.send(.stock("s", units: 60, slices: slices))
        let start = first.journal.count
        first.send(.withdraw("s", 50, "w"))
        for end in start...first.journal.count {
            let node = try TestNode(replaying: first.journal[..<end], nowMs: first.nowMs)
            #expect(node.send(.withdraw("s", 50, "w")).body == .integer(50), "after \(end)")
            #expect(sellOut(node) == 10, "after \(end)")
        }
    }

    @Test("a withdrawal that slices do not reply to is unknown, and its retry completes it")
    func unreachableSlices() {
        let node = TestNode(cores: 2)
        node.send(.stock("s", units: 80, slices: 8))
        node.loses = { frame, _ in if case .recall = frame { true } else { false } }
        let answers = node.send([.withdraw("s", 75, "w"), .withdraw("s", 1, "other")])
        #expect(answers.map(\.failure) == [.unknown, .tryAgain])
        node.loses = { _, _ in false }
        #expect(node.send(.withdraw("s", 75, "w")).body == .integer(75))
        #expect(sellOut(node) == 5)
    }

    @Test("closing a SKU ends a waiting withdrawal with the units that it has")
    func closing() {
        let node = TestNode(cores: 2)
        node.send(.stock("s", units: 80, slices: 8))
        node.loses = { frame, _ in if case .recall = frame { true } else { false } }
        let answers = node.send([.withdraw("s", 80, "w"), .on(.poolClose, "s", .stock)])
        let books = Books(node.send(.info("s", .stock)))
        #expect(books.balances && books.funded > 0 && books.returned == books.funded)
        #expect(answers[0].body == .integer(80 - books.funded))
        #expect(node.send(.withdraw("s", 80, "w")).body == answers[0].body)
    }

    // MARK: Price and hold

    @Test("an altered price and hold apply to new orders only", arguments: [1, 3])
    func altering(slices: UInt32) throws {
        let first = TestNode(cores: 2)
        first.send(.stock("s", units: 90, limit: 9, price: 100, slices: slices))
        var orders: [(order: OrderID, priceFen: Fen)] = []
        for (turn, priceFen) in [100, 250, 0, 100, 70].enumerated() {
            let request = Text64("a\(turn)")
            if turn > 0 { #expect(first.send(.offer("s", request, price: Fen(priceFen))).isOK) }
            for user in 0..<4 {
                orders.append(
                    (first.send(.reserve("s", UserID(user), 1, request)).order, Fen(priceFen)))
            }
        }
        #expect(first.send(.pay(orders[0].order, "p", 100)).result == .paid)
        #expect(first.send(.offer("s", "hold", holdMs: 5_000)).isOK)
        #expect(first.send(.alter("s", "limit", limit: 8, family: .stock)).isOK)
        for node in try restarts(of: first) {
            let info = node.send(.info("s", .stock))
            #expect(info.integer("price") == 70 && info.integer("hold") == 5)
            #expect(node.send(.stock("s", units: 90, limit: 9, price: 100, slices: slices)).isOK)
            #expect(node.send(.offer("s", "a1", price: 250)).isOK)
            #expect(node.send(.offer("s", "a1", price: 251)).failure == .mismatch)
            #expect(node.send(.offer("s", "big", price: Limits.amountFen)).failure == .badArgument)
            let new = node.send(.reserve("s", 77))
            #expect(new.timeMs == node.nowMs + 5_000)
            #expect(node.send(.order(new.order)).integer("price") == 70)
            for (order, priceFen) in orders.dropFirst() {
                #expect(node.send(.order(order)).integer("price") == priceFen)
                #expect(node.send(.pay(order, "p", priceFen + 1)).failure == .mismatch)
                #expect(node.send(.pay(order, "p", priceFen)).result == .paid)
                #expect(node.send(.refund(order, "r", priceFen)).result == .refunded)
            }
        }
    }

    // MARK: Extensions

    @Test("a hold is extended once for each request id, and expires at its new end")
    func extending() throws {
        let first = TestNode(cores: 2)
        first.send(.stock("s", units: 5, holdMs: 10_000))
        let order = first.send(.reserve("s", 1)).order
        #expect(first.send(.extend(order, 5_000, "a")).rows == reply("extended", t0 + 15_000))
        #expect(first.send(.extend(order, 2_000, "b")).rows == reply("extended", t0 + 17_000))
        for node in try restarts(of: first) {
            #expect(node.send(.extend(order, 5_000, "a")).rows == reply("repeat", t0 + 17_000))
            #expect(node.send(.extend(order, 6_000, "a")).failure == .mismatch)
            #expect(node.send(.extend(order, Limits.holdMs, "c")).failure == .badArgument)
            node.advance(toMs: t0 + 16_999)
            #expect(node.send(.order(order))["state"] == .text("reserved"))
            node.advance(toMs: t0 + 17_100)
            #expect(node.send(.extend(order, 5_000, "d")).rows == reply("expired", t0 + 17_000))
        }
    }

    @Test("an order has a limit of extensions")
    func extensionLimit() {
        let node = TestNode()
        node.send(.stock("s", units: 5))
        let order = node.send(.reserve("s", 1)).order
        let answers = node.send(
            (0...Limits.extensionsPerOrder).map { .extend(order, 1_000, Text64("e\($0)")) })
        #expect(answers.compactMap(\.failure) == [.full] && answers.last?.failure == .full)
    }

    @Test("a snapshot holds no correction that was made after it began")
    func correctingDuringSnapshot() {
        let node = TestNode()
        node.send(.stock("s", units: 5))
        let order = node.send(.reserve("s", 1)).order
        node.send(.extend(order, 1_000, "a"))
        var before = ByteSink()
        node.nodes[0].writeSnapshot(order.shard, into: &before)
        var snapshot = node.nodes[0].beginSnapshot(of: order.shard)
        node.send([
            .extend(order, 1_000, "b"), .extend(order, 1_000, "c"), .offer("s", "o", price: 1),
        ])
        while !node.nodes[0].continueSnapshot(&snapshot, bytes: 50) {}
        let (copied, expected) = (Array(snapshot.content.bytes), Array(before.bytes))
        #expect(copied == expected)
    }
}
