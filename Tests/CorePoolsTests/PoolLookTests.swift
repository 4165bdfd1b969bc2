import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes
import Pools
import Testing

@testable import CoreTestSupport

@Suite("Looks at a pool's home")
struct PoolLookTests {
    private let node = TestNode(cores: 4, shards: 64)

    private var phone: Ask {
        var ask = Ask.info("r")
        ask.request.ownOnly = true
        return ask
    }

    private var queries: UInt64 {
        (0..<node.cores).reduce(0) { $0 + node.nodes[$1].pools.lookCounts.started }
    }

    /// A rain with 100 claims.
    private func create(slices: UInt32, durability: Durability = .journal) {
        let rain = Ask.rain(
            "r", fen: 900_000, count: 90_000, slices: slices, durability: durability)
        #expect(node.send(rain).isOK)
        node.send((1...100).map { .grab("r", $0) })
    }

    /// The messages between cores during `body`. They arrive unless `areLost`.
    private func messages(areLost: Bool = false, _ body: () -> Void) -> [(ShardMessage, Int)] {
        var seen: [(ShardMessage, Int)] = []
        node.loses = {
            seen.append(($0, $1))
            return areLost
        }
        body()
        node.loses = { _, _ in false }
        return seen
    }

    @Test("3,000 phones cost five queries, and a back end does not wait for their pace")
    func crowd() {
        create(slices: 96)
        let answers = node.send(Array(repeating: phone, count: 3_000))
        #expect(answers.allSatisfy { $0.integer("granted") == 100 })
        #expect(queries == 5)
        node.post([phone])
        #expect(node.takeAnswers().isEmpty)
        node.post([.info("r")])
        #expect(node.takeAnswers().count == 2)
    }

    @Test("a look does not join a query that began before it", arguments: [8, 96] as [UInt32])
    func freshness(slices: UInt32) {
        create(slices: slices)
        let delayed = messages(areLost: true) { node.post([phone]) }
        node.send((101...200).map { .grab("r", $0) })
        node.post([phone])
        for (frame, core) in delayed { node.receive(frame, core: core) }
        let granted = node.takeAnswers().map { $0.integer("granted") }
        #expect(granted.count == 2 && granted[0] < 200 && granted[1] == 200)
    }

    @Test("a query of 1,000 slices takes two messages for each other core")
    func subtotals() {
        create(slices: 1_000)
        var answers: [Answer] = []
        #expect(messages { answers.append(node.send(phone)) }.count == 6)
        #expect(answers[0].integer("remaining") == 89_900)
    }

    @Test("a subtotal that comes twice counts once, and the slices of a lost one are queried again")
    func faults() {
        create(slices: 96)
        let expected = node.send(phone)
        let delayed = messages(areLost: true) { node.post([phone]) }
        for (frame, core) in delayed.dropFirst() + delayed.dropFirst() {
            node.receive(frame, core: core)
        }
        #expect(node.takeAnswers().isEmpty)
        node.advance(toMs: node.nowMs + 600)
        #expect(node.takeAnswers() == [expected])
    }

    @Test("quarantined slices report on their own")
    func quarantine() throws {
        create(slices: 96, durability: .memory)
        let crashed = try TestNode(
            replaying: node.journal, cores: 4, shards: 64, nowMs: node.nowMs, cleanStop: false)
        let info = crashed.send(phone)
        #expect(info.integer("lost") == 96)
        #expect(
            info.integer("quarantined") + info.integer("granted") + info.integer("remaining")
                == 90_000)
    }

    @Test("each look waits ten seconds of its own for slices that do not reply")
    func patience() {
        create(slices: 8)
        node.loses = { _, _ in true }
        node.post([phone])
        node.advance(toMs: node.nowMs + 6_000)
        node.post([phone])
        for (waitMs, failures) in [(4_000, 1), (5_000, 0), (1_000, 1)] {
            node.advance(toMs: node.nowMs + Int64(waitMs))
            #expect(
                node.takeAnswers().map(\.failure) == Array(repeating: .tryAgain, count: failures))
        }
    }
}
