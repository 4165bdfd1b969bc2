import Cashier
import EdgeMachine
import EdgeTypes
import Testing
import Wallets

@testable import CoreTestSupport

extension Till {
    /// The case's state, or the error.
    @discardableResult
    func decide(_ id: String, _ words: String) throws -> String? {
        let reply = try run(.decide, "\(id) \(words)")
        return reply["state"] ?? reply["error"]
    }

    /// The cases of two rejected refunds of 300 fen.
    fileprivate func rejectTwo(of id: String) throws -> (String, String) {
        outcome = .absent
        for request in ["a", "b"] { try order(.refund, "\(id) \(request) 300") }
        outcome = .succeeded
        try #require(openCases.count == 2)
        return (openCases[0].id, openCases[1].id)
    }

    /// Leaves `user:1` with 1,000 fen and a debt of 300, and returns its debt wallet.
    fileprivate func indebt() throws -> String {
        try topUp()
        _ = try payout()
        try reverseTopUp()
        try topUp("s")
        return WalletName(user: 1).debtWallet.description
    }
}

@Suite("What staff do beside the cashier moves money once")
struct WalletPaidOnceTests {
    private let till = Till()

    // MARK: Refunds in the provider's console

    @Test(
        "after a refund in the console, a failed one is paid only once staff call it another",
        arguments: [400, 150] as [Fen], [true, false])
    func unrelatedConsoleRefund(fen: Fen, isPriced: Bool) throws {
        till.storesFailingRefunds = true
        let order = try till.paidOrder(isPriced: isPriced)
        let id = try till.reject(400, of: order)
        let failed = try #require(try till.order(.refund, "\(order) a 400")["id"])
        #expect(try till.bookRefund("n", fen, of: till.details(order, "payment")[0]) == "booked")
        for words in ["retry why", "book why wallet user:1", "book why transaction other"] {
            #expect(try till.decide(id, words) == "frozen")
        }
        #expect(try till.order(.refund, "\(order) \(failed) 400")["error"] == "frozen")
        try till.crash(after: 0)
        #expect(try till.destinations() == [0, 0, 0, 0] && till.openCases.count == 2)
        let doubt = try #require(till.openCases.first { $0.problem == .maybeTwice })
        try till.decide(doubt.id, "dismiss another")
        #expect(try till.decide(id, "book why wallet user:1") == "closed")
        #expect(try till.destinations() == [0, 400, 0, 0])
    }

    @Test(
        "the back end does not repeat a console's refund after staff have ended its case",
        arguments: ["book why transaction n", "dismiss why"])
    func sameConsoleRefund(words: String) throws {
        let order = try till.paidOrder(isPriced: true)
        let id = try till.reject(400, of: order)
        let failed = try #require(try till.order(.refund, "\(order) a 400")["id"])
        _ = try till.bookRefund("n", 400, of: till.details(order, "payment")[0])
        #expect(try till.decide(id, "retry why") == "frozen")
        try till.decide(id, words)
        try till.wait(seconds: 20)
        #expect(try till.order(.refund, "\(order) \(failed) 400")["id"] == failed)
        #expect(till.sentFen == 0 && till.openCases.isEmpty)
    }

    @Test("the rest of a whole order is paid without a further case")
    func restAfterConsoleRefund() throws {
        till.storesFailingRefunds = true
        let order = try till.paidOrder(isPriced: true)
        let id = try till.reject(1_100, of: order)
        _ = try till.bookRefund("n", 300, of: till.details(order, "payment")[0])
        #expect(try till.decide(id, "book why wallet user:1") == "closed")
        #expect(try till.destinations() == [0, 800, 0, 0])
    }

    @Test("a dismissal after a smaller refund in the console leaves the rest refundable")
    func dismissalAfterConsoleRefund() throws {
        till.storesFailingRefunds = true
        let order = try till.paidOrder(isPriced: true)
        let id = try till.reject(700, of: order)
        _ = try till.bookRefund("n", 600, of: till.details(order, "payment")[0])
        try till.decide(id, "dismiss why")
        #expect(try till.details(order, "refundable") == ["500"])
        #expect(try till.order(.refund, "\(order) rest 100")["state"] == "succeeded")
        #expect(try till.order(.complete, order)["state"] == "completed")
        #expect(try till.balances(Trade.writeOffWallet) + [till.escrowFen(order)] == [0, 0])
    }

