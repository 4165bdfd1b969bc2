import EdgeMachine
import EdgeMemory
import Pools
import TestRun
import Testing
import Wallets

extension OrderExplorer {
    func expectNoProblems(sourceLocation: SourceLocation = #_sourceLocation) {
        for problem in problems.prefix(5) {
            Issue.record("\(problem)", sourceLocation: sourceLocation)
        }
    }

    /// The moves that can be made in its scene. Without `all`, only those that move money.
    func moves(all: Bool) -> [OrderMove] {
        var moves: [OrderMove] = [
            .payOutside, .payFromWallet(hasFee: true), .charge("b"), .complete,
            .refund(.init(id: "a", fen: 600)), .refund(.init(id: "b", fen: 555, restock: 2)),
            .refund(.init(id: "c")), .record(.init(id: "d", fen: 333, restock: 1)),
        ]
        if all {
            moves += [
                .extend, .details, .open("c", isPriced: true), .open("d", isPriced: false),
                .payFromWallet(hasFee: false), .charge("a"),
                .refund(.init(id: "e", fen: 0, restock: 1)),
                .record(.init(id: "a", fen: 600)), .record(.init(id: "f", fen: 0, restock: 2)),
            ]
        }
        // A payment of the listed amount would be rejected for its amount, and not for the cart.
        if scene.hasDue { moves.removeAll { $0 == .open("d", isPriced: false) } }
        if all || model.isPayable {
            moves += [.price(hasReference: false), .price(hasReference: true), .cancel, .expire]
        }
        if scene.isLine { moves += [.payCart, .cancelCart, .refundCart] }
        if scene.isLine { moves += [.reportCart(isExact: true), .reportCart(isExact: false)] }
        // The SKUs of an archived cart are closed.
        if scene.isLine, !scene.isArchived { moves.append(.replaceCart) }
        if scene.isLine, all { moves.append(.extendCart) }
        moves += ["a", "b"].filter(model.hasOpened).map { .callback($0) }
        if model.isPaid(by: "a") {
            moves += [
                .refund(.init(id: "g", fen: 222, isRejected: true)), .providerRefund(150),
                .refundReceipt(444),
            ]
        }
        if model.hasOwedRefund { moves += OrderMove.Decision.allCases.map { .decide($0) } }
        return moves
    }

    /// Why a pair is not explored; nil if it is.
    func reasonToLeaveOut(_ pair: [OrderMove]) -> String? {
        if isUnspecified(pair) {
            return "the provider would reject one of the refunds, which is a move of its own"
        }
        guard scene.isEarlier else { return nil }
        let pays = pair.contains { [.payOutside, .callback("a"), .callback("b")].contains($0) }
        let hasPurchase = pair.contains { if case .payFromWallet = $0 { true } else { false } }
        if pair.contains(where: { if case .price = $0 { true } else { false } }),
            pays || hasPurchase,
            model.isPayable
        {
            return "the account of an order of 0.8.0 is on another shard than its payment"
        }
        let refunds = pair.contains {
            switch $0 {
            case .refund, .record: true
            default: false
            }
        }
        if pair.contains(.payFromWallet(hasFee: true)), refunds, model.isPayable {
            return
                "only its postings show the fee of an order of 0.8.0, and they follow its payment"
        }
        if pair.contains(.record(.init(id: "a", fen: 600))),
            pair.contains(.refund(.init(id: "a", fen: 600)))
        {
            return "an order of 0.8.0 does not record the request id of a REFUND.CREATE"
        }
        return nil
    }
}

@Suite("Each pair of an order's steps, in each state and way of paying")
struct OrderPairTests {
    /// The plain run has an order of today before its payment, and after it in each way of paying.
    private static let scenes = OrderScene.all.filter {
        let isPlain = ["reserved", "paid"].contains(where: $0.description.hasSuffix)
        return isLongRun || (isPlain && !$0.hasDue && $0.name != "priced, cashier, completed, paid")
    }

    @Test("they end as some serial order of them does", arguments: scenes)
    func pairs(scene: OrderScene) throws {
        let explorer = try OrderExplorer(scene)
        let moves = explorer.moves(all: isLongRun)
        for (index, first) in moves.enumerated() {
            for second in moves[index...] where explorer.reasonToLeaveOut([first, second]) == nil {
                let isToday = !scene.isEarlier && !scene.isArchived
                let preemptions = !explorer.bothMatter(first, second) ? 0 : isToday ? 2 : 1
                guard isLongRun || preemptions > 0 else { continue }
                try explorer.explore(first, second, preemptions: preemptions)
            }
        }
        explorer.expectNoProblems()
    }

    @Test("so do sampled triples", .enabled(if: isLongRun), arguments: OrderScene.all)
    func triples(scene: OrderScene) throws {
        let explorer = try OrderExplorer(scene)
        let moves = explorer.moves(all: true)
        var draws: UInt64 = 0
        func below(_ bound: Int) -> Int {
            draws += 1
            return Int(Hash64.keyed(draws, salt: testSeed) % UInt64(bound))
        }
        for _ in 0..<300 {
            let triple = (0..<3).map { _ in moves[below(moves.count)] }
            let pairs = [
                triple, [triple[0], triple[1]], [triple[0], triple[2]], [triple[1], triple[2]],
            ]
            guard pairs.allSatisfy({ explorer.reasonToLeaveOut($0) == nil }) else { continue }
            try explorer.sample(triple, turns: (0..<3).map { _ in 1 + below(12) })
        }
        explorer.expectNoProblems()
    }

    /// The commands about orders or trades that are no move, and why.
    private static let others = [
        "order.info": "it only reads, as ORDER.DETAILS does",
        "cart.info": "it only reads", "payment.info": "it only reads",
        "payment.list": "it only reads", "payment.cases": "it only reads",
        "payment.check": "the nodes run it for each pending trade while a schedule settles",
        "payment.book": "it books a provider's word, as the moves callback and providerRefund do",
        "payment.close": "it changes no order, and a payment that is paid anyway is a callback",
        "payment.settle": "it moves money that is in suspense, and no order's",
        "payment.resolve": "it stands in for the reply of a provider, which always replies here",
        "payout.create": "it is about no order",
    ]

    @Test("each declared command about an order is a move, or has a reason")
    func declarations() throws {
        let declared =
            PoolCommand.allCases.filter { $0.poolFamily == nil }.map(\.spec.name)
            + (OrderCommand.all + TradeCommand.all).map(\.spec.name)
        let used = try ["cart, paid", "cashier, owed"].flatMap { name in
            let explorer = try OrderExplorer(.named(name))
            return explorer.moves(all: true).compactMap(explorer.world.command)
                .map { $0.prefix { $0 != " " }.lowercased() }
        }
        #expect(Set(declared) == Set(used).union(Self.others.keys))
        #expect(Set(used).isDisjoint(with: Self.others.keys))
    }
}
