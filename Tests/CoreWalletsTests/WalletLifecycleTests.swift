import EdgeCore
import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeTypes
import Testing
import Wallets

@testable import CoreTestSupport

@Suite("Purchases and leaderboards leave memory")
struct WalletLifecycleTests {
    private func items(_ core: DomainCore) -> Int? {
        core.node.domainCounters.first { $0.name == "wallets" }?.items
    }

    /// Tells the core that the store has its whole log, and lets it act on that.
    private func catchUp(_ core: DomainCore) {
        core.step { $0.replicas.append(.stored(0, UInt64(core.journal.count))) }
        core.pass(ms: 4_000)
    }

    @Test("a purchase leaves after its order, and comes back with it", arguments: [false, true])
    func purchase(fromSnapshots: Bool) throws {
        let core = DomainCore(domains: Domain.all(hasStore: true)) { $0.archiveOrdersAfterMs = 1 }
        let shop = try #require(WalletName("merchant:s"))
        _ = try core.settled("wallet.transfer external:bank user:1 300 a")
        _ = try core.create(.stock, "sku", fen: 300)
        let payment = try core.order(of: 1, then: .orderPay)
        #expect(try core.settled(payment, .walletPayment("p", to: shop)) == .text("paid"))
        for _ in 0..<2 { catchUp(core) }
        #expect(items(core) == 3, "two wallets, and the purchase of an order in memory")
        _ = try core.settled(DomainCore.request(.poolClose, .stock, "sku"), .actor("test"))
        let early = UInt64(core.journal.count)
        catchUp(core)
        #expect(items(core) == 3, "the store does not have the purchase yet")
        for _ in 0..<2 { catchUp(core) }
        #expect(items(core) == 2)
        try core.restart(fromSnapshots: fromSnapshots)

        let rows = core.records.filter { $0.domain == Projection.wallets.domain }
            .flatMap { Projection.wallets.project($0, core.journal[0].header)?.rows ?? [] }
        let row = try #require(rows.first { $0.table == "purchases" })
        var recalled = RecalledOrder(
            place: ArchivedSlice(pool: .of(.stock, "sku"), slice: 0), user: 1, quantity: 1,
            priceFen: 300, state: OrderState.paid.rawValue, paidFen: 300, refundedFen: 0,
            restocked: 0, known: .new, asOf: early)
        var refund = payment
        (refund.operation, refund.amountFen) = (.orderRefund, 100)
        #expect(try core.settled(refund, .recalled("r", recalled)) == .text("tryAgain"))
        recalled.asOf = UInt64(core.journal.count)
        recalled.purchase = PurchaseQuery.purchase(row.key + (row.cells ?? []))
        #expect(try core.settled(refund, .recalled("r", recalled)) == .text("refunded"))
        #expect(try core.settled(refund, .recalled("r", recalled)) == .text("tryAgain"))
        #expect(try core.money("user:1") + core.money("merchant:s") == [100, 0, 200, 0])
        #expect(
            try ArchivedOrders(core.settled(payment, .walletPayment("p", to: shop)))?.payee == shop)
    }

    @Test("a closed broadcast keeps its top and drops the rest", arguments: [false, true])
    func leaderboard(fromSnapshots: Bool) throws {
        let node = RoomNode()
        func bytes() -> Int {
            node.log.node.domainCounters.first { $0.name == "rooms" }?.bytes ?? 0
        }
        try node.ask("room.open hall host h")
        for user in 100..<230 { try node.give(user, from: "\(user)", in: "hall") }
        node.pass(ms: 70_000, strideMs: 5_000)
        let (top, before) = (try node.log.ask("gift.top hall count 100"), bytes())
        #expect(top.parts.count == 100 && top.parts[0] == .array([.text("229"), .integer(229)]))
        try node.ask("room.close hall")
        try node.restart(fromSnapshots: fromSnapshots)
        node.pass(ms: 50_000, strideMs: 5_000)
        let closed = bytes()
        #expect(before - closed < 100)
        node.pass(ms: 20_000, strideMs: 5_000)
        #expect(closed - bytes() == 30 * 13)
        #expect(try node.log.ask("gift.top hall count 100") == top)
        try node.restart(fromSnapshots: fromSnapshots)
        #expect(try node.log.ask("gift.top hall count 100") == top)
    }
}

extension RoomNode {
    /// Funds a user, who then spends it all on gifts in a live room.
    func give(_ fen: Int, from user: String, in room: String) throws {
        if try log.ask("gift.list").parts.isEmpty {
            _ = try log.settled("gift.set rose price 1 share 0")
        }
        _ = try log.settled("wallet.transfer external:bank user:\(user) \(fen) fund-\(user)")
        guard case .integer(let openedMs)? = try log.ask("gift.host \(room)").parts.last else {
            throw CancellationError()
        }
        _ = try log.settled("gift.pay user:\(user) \(room) rose g \(fen) host h opened \(openedMs)")
    }
}