    // MARK: Races

    @Test("a retry that fails during a decision is paid once", arguments: 0..<20)
    func retryFailsDuringDecision(steps: Int) throws {
        till.storesFailingRefunds = true
        let order = try till.paidOrder(isPriced: true)
        let id = try till.reject(300, of: order)
        let failed = try #require(try till.order(.refund, "\(order) a 300")["id"])
        till.outcome = .pending
        let retry = try #require(try till.order(.refund, "\(order) \(failed) 300")["id"])
        let sent = try #require(till.remote.first { $0.value.state == .pending }?.key)
        // Its node dies before it can close the first case.
        let fail = { [till] in
            till.remote[sent]?.state = .failed
            for trade in [sent, retry] {
                for limit in 1...60 {
                    if try till.run(.info, trade)["state"] == "failed" { break }
                    try till.run(till.cashier.check(trade), steps: limit)
                }
            }
        }
        till.interruption = (steps, fail)
        try till.decide(id, "book why wallet user:1")
        try fail()
        for known in till.openCases { try till.decide(known.id, "book why wallet user:1") }
        #expect(try till.destinations() == [0, 300, 0, 0])
        #expect(till.openCases.isEmpty)
    }

    @Test("staff who have paid by hand learn that a retry came first", arguments: 0..<36)
    func retryDuringBooking(steps: Int) throws {
        till.storesFailingRefunds = true
        let id = try till.reject(300, of: till.paidOrder(isPriced: true))
        till.outcome = .pending
        till.interruption = (steps, { [till] in try till.decide(id, "retry other") })
        let first = try till.decide(id, "book why transaction t")
        let isBooked = try till.balances(Trade.byHandWallet) == [300]
        #expect(isBooked != till.remote.values.contains { $0.state == .pending })
        for reply in [first, try till.decide(id, "book why transaction t")] {
            #expect(reply == (isBooked ? "closed" : "mismatch"))
        }
    }

