import Cashier
import EdgeMachine
import EdgeTypes
import Procedures
import Testing
import Wallets

@testable import CoreTestSupport

@Suite("Blame follows evidence")
struct WalletEvidenceTests {
    enum Trouble: CaseIterable { case noAuth, newCode, processing, quota, serverError }

    private static let dayMs: Int64 = 86_400_000

    private let paced = PacedTill()
    private var till: Till { paced.till }

    private func count(_ state: Trade.State) -> Int {
        till.core.walletRows(of: "trades").compactMap { Trade(row: $0) }
            .count { $0.kind == .payout && $0.state == state }
    }

    private static func answer(_ state: ProviderResult.State, _ blame: ProviderResult.Blame)
        -> CoreAnswer
    {
        var result = ProviderResult(state, reason: "no")
        result.blame = blame
        return result.answer
    }

    /// Queues the payouts that have this trouble.
    private static func begin(_ trouble: Trouble, _ paced: PacedTill) throws {
        let amounts = [Fen](repeating: 100, count: trouble == .processing ? 1 : 30)
        _ = try paced.queuePayouts(
            amounts, to: trouble == .quota ? nil : "odd", at: trouble == .quota ? "wx2" : "wx")
        paced.intercept = { [till = paced.till] payout in
            guard payout.account == "odd" || payout.provider == "wx2" else { return nil }
            switch trouble {
            case .noAuth: return answer(.absent, .account)
            case .newCode: return .error(ProviderResult.unlistedError, "NEW_CODE")
            case .serverError: return .error(.unknown, "500 SYSTEM_ERROR")
            case .quota: return answer(.absent, .funds)
            case .processing:
                till.remote[payout.id] = ProviderResult(.incomplete)
                return answer(.incomplete, .funds)
            }
        }
    }

    @Test("one payee, transfer or scene hardly slows the others", arguments: Trouble.allCases)
    func othersGoOn(trouble: Trouble) throws {
        func tookMs(beside trouble: Trouble?) throws -> Int64 {
            let paced = PacedTill()
            if let trouble { try Self.begin(trouble, paced) }
            _ = try paced.queuePayouts(Array(repeating: 100, count: 400))
            // All are ready before the first is sent, so that only the queue sets the pace.
            paced.till.core.pass(ms: 10_000, strideMs: 1_000)
            try paced.pass(ms: 60_000) { paced.startCount > 0 }
            let startMs = paced.nowMs
            try paced.pass(ms: 60_000) { paced.sent.count == 400 }
            #expect(paced.sent.count == 400)
            return paced.nowMs - startMs
        }
        let ratio = try Double(tookMs(beside: nil)) / Double(tookMs(beside: trouble))
        print("beside \(trouble), the other payouts go at \(ratio) of their rate")
        #expect(ratio >= 0.8)
    }

    @Test(
        "a payee who alone is rejected has one case, which ends with the payouts",
        arguments: [Trouble.noAuth, .newCode, .processing])
    func payeesCase(trouble: Trouble) throws {
        try Self.begin(trouble, paced)
        _ = try paced.queuePayouts([100])
        try paced.pass(ms: 900_000, strideMs: 1_000)
        #expect(till.openCases.map(\.problem) == [.payee])
        #expect(till.openCases.first?.reason.contains("to odd") == true)
        #expect(paced.startCount < 400)
        (paced.intercept, till.remote) = ({ _ in nil }, [:])
        try paced.pass(ms: 700_000, strideMs: 1_000)
        #expect(till.openCases.isEmpty && count(.pending) == 0 && count(.failed) == 0)
    }

    @Test("a restricted merchant fails few payouts, has one case, and goes on after a probe")
    func restricted() throws {
        _ = try paced.queuePayouts(Array(repeating: 100, count: 2_000))
        paced.intercept = { _ in Self.answer(.failed, .trade) }
        try paced.pass(ms: 10_000)
        try paced.pass(ms: 590_000, strideMs: 1_000)
        print("\(count(.failed)) of 2000 payouts have failed in ten minutes")
        #expect((10...30).contains(count(.failed)))
        #expect(till.openCases.map(\.problem) == [.account])
        paced.intercept = { _ in nil }
        try paced.pass(ms: 10_000)
        #expect(paced.sent.isEmpty && paced.backlog.doneInMs == nil)
        #expect(paced.probePayouts())
        try paced.pass(ms: 10_000) { paced.sent.count > 100 }
        #expect(paced.sent.count > 100 && !paced.probePayouts())
    }

