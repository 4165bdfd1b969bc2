import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes
import Testing
import Wallets

@testable import CoreTestSupport

@Suite("Payments and refunds that an order's shard has lost")
struct WalletLostOrderTests {
    private static let shards = 4
    private static let retentionMs: Int64 = 20_000
    private static let requestLimit = 8

    private let core: DomainCore
    private let buyer: String
    private let shop: WalletName
    private let order: Request

    /// An order of 400 fen, whose buyer and shop are on other shards.
    init() throws {
        var settings = WalletSettings()
        settings.retentionMs = Self.retentionMs
        settings.requestLimit = Self.requestLimit
        core = DomainCore(
            shards: Self.shards, domains: Domain.all(hasStore: true, wallets: settings))
        _ = try core.create(.stock, "sku", fen: 400)
        let shard = try core.order(of: 0, then: .orderPay).order.shard
        func isElsewhere(_ name: String) -> Bool {
            WalletName(name)?.shard(of: Self.shards) != shard
        }
        let user = try #require((1...99).first { isElsewhere("user:\($0)") })
        let merchant = try #require((1...99).map { "merchant:m\($0)" }.first(where: isElsewhere))
        buyer = "user:\(user)"
        shop = try #require(WalletName(merchant))
        order = try core.order(of: UserID(user), then: .orderPay)
        _ = try core.settled("wallet.transfer external:bank \(buyer) 1000 fund")
    }

    private func pay(_ id: Text64 = "p") throws -> Value {
        try reply(to: core.send(order, .walletPayment(id, to: shop)))
    }

    private func refund(_ id: Text64 = "r", fen: Fen = 150) throws -> Value {
        var request = order
        (request.operation, request.amountFen) = (.orderRefund, fen)
        return try reply(to: core.send(request, .text(id)))
    }

    private func reply(to number: UInt32) throws -> Value {
        core.settle()
        if core.replies[number] == nil { core.pass(ms: 3_000) }
        return try #require(core.replies[number])
    }

    private func money() throws -> [Fen] { try core.money(buyer) + core.money("\(shop)") }

    /// True if the log ends between the records `chargeBegun` and `chargeAnswered`.
    private var awaitsAnswer: Bool {
        core.records.count { $0.type == 12 } > core.records.count { $0.type == 15 }
    }

    /// Cuts the log of the order's shard, and repairs the books.
    private func lose(after count: Int) throws {
        try core.lose([order.order.shard], after: count)
        core.pass(ms: 600)
        core.settle()
        #expect(try core.carryOut(core.plan()))
    }

