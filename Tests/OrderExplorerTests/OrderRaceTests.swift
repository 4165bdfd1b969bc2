import Testing

@Suite("Races and reports of an order that have gone wrong")
struct OrderRaceTests {
    private static let six = ["a", "b"].map { OrderMove.refund(.init(id: $0, fen: 600)) }

    private func expectNoProblem(_ scene: String, _ first: OrderMove, _ second: OrderMove) throws {
        let explorer = try OrderExplorer(.named(scene))
        try explorer.explore(first, second)
        #expect(explorer.problems.isEmpty, "\(explorer.problems.joined(separator: "\n"))")
    }

    @Test("a refund and a completion leave the seller the rest")
    func refundAfterCompletion() throws {
        try expectNoProblem("priced, cashier, completed, paid", Self.six[0], .complete)
    }

    @Test("ORDER.REFUND records nothing for an order that the cashier is paying")
    func refundWhilePaying() throws {
        withKnownIssue {
            try expectNoProblem(
                "priced, cashier, reserved", .record(.init(id: "a", fen: 600)), .callback("a"))
        }
    }

    @Test("the loser of two refunds of a plain order ends")
    func plainRace() throws {
        withKnownIssue { try expectNoProblem("cashier, paid", Self.six[0], Self.six[1]) }
    }

    @Test("the loser of two refunds of a priced order leaves the audit clean")
    func pricedRace() throws {
        withKnownIssue { try expectNoProblem("priced, cashier, paid", Self.six[0], Self.six[1]) }
    }

    @Test("order.completed has the amount that is released")
    func completedAmount() throws {
        withKnownIssue {
            try expectNoProblem("priced, wallet, partly refunded", .complete, .details)
        }
    }

    @Test("a priced order that is paid outside keeps its terms")
    func paidOutside() throws {
        withKnownIssue { try expectNoProblem("priced, cashier, reserved", .payOutside, .details) }
    }
}
