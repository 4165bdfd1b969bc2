import Synchronization
import Testing

@testable import DownpourClient

@Suite(.timeLimit(.minutes(3))) struct ClientConsumerTests {
    private struct Broken: Error {}

    private static func event(_ id: String, type: String = "order.paid", deliveries: Int = 1)
        -> LeasedPage.Delivery
    {
        (id, #"{"id":"\#(id)","type":"\#(type)","subject":"s","deliveries":\#(deliveries)}"#)
    }

    /// Delivers one page, and then leaves reads waiting.
    private func node(_ page: LeasedPage.Delivery...) async throws -> FakeNode {
        let rows = page.map { "\r\n*2\r\n+\($0.id)\r\n$\($0.json.utf8.count)\r\n\($0.json)" }
        let isRead = Mutex(false)
        return try await FakeNode { words, _ in
            guard words[0] == "EVENTS.READ" else { return .send(":1") }
            return isRead.withLock { exchange(&$0, with: true) }
                ? .stayQuiet : .send("*\(rows.count)" + rows.joined())
        }
    }

    private func consumer(of node: FakeNode, types: [String]? = nil) throws -> GroupConsumer {
        var consumer = try node.client().consumer(group: "g", types: types)
        consumer.log = { _ in }
        return consumer
    }

    private func wait(for commands: String..., at node: FakeNode) async throws {
        try await until {
            let lines = node.received.map { $0.joined(separator: " ") }
            return commands.allSatisfy { command in lines.contains { $0.hasPrefix(command) } }
        }
    }

    @Test("a failed, unreadable or unwanted event goes back alone, with a delay that doubles")
    func failures() async throws {
        let node = try await node(
            Self.event("a", deliveries: 4), ("b", "{"), Self.event("c", deliveries: 900),
            Self.event("d", type: "room.opened"), Self.event("e"))
        let consumer = try consumer(of: node, types: ["order.*"])
        let task = Task { try await consumer.run { if $0.id < "d" { throw Broken() } } }
        try await wait(
            for: "EVENTS.SET g TYPES order.*", "EVENTS.NACK g a DELAY 8000 REASON Broken()",
            "EVENTS.NACK g b DELAY 300000", "EVENTS.NACK g c DELAY 300000",
            "EVENTS.NACK g d DELAY 1000", "EVENTS.ACK g e",
            at: node)
        task.cancel()
        try await task.value
    }

    @Test("a slow event is extended, while those before it are acknowledged and the rest go back")
    func slow() async throws {
        let node = try await node(Self.event("a"), Self.event("b"), Self.event("c"))
        var consumer = try consumer(of: node)
        consumer.lease = .seconds(6)
        let task = Task { [consumer] in
            try await consumer.run { if $0.id != "a" { try await Task.sleep(for: .seconds(600)) } }
        }
        try await wait(
            for: "EVENTS.EXTEND g b LEASE 6000", "EVENTS.ACK g a", "EVENTS.NACK g c UNTRIED",
            at: node)
        task.cancel()
        try await task.value
        #expect(node.received.last == ["EVENTS.NACK", "g", "b", "UNTRIED", "yes"])
    }

    @Test("an event that fails after its lease is left to its next reader")
    func lateFailure() async throws {
        let node = try await node(Self.event("a"))
        var consumer = try consumer(of: node)
        (consumer.lease, consumer.longestHandling) = (.seconds(1), .zero)
        let task = Task { [consumer] in
            try await consumer.run { _ in
                try await Task.sleep(for: consumer.lease)
                throw Broken()
            }
        }
        try await until { node.received.count >= 2 }
        task.cancel()
        try await task.value
        #expect(node.received.map { $0[0] } == ["EVENTS.READ", "EVENTS.READ"])
    }

    @Test("a batch that throws is tried one by one")
    func batches() async throws {
        let node = try await node(
            Self.event("a"), Self.event("b", type: "x"), Self.event("c"))
        let consumer = try consumer(of: node)
        let task = Task {
            var seen: [[String]] = []
            try await consumer.runInBatches {
                seen.append($0.map(\.id))
                if $0[0].id == "a" { throw Broken() }
            }
            return seen
        }
        try await wait(for: "EVENTS.ACK g c,b", at: node)
        task.cancel()
        #expect(try await task.value == [["a", "c"], ["a"], ["c"], ["b"]])
    }

    @Test("a consumer with fewer types than its group runs, and each read carries its options")
    func rolledBack() async throws {
        let node = try await FakeNode(
            .send("-BADARG send EVENTS.SET with NARROW yes"), .send(":0"), .send("*0"), .stayQuiet)
        var consumer = try node.client().consumer(group: "g", types: ["order.paid"], attempts: 3)
        let lines = Mutex(0)
        consumer.log = { _ in lines.withLock { $0 += 1 } }
        consumer.start = .next
        let task = Task { [consumer] in try await consumer.run { _ in } }
        try await until { node.received.count == 4 }
        task.cancel()
        try await task.value
        #expect(node.received[2].suffix(4) == ["TYPES", "order.paid", "ATTEMPTS", "3"])
        #expect(Array(node.received[3].dropLast()) == node.received[2] + ["SINCE"])
        #expect(lines.withLock { $0 } == 1)
    }

    @Test("a wrong role or setting ends the consumer")
    func errors() async throws {
        let node = try await FakeNode(.send("-NOPERM no"))
        var consumer = try consumer(of: node)
        #expect(await failure { try await consumer.run { _ in } }?.code == .noPermission)
        consumer.lease = .zero
        #expect(await failure { try await consumer.run { _ in } }?.code == .invalidConfiguration)
        #expect(node.received.count == 1)
    }
}
