import Cashier
import EdgeMachine
import EdgeMemory
import EdgeTypes
import Procedures
import Testing
import Wallets

@testable import CoreTestSupport

extension Till {
    /// A top-up of 100 fen for Ann. Its transaction is `t` and its id.
    fileprivate func topUp() throws -> String {
        let id = try paid("wx r 100 wallet user:ann")
        try run(.check, id)
        return id
    }

    @discardableResult
    fileprivate func refundAtProvider(_ payment: String, _ fen: Fen, steps: Int = 100) throws
        -> [String: String]
    {
        remote["staff"] = ProviderResult(.succeeded, transaction: "tstaff", fen: fen)
        return try run(.book, "wx refund staff \(fen) payment t\(payment)", steps: steps)
    }

    fileprivate func fen(_ wallet: String) throws -> Fen? {
        guard case .map(let fields) = try core.ask("wallet.info \(wallet)"),
            case .integer(let fen)? = fields.first?.value
        else { return nil }
        return fen
    }

    var openCases: [Trade] {
        core.walletRows(TradeCase.open(.case, limit: 100)).compactMap(Trade.init(row:))
    }

    /// A payout of Ann's that only the provider has.
    fileprivate func lostPayout(note: String) throws -> String {
        let other = Till()
        _ = try other.topUp()
        let id = try #require(try other.run(.payout, "wx p 100 wallet user:ann account a")["id"])
        remote[id] = other.remote[id]
        remote[id]?.note = note
        return id
    }
}

@Suite("The provider's facts")
struct WalletFactsTests {
    @Test("a provider's refund is booked once, wherever its node dies", arguments: 0...22)
    func refundCountsOnce(steps: Int) throws {
        let till = Till()
        // The refund is reported before its payment.
        let payment = try till.paid("wx r 100 wallet user:ann")
        try till.refundAtProvider(payment, 40, steps: steps)
        try till.refundAtProvider(payment, 40)
        try till.wait(seconds: 90)
        #expect(try till.refundAtProvider(payment, 40)["outcome"] == "repeat")
        #expect(try [till.fen("user:ann"), till.fen("external:wx")] == [60, -60])
        #expect(till.openCases.isEmpty)
    }

    @Test(
        "a refund and its reversal by hand move the money once, in either order",
        arguments: [40, 100], [false, true])
    func reversalMatches(fen: Fen, isReportedFirst: Bool) throws {
        let till = Till()
        let payment = try till.topUp()
        let posting = RowQuery(
            FinanceQueries.postings(
                of: "", beside: try #require(TransferID(String(repeating: "0", count: 29)))
            ).table,
            where: [("wallet", .equal, .text("user:ann"))], order: "transfer", isDescending: false,
            limit: 1)
        let transfer = try #require(till.core.walletRows(posting).first?[1].text)
        let words = [transfer, "by-hand"] + (fen == 100 ? [] : ["fen", "\(fen)"])
        let given = try CommandArguments(
            WalletCommand.reverse.spec, words: words.map { Array($0.utf8) })
        if isReportedFirst { try till.refundAtProvider(payment, fen) }
        let reply = try till.run(till.cashier.reverse(given))
        let expected = !isReportedFirst ? "reversed" : fen == 100 ? "already" : nil
        #expect(reply["outcome"] == expected)
        #expect(try till.refundAtProvider(payment, fen)["outcome"] == "repeat")
        #expect(try [till.fen("user:ann"), till.fen("external:wx")] == [100 - fen, fen - 100])
    }

    @Test("a transfer that may be the refund is a case", arguments: ["book", "dismiss"])
    func doubtIsACase(decision: String) throws {
        let till = Till()
        let payment = try till.topUp()
        _ = try till.core.ask("wallet.transfer user:ann external:wx 40 by-hand")
        let id = try #require(try till.refundAtProvider(payment, 40)["id"])
        try till.wait(seconds: 30)
        #expect(till.openCases.map(\.problem) == [.maybeRecorded])
        #expect(try till.fen("user:ann") == 60)
        try till.run(.decide, "\(id) \(decision) checked")
        try till.refundAtProvider(payment, 40)
        #expect(try till.fen("user:ann") == (decision == "book" ? 20 : 60))
        #expect(till.openCases.isEmpty)
    }

