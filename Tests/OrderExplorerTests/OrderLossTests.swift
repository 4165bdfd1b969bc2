import Cashier
import Coordinator
import EdgeMemory
import EdgeTypes
import Testing
import Wallets

@testable import CoreTestSupport

extension OrderWorld {
    fileprivate var isFunded: Bool {
        get throws { try run("ORDER.DETAILS \(order)")["way"] == .text("cashier") }
    }
}

@Suite("An order of which a shard has lost the last steps")
struct OrderLossTests {
    /// Each way of paying that moves money, through to a refund after completion.
    static let lives: [OrderScene] = OrderScene.ways.filter {
        $0.pay != .payOutside && $0.pay != .payCart
    }
    .flatMap { way in
        let complete: [OrderMove] = way.name.hasPrefix("priced") ? [.complete] : []
        let moves = way.before + [way.pay] + complete + [.refund(.init(id: "first", fen: 400))]
        return [false, true].map { OrderScene(name: way.name, moves: moves, isEarlier: $0) }
    }

    @Test(
        "after a repair and its cases, the order can be ended, and its escrow is then empty",
        arguments: lives, [true, false])
    func everyCut(scene: OrderScene, isBooked: Bool) throws {
        let world = try OrderExplorer(scene).world
        let (whole, journal) = (try world.save(), world.core.journal)
        var kinds: Set<LostOrder.Kind> = []
        // The buyer's money has arrived long before.
        for cut in world.fundedEntries..<journal.count {
            let place = "\(scene), shard \(journal[cut].header.shard) from entry \(cut)"
            try world.restore(whole)
            try world.core.lose([journal[cut].header.shard], after: cut)
            world.store = ExplorerStore()
            let found = try recover(world)
            kinds.formUnion(found.map(\.kind))
            if scene.name.hasPrefix("wallet"), !scene.isEarlier, !found.isEmpty {
                try expectHeld(world, place)
            }
            try decideCases(of: world, isBooked: isBooked, place)
            try end(world, hasCases: !found.isEmpty, isBooked: isBooked, place)
        }
        #expect(kinds.contains(.entry), "no cut has cost the order a payment")
    }

