import Cashier
import EdgeMachine
import EdgeTypes
import Testing
import Wallets

@testable import CoreTestSupport

extension Till {
    func paidOrder(isPriced: Bool) throws -> String {
        if isPriced { return try bought(fromWallet: false) }
        let id = try order()
        try run(.check, paid("wx r 1000 order \(id)"))
        return id
    }

    /// Has the provider reject the refund `a`, and returns its case.
    func reject(_ fen: Fen, of id: String) throws -> String {
        outcome = .absent
        let state = try order(.refund, "\(id) a \(fen)")["state"]
        #expect(state == (storesFailingRefunds ? "failed" : "pending"))
        outcome = .succeeded
        return try onlyCase(.rejected, fen: fen)
    }

    /// What has gone through the provider, to the wallet, by hand, and to the write-offs.
    func destinations() throws -> [Fen] {
        try [sentFen] + balances("user:1", Trade.byHandWallet, Trade.writeOffWallet)
    }
}

@Suite("A refund is owed until it is paid")
struct WalletOwedRefundTests {
    private static let decisions = [
        "retry why", "book why wallet user:1", "book why transaction t", "dismiss why",
    ]

    private let till = Till()

    @Test("a decision changes only where the money goes", arguments: 0..<4, [true, false])
    func decision(way: Int, isPriced: Bool) throws {
        let order = try till.paidOrder(isPriced: isPriced)
        let id = try till.reject(400, of: order)
        #expect(try till.details(order, "owed", "refunding", "case") == ["400", "400", id])
        #expect(try till.order(.refund, "\(order) b 701")["error"] == "badArgument")
        for _ in 0..<2 {
            #expect(
                try till.run(.decide, "\(id) \(Self.decisions[way])")["state"]
                    == (way == 3 ? "dismissed" : "closed"))
        }
        #expect(try till.run(.decide, "\(id) book late wallet user:1")["error"] == "mismatch")
        let refund = try till.order(.refund, "\(order) a 400")
        #expect(refund["state"] == (way == 3 ? "waived" : "succeeded"))
        #expect(try till.order(.refund, "\(order) \(refund["id"] ?? "") 400") == refund)
        #expect(try till.destinations() == (0..<4).map { $0 == way ? 400 : 0 })
        #expect(
            try till.details(order, "refunded", "refundable", "case") == [
                way == 3 ? "0" : "400", isPriced ? "700" : "600", "-",
            ])
    }

    @Test(
        "of two decisions one pays, wherever the first one's node dies", arguments: 5...20,
        [true, false])
    func racingDecisions(steps: Int, isPriced: Bool) throws {
        let order = try till.paidOrder(isPriced: isPriced)
        let id = try till.reject(400, of: order)
        try till.run(.decide, "\(id) \(Self.decisions[steps % 4])", steps: steps)
        try till.run(.decide, "\(id) \(Self.decisions[(steps + 1) % 4])")
        try till.crash(after: steps)
        #expect(try till.destinations().sorted() == [0, 0, 0, 400])
        #expect(till.openCases.isEmpty)
    }

    @Test(
        "another refund of the same amount leaves the case open",
        arguments: [true, false], [true, false])
    func sameAmount(isOld: Bool, isPriced: Bool) throws {
        till.storesFailingRefunds = isOld
        let order = try till.paidOrder(isPriced: isPriced)
        let id = try till.reject(300, of: order)
        #expect(try till.order(.refund, "\(order) b 300")["state"] == "succeeded")
        try till.wait(seconds: 20)
        #expect(try till.run(.decide, "\(id) book why wallet user:1")["state"] == "closed")
        #expect(try till.order(.refund, "\(order) a 300")["state"] == "succeeded")
        #expect(try till.destinations() == [300, 300, 0, 0])
    }

    @Test(
        "a failed refund of an earlier release takes each decision",
        arguments: 0..<4)
    func upgrade(way: Int) throws {
        till.storesFailingRefunds = true
        let order = try till.paidOrder(isPriced: true)
        let id = try till.reject(1_100, of: order)
        till.storesFailingRefunds = false
        try till.run(.decide, "\(id) \(Self.decisions[way])")
        #expect(try till.destinations() == (0..<4).map { $0 == way ? 1_100 : 0 })
        #expect(try till.escrowFen(order) == 0 && till.openCases.isEmpty)
    }

    @Test("attempts are limited, and the debt outlasts them")
    func attempts() throws {
        let id = try till.reject(400, of: till.paidOrder(isPriced: true))
        till.outcome = .absent
        for _ in 0..<9 { #expect(try till.run(.decide, "\(id) retry why")["state"] == "open") }
        #expect(try till.run(.decide, "\(id) retry why")["error"] == "badArgument")
        try till.run(.decide, "\(id) book why wallet user:1")
        #expect(try till.destinations() == [0, 400, 0, 0])
    }

    @Test("refunds go out by themselves once the account works", arguments: [true, false])
    func accountFault(isPriced: Bool) throws {
        let order = try till.paidOrder(isPriced: isPriced)
        till.rejectsAccount = true
        for request in 0..<4 {
            #expect(try till.order(.refund, "\(order) r\(request) 100")["state"] == "pending")
        }
        try till.crash(after: 0)
        _ = try till.onlyCase(.account, fen: 0)
        till.rejectsAccount = false
        try till.wait(seconds: 90)
        #expect(till.sentFen == 400 && till.openCases.isEmpty)
    }

    @Test(
        "staff say whether a refund in the console has paid the debt", arguments: [true, false],
        [true, false])
    func consoleRefund(isSame: Bool, isPriced: Bool) throws {
        let order = try till.paidOrder(isPriced: isPriced)
        let (id, payment) = (try till.reject(400, of: order), try till.details(order, "payment")[0])
        #expect(try till.bookRefund("n", 400, of: payment) == "case")
        let doubt = try #require(till.openCases.first { $0.problem == .maybeRecorded })
        for words in Self.decisions.prefix(2) {
            #expect(try till.run(.decide, "\(id) \(words)")["error"] == "frozen")
        }
        if !isSame { try till.run(.decide, "\(doubt.id) book why") }
        let reply = try till.run(.decide, "\(id) book why transaction n")
        #expect((reply["state"] ?? reply["error"]) == (isSame ? "closed" : "mismatch"))
        #expect(try till.bookRefund("n", 400, of: payment) == "repeat")
        #expect(till.openCases.map(\.id) == (isSame ? [] : [id]))
        #expect(try till.balances("external:wx") == [isPriced ? -700 : -600])
        #expect(try till.destinations() == [0, 0, 0, 0])
    }

    @Test("a failed refund that staff make in the console counts once", arguments: [true, false])
    func consoleRefundOfFailed(isPriced: Bool) throws {
        till.storesFailingRefunds = true
        let order = try till.paidOrder(isPriced: isPriced)
        let (id, payment) = (try till.reject(400, of: order), try till.details(order, "payment")[0])
        let failed = try #require(try till.order(.refund, "\(order) a 400")["id"])
        #expect(try till.bookRefund("n", 400, of: payment) == "booked")
        #expect(try till.run(.decide, "\(id) book why transaction n")["state"] == "closed")
        for request in ["a", failed] {
            #expect(try till.order(.refund, "\(order) \(request) 400")["state"] == "succeeded")
        }
        #expect(try till.details(order, "refunded", "recorded", "case") == ["400", "0", "-"])
        #expect(try till.destinations() == [0, 0, 0, 0])
    }

    @Test(
        "a refund of the whole payment in the console ends the debt", arguments: [true, false],
        [true, false])
    func wholePayment(isAllOwed: Bool, isPriced: Bool) throws {
        let (order, fen) = (try till.paidOrder(isPriced: isPriced), Fen(isPriced ? 1_100 : 1_000))
        _ = try till.reject(isAllOwed ? fen : 400, of: order)
        #expect(try till.bookRefund("n", fen, of: till.details(order, "payment")[0]) == "booked")
        #expect(try till.details(order, "state", "refunded") == ["refunded", "\(fen)"])
        #expect(try till.balances("external:wx") == [0] && till.openCases.isEmpty)
    }

    @Test("a payout leaves what a case may take back")
    func payoutDuringCase() throws {
        let (a, b, payment) = try till.cart()
        try till.order(.complete, a)
        _ = try till.bookRefund("n", 300, of: payment)
        func payOut(_ fen: Fen) throws -> String? {
            let reply = try till.run(.payout, "wx p\(fen) \(fen) wallet merchant:1 account a")
            return reply["state"] ?? reply["error"]
        }
        #expect(try payOut(690) == "succeeded")
        #expect(try payOut(1) == "insufficient")
        try till.run(.decide, till.onlyCase(.unassigned, fen: 300) + " book why orders \(b)")
        #expect(try payOut(299) == "succeeded")
    }

    @Test("a payout repays its wallet's debt once, wherever its node dies", arguments: 2...10)
    func debtBeforePayout(steps: Int) throws {
        try till.topUp()
        _ = try till.payout()
        try till.reverseTopUp()
        try till.topUp("s")
        try till.run(.payout, "wx q 300 wallet user:1 account a", steps: steps)
        #expect(try till.payout("r")["state"] == "succeeded")
        try till.crash(after: steps)
        #expect(try till.payout("q")["state"] == "succeeded")
        #expect(try till.balances("user:1", "\(WalletName(user: 1).debtWallet)") == [100, 0])
    }
}
