import EdgeMachine
import EdgeTypes
import Testing

@testable import Wallets

@Suite("Single rules of an order")
struct OrderRuleTests {
    @Test("the details have their declared fields, in order")
    func detailFields() throws {
        let world = try OrderExplorer(.named("priced, cashier, owed")).world
        guard case .body(.map(let fields)) = try world.run("ORDER.DETAILS \(world.order)") else {
            throw CancellationError()
        }
        let declared = WalletReplies.orderDetails.fields.map(\.name)
        #expect(fields.map(\.key) == declared.filter { $0 != "waived" })
    }

    @Test("a caller's payment id may look like a receipt's or a charge's", arguments: ["m", "W"])
    func lookalikePayment(letter: String) throws {
        let ids = ["1", "2"].map { letter + String(repeating: $0, count: 31) }
        #expect([.receipt, .charge].contains(Trade.kind(ofID: ids[0])))
        let world = try OrderExplorer(.named("priced, cashier, reserved")).world
        #expect(try world.run("ORDER.PAY \(world.order) \(ids[0])") == .outcome(.paid))
        #expect(try world.run("ORDER.PAY \(world.order) \(ids[1])") == .outcome(.refund))
        let details = try world.run("ORDER.DETAILS \(world.order)")
        #expect(details["state"] == .text("paid") && details["way"] == .text("outside"))
        #expect(
            world.word(try world.run("ORDER.COMPLETE \(world.order)"), to: .payCart) == "-mismatch")
        for words in ["due 1100 PAYMENT \(ids[1])", "part 300"] {
            let reply = try world.run("REFUND.CREATE \(world.order) \(words)")
            #expect(reply["state"] == .text("recorded"), "\(reply)")
        }
    }

    @Test("the whole fee goes back, however many refunds there are", arguments: [false, true])
    func manyRefunds(isEarlier: Bool) throws {
        let world = try OrderExplorer(.init(name: "", moves: [], isEarlier: isEarlier)).world
        try world.run("ORDER.PAY \(world.order) p WALLET merchant:1 FEE platform:fees 5000")
        for index in 0..<250 {
            try world.settle()
            let reply = try world.run("REFUND.CREATE \(world.order) r\(index) 4")
            try #require(reply["state"] == .text("succeeded"), "\(index): \(reply)")
        }
        try world.settle()
        #expect(world.store.balances["platform:fees"] == 0)
        #expect(world.store.balances["user:1"] == OrderTerms.buyersFen)
    }

    private static let feeFen: Fen = 73

    /// A purchase of 1,000 fen with a fee, whose only earlier refund is `first`.
    private func purchase(after first: Repayment? = nil, isPending: Bool = false) -> OrderView {
        var order = OrderSummary(OrderID(shard: 0, number: OrderID.ownBooksBit | 1))
        (order.state, order.payment, order.quantity) = (.paid, "p", 2)
        (order.priceFen, order.paidFen) = (500, 1_000)
        var shares = FeeShares(id: FeeShares.id(of: order.id), state: .closed)
        if let first {
            shares.reserve(first.plan.feeFen, for: first.id)
            if !isPending { order.refundedFen = first.fen }
        }
        var view = OrderView(order, books: .init(payee: "merchant:1"))
        view.know(account: nil)
        view.know(
            fee: .init(
                wallet: "platform:fees", fen: Self.feeFen, shares: shares,
                pending: isPending ? first : nil))
        return view
    }

    private func begin(_ digit: Character, fen: Fen, restock: Int64 = 0, _ view: OrderView)
        throws(OrderHalt) -> Repayment
    {
        let id = Trade.id(.repayment, hash: String(repeating: digit, count: 27), shard: 0)
        let request = RefundRequest(id: id, fen: fen, restock: restock, name: String(digit))
        return try OrderRules.begin(request, view).repayment
    }

    @Test("a purchase's refund waits for a pending one that has a share of the fee")
    func waitsForPendingShare() throws {
        let first = try begin("a", fen: 600, purchase())
        #expect(first.plan.feeFen == 43)
        let pending = purchase(after: first, isPending: true)
        do throws(OrderHalt) {
            let second = try begin("b", fen: 400, pending)
            Issue.record("the refund did not wait, and has a share of \(second.plan.feeFen) fen")
        } catch {
            guard case .rejected(let reason, _) = error, case .refundUnderWay(let other) = reason
            else { throw error }
            #expect(other.id == first.id && reason.code == .tryAgain)
        }
        // The pending refund itself goes on, and so does one that takes no money.
        #expect(try begin("a", fen: 600, pending).plan == first.plan)
        #expect(try begin("c", fen: 0, restock: 1, pending).plan.feeFen == 0)
        let second = try begin("b", fen: 400, purchase(after: first))
        #expect(first.plan.feeFen + second.plan.feeFen == Self.feeFen)
    }
}