    @Test(
        "an order is not left paid without money if the loss comes in the middle of its payment",
        // The records of these payments are on another shard than their orders.
        arguments: [
            ("priced, cashier, expired", OrderMove.charge("a")),
            ("priced, cashier, expired", .callback("a")),
            ("priced, cashier, reserved, of 0.8.0", .charge("a")),
            ("priced, cashier, reserved, of 0.8.0", .callback("b")),
        ])
    func everyTurn(scene: String, pay: OrderMove) throws {
        let world = try OrderExplorer(.named(scene)).world
        let (start, cut) = (try world.save(), world.core.journal.count)
        var (turns, hasEnded, cases) = (0, false, 0)
        while !hasEnded {
            turns += 1
            for shard in (0..<OrderWorld.shards).map({ ShardID($0) })
            where shard != OrderID(text: world.order)?.shard {
                let place = "\(scene), \(pay), shard \(shard) after \(turns) turns"
                try world.restore(start)
                let host = ExplorerHost(world)
                try world.begin(pay, on: host)
                host.run(until: turns)
                hasEnded = host.answer != nil
                let journal = world.core.journal
                guard journal.count > cut, host.turns.last?.isWrite == true,
                    journal[cut...].contains(where: { $0.header.shard == shard }),
                    try world.run("ORDER.DETAILS \(world.order)")["state"] == .text("paying")
                else { continue }
                try world.core.lose([shard], after: cut)
                world.store = ExplorerStore()
                let found = try recover(world)
                cases += found.count
                let details = try world.run("ORDER.DETAILS \(world.order)")
                #expect(details["way"] != .text("outside"), "\(place): \(details)")
                // The provider repeats a callback that had no reply.
                let again = ExplorerHost(world)
                try world.begin(pay, on: again, isRetry: true)
                again.run()
                try world.settle()
                try decideCases(of: world, isBooked: true, place)
                #expect(
                    world.store.balances[OrderAccount.escrow(of: world.order)]
                        == OrderTerms.pricedFen, "\(place)")
                try end(world, hasCases: false, isBooked: true, place)
            }
        }
        #expect(cases > 0, "no cut has cost the order its payment")
    }

    /// What `downpour recover` does once every shard serves.
    private func recover(_ world: OrderWorld) throws -> [LostOrder] {
        world.pass(ms: 600)
        try world.settle(rounds: 0)
        let plan = try world.repairing { try world.core.plan() }
        for lost in plan.orders {
            let host = ExplorerHost(world)
            host.begin { $0.run($0.cashier.open(lost), then: $1) }
            host.run()
            #expect(host.answer?["problem"] == .text("lost"), "\(String(describing: host.answer))")
        }
        #expect(try world.repairing { try world.core.carryOut(plan) })
        try world.settle(rounds: 3)
        return plan.orders
    }

    /// The buyer may not have paid, or may have had a refund that the order does not count.
    private func expectHeld(_ world: OrderWorld, _ place: String) throws {
        let details = try world.run("ORDER.DETAILS \(world.order)")
        guard details["way"] == .text("wallet") else { return }
        #expect(details["problem"] == .text("lost"), "\(place): \(details)")
        for command in ["REFUND.CREATE", "ORDER.REFUND"] {
            let reply = try world.run("\(command) \(world.order) again 1")
            #expect(world.word(reply, to: .payCart) == "-frozen", "\(place): \(reply)")
        }
    }

    private func decideCases(of world: OrderWorld, isBooked: Bool, _ place: String) throws {
        for trade in world.store.trades.values.sorted(by: { $0.id < $1.id })
        where trade.isOpen && trade.problem == .lost {
            let lost = try #require(LossCase(trade)).lost
            // The refund of an order that has lost its payment too has no order to go to.
            let isLeft = try lost.kind == .refund && !world.isFunded
            #expect(!lost.mendsItself || isLeft, "\(place): \(lost) has not mended itself")
            let wallet = Trade.kind(ofID: lost.about) == .receipt ? " WALLET user:1" : ""
            let decision = isBooked && !isLeft ? "book checked" + wallet : "dismiss checked"
            var reply = try world.run("PAYMENT.DECIDE \(trade.id) \(decision)")
            // The money may have gone on since, and only a person can get it back.
            if case .error(.insufficient, _) = reply {
                reply = try world.run("PAYMENT.DECIDE \(trade.id) dismiss spent")
            }
            #expect(
                ["closed", "dismissed"].contains(reply["state"]?.text), "\(place): \(lost) \(reply)"
            )
        }
        try world.settle()
    }

    /// Refunds all that the order has left.
    private func end(_ world: OrderWorld, hasCases: Bool, isBooked: Bool, _ place: String) throws {
        let details = try world.run("ORDER.DETAILS \(world.order)")
        if details["refundable"]?.number ?? 0 > 0 {
            try world.repairing {
                for wallet in ["merchant:1", "platform:fees"] {
                    _ = try world.core.settled(
                        "wallet.transfer external:bank \(wallet) 9000 more-\(wallet)")
                }
            }
            let reply = try world.run("REFUND.CREATE \(world.order) rest")
            // The money of an order that has lost its price has gone back through its case.
            let isOutside = hasCases && details["way"] == .text("outside")
            let states = isOutside ? ["recorded"] : ["succeeded", "pending"]
            #expect(states.contains { reply["state"] == .text($0) }, "\(place): \(reply)")
        }
        try world.settle()
        // Only the provider's bill knows of a refund whose every record is lost. Until it comes, the
        // provider rejects this one, which gets a case.
        let isOwed = world.store.trades.values.contains(where: \.isOfOwedRefund)
        #expect(
            world.unfinished.isEmpty,
            "\(place): \(world.unfinished.map { "\($0.id) \($0.reason)" })")
        #expect(JournalBooks(world.core.journal).differingWallets().isEmpty, "\(place)")
        let escrowFen = world.store.balances[OrderAccount.escrow(of: world.order), default: 0]
        #expect(escrowFen == 0 || isOwed, "\(place): \(details)")
    }
}
