import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import Testing

@testable import Cashier
@testable import CoreTestSupport
@testable import Wallets

extension Till {
    /// With `isEarlier`, the orders that `body` reserves are numbered as by releases up to 0.8.0.
    func beforeUpgrade<Output>(if isEarlier: Bool, _ body: () throws -> Output) throws -> Output {
        guard isEarlier else { return try body() }
        try core.restart(givingOrdersOwnBooks: false)
        let output = try body()
        try core.restart(givingOrdersOwnBooks: true)
        return output
    }

    /// An order of 1,000 fen from the wallet `user:1`.
    fileprivate func purchase(points: Int64?, isEarlier: Bool = false) throws -> String {
        try beforeUpgrade(if: isEarlier) {
            let id = try order()
            try fund("user:1", 1_000)
            let fee = points.map { WalletFee(wallet: .named("platform:fees"), basisPoints: $0) }
            let payment = Payload.walletPayment("p", to: .named("merchant:1"), fee: fee)
            #expect(try pools(.orderPay, id, payment) == .text("paid"))
            return id
        }
    }

    /// The entries of the pools that have an amount, which are also the orders' events.
    fileprivate var entries: [String] {
        core.journal.compactMap {
            switch $0.entry {
            case .orderPaid(let paid): "paid \(paid.amountFen)"
            case .paymentRefused(let refused): "due \(refused.amountFen)"
            case .orderRefunded(let refund) where refund.settles != nil:
                "settled \(refund.amountFen)"
            case .orderRefunded(let refund):
                "\(refund.request) \(refund.amountFen) \(refund.restock)"
            default: nil
            }
        }
    }

    /// For each refund and each payment that bought nothing: whether the team owes its money.
    fileprivate var owed: [Bool?] {
        core.journal.flatMap { item -> [Bool?] in
            switch item.entry {
            case .paymentRefused(let refused): [refused.isOwed]
            case .orderRefunded(let refund) where refund.settles == nil: [refund.isOwed]
            default: []
            }
        }
    }

    /// The outcomes of refunds that reach their shard in one batch, in the order of their ids.
    fileprivate func refundAtOnce(_ id: String, _ amounts: [String: Fen]) throws -> [String] {
        var request = DomainCore.request(.orderPay, .stock, "")
        request.order = try #require(OrderID(text: id))
        let refunds = amounts.sorted { $0.key < $1.key }
        let numbers = refunds.indices.map { UInt32(1_000_000 + $0) }
        core.step { batch in
            for (number, (name, fen)) in zip(numbers, refunds) {
                let hash = String(repeating: name, count: 27)
                let step = RefundStep(
                    request: Text64(name),
                    repayment: Text64(Trade.id(.repayment, hash: hash, shard: request.order.shard)),
                    fen: fen, restock: 0, actor: "", isListed: false)
                request.ticket = Ticket(core: 0, generation: 0, connection: 0, position: number)
                batch.append(request, payload: .orderStep(.refund(step)))
            }
        }
        for _ in refunds { core.settle() }
        return numbers.map {
            if case .outcome(let outcome)? = core.answers[$0] { outcome.text } else { "none" }
        }
    }

    fileprivate func purchaseBalances() throws -> [Fen] {
        core.pass(ms: 300)
        core.settle()
        return try balances("user:1", "merchant:1", "platform:fees")
    }
}

@Suite("An order's books on its own shard")
struct WalletOwnBooksTests {
    private let till = Till()