    @Test("a transfer is a case at whatever step of the booking it comes", arguments: 0...24)
    func transferMeetsBooking(steps: Int) throws {
        let till = Till()
        let payment = try till.topUp()
        try till.refundAtProvider(payment, 40, steps: steps)
        _ = try till.core.ask("wallet.transfer user:ann external:wx 40 by-hand")
        try till.refundAtProvider(payment, 40)
        try till.wait(seconds: 30)
        let isTwice = try till.fen("user:ann") == 20
        #expect(till.openCases.map(\.problem) == [isTwice ? .maybeTwice : .maybeRecorded])
    }

    @Test("a transfer long after a booked refund is one case", arguments: [false, true])
    func lateTransfer(fromSnapshots: Bool) throws {
        let till = Till()
        try till.refundAtProvider(till.topUp(), 10)
        try till.wait(seconds: 90)
        try till.core.restart(fromSnapshots: fromSnapshots)
        for line in ["external:wx 11 a", "external:bank 10 b"] {
            _ = try till.core.ask("wallet.transfer user:ann \(line)")
        }
        #expect(till.openCases.isEmpty)
        for id in ["c", "d"] {
            _ = try till.core.ask("wallet.transfer user:ann external:wx 10 \(id)")
        }
        try till.wait(seconds: 30)
        let doubt = try #require(till.openCases.first)
        #expect(till.openCases.map(\.problem) == [.maybeTwice])
        #expect(try till.run(.decide, "\(doubt.id) book x")["error"] == "badArgument")
        #expect(try till.run(.decide, "\(doubt.id) dismiss reversed")["state"] == "dismissed")
    }

