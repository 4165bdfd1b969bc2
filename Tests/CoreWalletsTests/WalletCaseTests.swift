import EdgeMachine
import EdgeMemory
import EdgeTypes
import Procedures
import Testing

@testable import Cashier
@testable import CoreTestSupport
@testable import Wallets

extension Till {
    /// Two orders of 1,100 fen, and the provider's id of the payment for both.
    func cart() throws -> (a: String, b: String, payment: String) {
        let (a, b) = (try priced(), try priced(user: 2))
        let payment = try paid("wx r 2200 orders \(a),\(b)")
        try run(.check, payment)
        return (a, b, "t" + payment)
    }

    func onlyCase(_ problem: TradeCase, fen: Fen) throws -> String {
        #expect(openCases.map(\.problem) == [problem])
        #expect(openCases.map(\.fen) == [fen])
        return try #require(openCases.first).id
    }

    /// An order whose refund of 400 fen the provider has rejected.
    fileprivate func rejectedRefund() throws -> (order: String, caseID: String) {
        let id = try bought(fromWallet: false)
        outcome = .absent
        #expect(try order(.refund, "\(id) a 400 restock 1")["state"] == "failed")
        return (id, try onlyCase(.rejected, fen: 400))
    }
}

@Suite("Cases that hold money")
struct WalletCaseTests {
    private let till = Till()