    @Test(
        "a booking whose node dies is not confirmed by the refund that came first",
        arguments: 8..<36, [true, false])
    func lostBooking(steps: Int, isByStaff: Bool) throws {
        till.storesFailingRefunds = true
        let order = try till.paidOrder(isPriced: true)
        let id = try till.reject(300, of: order)
        let failed = try #require(try till.order(.refund, "\(order) a 300")["id"])
        till.outcome = .pending
        if isByStaff {
            till.interruption = (steps - 3, { [till] in try till.decide(id, "retry other") })
        }
        try till.run(.decide, "\(id) book why transaction t", steps: steps)
        if !isByStaff { try till.order(.refund, "\(order) \(failed) 300") }
        for (trade, sent) in till.remote where sent.state == .pending {
            till.remote[trade]?.state = .succeeded
            till.sentFen += sent.fen
        }
        try till.crash(after: steps)
        try till.wait(seconds: 90)
        #expect(till.openCases.isEmpty)
        let isBooked = try till.balances(Trade.byHandWallet) == [300]
        #expect(try till.destinations() == (isBooked ? [0, 0, 300, 0] : [300, 0, 0, 0]))
        #expect(try till.decide(id, "book why transaction t") == (isBooked ? "closed" : "mismatch"))
        #expect(
            try till.decide(id, "retry other") == (isByStaff && !isBooked ? "closed" : "mismatch"))
    }

    @Test("a case names the decision that has paid, not one that began", arguments: 8..<36)
    func decisionAfterLostBooking(steps: Int) throws {
        till.storesFailingRefunds = true
        let id = try till.reject(300, of: till.paidOrder(isPriced: true))
        try till.run(.decide, "\(id) book why transaction t", steps: steps)
        let reply = try till.decide(id, "book other wallet user:1")
        let isBooked = try till.balances(Trade.byHandWallet) == [300]
        #expect(try till.destinations() == (isBooked ? [0, 0, 300, 0] : [0, 300, 0, 0]))
        #expect(reply == (isBooked ? "mismatch" : "closed"))
        #expect(try till.decide(id, "book why transaction t") == (isBooked ? "closed" : "mismatch"))
    }

    @Test("a booking that another refund has overtaken does not block its case", arguments: 8..<30)
    func overtakenBooking(steps: Int) throws {
        let order = try till.paidOrder(isPriced: true)
        let id = try till.reject(300, of: order)
        let failed = try #require(try till.order(.refund, "\(order) a 300")["id"])
        till.interruption = (steps, { [till] in try till.order(.refund, "\(order) \(failed) 100") })
        let isBooked = try till.decide(id, "book why wallet user:1") == "closed"
        #expect(try till.decide(id, "dismiss other") == (isBooked ? "mismatch" : "dismissed"))
    }

    @Test("the same note does not make another decision a repeat", arguments: 0..<5, [true, false])
    func sameNote(index: Int, isOld: Bool) throws {
        let decisions = [
            "retry why", "dismiss why", "book why wallet user:1", "book why transaction t",
            "book why transaction u",
        ]
        till.storesFailingRefunds = isOld
        let id = try till.reject(300, of: till.paidOrder(isPriced: true))
        let first = try till.decide(id, decisions[index])
        #expect(first == (index == 1 ? "dismissed" : "closed"))
        // Only the store has the records by then.
        try till.wait(seconds: 90)
        for words in decisions {
            #expect(try till.decide(id, words) == (words == decisions[index] ? first : "mismatch"))
        }
        #expect(try till.decide(id, "book why wallet user:2") == "mismatch")
    }

    @Test("a decision can be repeated while its refund waits")
    func repeatWhileWaiting() throws {
        let id = try till.reject(300, of: till.paidOrder(isPriced: false))
        _ = try till.core.settled("wallet.freeze \(Trade.ordersWallet)")
        for _ in 0..<2 { #expect(try till.decide(id, "book why transaction t") == "open") }
        for other in ["transaction u", "wallet user:1", "transaction t from platform:care"] {
            #expect(try till.decide(id, "book why \(other)") == "badArgument")
        }
        _ = try till.core.settled("wallet.unfreeze \(Trade.ordersWallet)")
        try till.wait(seconds: 600)
        #expect(try till.decide(id, "book why transaction t") == "closed")
        #expect(try till.destinations() == [0, 0, 300, 0])
    }

    // MARK: Numbers

    @Test("the number of a booking is free again if a dismissal came first", arguments: 14..<36)
    func dismissedNumber(steps: Int) throws {
        let (first, second) = try till.rejectTwo(of: till.paidOrder(isPriced: true))
        till.interruption = (steps, { [till] in try till.decide(first, "dismiss other") })
        for id in [first, second] { try till.decide(id, "book why transaction t") }
        #expect(try till.balances(Trade.byHandWallet) == [300])
    }

    @Test("a bank's number pays one refund", arguments: [true, false], [true, false])
    func bankNumber(isOld: Bool, isPriced: Bool) throws {
        till.storesFailingRefunds = isOld
        let (first, second) = try till.rejectTwo(of: till.paidOrder(isPriced: isPriced))
        #expect(try till.decide(first, "book why transaction t") == "closed")
        // Only the store has the first decision by then.
        try till.wait(seconds: 90)
        #expect(try till.decide(second, "book why transaction t") == "mismatch")
        #expect(try till.decide(second, "book why transaction t/2") == "closed")
        #expect(try till.destinations() == [0, 0, 600, 0])
    }

    @Test("a refund in the console pays one refund", arguments: [true, false], [true, false])
    func consoleNumber(isOld: Bool, isPriced: Bool) throws {
        till.storesFailingRefunds = isOld
        let order = try till.paidOrder(isPriced: isPriced)
        let (first, second) = try till.rejectTwo(of: order)
        _ = try till.bookRefund("n", 300, of: till.details(order, "payment")[0])
        #expect(try till.decide(first, "book why transaction n") == "closed")
        #expect(try till.decide(first, "book why wallet user:1") == "mismatch")
        #expect(try till.decide(second, "book why transaction n") == "mismatch")
        #expect(try till.decide(second, "book why wallet user:1") == "closed")
        #expect(try till.destinations() == [0, 300, 0, 0])
    }

    @Test("the number of another order's refund does not pay a surplus")
    func surplusNumber() throws {
        try till.decide(
            till.reject(400, of: till.paidOrder(isPriced: true)), "book why transaction t")
        let order = try till.priced(user: 2)
        let payment = try till.paid("wx late 1100 order \(order)")
        _ = try till.pools(.orderCancel, order)
        till.outcome = .absent
        try till.run(.check, payment)
        let id = try till.onlyCase(.waiting, fen: 1_100)
        #expect(try till.decide(id, "book why transaction t") == "mismatch")
        for _ in 0..<2 { #expect(try till.decide(id, "book why transaction u") == "closed") }
        #expect(try till.decide(id, "book why transaction v") == "mismatch")
    }

    @Test("the number of a decision that was overtaken is free again", arguments: 11...15)
    func overtakenNumber(steps: Int) throws {
        let (first, second) = try till.rejectTwo(of: till.paidOrder(isPriced: true))
        try till.run(.decide, "\(first) book why transaction t", steps: steps)
        try till.decide(first, "book other wallet user:1")
        try till.crash(after: steps)
        try till.decide(second, "book why transaction t")
        #expect(try till.balances(Trade.byHandWallet) == [300])
    }

    // MARK: Dismissals

    @Test(
        "a dismissal empties the escrow, wherever its node dies",
        arguments: 10...19, [true, false])
    func dismissal(steps: Int, isCompleted: Bool) throws {
        till.storesFailingRefunds = true
        let order = try till.paidOrder(isPriced: true)
        if isCompleted { try till.order(.complete, order) }
        let id = try till.reject(1_100, of: order)
        try till.run(.decide, "\(id) dismiss why", steps: steps)
        try till.crash(after: steps)
        #expect(try till.decide(id, "dismiss why") == "dismissed")
        #expect(try till.escrowFen(order) == 0)
        let expected: [Fen] = isCompleted ? [990, 0] : [0, 1_100]
        #expect(try till.balances("merchant:1", Trade.writeOffWallet) == expected)
    }

    @Test("a refund and a completion take back what dismissals have written off")
    func writeBack() throws {
        till.storesFailingRefunds = true
        let order = try till.paidOrder(isPriced: true)
        let (first, second) = try till.rejectTwo(of: order)
        for id in [first, second] { try till.decide(id, "dismiss why") }
        #expect(try till.destinations() == [0, 0, 0, 600])
        try till.wait(seconds: 90)
        #expect(try till.order(.refund, "\(order) c 700")["state"] == "succeeded")
        #expect(try till.destinations() == [700, 0, 0, 400])
        try till.order(.complete, order)
        #expect(try till.balances("merchant:1", Trade.writeOffWallet) == [360, 0])
        #expect(try till.escrowFen(order) == 0)
    }

    // MARK: Debts

    @Test(
        "a payout and a transfer repay a debt once, in any order",
        arguments: Array(0...8) + [100], ["user:1", "external:bank"])
    func racingRepayment(steps: Int, payer: String) throws {
        let debts = try till.indebt()
        let transfer = "wallet.transfer \(payer) \(debts) 300 d"
        till.interruption = (steps, { [till] in _ = try till.core.send(transfer) })
        _ = try till.payout("q")
        try till.core.restart(fromSnapshots: steps % 2 == 0)
        _ = try till.core.settled(transfer)
        try till.wait(seconds: 10)
        #expect(try till.payout("q")["state"] == "succeeded")
        #expect(try till.balances("user:1", debts) == [payer == "user:1" ? 400 : 700, 0])
    }

    @Test("a debt wallet returns no more than the payout has repaid")
    func excessiveRepayment() throws {
        let debts = try till.indebt()
        _ = try till.payout("q")
        for fen: Fen in [200, 5_000] { try till.fund(debts, fen) }
        try till.wait(seconds: 10)
        #expect(try till.balances("user:1", debts) == [700, 4_900])
    }
}
