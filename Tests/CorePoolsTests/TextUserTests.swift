import EdgeCore
import EdgeMemory
import EdgeTypes
import EdgeWire
import Testing

@testable import CoreTestSupport

extension Ask {
    /// The same request from a text user.
    fileprivate func by(_ name: String) -> Ask { Ask(request, .user(UserText(name)!, nil)) }

    /// The same creation of a rain, with a secret for hashing text users.
    fileprivate func with(secret: Bits256) -> Ask {
        guard case .definition(var definition, _) = payload else { preconditionFailure() }
        definition.userSecret = secret
        return .create(definition)
    }
}

@Suite("Text users in a core")
struct TextUserTests {
    private static let names = (0..<60).map { "oXk3a5Lq9ZtYbW0cVdE1fG-雨\($0)" }
    private static let secret = Bits256(11, 12, 13, 14)

    private func entries(_ node: TestNode) throws -> [Entry] {
        try node.journal.map { try $0.bytes.withUnsafeBytes { try JournalFrame.parse($0).entry() } }
    }

    private func claims(_ node: TestNode) throws -> [Claim] {
        try entries(node).compactMap { if case .claim(let claim) = $0 { claim } else { nil } }
    }

    @Test(
        "every packet goes to one text user, across cores and wait queues", arguments: [1, 7, 32])
    func grantedOnce(cut: Int) throws {
        let node = TestNode(cores: 3)
        node.cut = cut
        node.send(Ask.rain("r", fen: 6_000, count: 60, slices: 8).with(secret: Self.secret))
        let grabs = Self.names.map { Ask.grab("r", 0).by($0) }
        let first = node.send(grabs)
        #expect(first.allSatisfy { $0.result == .granted })
        let journaled = try claims(node)
        for (name, answer) in zip(Self.names, first) {
            #expect(journaled.first { $0.packet == answer.packet }?.userText == UserText(name))
        }
        let replayed = try TestNode(replaying: node.journal, cores: 3, nowMs: node.nowMs)
        for other in [node, replayed, try node.restartedFromSnapshots(cores: 2)] {
            other.entryCore = 1
            let again = other.send(grabs)
            #expect(again.allSatisfy { $0.result == .repeat })
            #expect(again.map(\.packet) == first.map(\.packet))
            #expect(other.send(Ask.claims("r", 0).by(Self.names[5])).rows.count == 1)
            #expect(other.send(Ask.grab("r", 0).by("late")).result == .soldOut)
        }
    }

    @Test("a rain's secret keys the hash, and a repeated creation keeps the first secret")
    func secretIsTheKey() throws {
        let rain = Ask.rain("r", fen: 100, count: 10)
        var numbers: Set<UserID> = []
        for create in [rain, rain.with(secret: Self.secret), rain.with(secret: .zero)] {
            let node = TestNode()
            node.send([create, Ask.grab("r", 0).by("alice")])
            #expect(node.send(rain.with(secret: Bits256(7, 7, 7, 7))).isOK)
            #expect(node.send(Ask.grab("r", 0).by("alice")).result == .repeat)
            numbers.formUnion(try claims(node).map(\.user))
        }
        #expect(numbers.count == 3)
    }

    @Test("an order shows its text user and belongs to no other, also after a restart")
    func orders() throws {
        let node = TestNode(cores: 3)
        node.send(.stock("s", units: 61, slices: 4))
        let numeric = node.send(.reserve("s", 7)).order
        let orders = node.send(Self.names.map { Ask.reserve("s", 0).by($0) }).map(\.order)
        var hashes: [OrderID: UserID] = [:]
        for case .orderReserved(let entry, _) in try entries(node) {
            hashes[entry.order] = entry.user
        }
        let replayed = try TestNode(replaying: node.journal, cores: 3, nowMs: node.nowMs)
        for other in [node, replayed, try node.restartedFromSnapshots(cores: 2)] {
            #expect(other.send(.order(numeric))["user"] == .text("7"))
            #expect(other.send(Ask.order(numeric, by: 7).by("bob")).failure == .noOrder)
            for (name, order) in zip(Self.names, orders) {
                #expect(other.send(Ask.order(order, by: 0).by(name))["user"] == .text(name))
                #expect(other.send(Ask.order(order, by: 0).by("bob")).failure == .noOrder)
                #expect(other.send(.cancel(order, by: hashes[order])).failure == .noOrder)
                #expect(other.send(Ask.reserve("s", 0).by(name)).order == order)
                #expect(other.send(Ask.orders("s", 0).by(name)).rows.count == 1)
            }
            let cancel = Ask.cancel(orders[0], by: 0).by(Self.names[0])
            #expect(other.send(cancel).result == .cancelled)
        }
    }
}