    @Test(
        "failures stop nothing if the account lets payouts fail, or if they are one payee's",
        arguments: [false, true])
    func noStop(isOnePayee: Bool) throws {
        till.accounts["wx"]?.payoutsWait = isOnePayee
        _ = try paced.queuePayouts(Array(repeating: 100, count: 40), to: isOnePayee ? "odd" : nil)
        paced.intercept = { _ in Self.answer(.failed, .trade) }
        try paced.pass(ms: 10_000)
        #expect(count(.failed) == 40 && till.openCases.isEmpty)
    }

    @Test("one merchant's wrong accounts stop no other payouts")
    func oneMerchant() throws {
        _ = try paced.queuePayouts(Array(repeating: 100, count: 30), from: "merchant:7")
        _ = try paced.queuePayouts(Array(repeating: 100, count: 5))
        paced.intercept = { $0.wallet == "merchant:7" ? Self.answer(.failed, .trade) : nil }
        try paced.pass(ms: 15_000)
        #expect(count(.failed) == 30 && paced.sent.count == 5 && till.openCases.isEmpty)
    }

    @Test("a payee who has failed does not use up the probes of a stop")
    func probes() throws {
        _ = try paced.queuePayouts([100], to: "odd")
        _ = try paced.queuePayouts(Array(repeating: 100, count: 9))
        paced.intercept = { _ in Self.answer(.failed, .trade) }
        try paced.pass(ms: 15_000) { count(.failed) == 10 }
        _ = try paced.queuePayouts(Array(repeating: 100, count: 30), to: "odd")
        _ = try paced.queuePayouts([100])
        paced.intercept = { $0.account == "odd" ? Self.answer(.failed, .trade) : nil }
        try paced.pass(ms: 60_000) { !paced.sent.isEmpty }
        #expect(paced.sent.count == 1)
    }

    @Test(
        "a rejected retry returns no money while the first attempt may still arrive",
        arguments: [Trade.Kind.payout, .refund], [false, true])
    func slowAttempt(kind: Trade.Kind, arrives: Bool) throws {
        let payment = try till.topUp()
        till.rejected = [.start]
        let sent = try kind == .payout ? till.payout() : till.run(.refund, "\(payment) r 300")
        let id = try #require(sent["id"])
        (till.rejected, till.remote[id]) = ([], ProviderResult(.absent, reason: "REJECTED"))
        #expect(try till.run(.check, id)["state"] == "pending")
        #expect(try till.core.money("user:1") == [700, 300])
        if arrives { till.remote[id] = ProviderResult(.succeeded, transaction: "t", fen: 300) }
        try till.wait(seconds: 90)
        #expect(try till.run(.info, id)["state"] == (arrives ? "succeeded" : "failed"))
        #expect(try till.core.money("user:1") == [arrives ? 700 : 1_000, 0])
    }

    private func stuckPayout() throws -> String {
        try till.topUp()
        till.rejected = [.start, .query]
        let id = try #require(try till.payout()["id"])
        try till.wait(seconds: 60)
        #expect(try till.run(.info, id)["state"] == "stuck")
        return id
    }

    @Test("what the first person has found does not count after a further attempt")
    func staleFinding() throws {
        let id = try stuckPayout()
        #expect(try till.fail(id, by: "fay") == "mismatch")
        till.rejected = [.start]
        try till.run(.check, id)
        till.rejected = [.start, .query]
        try till.wait(seconds: 60)
        #expect(try till.fail(id, by: "wei") == "mismatch")
        #expect(try till.core.money("user:1") == [700, 300])
        #expect(try till.fail(id, by: "fay") == "failed")
    }

    @Test("beyond the provider's window, a payout is not sent again, and two named people fail it")
    func window() throws {
        till.accounts["wx"]?.payoutWindowMs = 29 * Self.dayMs
        try till.topUp()
        till.rejected = [.start]
        let id = try #require(try till.payout()["id"])
        (till.rejected, till.aheadMs) = ([], 31 * Self.dayMs)
        #expect(try till.run(.check, id)["reason"] == TradeWait.tooOld.message)
        for person in ["admin", "fay", "fay", "admin"] {
            #expect(try till.fail(id, by: person) == "mismatch")
            try till.run(.check, id)
        }
        #expect(try till.sentFen == 0 && till.core.money("user:1") == [700, 300])
        #expect(try till.fail(id, by: "wei") == "failed")
        #expect(try till.core.money("user:1") == [1_000, 0])
    }

    @Test("staff cancel a payout that the provider has, and no other")
    func cancelling() throws {
        try till.topUp()
        till.outcome = .incomplete
        let id = try #require(try till.payout()["id"])
        #expect(try till.run(.resolve, "\(id) failed") == ["error": "mismatch"])
        #expect(try till.run(.close, id)["state"] == "failed")
        till.rejected = [.start]
        let lost = try #require(try till.payout("lost")["id"])
        #expect(try till.run(.close, lost) == ["error": "mismatch"])
        #expect(try till.core.money("user:1") == [700, 300])
    }
}
