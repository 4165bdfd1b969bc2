import Cashier
import EdgeMachine
import EdgeTypes
import Procedures
import Testing
import Wallets

@testable import CoreTestSupport

@Suite("What waits when a provider says no")
struct WalletBlameTests {
    private let paced = PacedTill()
    private var till: Till { paced.till }

    private func count(_ kind: Trade.Kind, in states: [Trade.State]) -> Int {
        till.core.walletRows(of: "trades").compactMap { Trade(row: $0) }
            .count { $0.kind == kind && states.contains($0.state) }
    }

    @Test(
        "payouts get through half an hour's trouble with one case, and then go on at their pace",
        arguments: zip(PacedTill.Mood.allCases, [300, 300, 2_000, 300]))
    func outage(mood: PacedTill.Mood, payouts: Int) throws {
        _ = try paced.queuePayouts(Array(repeating: 100, count: payouts))
        try paced.pass(ms: 10_000) { paced.sent.count >= 20 }
        paced.mood = mood
        try paced.pass(ms: 2_000)
        try paced.pass(ms: 30 * 60_000, strideMs: 1_000)
        #expect(paced.backlog.doneInMs == nil)
        #expect(paced.startCount <= 100 + 30 * 12)
        #expect(till.openCases.map(\.problem) == [.account])
        #expect(count(.payout, in: [.failed, .stuck]) == 0)

        let (recoveredMs, before) = (paced.nowMs, paced.sent.count)
        paced.mood = nil
        // The four that failed before the queue paused follow within five minutes.
        try paced.pass(ms: 120_000) { paced.sent.count >= payouts - 4 }
        // The first 160 payouts in a row that go at four fifths of the limit end within a minute.
        let times = paced.sent.dropFirst(before).map(\.atMs)
        let atPace = try #require(zip(times, times.dropFirst(160)).first { $1 - $0 <= 2_000 })
        #expect(atPace.1 - recoveredMs <= 60_000)
        print("\(mood): \(payouts) payouts are at their pace after \(atPace.1 - recoveredMs) ms")
        try paced.pass(ms: 700_000, strideMs: 1_000)
        #expect(count(.payout, in: [.succeeded]) == payouts)
        #expect(count(.case, in: [.closed, .open]) == 1 && till.openCases.isEmpty)
    }

    @Test("one stall of the provider opens no case, though it fails all the calls under way")
    func stall() throws {
        _ = try paced.queuePayouts(Array(repeating: 100, count: 80))
        try paced.pass(ms: 10_000) { paced.sent.count >= 20 }
        paced.mood = .hanging
        try paced.pass(ms: 11_000)
        #expect(paced.backlog.doneInMs == nil)
        paced.mood = nil
        try paced.pass(ms: 30_000)
        #expect(count(.payout, in: [.succeeded]) == 80)
        #expect(count(.case, in: [.closed, .open]) == 0)
    }

    @Test("a payout that waits for its payee is stuck only after two failed queries in a row")
    func lostPoll() throws {
        try till.topUp()
        till.outcome = .pending
        let id = try #require(try till.payout()["id"])
        try till.wait(seconds: 60)
        for rejected in [[ProviderCall.query], [], [.query]] {
            till.rejected = rejected
            try till.run(.check, id)
        }
        #expect(count(.case, in: [.closed, .open]) == 0)
        #expect(try till.run(.check, id)["state"] == "stuck")
    }

    /// An unlisted code, or one without a cause after `AccountGate` has seen a long run of them.
    private func vagueRejection(isListed: Bool) -> CoreAnswer {
        var result = ProviderResult(.absent, reason: "INVALID_REQUEST")
        (result.blame, result.isAmbiguous) = (.account, true)
        return isListed ? result.answer : .error(ProviderResult.unlistedError, "NEW_CODE")
    }

