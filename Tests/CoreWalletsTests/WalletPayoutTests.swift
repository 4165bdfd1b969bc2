import Cashier
import EdgeCore
import EdgeMachine
import EdgeTypes
import Procedures
import Testing
import Wallets

@testable import CoreTestSupport

@Suite("Payouts at a provider with limits")
struct WalletPayoutTests {
    private let till = Till()

    init() throws {
        try till.topUp()
        till.calls = []
    }

    private var caseCount: Int { till.core.node.domainCounters.reduce(0) { $0 + $1.cases } }

    private func payouts(_ count: Int) throws -> [String] {
        try (0..<count).map {
            try #require(try till.run(.payout, "wx p\($0) 10 wallet user:1 account a")["id"])
        }
    }

    private func notify(_ id: String, fen: Fen = 10, at provider: String = "wx") throws {
        var fact = ProviderFact(.payout, provider: provider, id: id, fen: fen, trust: .known)
        (fact.transaction, fact.isConfirmed) = ("t" + id, true)
        try till.run(till.cashier.notified(fact, of: nil))
    }

    @Test(
        "payouts wait for days and through a restart, without a call or a case",
        arguments: [false, true])
    func line(fromSnapshots: Bool) throws {
        (till.hasTurns, till.outcome) = (false, .pending)
        let ids = try payouts(40)
        till.core.pass(ms: 48 * 3_600_000, strideMs: 3_600_000)
        try till.core.restart(fromSnapshots: fromSnapshots)
        till.core.signals = []
        till.core.pass(ms: 10_000, strideMs: 2_500)
        let signal = try #require(till.core.signals.last?.body as? WaitingPayouts)
        #expect((signal.count, signal.fen) == (40, 400))
        #expect(signal.next.map(\.id) == Array(ids.prefix(16)))
        try till.wait(seconds: 10)
        #expect(till.calls.isEmpty)
        till.hasTurns = true
        try till.wait(seconds: 30)
        #expect(till.calls.count { $0 == .start } == 40)
        #expect(caseCount == 0)
    }

    @Test("a freeze of all wallets holds the line without a case")
    func frozen() throws {
        till.hasTurns = false
        _ = try payouts(3)
        _ = try till.core.settled("wallet.freeze all")
        till.hasTurns = true
        try till.wait(seconds: 20)
        #expect((till.sentFen, caseCount) == (0, 0))
        _ = try till.core.settled("wallet.unfreeze all")
        try till.wait(seconds: 10)
        #expect(till.sentFen == 30)
    }

    @Test(
        "a 429 opens no case, and does not let an operator decide",
        arguments: [ProviderCall.start, .query])
    func throttled(call: ProviderCall) throws {
        (till.throttled, till.outcome) = ([call], .pending)
        let id = try payouts(1)[0]
        try till.wait(seconds: 300)
        till.throttled = [.query]
        #expect(try till.run(.resolve, "\(id) failed") == ["error": "tryAgain"])
        #expect(try till.run(.info, id)["state"] == "pending")
        #expect(caseCount == 0)
    }

    @Test("an empty account has one case, and its payouts go on by themselves")
    func unfunded() throws {
        till.lacksFunds = true
        _ = try payouts(5)
        try till.wait(seconds: 200)
        try till.core.restart(fromSnapshots: true)
        #expect(try till.core.money("user:1") == [950, 50])
        #expect(caseCount == 1)
        till.lacksFunds = false
        try till.wait(seconds: 20)
        #expect((till.sentFen, caseCount) == (50, 0))
    }

    @Test("an outage in a long pause opens no further case")
    func outageInPause() throws {
        till.lacksFunds = true
        _ = try payouts(5)
        try till.wait(seconds: 80)
        (till.hasTurns, till.rejected) = (false, [.query, .start])
        try till.wait(seconds: 40)
        #expect(caseCount == 1)
        till.hasTurns = true
        try till.wait(seconds: 10)
        #expect(caseCount == 1)
        (till.lacksFunds, till.rejected) = (false, [])
        try till.wait(seconds: 20)
        #expect(till.sentFen == 50)
    }

    @Test("a payout that keeps getting 429 counts as waiting, and can be cancelled")
    func endlessThrottle() throws {
        till.throttled = [.start]
        let id = try payouts(1)[0]
        till.core.pass(ms: 10_000, strideMs: 2_500)
        #expect(till.core.signals.compactMap { $0.body as? WaitingPayouts }.last?.fen == 10)
        #expect(try till.run(.resolve, "\(id) failed") == ["error": "mismatch"])
        try till.wait(seconds: 30)
        #expect(try till.run(.resolve, "\(id) failed")["state"] == "failed")
    }

    @Test("only a notification that matches an attempted payout ends it without a query")
    func notification() throws {
        (till.hasTurns, till.throttled, till.outcome) = (false, [.query], .pending)
        let id = try payouts(1)[0]
        try notify(id)
        till.hasTurns = true
        try till.run(.check, id)
        try notify(id, fen: 11)
        try notify(id, at: "other")
        #expect(try till.core.money("user:1") == [990, 10])
        till.calls = []
        for _ in 0..<2 { try notify(id) }
        #expect(try till.run(.info, id)["transaction"] == "t" + id)
        #expect(try till.core.money("user:1") == [990, 0])
        #expect(till.calls.isEmpty)
    }

    @Test("a notification of failure is accepted only once a query has released the money")
    func failureNotification() throws {
        till.outcome = .pending
        let id = try payouts(1)[0]
        till.remote[id]?.state = .failed
        till.throttled = [.query]
        #expect(try till.run(till.cashier.notified(ofChange: id))["error"] != nil)
        #expect(try till.core.money("user:1") == [990, 10])
        till.throttled = []
        for id in [id, id, "another-systems", ""] {
            #expect(try till.run(till.cashier.notified(ofChange: id))["error"] == nil)
        }
        #expect(try till.core.money("user:1") == [1_000, 0])
    }

    @Test("a notification of success after a failure is a case, and moves no money")
    func lateNotification() throws {
        till.outcome = .failed
        let id = try payouts(1)[0]
        till.remote[id]?.state = .succeeded
        try notify(id)
        #expect(try till.core.money("user:1") == [1_000, 0])
        #expect(caseCount == 1)
    }

    @Test("a buyer who takes 25 s costs one query")
    func slowBuyer() throws {
        try till.run(.create, "wx slow 5 wallet user:1")
        till.core.signals = []
        till.core.pass(ms: 27_000, strideMs: 500)
        #expect(till.core.signals.count { $0.body is TradeDue } == 1)
        till.core.pass(ms: 5_000, strideMs: 500)
        #expect(till.core.signals.count { $0.body is TradeDue } == 2)
    }
}
