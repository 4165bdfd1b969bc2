import EdgeMachine
import EdgeTypes
import Testing

@testable import CoreTestSupport
@testable import Wallets

@Suite("What the steps of an order cost")
struct OrderCostTests {
    /// The most that a move may cost. These numbers may only fall.
    struct Step {
        let move: OrderMove
        /// The requests to shards and the calls to the provider, one after the other.
        let visits: Int
        /// The entries that it decides, and the records of credits that follow them.
        let entries: Int
        var credits = 0
    }

    private static let paidOrder = [
        Step(move: .price(hasReference: false), visits: 1, entries: 1),
        Step(move: .open("a", isPriced: true), visits: 3, entries: 2),
        Step(move: .callback("a"), visits: 3, entries: 6, credits: 2),
        Step(move: .complete, visits: 1, entries: 2, credits: 2),
        Step(move: .details, visits: 1, entries: 0),
    ]

    @Test("a priced order that a provider pays takes no more visits and entries than it needs")
    func paidThroughProvider() throws {
        let world = try OrderWorld(.named("cashier, reserved"))
        try world.settle()
        var words: [String] = []
        for step in Self.paidOrder {
            let (host, before) = (ExplorerHost(world), world.core.journal.count)
            try world.begin(step.move, on: host)
            host.run()
            words.append(world.word(host.answer, to: step.move))
            var (entries, credits) = (0, 0)
            for (_, entry) in world.core.journal[before...] {
                guard case .record(let record) = entry else {
                    entries += 1
                    continue
                }
                // An outbox's acknowledgements belong to no single call.
                guard record.domain == WalletRecordType.domain else { continue }
                if record.origin == nil { entries += 1 } else { credits += 1 }
            }
            #expect(host.turns.count(where: \.hasReply) <= step.visits, "\(step.move)")
            #expect(entries <= step.entries, "\(step.move)")
            #expect(credits <= step.credits, "\(step.move)")
        }
        #expect(words == ["ok", "ok", "paid", "ok", "ok"])
        #expect(try world.run("ORDER.DETAILS \(world.order)")["state"] == .text("completed"))
    }
}