    @Test("payouts that keep getting a vague code hold up no others", arguments: [false, true])
    func vaguePayouts(isListed: Bool) throws {
        paced.rejected = (101, vagueRejection(isListed: isListed))
        let ids = try paced.queuePayouts(
            Array(repeating: 101, count: 100) + Array(repeating: 100, count: 10))
        try paced.pass(ms: 20_000)
        #expect(Set(paced.sent.map(\.id)) == Set(ids.suffix(10)))

        // Once each has been tried, only one is sent every 5 s.
        try paced.pass(ms: 60_000, strideMs: 200)
        let before = paced.startCount
        try paced.pass(ms: 60_000, strideMs: 200)
        #expect((10...12).contains(paced.startCount - before))
        #expect(till.openCases.map(\.problem) == [.account])

        _ = try till.core.settled("wallet.transfer external:bank user:1 100 late")
        try paced.begin(.payout, "wx p 100 wallet user:1 account a")
        try paced.pass(ms: 500)
        #expect(paced.sent.count == 11)
        _ = try paced.queuePayouts(Array(repeating: 100, count: 200))
        try paced.pass(ms: 9_000)
        #expect(paced.sent.count == 211)

        paced.rejected = nil
        try paced.pass(ms: 120_000, strideMs: 100) { paced.sent.count == 311 }
        #expect(paced.sent.count == 311 && count(.payout, in: [.failed]) == 0)
    }

    @Test("refunds that keep getting a vague code hold up no others", arguments: [false, true])
    func vagueRefunds(isListed: Bool) throws {
        paced.rejected = (1, vagueRejection(isListed: isListed))
        let payments = try (0..<41).map(paced.topUp)
        for (number, payment) in payments.dropLast().enumerated() {
            try paced.begin(.refund, "\(payment) r \(number < 30 ? 1 : 100)")
        }
        try paced.pass(ms: 20_000)
        #expect(till.sentFen == 1_000)
        try paced.pass(ms: 60_000, strideMs: 200)
        try paced.begin(.refund, "\(payments[40]) r 100")
        try paced.pass(ms: 1_500)
        #expect(till.sentFen == 1_100)
        #expect(till.openCases.map(\.problem) == [.account])
        paced.rejected = nil
        try paced.pass(ms: 120_000, strideMs: 100) { till.sentFen == 1_130 }
        #expect(till.sentFen == 1_130)
    }

    @Test("with the rule, the provider has to reject no refund that follows another too closely")
    func spacedRefunds() throws {
        let payment = try paced.topUp(1)
        for part in 0..<3 { try paced.begin(.refund, "\(payment) \(part) \(part + 1)") }
        try paced.pass(ms: 150_000, strideMs: 500)
        #expect(paced.sent.map { till.remote[$0.id]?.fen } == [1, 2, 3])
        #expect(paced.startCount == 3)
    }

    @Test("the refunds of 15 payments that take one a minute do not slow the others")
    func oneRefundAMinute() throws {
        func rate(besideBusy busy: Int) throws -> Double {
            let paced = PacedTill()
            let crowded = try (0..<busy).map(paced.topUp)
            let others = try (100..<700).map(paced.topUp)
            for payment in crowded {
                for part in 0..<5 { try paced.begin(.refund, "\(payment) \(part) 1") }
            }
            let startMs = paced.nowMs
            for payment in others {
                try paced.begin(.refund, "\(payment) all 100")
                try paced.pass(ms: 10, strideMs: 10)
            }
            try paced.pass(ms: 50_000) { paced.till.sentFen >= 60_000 }
            let tookMs = paced.nowMs - startMs
            #expect(paced.till.sentFen == 60_000 + Fen(busy))
            try paced.pass(ms: 330_000, strideMs: 500)
            #expect(paced.till.sentFen == 60_000 + 5 * Fen(busy) && paced.till.openCases.isEmpty)
            #expect(paced.startCount <= 600 + 6 * busy)
            return 1 / Double(tookMs)
        }
        let ratio = try rate(besideBusy: 15) / rate(besideBusy: 0)
        #expect(ratio >= 0.8)
        print("the other refunds go at \(ratio) of their rate")
    }

    @Test("small payouts pass those that the account cannot cover")
    func smallOnesPass() throws {
        paced.fundsFen = 5_000
        let ids = try paced.queuePayouts(
            Array(repeating: 15_000, count: 40) + Array(repeating: 100, count: 10))
        try paced.pass(ms: 12_000)
        #expect(Set(paced.sent.map(\.id)) == Set(ids.suffix(10)))
    }

    @Test("small payouts cannot starve a large one while money trickles in")
    func noStarving() throws {
        paced.fundsFen = 0
        let ids = try paced.queuePayouts([1_000] + Array(repeating: 100, count: 60))
        for _ in 0..<25 {
            try paced.pass(ms: 6_000, strideMs: 100)
            paced.fundsFen += 100
        }
        #expect(try #require(paced.sent.firstIndex { $0.id == ids[0] }) <= 10)
    }

