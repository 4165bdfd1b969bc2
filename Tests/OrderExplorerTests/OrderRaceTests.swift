import Testing

@Suite("Races and reports of an order that have gone wrong")
struct OrderRaceTests {
    private static let six = ["a", "b"].map { OrderMove.refund(.init(id: $0, fen: 600)) }

    static let cases: [(String, OrderMove, OrderMove)] = [
        ("priced, cashier, reserved", .record(.init(id: "a", fen: 600)), .callback("a")),
        ("cashier, paid", six[0], six[1]),
        ("priced, cashier, paid", six[0], six[1]),
        ("priced, wallet, partly refunded", .complete, .details),
        ("priced, cashier, reserved", .payOutside, .details),
        ("wallet with a fee, paid, archived", six[0], six[1]),
        ("wallet with a fee, paid, of 0.8.0", .refund(.init(id: "a", fen: 333)), six[1]),
        ("cashier, reserved", .price(hasReference: true), .callback("a")),
    ]

    @Test("each ends as some serial order of its steps does", arguments: cases)
    func race(scene: String, first: OrderMove, second: OrderMove) throws {
        let explorer = try OrderExplorer(.named(scene))
        try explorer.explore(first, second)
        explorer.expectNoProblems()
    }
}
