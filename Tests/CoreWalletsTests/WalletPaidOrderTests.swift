import Cashier
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import Testing
import Wallets

@testable import CoreTestSupport

@Suite("An order from its price to its completion")
struct WalletPaidOrderTests {
    private let till = Till()

    private func callback(_ payment: String, _ order: String, fen: Fen = 1_100, paidMs: UnixMs = 0)
        -> CashierProcedure
    {
        var report = PaymentReport(provider: "wx", transaction: "t" + payment, fen: fen)
        (report.reference, report.paidMs) = (payment, paidMs)
        report.read(note: "order:\(order) ")
        return till.cashier.notified(report)
    }

    private func expectPaidOnce(_ order: String) throws {
        #expect(try till.details(order, "state") == ["paid"])
        #expect(try till.balances("external:wx") + [till.escrowFen(order)] == [-1_100, 1_100])
    }

    @Test("a paid order takes seven requests to shards")
    func requests() throws {
        _ = try till.core.create(.stock, "sku", fen: 1_100)
        let id = try till.core.order(of: 1, then: .orderPay).order.text
        till.salt = .known("pepper")
        #expect(try till.order(.price, "\(id) to merchant:1")["priced"] == "1")
        #expect(till.shardRequests == 1)
        let payment = try #require(try till.run(.create, "wx a 1100 order \(id)")["id"])
        #expect(till.shardRequests == 3)
        #expect(try till.run(callback(payment, id))["state"] == "paid")
        #expect(till.shardRequests == 6)
        let details = try till.order(.complete, id)
        #expect([till.shardRequests, till.storeReads] == [7, 0])
        #expect(
            ["state", "way", "provider", "payment"].map { details[$0] }
                == ["completed", "cashier", "wx", "t" + payment])
        #expect(try till.run(.info, payment)["receipt"] == details["receipt"])
        #expect(try till.balances("merchant:1", "external:wx") == [1_100, -1_100])

