import Cashier
import EdgeMachine
import EdgeTypes
import Testing

@testable import CoreTestSupport
@testable import Wallets

@Suite("Trades of installations that share a merchant account")
struct TradeSaltTests {
    private static let topUp = "wx order-1001 1000 wallet user:1"
    private static let payout = "wx order-1001 300 wallet user:1 account a"
    private let till = Till()

    @Test("the first salt outlives the retention, a restart and another proposal")
    func saltStays() throws {
        till.salt = .unknown(proposal: "a")
        let id = try till.paid(Self.topUp)
        #expect(try id != Till().paid(Self.topUp))
        try till.wait(seconds: 100)
        try till.core.restart(fromSnapshots: true)
        till.salt = .unknown(proposal: "b")
        #expect(try till.run(.create, Self.topUp)["id"] == id)
        till.salt = .known("a")
        #expect(try till.run(.create, Self.topUp)["id"] == id)
    }

    @Test("an installation with trades keeps its ids", arguments: [0, 100])
    func earlierIDs(seconds: Int) throws {
        let id = try till.paid(Self.topUp)
        try till.run(.check, id)
        try till.wait(seconds: seconds)
        till.salt = .unknown(proposal: "a")
        #expect(try till.run(.create, Self.topUp)["id"] == id)
    }

    @Test("a payment that is older than its record credits nobody", arguments: [9, 11])
    func olderPayment(minutes: Int64) throws {
        let id = try till.paid(Self.topUp)
        till.remote[id]?.timeMs = till.core.now.wallMs - minutes * 60_000
        #expect(try till.run(.check, id)["state"] == (minutes > 10 ? "unapplied" : "paid"))
        #expect(
            try till.balances("user:1", Trade.suspenseWallet)
                == (minutes > 10 ? [0, 1_000] : [1_000, 0]))
    }

    @Test("a payout that is older than its record waits for a person", arguments: [false, true])
    func olderPayout(wasSent: Bool) throws {
        let other = Till()
        for each in [other, till] { try each.run(.check, each.paid(Self.topUp)) }
        let id = try #require(try other.run(.payout, Self.payout)["id"])
        till.remote[id] = other.remote[id]
        till.remote[id]?.timeMs = till.core.now.wallMs - 3_600_000
        #expect(try till.run(.payout, Self.payout)["state"] == "pending")
        try till.wait(seconds: 30)
        #expect(try till.run(.info, TradeCase.id(about: id))["state"] == "open")
        #expect(try till.core.money("user:1") == [700, 300])
        let outcome = wasSent ? "succeeded" : "failed"
        #expect(try till.run(.resolve, "\(id) \(outcome)")["state"] == outcome)
        #expect(try till.core.money("user:1") == [wasSent ? 700 : 1_000, 0])
    }
}