    @Test("the upgrade gives a shard's later orders their own books", arguments: [true, false])
    func numbers(fromSnapshots: Bool) throws {
        let earlier = try till.beforeUpgrade(if: true) { try till.priced() }
        let later = try till.priced(user: 2)
        try till.core.restart(fromSnapshots: fromSnapshots)
        let ids = try [earlier, later, till.priced(user: 3)].compactMap { OrderID(text: $0) }
        #expect(ids.map(\.hasOwnBooks) == [false, true, true])
        for id in ids {
            #expect(try till.details(id.text, "state", "fen") == ["reserved", "1100"])
        }
        let escrow = WalletName.named(OrderAccount.escrow(of: later))
        for shards in [2, 64, 1_024] { #expect(escrow.shard(of: shards) == ids[1].shard) }
    }

    @Test("a priced order's entries have the money that moved", arguments: [true, false])
    func trueAmounts(fromWallet: Bool) throws {
        let id = try till.bought(fromWallet: fromWallet)
        try till.order(.refund, "\(id) first 333")
        try till.order(.refund, "\(id) rest restock 1")
        #expect(till.entries == ["paid 1100", "first 333 0", "rest 767 1"])
        #expect(till.owed == [false, false])
        let events = till.core.records.filter { $0.type == WalletRecordType.tradeChanged.rawValue }
            .compactMap { TradeChange($0)?.event }.filter { $0.type == .orderRepaid }
        #expect(events.map { $0.data.contains(#""request":"first""#) } == [true, false])
    }

    @Test("a priced order is paid once, wherever its node dies", arguments: 0...9, [false, true])
    func paidOnce(steps: Int, isCancelled: Bool) throws {
        let id = try till.priced()
        let payment = try till.paid("wx r 1100 order \(id)")
        try till.run(.check, payment, steps: steps)
        let isPaid = try !isCancelled || till.pools(.orderCancel, id) == .text("paid")
        try till.crash(after: steps)
        #expect(try [till.escrowFen(id), till.sentFen] == (isPaid ? [1_100, 0] : [0, 1_100]))
        #expect(till.entries == (isPaid ? ["paid 1100"] : ["due 1100", "settled 1100"]))
    }

    @Test("a payment that buys no priced order is due and settled with its own amount")
    func surplus() throws {
        let id = try till.priced()
        let payment = try till.paid("wx r 1100 order \(id)")
        _ = try till.pools(.orderCancel, id)
        try till.run(.check, payment)
        #expect(till.entries == ["due 1100", "settled 1100"] && till.owed == [false])
    }

    @Test("the team owes nothing of a purchase's refunds", arguments: [false, true])
    func purchaseOwesNothing(isEarlier: Bool) throws {
        let id = try till.purchase(points: nil, isEarlier: isEarlier)
        try till.order(.refund, "\(id) a 100")
        try till.plainRefund(id, "b", 100)
        #expect(till.owed == [false, false])
    }

    @Test("the team owes what its own provider has taken, but not the cashier's second payment")
    func owedOutside() throws {
        let id = try till.order()
        let payment = try till.paid("wx r 1000 order \(id)")
        for name: Text64 in ["first", "second"] {
            _ = try till.pools(.orderPay, id, .text(name), fen: 1_000)
        }
        try till.run(.check, payment)
        #expect(try till.order(.refund, "\(id) a 100")["state"] == "recorded")
        try till.plainRefund(id, "b", 100)
        #expect(till.owed == [true, false, true, true])
    }

    @Test("an earlier priced order goes on to its end", arguments: [true, false])
    func earlierOrder(fromWallet: Bool) throws {
        let id = try till.beforeUpgrade(if: true) { try till.bought(fromWallet: fromWallet) }
        try till.order(.refund, "\(id) a 550")
        #expect(try till.order(.complete, id)["fee"] == "55")
        try till.order(.refund, "\(id) b")
        #expect(try till.balances("merchant:1", "platform:fees") == [0, 0])
        #expect(try [till.returnedFen(), till.escrowFen(id)] == [1_100, 0])
        #expect(till.entries.map { $0.split(separator: " ")[1] } == ["1000", "500", "500"])
    }

    @Test("the cashier's refund of a plain order is one entry, with the caller's request id")
    func plainOrder() throws {
        let id = try till.order()
        try till.run(.check, till.paid("wx r 1000 order \(id)"))
        #expect(try till.order(.refund, "\(id) back 400 restock 1")["state"] == "succeeded")
        #expect(till.entries == ["paid 1000", "back 400 1"] && till.owed == [false])
    }

    @Test(
        "both commands with one request id refund once", arguments: [nil, 500] as [Int64?],
        [false, true])
    func oneRefund(points: Int64?, isEarlier: Bool) throws {
        let id = try till.purchase(points: points, isEarlier: isEarlier)
        #expect(try till.order(.refund, "\(id) a 200")["state"] == "succeeded")
        #expect(try till.plainRefund(id, "a", 200) == "repeat")
        #expect(try till.plainRefund(id, "a", 201) == "mismatch")
        #expect(try till.plainRefund(id, "b", 400) == "refunded")
        #expect(try till.plainRefund(id, "b", 400) == "repeat")
        #expect(try till.order(.refund, "\(id) b 400")["state"] == "succeeded")
        #expect(try till.order(.refund, "\(id) b")["fen"] == "400")
        #expect(try till.order(.refund, "\(id) b 399")["error"] == "mismatch")
        #expect(try till.purchaseBalances() == (points == nil ? [600, 400, 0] : [600, 380, 20]))
    }

    @Test(
        "a long request id, or one like a refund's own, also refunds once",
        arguments: [String(repeating: "L", count: 100), "Y" + String(repeating: "0", count: 31)],
        [false, true])
    func oddIDs(name: String, isEarlier: Bool) throws {
        let (id, other) = (
            try till.purchase(points: nil, isEarlier: isEarlier), name.dropLast() + "1"
        )
        try till.order(.refund, "\(id) \(name) 100")
        #expect(try till.plainRefund(id, name, 100) == "repeat")
        #expect(try till.plainRefund(id, String(other), 200) == "refunded")
        #expect(try till.order(.refund, "\(id) \(other) 200")["state"] == "succeeded")
        #expect(try till.purchaseBalances() == [300, 700, 0])
    }

    @Test(
        "an earlier refund with a long request id is not paid again",
        arguments: [nil, 500] as [Int64?])
    func earlierLongID(points: Int64?) throws {
        let (id, name) = (
            try till.purchase(points: points, isEarlier: true), String(repeating: "L", count: 100)
        )
        let order = try #require(OrderID(text: id))
        // Release 0.8.0 hashed the whole request id.
        let stored = RefundRequest(
            id: till.cashier.id(.repayment, of: id, name), fen: 200, restock: 0, payer: "",
            actor: "", name: Array(name.utf8).withUnsafeBytes(RequestID.shortened).description)
        try till.run(
            CashierProcedure(till.cashier) { try .body($0.refund(order, stored).reply) })
        #expect(try till.plainRefund(id, name, 200) == "repeat")
        #expect(try till.plainRefund(id, name, 201) == "mismatch")
        #expect(try till.purchaseBalances() == (points == nil ? [200, 800, 0] : [200, 760, 40]))
    }

    @Test("a pending refund keeps its request id, and is recorded even if that is taken")
    func pendingRefund() throws {
        let id = try till.bought(fromWallet: false)
        till.outcome = .pending
        #expect(try till.order(.refund, "\(id) a")["state"] == "pending")
        #expect(try till.plainRefund(id, "a", 0, restock: 1) == "mismatch")
        // As a request whose check came before the refund.
        var racing = DomainCore.request(.orderRefund, .stock, "")
        (racing.order, racing.amountFen, racing.quantity) = (try #require(OrderID(text: id)), 0, 1)
        #expect(try till.core.settled(racing, .text("a")) == .text("refunded"))
        for key in till.remote.keys { till.remote[key]?.state = .succeeded }
        try till.wait(seconds: 60)
        #expect(till.entries.map { $0.split(separator: " ")[1] } == ["1100", "0", "1100"])
    }

    @Test("a wallet's order that is refunded in full is not taken for one that was paid outside")
    func fullRefund() throws {
        let id = try till.purchase(points: nil)
        #expect(try till.plainRefund(id, "a", 1_000) == "refunded")
        try till.core.restart(fromSnapshots: true)
        #expect(try till.order(.refund, "\(id) a")["state"] == "succeeded")
        #expect(try till.details(id, "way", "refunded") == ["wallet", "1000"])
    }

    @Test("ORDER.REFUND takes the fee's share once, wherever its node dies", arguments: 0...12)
    func feeShare(steps: Int) throws {
        let id = try till.purchase(points: 500, isEarlier: steps > 1)
        try till.plainRefund(id, "a", 1_000, steps: steps)
        try till.crash(after: steps)
        #expect(try ["refunded", "repeat"].contains(till.plainRefund(id, "a", 1_000)))
        #expect(try till.purchaseBalances() == [1_000, 0, 0])
    }

    @Test("a payee that cannot pay its share leaves the request id unused")
    func insufficient() throws {
        let id = try till.purchase(points: 500)
        _ = try till.core.ask("wallet.transfer merchant:1 external:bank 1 out")
        #expect(try till.plainRefund(id, "a", 1_000) == "insufficient")
        try till.fund("merchant:1", 1)
        #expect(try till.plainRefund(id, "a", 1_000) == "refunded")
    }

    @Test("a wallet's order is refunded with one request", arguments: [nil, 500] as [Int64?])
    func refundRequests(points: Int64?) throws {
        let id = try till.purchase(points: points)
        till.shardRequests = 0
        #expect(try till.order(.refund, "\(id) a 400")["state"] == "succeeded")
        #expect(try till.plainRefund(id, "b", 100) == "refunded")
        #expect(try till.order(.refund, "\(id) rest restock 1")["fen"] == "500")
        #expect([till.shardRequests, till.storeReads] == [3, 0])
        #expect(till.entries == ["paid 1000", "a 400 0", "b 100 0", "rest 500 1"])
        #expect(try till.purchaseBalances() == [1_000, 0, 0])
        let events = till.core.records.filter { $0.type == WalletRecordType.tradeChanged.rawValue }
            .compactMap { TradeChange($0)?.event }.filter { $0.type == .orderRepaid }
        #expect(events.count == (points == nil ? 2 : 3))
        #expect(events.first?.data.contains(#""request":"a""#) == true)
    }

    @Test("an escrow refunds a wallet with one request, and once wherever the journal ends")
    func escrowRefund() throws {
        let id = try till.bought(fromWallet: true)
        let start = till.core.journal.count
        till.shardRequests = 0
        #expect(try till.order(.refund, "\(id) a 400")["state"] == "succeeded")
        #expect([till.shardRequests, till.storeReads] == [1, 0])
        let (whole, now) = (till.core.journal, till.core.now)
        for count in start...whole.count {
            (till.core.journal, till.core.now) = (Array(whole[..<count]), now)
            try till.core.restart(fromSnapshots: false)
            #expect(try till.order(.refund, "\(id) a 400")["state"] == "succeeded")
            till.core.settle()
            #expect(
                try [till.returnedFen(), till.escrowFen(id)] == [400, 700], "\(count - start)")
            #expect(till.entries == ["paid 1100", "a 400 0"], "\(count - start)")
        }
    }

    @Test("of two refunds that outrun the seller's wallet, one moves nothing and keeps its id")
    func outrun() throws {
        let id = try till.purchase(points: 500)
        _ = try till.core.settled("wallet.transfer merchant:1 external:bank 500 out")
        #expect(try till.refundAtOnce(id, ["a": 400, "b": 400]) == ["refunded", "insufficient"])
        #expect(try till.purchaseBalances() == [400, 70, 30])
        #expect(try till.core.money("platform:fees") == [30, 0])
        #expect(try till.order(.refund, "\(id) b 400")["error"] == "insufficient")
        try till.fund("merchant:1", 500)
        #expect(try till.plainRefund(id, "b", 600) == "refunded")
        #expect(try till.purchaseBalances() == [1_000, 0, 0])
    }

    @Test("refunds at the same time return the fee to the fen")
    func racingShares() throws {
        let id = try till.purchase(points: 500)
        try till.fund("merchant:1", 100)
        let outcomes = try till.refundAtOnce(id, ["a": 333, "b": 333, "c": 334])
        #expect(outcomes == ["refunded", "refunded", "refunded"])
        #expect(try till.purchaseBalances() == [1_000, 100, 0])
    }

    @Test("a refund takes its fee's share once, wherever the journal ends")
    func everyCut() throws {
        let id = try till.purchase(points: 500)
        let start = till.core.journal.count
        try till.plainRefund(id, "a", 1_000)
        let (whole, now) = (till.core.journal, till.core.now)
        for count in start...whole.count {
            (till.core.journal, till.core.now) = (Array(whole[..<count]), now)
            try till.core.restart(fromSnapshots: false)
            till.core.pass(ms: 1_000)
            till.core.settle()
            let outcome = try till.plainRefund(id, "a", 1_000)
            #expect(["refunded", "repeat"].contains(outcome), "after \(count - start)")
            #expect(try till.purchaseBalances() == [1_000, 0, 0], "after \(count - start)")
        }
    }

    @Test("a refund is one step also after the shares of earlier ones have left memory")
    func forgottenShares() throws {
        let id = try till.purchase(points: 500)
        #expect(try till.plainRefund(id, "a", 400) == "refunded")
        try till.wait(seconds: 130)
        #expect(try till.plainRefund(id, "b", 600) == "refunded")
        #expect(till.storeReads > 0)
        #expect(try till.purchaseBalances() == [1_000, 0, 0])
        let changes = till.core.records.filter { $0.type == WalletRecordType.tradeChanged.rawValue }
        #expect(!changes.contains { TradeChange($0)?.after.isOpen == true })
    }

    @Test("the refund of a wallet's order does not read the store", arguments: [true, false])
    func withoutStore(fromSnapshots: Bool) throws {
        let id = try till.purchase(points: 500)
        try till.core.restart(fromSnapshots: fromSnapshots)
        #expect(try till.order(.refund, "\(id) a 400")["state"] == "succeeded")
        #expect(till.storeReads == 0)
        #expect(try till.purchaseBalances() == [400, 570, 30])
    }

    @Test("a free order is refunded once all of its units are back")
    func freeOrder() throws {
        guard case .definition(var free, let actor) = DomainCore.definition(.stock, "sku", fen: 0)
        else { throw CancellationError() }
        free.initial.limit = 3
        let creating = DomainCore.request(.poolCreate, .stock, "sku")
        #expect(try till.core.settled(creating, .definition(free, actor: actor)) == .text("ok"))
        var reserving = DomainCore.request(.reserve, .stock, "sku", user: 1)
        reserving.quantity = 3
        let reply = try till.core.settled(reserving)
        guard case .integer(let raw) = reply else { throw CancellationError() }
        var paying = DomainCore.request(.orderPay, .stock, "")
        paying.order = OrderID(rawValue: UInt64(bitPattern: raw))
        #expect(try till.core.settled(paying, .text("p")) == .text("paid"))
        let id = paying.order.text
        try till.order(.refund, "\(id) a 0 restock 1")
        try till.core.restart(fromSnapshots: true)
        #expect(try till.details(id, "state", "restocked") == ["paid", "1"])
        #expect(try till.plainRefund(id, "b", 0, restock: 2) == "refunded")
        #expect(try till.details(id, "state", "restocked") == ["refunded", "3"])
    }

    @Test("REFUND.CREATE records the return of a payment that bought nothing")
    func duePayment() throws {
        let id = try till.order()
        _ = try till.pools(.orderCancel, id)
        #expect(try till.pools(.orderPay, id, .text("txn")) == .text("refund"))
        #expect(try till.order(.refund, "\(id) a payment txn")["error"] == "badArgument")
        for _ in 0..<2 {
            #expect(try till.order(.refund, "\(id) a 600 payment txn")["state"] == "recorded")
        }
        #expect(try till.order(.refund, "\(id) a 400 payment txn")["error"] == "mismatch")
        #expect(try till.order(.refund, "\(id) b 401 payment txn")["error"] == "badArgument")
        #expect(till.entries == ["due 1000", "settled 600"])
    }
}