        #expect(try till.order(.price, "\(id) to merchant:1")["state"] == "completed")
        #expect(try till.run(.create, "wx a 1100 order \(id)")["id"] == payment)
    }

    @Test("a payment's request id counts for its order, and for its installation")
    func requestIDs() throws {
        let orders = try (1...2).map { try till.priced(user: $0) }
        var ids: Set<String> = []
        for salt in ["", "pepper"] {
            till.salt = .known(salt)
            for order in orders {
                let id = try #require(try till.run(.create, "wx a 1100 order \(order)")["id"])
                #expect(Trade.shard(ofID: id, of: 2) == OrderID(text: order)?.shard)
                #expect(try till.run(.create, "wx a 1100 order \(order)")["id"] == id)
                #expect(try till.run(.create, "wx a 900 order \(order)")["error"] == "mismatch")
                ids.insert(id)
            }
        }
        #expect(ids.count == 4)
    }

    @Test(
        "a report of another amount, or from before its payment, buys nothing",
        arguments: [true, false])
    func misfit(isEarlier: Bool) throws {
        till.core.pass(ms: 3_600_000, strideMs: 600_000)
        let id = try till.priced()
        let payment = try till.paid("wx a 1100 order \(id)")
        let report = callback(
            payment, id, fen: isEarlier ? 1_100 : 1_099, paidMs: isEarlier ? 1 : 0)
        #expect(try till.run(report)["state"] == "unapplied")
        #expect(try till.details(id, "state") == ["reserved"])
        #expect(try till.balances(Trade.suspenseWallet) == [isEarlier ? 1_100 : 1_099])
    }

    @Test(
        "money that ORDER.PAY has recorded with its id waits in suspense",
        arguments: [1_100, 100] as [Fen])
    func recordedOutside(fen: Fen) throws {
        let id = try till.priced()
        let payment = try till.paid("wx a 1100 order \(id)")
        _ = try till.core.pool("ORDER.PAY \(id) t\(payment)")
        #expect(try till.run(callback(payment, id, fen: fen))["state"] == "unapplied")
        try till.wait(seconds: 30)
        #expect(try till.balances(Trade.suspenseWallet) + [till.sentFen] == [fen, 0])
    }

    @Test("a payment that is shown as paid has its money booked")
    func unbooked() throws {
        let id = try till.priced()
        let payment = try till.paid("wx a 1100 order \(id)")
        try till.run(callback(payment, id), steps: 2)
        #expect(try till.escrowFen(id) == 0)
        #expect(try till.run(.info, payment)["state"] == "paid")
        try expectPaidOnce(id)
    }

    @Test("an ORDER.PAY without an amount records what its order costs", arguments: [true, false])
    func barePayment(isPriced: Bool) throws {
        let id = try isPriced ? till.priced() : till.order()
        var request = DomainCore.request(.orderPay, .stock, "")
        request.order = try #require(OrderID(text: id))
        (request.amountFen, request.isCommand) = (-1, true)
        let outcomes = try ["p", "p", "q"].map { try till.core.settled(request, .text(Text64($0))) }
        #expect(outcomes == [.text("paid"), .text("repeat"), .text("refund")])
        let amounts: [Fen] = till.core.journal.compactMap {
            switch $0.entry {
            case .orderPaid(let paid): paid.amountFen
            case .paymentRefused(let refused): refused.amountFen
            default: nil
            }
        }
        #expect(amounts == (isPriced ? [1_100, 1_100] : [1_000, 1_000]))
        #expect(try till.details(id, "way", "fen") == ["outside", "\(amounts[0])"])
    }

    @Test("a callback pays once, wherever its node dies", arguments: 0...8)
    func crash(steps: Int) throws {
        let id = try till.priced()
        let payment = try till.paid("wx a 1100 order \(id)")
        try till.run(callback(payment, id), steps: steps)
        try till.crash(after: steps)
        #expect(try till.run(.info, payment)["state"] == "paid")
        try expectPaidOnce(id)
    }

    @Test(
        "a duplicate callback pays once, wherever it overtakes the first", arguments: 0...8,
        [2, 3, 4, 100])
    func duplicate(steps: Int, otherSteps: Int) throws {
        let id = try till.priced()
        let payment = try till.paid("wx a 1100 order \(id)")
        till.interruption = (steps, { try till.run(callback(payment, id), steps: otherSteps) })
        #expect(try till.run(callback(payment, id))["state"] == "paid")
        try expectPaidOnce(id)
        #expect(till.sentFen == 0)
    }

    @Test("of two racing payments, one buys the order and one goes back", arguments: 0...8)
    func rival(steps: Int) throws {
        let id = try till.priced()
        let payments = try ["a", "b"].map { try till.paid("wx \($0) 1100 order \(id)") }
        till.interruption = (steps, { try till.run(callback(payments[1], id)) })
        try till.run(callback(payments[0], id))
        try till.wait(seconds: 30)
        try expectPaidOnce(id)
        #expect(till.sentFen == 1_100)
    }

    @Test("a refund during completion leaves the seller the rest", arguments: 0...1)
    func refundDuringCompletion(steps: Int) throws {
        let id = try till.bought(fromWallet: false)
        till.interruption = (steps, { try till.order(.refund, "\(id) a 100") })
        #expect(try till.order(.complete, id)["state"] == "completed")
        #expect(try till.balances("merchant:1", "platform:fees") == [900, 100])
        #expect(try [till.escrowFen(id), till.sentFen] == [0, 100])
    }

    @Test("a demo payment that a check has closed halfway is paid by its retry")
    func demoRetry() throws {
        // The shard of a later order ends the payment in the step that pays the order.
        try till.core.restart(givingOrdersOwnBooks: false)
        let id = try till.priced()
        let payment = try #require(try till.run(.create, "wx a 1100 order \(id)")["id"])
        try till.run(till.cashier.pretendPaid(payment, at: "wx"), steps: 2)
        let trades = till.core.walletRows(of: "trades").compactMap { Trade(row: $0) }
        try till.run(.check, #require(trades.first { $0.kind == .receipt }).id)
        #expect(try till.run(.check, payment)["state"] == "closed")
        #expect(try till.run(till.cashier.pretendPaid(payment, at: "wx"))["state"] == "paid")
        try expectPaidOnce(id)
    }

    @Test("a trade's id is made as earlier releases made it")
    func ids() {
        let hash = Trade.hash(["order", "订单", ""]) { $0 }
        #expect(hash == "353a6f72646572363ae8aea2e58d9530")
        let id = Trade.id(.order, hash: hash, shard: 0xabc)
        #expect(id == "a353a6f72646572363ae8aea2e580abc")
        #expect(Trade.kind(ofID: id) == .order)
        #expect(Trade.kind(ofID: id.dropLast() + "g") == nil)
    }
}