    @Test("money for four of twelve payouts goes to the oldest", arguments: [false, true])
    func oldestFirst(restarts: Bool) throws {
        paced.fundsFen = 0
        let ids = try paced.queuePayouts(Array(repeating: 100, count: 12))
        try paced.pass(ms: 37_000)
        if restarts { try till.core.restart(fromSnapshots: true) }
        try paced.pass(ms: 10_000)
        paced.fundsFen = 400
        try paced.pass(ms: 20_000)
        #expect(paced.sent.map(\.id) == Array(ids.prefix(4)))
    }

    @Test(
        "without the setting, a refusal fails a payout once no earlier attempt can succeed",
        arguments: [false, true])
    func earlierAttempt(isAmbiguous: Bool) throws {
        till.accounts["wx"]?.payoutsWait = false
        try till.topUp()
        (till.rejectsAccount, till.isAmbiguous) = (true, isAmbiguous)
        #expect(try till.payout("first")["state"] == "failed")
        till.rejected = [.start]
        let id = try #require(try till.payout()["id"])
        till.rejected = []
        #expect(try till.run(.check, id)["reason"] == TradeWait.earlierAttempt.message)
        try till.wait(seconds: 60)
        #expect(try till.run(.info, id)["state"] == "failed")
    }

    @Test(
        "after a restore, only the provider can say that a payout was not sent",
        arguments: [false, true])
    func restored(wasPaid: Bool) throws {
        let id = try paced.queuePayouts([100])[0]
        if wasPaid { till.remote[id] = ProviderResult(.succeeded, transaction: "t", fen: 100) }
        let cashier = till.cashier
        try till.run(
            cashier.pause(
                cashier.account(of: "wx"), after: .restore(backup: "b", atMs: paced.nowMs)))
        #expect(try wasPaid || till.run(.resolve, "\(id) failed") == ["error": "mismatch"])
        till.rejected = [.query]
        try till.wait(seconds: 40)
        #expect(try till.run(.resolve, "\(id) failed") == ["error": "tryAgain"])
        till.rejected = []
        try till.run(.resolve, "\(id) failed")
        #expect(try till.run(.info, id)["state"] == (wasPaid ? "succeeded" : "failed"))
    }

    @Test("that holds after the pause too, for a payout that waited for money in the backup")
    func restoredWhileUnfunded() throws {
        try till.topUp()
        till.lacksFunds = true
        let id = try #require(try till.payout()["id"])
        till.remote[id] = ProviderResult(.succeeded, transaction: "t", fen: 300)
        let gap = HistoryGap.restore(backup: "b", atMs: paced.nowMs)
        let pause = try till.run(till.cashier.pause(till.cashier.account(of: "wx"), after: gap))
        let pauseID = try #require(pause["id"])
        try till.run(.decide, "\(pauseID) dismiss live")
        till.core.pass(ms: 60_000, strideMs: 10_000)
        till.rejected = [.query]
        #expect(try till.run(.resolve, "\(id) failed") == ["error": "tryAgain"])
        till.rejected = []
        #expect(try till.run(.resolve, "\(id) failed") == ["error": "mismatch"])
        #expect(try till.core.money("user:1") == [700, 0])
    }

    @Test("the queued payouts of frozen wallets have no case")
    func frozen() throws {
        for id in try paced.queuePayouts(Array(repeating: 100, count: 20)) {
            let wallet = try #require(try till.run(.info, id)["wallet"])
            _ = try till.core.settled("wallet.freeze \(wallet)")
        }
        try till.wait(seconds: 20)
        till.core.pass(ms: 30 * 3_600_000, strideMs: 3_600_000)
        #expect(till.sentFen == 0 && till.openCases.isEmpty)
    }

    @Test("the link of an H5 payment is replaced before it is five minutes old")
    func link() throws {
        till.accounts["wx"]?.renewsLinks = true
        let id = try #require(try till.run(.create, "wx r 5 wallet user:1 method h5")["id"])
        for round in 0..<3 {
            till.remote[id]?.url = "link\(round)"
            try till.wait(seconds: 220)
            #expect(try till.run(.info, id)["url"] == "link\(round)")
        }
        #expect(till.calls.count { $0 == .start } == 4)
    }
}