    /// Puts the acknowledgement that came with `chargeEnded` before it, as 0.9.0 logged them. A
    /// log that ends between the two has a hold, and nothing left to send.
    private func acknowledgeBeforeEnd(on payer: ShardID) throws {
        let places = core.journal.indices.filter { core.journal[$0].header.shard == payer }
        func record(_ place: Int) -> DomainRecord? {
            if case .record(let record) = core.journal[place].entry { record } else { nil }
        }
        let end = try #require(places.last { record($0)?.type == 17 })
        let heard = try #require(
            places.first { $0 > end && record($0).flatMap(OutboxProgress.all(in:)) != nil })
        for place in places where place >= end && place < heard {
            let entry = core.journal[place].entry
            core.journal[place].entry = core.journal[heard].entry
            core.journal[heard].entry = entry
        }
    }

    @Test("wherever the log ends, a retry moves no money", arguments: [false, true])
    func everyCut(isRefund: Bool) throws {
        if isRefund { #expect(try pay() == .text("paid")) }
        let (start, done) = (core.journal.count, Value.text(isRefund ? "refunded" : "paid"))
        #expect(try (isRefund ? refund() : pay()) == done)
        let (whole, now, expected) = (core.journal, core.now, try money())
        for count in start...whole.count {
            (core.journal, core.now) = (whole, now)
            try lose(after: count)
            try core.restart(fromSnapshots: count % 2 == 0)
            if awaitsAnswer { #expect(try (isRefund ? refund() : pay()) == .text("tryAgain")) }
            core.settle()
            let reply = try isRefund ? refund() : pay()
            #expect([done, .text("repeat")].contains(reply), "\(reply) after \(count - start)")
            #expect(try money() == expected, "after \(count - start)")
            #expect(JournalBooks(core.journal).differingWallets().isEmpty)
        }
    }

    @Test("wherever two logs end, a repair ends the hold as the order says", arguments: [0, 500])
    func strandedHold(points: Int64) throws {
        let payer = try #require(WalletName(buyer)).shard(of: Self.shards)
        let fee = WalletFee(wallet: try #require(WalletName("platform:fees")), basisPoints: points)
        let start = core.journal.count
        _ = try reply(
            to: core.send(order, .walletPayment("p", to: shop, fee: points > 0 ? fee : nil)))
        try acknowledgeBeforeEnd(on: payer)
        let (whole, now) = (core.journal, core.now)
        var reasons: Set<Correction.Reason> = []
        func places(_ shard: ShardID) -> [Int] {
            (start..<whole.count).filter { whole[$0].header.shard == shard } + [whole.count]
        }
        let pairs = places(payer).flatMap { end in
            places(order.order.shard).map { [payer: end, order.order.shard: $0] }
        }
        for ends in pairs {
            core.now = now
            let kept = whole.indices.filter { $0 < ends[whole[$0].header.shard] ?? .max }
            core.journal = kept.map { whole[$0] }
            let isHeld = core.records.contains { $0.type == 14 }
            let isPaid = core.journal.contains {
                if case .orderPaid = $0.entry { true } else { false }
            }
            try core.lose([order.order.shard, payer], after: core.journal.count)
            for _ in 0..<2 {
                core.pass(ms: 600, strideMs: 300)
                core.settle()
                let plan = try core.plan()
                reasons.formUnion(plan.corrections.map(\.reason))
                #expect(try core.carryOut(plan))
            }
            #expect(JournalBooks(core.journal).differingWallets().isEmpty, "\(ends)")
            #expect(try core.money(buyer)[1] == 0, "\(ends)")
            guard isHeld, isPaid else { continue }
            #expect(try money() == [600, 0, 400 - 400 * points / 10_000, 0], "\(ends)")
        }
        #expect(reasons.isSuperset(of: [.lostCharge, .lostCapture]))
    }

    @Test("of two attempts that wait for their payer, one is given back", arguments: [0, 500])
    func twoAttempts(spentFen: Fen) throws {
        let payer = try #require(WalletName(buyer)).shard(of: Self.shards)
        _ = try core.settled("wallet.transfer \(buyer) external:bank \(spentFen + 1) out")
        try core.lose([payer], after: core.journal.count)
        let start = core.journal.count
        #expect(try pay() == .text("tryAgain"))
        try core.lose([order.order.shard], after: start)
        core.pass(ms: 600)
        core.settle()
        #expect(try pay() == .text("tryAgain"))
        #expect(try core.carryOut(core.plan()))
        core.pass(ms: 600)
        core.settle()
        #expect(try money() == [999 - spentFen, 0, 0, 0])
        #expect(try pay() == .text("paid"))
        #expect(try money() == [599 - spentFen, 0, 400, 0])
    }

    @Test("a charge that only waits for its payer is not begun a second time")
    func slowPayer() throws {
        let payer = try #require(WalletName(buyer)).shard(of: Self.shards)
        try core.lose([payer], after: core.journal.count)
        for _ in 0..<3 { #expect(try pay() == .text("tryAgain")) }
        #expect(try core.carryOut(core.plan()))
        core.pass(ms: 600)
        core.settle()
        #expect(try pay() == .text("paid"))
        #expect(try money() == [600, 0, 400, 0])
    }

    @Test("at the limit of request ids, a lost payment is still made only once")
    func atTheLimit() throws {
        for number in 1..<Self.requestLimit {
            _ = try core.settled("wallet.transfer external:bank user:other 1 r\(number)")
        }
        #expect(try core.settled("wallet.transfer external:bank user:other 1 r") == .text("full"))
        let start = core.journal.count
        #expect(try pay() == .text("paid"))
        try lose(after: start)
        #expect(try pay() == .text("paid"))
        #expect(try money() == [600, 0, 400, 0])
    }

    @Test("a payment that was made again can be refunded, and needs no money in the wallet")
    func refundAfterRetry() throws {
        let start = core.journal.count
        _ = try pay()
        _ = try core.settled("wallet.transfer \(buyer) external:bank 600 out")
        try lose(after: start)
        #expect(try pay() == .text("paid"))
        #expect(try refund(fen: 400) == .text("refunded"))
        #expect(try money() == [400, 0, 0, 0])
    }

    @Test("another id or amount is another refund")
    func otherRefund() throws {
        _ = try pay()
        let start = core.journal.count
        _ = try refund()
        try lose(after: start)
        #expect(try [refund(fen: 10), refund("s")] == [.text("refunded"), .text("refunded")])
        #expect(try money() == [910, 0, 90, 0])
    }

    @Test("a crash while a retry is under way neither pays nor gives back")
    func crashDuringRetry() throws {
        let start = core.journal.count
        _ = try pay()
        try lose(after: start)
        let repaired = core.journal.count
        _ = try pay()
        let whole = core.journal
        for count in repaired...whole.count {
            core.journal = Array(whole[..<count])
            try core.restart(fromSnapshots: false)
            core.pass(ms: 600)
            core.settle()
            #expect([.text("paid"), .text("repeat")].contains(try pay()))
            #expect(try money() == [600, 0, 400, 0], "after \(count - repaired)")
        }
    }

    @Test("a capture is remembered only for the retention")
    func notRemembered() throws {
        let start = core.journal.count
        _ = try pay()
        core.pass(ms: Self.retentionMs + 10_000, strideMs: 1_000)
        try lose(after: start)
        #expect(try pay() == .text("paid"))
        #expect(try money() == [200, 0, 800, 0])
    }
}
