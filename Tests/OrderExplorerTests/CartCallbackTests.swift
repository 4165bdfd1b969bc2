import Cashier
import Coordinator
import EdgeMemory
import EdgeTypes
import Testing
import Wallets

@testable import CoreTestSupport

extension OrderWorld {
    /// The word of the reply to a callback for the payment `"t" + id`, once the nodes have settled.
    fileprivate func report(_ fen: Fen, as id: String, for order: String) throws -> String {
        let (host, report) = (ExplorerHost(self), provider.take(fen, as: id, for: order))
        host.begin { $0.run($0.cashier.callback(report), then: $1) }
        host.run()
        try settle()
        return word(host.answer, to: .reportCart(isExact: true))
    }

    fileprivate func balance(_ wallet: String) -> Fen { store.balances[wallet, default: 0] }
}

@Suite("A provider's payment that names a cart")
struct CartCallbackTests {
    @Test("its total pays every line once", arguments: ["cart", "cart with DUE"])
    func paid(way: String) throws {
        let world = try OrderWorld(.named("\(way), reserved"))
        for _ in 0..<2 {
            #expect(try world.report(world.cartFen, as: "a", for: world.cart) == "paid")
        }
        #expect(try world.run("ORDER.DETAILS \(world.order)")["state"] == .text("paid"))
        #expect(try world.run("CART.PAY \(world.cart) ta") == .outcome(.repeat))
        #expect(world.balance("merchant:1") == world.cartFen)
        #expect(world.balance(Trade.suspenseWallet) == 0)
    }

    @Test("the amount of one line buys nothing, and waits in suspense")
    func line() throws {
        let world = try OrderWorld(.named("cart with DUE, reserved"))
        #expect(try world.report(OrderTerms.firstLineFen, as: "a", for: world.cart) == "-mismatch")
        #expect(try world.report(OrderTerms.dueFen, as: "b", for: world.order) == "-mismatch")
        #expect(try world.run("CART.INFO \(world.cart)")["state"] == .text("reserved"))
        #expect(world.balance(Trade.suspenseWallet) == world.cartFen)
    }

    @Test("the payment of a cart that has ended goes back", arguments: [false, true])
    func ended(isArchived: Bool) throws {
        let name = "cart, cancelled" + (isArchived ? ", archived" : "")
        let world = try OrderExplorer(.named(name)).world
        for _ in 0..<2 {
            #expect(try world.report(world.cartFen, as: "a", for: world.cart) == "refund")
        }
        #expect(world.provider.keptFen == 0)
        #expect(try world.run("CART.INFO \(world.cart)")["due"] == .array([]))
        let owed = world.core.journal.compactMap {
            if case .paymentRefused(let refused) = $0.entry { refused.isOwed } else { nil }
        }
        #expect(owed == [false], "the team must not return it too")
    }

    @Test("its lines are refunded one by one, and the provider's report moves the money")
    func refunded() throws {
        let world = try OrderWorld(.named("cart, reserved"))
        try #require(try world.report(world.cartFen, as: "a", for: world.cart) == "paid")
        let receipt = try #require(world.store.trades.values.first { $0.kind == .receipt })
        func word(_ line: String) throws -> String {
            world.word(try world.run(line), to: .refundCart)
        }
        #expect(try word("PAYMENT.REFUND \(receipt.id) r 100") == "-badArgument")
        let tooMuch = OrderTerms.firstLineFen + 1
        #expect(try word("REFUND.CREATE \(world.cart) r \(tooMuch)") == "-badArgument")
        #expect(try word("REFUND.CREATE \(world.order) r 700") == "recorded 700")
        let (host, fact) = (ExplorerHost(world), world.provider.refund(700, of: "a"))
        host.begin { $0.run($0.cashier.notified(fact, of: nil), then: $1) }
        host.run()
        try world.settle()
        #expect(world.word(host.answer, to: .providerRefund(700)) == "booked")
        #expect(world.balance("merchant:1") == world.cartFen - 700)
        #expect(try world.run("CART.INFO \(world.cart)")["refunded"] == .integer(700))
    }
}