    @Test(
        "a whole cart's refund books itself, wherever its node dies",
        arguments: Array(stride(from: 8, to: 50, by: 2)))
    func wholeCart(steps: Int) throws {
        let (a, b, payment) = try till.cart()
        try till.order(.complete, a)
        till.remote["n"] = ProviderResult(.succeeded, transaction: "tn", fen: 2_200)
        try till.run(.book, "wx refund n 2200 payment \(payment)", steps: steps)
        try till.crash(after: steps / 2)
        #expect(try ["booked", "repeat"].contains(till.bookRefund("n", 2_200, of: payment)))
        #expect(
            try till.details(a, "state", "case") + till.details(b, "state") == [
                "refunded", "-", "refunded",
            ])
        #expect(
            try till.balances("merchant:1", "platform:fees", "external:wx", Trade.clearingWallet)
                == [0, 0, 0, 0])
        #expect(till.openCases.isEmpty && till.sentFen == 0)
    }

    @Test(
        "a part is booked at once, and holds the orders until it is assigned",
        arguments: Array(stride(from: 6, to: 36, by: 2)))
    func partOfCart(steps: Int) throws {
        let (a, b, payment) = try till.cart()
        for _ in 0..<2 { #expect(try till.bookRefund("n", 1_300, of: payment) == "case") }
        let id = try till.onlyCase(.unassigned, fen: 1_300)
        #expect(try till.balances("external:wx", Trade.clearingWallet) == [-900, -1_300])
        #expect(try till.details(b, "case", "problem") == [id, "unassigned"])
        #expect(try till.order(.complete, a)["error"] == "frozen")
        #expect(try till.order(.refund, "\(b) r")["error"] == "frozen")
        let decision = "\(id) book why orders \(a):300,\(b)"
        try till.run(.decide, decision, steps: steps)
        try till.crash(after: steps / 2)
        #expect(try till.run(.decide, decision)["state"] == "closed")
        #expect(try till.bookRefund("n", 1_300, of: payment) == "repeat")
        for order in [a, b] { try till.order(.complete, order) }
        #expect(
            try till.balances("merchant:1", "merchant:2", "external:wx", Trade.clearingWallet) == [
                720, 90, -900, 0,
            ])
    }

    @Test("the same note does not make another assignment a repeat", arguments: 0..<7)
    func sameNote(index: Int) throws {
        let (a, b, payment) = try till.cart()
        try till.fund("platform:care", 500)
        _ = try till.bookRefund("n", 300, of: payment)
        let id = try till.onlyCase(.unassigned, fen: 300)
        let decisions = [
            "dismiss why", "book why wallet merchant:1", "book why orders \(b),\(a)",
            "book why orders \(a):100,\(b)", "book why orders \(a):200,\(b):100",
            "book why from platform:care", "book why orders \(a):100 from platform:care",
        ]
        let first = try till.decide(id, decisions[index])
        #expect(first == (index == 0 ? "dismissed" : "closed"))
        try till.wait(seconds: 90)
        for words in decisions {
            #expect(try till.decide(id, words) == (words == decisions[index] ? first : "mismatch"))
        }
        #expect(try till.decide(id, "book why orders \(a) from platform:care") == "mismatch")
        #expect(
            try till.decide(id, "book why orders \(a),\(b)") == (index == 1 ? first : "mismatch"))
    }

    @Test("an assignment that does not add up moves nothing")
    func wrongAssignments() throws {
        let (a, b, payment) = try till.cart()
        _ = try till.bookRefund("n", 1_300, of: payment)
        let (id, other) = (try till.onlyCase(.unassigned, fen: 1_300), try till.priced(user: 3))
        for options in [
            "", "orders \(a)", "orders \(a):1200,\(b)", "orders \(a):900,\(b):900",
            "orders \(a),\(other)", "transaction t",
        ] {
            #expect(try till.run(.decide, "\(id) book why \(options)")["error"] == "badArgument")
        }
        for options in ["orders \(a),\(a)", "orders \(a):-1", "orders ,", "from external:wx"] {
            #expect(throws: ArgumentError.self) {
                try till.run(.decide, "\(id) book why \(options)")
            }
        }
        #expect(
            try till.run(.decide, "\(id) book why from platform:typo")["error"] == "insufficient")
        #expect(try till.run(.decide, "\(id) dismiss why orders \(a)")["error"] == "badArgument")
        #expect(try till.balances(Trade.clearingWallet) + [till.escrowFen(a)] == [-1_300, 1_100])
    }

    @Test("a wallet or a write-off bears what no order does")
    func otherPayers() throws {
        let (a, _, payment) = try till.cart()
        try till.fund("platform:care", 500)
        _ = try till.bookRefund("n", 300, of: payment)
        try till.run(
            .decide,
            till.onlyCase(.unassigned, fen: 300) + " book why orders \(a):100 from platform:care")
        _ = try till.bookRefund("m", 50, of: payment)
        #expect(
            try till.run(.decide, till.onlyCase(.unassigned, fen: 50) + " dismiss why")["state"]
                == "dismissed")
        try till.order(.complete, a)
        #expect(
            try till.balances(
                "merchant:1", "platform:care", Trade.writeOffWallet, Trade.clearingWallet) == [
                    900, 300, -50, 0,
                ])
    }

    @Test("a part that another case has overtaken is assigned again", arguments: 8...18)
    func racingCases(steps: Int) throws {
        let (a, b, payment) = try till.cart()
        for number in ["n", "m"] { _ = try till.bookRefund(number, 700, of: payment) }
        let ids = till.openCases.map(\.id)
        try till.run(.decide, "\(ids[0]) book why orders \(a)", steps: steps)
        try till.run(.decide, "\(ids[1]) book why orders \(a)")
        try till.crash(after: steps)
        #expect(try till.order(.complete, b)["error"] == "frozen")
        try till.run(.decide, till.onlyCase(.unassigned, fen: 700) + " book why orders \(b)")
        #expect(
            try [till.escrowFen(a), till.escrowFen(b)] + till.balances(Trade.clearingWallet) == [
                400, 400, 0,
            ])
    }

    @Test("a cart's refund whose case release 0.3.0 has opened books itself")
    func upgrade() throws {
        let (a, _, payment) = try till.cart()
        till.remote["n"] = ProviderResult(.succeeded, transaction: "tn", fen: 2_200)
        try till.run(
            CashierProcedure(till.cashier) { clerk in
                var fact = ProviderFact(
                    .refund, provider: "wx", id: "n", fen: 2_200, trust: .unknown)
                fact.payment = payment
                var old = CashierCase(
                    .conflict, id: clerk.cashier.caseID(of: fact), provider: "wx", fen: 2_200,
                    reason: "no order of its payment has that much left")
                old.keep(fact, estimatedFen: 0)
                try clerk.add(old)
                return .ok
            })
        _ = try till.onlyCase(.conflict, fen: 2_200)
        #expect(try till.details(a, "state", "case") == ["paid", "-"])
        try till.wait(seconds: 20)
        #expect(try till.details(a, "state") == ["refunded"] && till.openCases.isEmpty)
    }

    @Test(
        "a rejected refund reaches the buyer once, whichever decision comes first",
        arguments: Array(stride(from: 8, to: 48, by: 3)))
    func rejectedRefund(steps: Int) throws {
        till.storesFailingRefunds = true
        let (order, id) = try till.rejectedRefund()
        #expect(try till.order(.complete, order)["error"] == "frozen")
        for options in ["", "wallet user:2", "wallet user:1 transaction t"] {
            #expect(try till.run(.decide, "\(id) book why \(options)")["error"] == "badArgument")
        }
        try till.run(.decide, "\(id) book why wallet user:1", steps: steps)
        let second = try till.run(.decide, "\(id) book why transaction bank-1")
        try till.crash(after: steps / 2)
        let paid = try till.balances("user:1", Trade.byHandWallet)
        #expect(paid.sorted() == [0, 400])
        #expect(paid[1] == 400 ? second["state"] == "closed" : second["error"] == "mismatch")
        #expect(
            try till.details(order, "refunded", "recorded", "restocked") == paid.map { "\($0)" } + [
                "1"
            ])
        try till.order(.complete, order)
        #expect(try till.balances("merchant:1", "external:wx") == [630, -1_100])
    }

    @Test(
        "attempts at one refund share a case, which ends with a success or a dismissal",
        arguments: [true, false])
    func retriedRefund(succeeds: Bool) throws {
        till.storesFailingRefunds = true
        let (order, _) = try till.rejectedRefund()
        let first = try #require(try till.order(.refund, "\(order) a 400 restock 1")["id"])
        let second = try #require(try till.order(.refund, "\(order) \(first) 400")["id"])
        till.outcome = .succeeded
        try till.order(.refund, "\(order) other 100")
        let id = try till.onlyCase(.rejected, fen: 400)
        if succeeds {
            try till.order(.refund, "\(order) \(second) 400")
        } else {
            try till.run(.decide, "\(id) dismiss why")
        }
        #expect(till.openCases.isEmpty)
        try till.order(.complete, order)
        #expect(try till.balances("merchant:1") == [succeeds ? 540 : 900])
    }

    @Test("a back end's next attempt does not repeat what staff have paid")
    func attemptAfterDecision() throws {
        till.storesFailingRefunds = true
        let (order, id) = try till.rejectedRefund()
        let failed = try #require(try till.order(.refund, "\(order) a 400 restock 1")["id"])
        try till.run(.decide, "\(id) book why wallet user:1")
        till.outcome = .succeeded
        #expect(try till.order(.refund, "\(order) \(failed) 400 restock 1")["replaces"] == failed)
        #expect(try till.escrowFen(order) == 700)
    }

    @Test("two equal refunds that were under way together are both owed")
    func equalRefunds() throws {
        let order = try till.bought(fromWallet: false)
        till.outcome = .pending
        for request in ["a", "b"] { try till.order(.refund, "\(order) \(request) 400") }
        for id in till.remote.keys where Trade.kind(ofID: id) == .refund {
            till.remote[id]?.state = .failed
        }
        try till.wait(seconds: 40)
        for known in till.openCases { try till.run(.decide, "\(known.id) book why wallet user:1") }
        #expect(try till.balances("user:1") == [800])
    }

    @Test("neither a second person nor the provider's report repeats a refund paid by hand")
    func paidByHand() throws {
        till.storesFailingRefunds = true
        let (order, id) = try till.rejectedRefund()
        try till.run(.decide, "\(id) book why transaction n")
        #expect(try till.run(.decide, "\(id) book other wallet user:1")["error"] == "mismatch")
        #expect(try till.bookRefund("n", 400, of: till.details(order, "payment")[0]) == "case")
        #expect(try till.escrowFen(order) == 700)
    }

    @Test("a rejected surplus can go to the buyer's wallet")
    func rejectedSurplus() throws {
        let order = try till.priced()
        let payment = try till.paid("wx r 1100 order \(order)")
        _ = try till.pools(.orderCancel, order)
        till.outcome = .absent
        try till.run(.check, payment)
        #expect(
            try till.run(.decide, till.onlyCase(.waiting, fen: 1_100) + " book why wallet user:1")[
                "state"] == "closed")
        #expect(try till.balances("user:1", "external:wx") == [1_100, -1_100])
    }

    @Test("a notice without an amount holds its order in a case that has one")
    func estimatedAmount() throws {
        let order = try till.bought(fromWallet: false)
        var fact = ProviderFact(.refund, provider: "wx", id: "n", fen: 0, trust: .known)
        (fact.payment, fact.totalRefundedFen) = (try till.details(order, "payment")[0], 500)
        try till.run(till.cashier.notified(fact, of: nil))
        try till.wait(seconds: 10)
        #expect(try till.details(order, "case") == [till.onlyCase(.conflict, fen: 500)])
        till.remote["n"] = ProviderResult(.succeeded, transaction: "tn", fen: 200)
        try till.wait(seconds: 20)
        #expect(try till.details(order, "refunded", "case") == ["200", "-"])
    }

    @Test("a payment that was refunded before its query cannot be spent")
    func refundedEarly() throws {
        let id = try till.paid("wx r 1000 wallet user:1")
        till.remote[id]?.isRefunded = true
        #expect(try till.run(.check, id)["state"] == "unapplied")
        var late = PaymentReport(provider: "wx", transaction: "t" + id, fen: 1_000)
        late.reference = id
        try till.run(till.cashier.notified(late))
        #expect(try till.bookRefund("n", 1_000, of: "t" + id) == "booked")
        #expect(try till.balances("user:1", "external:wx", Trade.suspenseWallet) == [0, 0, 0])
        #expect(till.openCases.isEmpty)
    }

    @Test("an account that rejects every payment has one case, until one is paid")
    func rejectedAccount() throws {
        till.rejectsAccount = true
        for request in 0..<3 {
            #expect(try till.run(.create, "wx \(request) 5 wallet user:1")["state"] == "failed")
        }
        try till.wait(seconds: 10)
        _ = try till.onlyCase(.account, fen: 0)
        till.rejectsAccount = false
        try till.topUp("later")
        try till.wait(seconds: 120)
        #expect(till.openCases.isEmpty)
    }

    @Test("a payout that is sent again and again can be resolved")
    func endlessAttempts() throws {
        try till.topUp("r")
        till.rejected = [.start]
        let id = try #require(try till.payout()["id"])
        for _ in 0..<5 { try till.run(.check, id) }
        #expect(try till.run(.resolve, "\(id) failed")["error"] == "mismatch")
        try till.wait(seconds: 40)
        #expect(try till.run(.resolve, "\(id) failed")["state"] == "failed")
        #expect(try till.balances("user:1") == [1_000])
    }

    @Test("a coupon and its refunded part are booked once")
    func coupon() throws {
        try till.topUp("r")
        for outcome in ["booked", "repeat"] {
            #expect(try till.run(.book, "wx coupon c 200")["outcome"] == outcome)
            #expect(try till.run(.book, "wx coupon d 50 line returned")["outcome"] == outcome)
        }
        #expect(
            try till.balances("external:wx", Trade.couponsWallet, Trade.feesWallet) == [
                -850, -150, 0,
            ])
    }

    @Test("records keep the columns that earlier releases read")
    func releasedColumns() throws {
        try till.core.restart(givingOrdersOwnBooks: false)
        let order = try till.bought(fromWallet: false)
        try till.order(.complete, order)
        let id = try #require(try till.order(.refund, "\(order) a 330 restock 1")["id"])
        let trades = till.core.walletRows(of: "trades").compactMap { Trade(row: $0) }
        func row(_ kind: Trade.Kind) throws -> Trade {
            try #require(trades.first { $0.kind == kind })
        }
        let (account, receipt) = (try row(.order), try row(.receipt))
        let flat = account.inColumns
        #expect(till.core.walletRows(of: "trades").contains(flat.row))
        #expect(
            [flat.transaction, flat.orderPayment, flat.refunds, flat.receipt]
                == ["1000,1000,150,50,1000", "platform:fees", "\(id):330,297,33,300", receipt.id])
        #expect(try [receipt.account, receipt.refunds] == ["1100", "+" + row(.refund).id])
        #expect(try row(.repayment).reference == "3,1,0")
        #expect(
            OrderAccount(account)?.trade == account && PaymentReceipt(receipt)?.trade == receipt)
    }
}