    @Test(
        "an order's refund counts once if a program records it too, in either order",
        arguments: [false, true], [false, true])
    func orderRecordMatches(isReportedFirst: Bool, isCashiers: Bool) throws {
        let till = Till()
        let order = try till.order()
        let payment = isCashiers ? try till.paid("wx r 1000 order \(order)") : "own"
        var report = PaymentReport(provider: "wx", transaction: "t" + payment, fen: 1_000)
        (report.reference, report.order) = (payment, order)
        try till.run(till.cashier.notified(report))
        if isReportedFirst {
            #expect(
                try till.refundAtProvider(payment, 40)["outcome"]
                    == (isCashiers ? "booked" : "case"))
        }
        let id = try #require(Array(order.utf8).withUnsafeBytes { OrderID(text: $0) })
        func send(_ operation: Operation, _ payload: Payload?) -> CoreAnswer? {
            let request = Request(
                ticket: .unassigned, operation: operation, family: .stock, quantity: 0,
                amountFen: 40, order: id, requestHash: 7)
            let number = till.core.send(request, payload)
            till.core.settle()
            return till.core.answers[number]
        }
        #expect(send(.orderRefund, .text("by-hand")) == .outcome(.refunded))
        try till.refundAtProvider(payment, 40)
        guard case .body(.map(let fields))? = send(.orderInfo, nil) else {
            throw ArgumentError("the order is gone")
        }
        #expect(fields.first { $0.key == "refunded" }?.value == .integer(40))
        #expect(try till.fen(Trade.ordersWallet) == 960)
        #expect(till.openCases.isEmpty)
    }

    @Test("a lost payout is booked under its id, or is a case", arguments: ["user:ann", ""])
    func lostPayout(note: String) throws {
        let till = Till()
        _ = try till.topUp()
        let id = try till.lostPayout(note: note)
        let reply = try till.run(.book, "wx payout \(id) 100")
        if note.isEmpty {
            #expect(till.openCases.map(\.problem) == [.noWallet])
            try till.run(.decide, "\(try #require(reply["id"])) book found wallet user:ann")
        }
        #expect(try till.run(.payout, "wx p 100 wallet user:ann account a")["state"] == "succeeded")
        #expect(try till.fen("user:ann") == 0 && till.sentFen == 0 && till.openCases.isEmpty)
    }

    @Test("a pause ends with the last bill that it needs", arguments: [false, true])
    func pauseEnds(isRestore: Bool) throws {
        let till = Till()
        let nowMs = till.core.now.wallMs
        var account = ProviderAccount(key: "wx", names: ["wx"])
        (account.hasBills, account.exclusiveSince) = (true, BillDay(atMs: nowMs).adding(-1))
        till.accounts = ["wx": account]
        _ = try till.topUp()
        let bills = try #require(try till.run(till.cashier.watchBills(of: account))["id"])
        till.remote[bills] = ProviderResult(.succeeded, transaction: "day", fen: 1)
        let gap: HistoryGap = isRestore ? .restore(backup: "b", atMs: nowMs) : .loss(nowMs...nowMs)
        let pause = try #require(try till.run(till.cashier.pause(account, after: gap))["id"])
        let payout = try #require(try till.run(.payout, "wx p 9 wallet user:ann account a")["id"])
        func isSent(afterDays days: Int64) throws -> Bool {
            till.aheadMs = days * 86_400_000
            try till.run(.check, bills)
            return try till.run(.check, payout)["state"] == "succeeded"
        }
        #expect(try !isSent(afterDays: 1))
        #expect(try isSent(afterDays: 4) == !isRestore)
        try till.run(.decide, "\(pause) book live")
        #expect(try isSent(afterDays: 4))
        // Another node reports the same gap late.
        #expect(try till.run(till.cashier.pause(account, after: gap))["state"] == "closed")
    }

    @Test("a payout that a pause has held gets a case if the provider stops replying")
    func stuckAfterPause() throws {
        let till = Till()
        let account = ProviderAccount(key: "wx", names: ["wx"])
        till.accounts = ["wx": account]
        _ = try till.topUp()
        till.rejected = [.start]
        let payout = try #require(try till.run(.payout, "wx p 9 wallet user:ann account a")["id"])
        let gap = HistoryGap.restore(backup: "b", atMs: till.core.now.wallMs)
        let pause = try #require(try till.run(till.cashier.pause(account, after: gap))["id"])
        #expect(try till.run(.check, payout)["reason"] == TradeWait.paused.message)
        till.rejected = [.query]
        try till.run(.decide, "\(pause) dismiss live")
        try till.wait(seconds: 60)
        _ = try till.onlyCase(.noReply, fen: 9)
        #expect(
            try ["fay", "wei"].map { try till.fail(payout, by: $0) } == ["mismatch", "failed"])
    }

    @Test("after a restore, the payment of an ended order is a case and is not refunded")
    func noAutomaticRefund() throws {
        let till = Till()
        let order = try till.order()
        let payments = try ["a", "b"].map { try till.paid("wx \($0) 1000 order \(order)") }
        let cashier = till.cashier
        try till.run(
            cashier.pause(cashier.account(of: "wx"), after: .restore(backup: "b", atMs: 1)))
        for id in payments { try till.run(.check, id) }
        try till.wait(seconds: 30)
        #expect(Set(till.openCases.compactMap(\.problem)) == [.paused, .suspense])
        #expect(try till.fen(Trade.suspenseWallet) == 1_000 && till.sentFen == 0)
    }

    @Test("a day's fees are booked once, and another amount is a case")
    func fees() throws {
        let till = Till()
        let outcomes = try ["payment 6", "payment 6", "payment 7", "refund 2 line returned"].map {
            try till.run(.book, "wx fee 2026-12-31:\($0)")["outcome"]
        }
        #expect(outcomes == ["booked", "repeat", "case", "booked"])
        #expect(try [till.fen("external:wx"), till.fen(Trade.feesWallet)] == [4, -4])
    }

    @Test("a rejected payout never pays")
    func oneOutcome() throws {
        let till = Till()
        let line = "wx p 100 wallet user:ann account a"
        #expect(try till.run(.payout, line)["error"] != nil)
        _ = try till.topUp()
        #expect(try till.run(.payout, line)["state"] == "failed")
        #expect(try till.fen("user:ann") == 100)
    }

    @Test("a bill's day is that of Beijing")
    func days() {
        #expect(BillDay("2026-12-31")?.startMs == 1_798_646_400_000)
        #expect(BillDay("2027-02-29") == nil)
        for day in (11_000..<23_000).map(BillDay.init(number:)) {
            #expect(BillDay(day.description) == day && BillDay(atMs: day.startMs) == day)
        }
    }
}
