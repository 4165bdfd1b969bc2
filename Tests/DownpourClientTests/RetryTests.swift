import Synchronization
import Testing

@testable import DownpourClient

@Suite(.timeLimit(.minutes(2))) struct ClientRetryTests {
    private static let unknown = FakeNode.Action.send("-UNKNOWN lost contact")
    private static let tryAgain = FakeNode.Action.send("-TRYAGAIN moving")

    @Test("every attempt of a grab has the same request id")
    func sameID() async throws {
        let node = try await FakeNode(
            Self.tryAgain, Self.unknown, .hangUp, .send("-THROTTLED 1"), .send("garbage"),
            FakeNode.granted)
        let command = Command.rainGrab("r", user: "u")
        #expect(try await node.client().call(command).fen == 88)
        let sent = ["RAIN.GRAB", "r", "u", try #require(command.requestID)]
        #expect(node.received == Array(repeating: sent, count: 6))
    }

    @Test(
        "a command that is not safe to repeat is retried only if it was not applied",
        arguments: [Self.unknown, .hangUp],
        [
            Command.rateTake("k", count: 1, per: .seconds(1)).untyped, Command.raw(["NEW"]),
            Command.roomPublish("r", json: "1", request: "-").untyped,
        ])
    func atMostOnce(action: FakeNode.Action, command: Command<Reply>) async throws {
        let node = try await FakeNode(Self.tryAgain, action, .send("+OK"))
        #expect(await failure { try await node.client().call(command) }?.mayHaveApplied == true)
        #expect(node.received.count == 2)
    }

    @Test("a creation keeps its request id")
    func creationID() async throws {
        let node = try await FakeNode(Self.unknown, .send("+OK"))
        let command = Command.stockCreate("s", units: 2)
        try await node.client().call(command)
        let sent = ["STOCK.CREATE", "s", "UNITS", "2", "REQUEST", try #require(command.requestID)]
        #expect(node.received == [sent, sent])
    }

    @Test("a rejection is final, and does not erase the doubt about an earlier attempt")
    func doubt() async throws {
        let node = try await FakeNode(Self.unknown, .send("-FULL no room"))
        let client = try node.client()
        let first = await failure { try await client.call(.rainGrab("r", user: "u", request: "q")) }
        #expect(first?.code == .full && first?.mayHaveApplied == true && first?.requestID == "q")
        let second = await failure { try await client.call(.rainGrab("r", user: "v")) }
        #expect(second?.code == .full && second?.mayHaveApplied == false)
        #expect(node.received.count == 3)
    }

    @Test("retries end at the limit of attempts, at the deadline, and at a long throttle")
    func limits() async throws {
        let node = try await FakeNode(Self.tryAgain)
        let limited = try node.client { $0.maxAttempts = 3 }
        #expect(await failure { try await limited.call(.nodes()) }?.code == .tryAgain)
        #expect(node.received.count == 3)
        let late = await failure {
            try await node.client().call(.pause(.rain("r")), timeout: .milliseconds(30))
        }
        #expect(late?.code == .tryAgain || late?.code == .timedOut)
        let throttling = try await FakeNode(.send("-THROTTLED 3600000"))
        let throttled = await failure { try await throttling.client().call(.nodes()) }
        #expect(throttled?.retryAfter == .seconds(3_600))
    }

    @Test(
        "an error gives the wait that its text asks for",
        arguments: [
            ("TRYAGAIN the node is overloaded; wait 2300 ms", 2_300), ("THROTTLED 15", 15),
            ("THROTTLED the room is in slow mode; wait 4000 ms", 4_000), ("TRYAGAIN moving", nil),
            ("TRYAGAIN 3 shards are moving", nil), ("TRYAGAIN", nil), ("TRYAGAIN wait -1 ms", nil),
            ("TRYAGAIN wait 99999999999999999999 ms", nil), ("BADARG do not wait 5 ms", nil),
        ] as [(String, Int64?)])
    func askedWait(line: String, ms: Int64?) {
        #expect(DownpourError(line: line).retryAfter?.wholeMs == ms)
    }

    @Test(
        "a command is not sent again before the time that the node asks for",
        arguments: ["-TRYAGAIN the node is overloaded; wait 200 ms", "-THROTTLED 200"])
    func obeysWait(rejection: String) async throws {
        let node = try await FakeNode(.send(rejection), FakeNode.granted)
        let command = Command.rainGrab("r", user: "u")
        #expect(try await node.client().call(command).fen == 88)
        let sent = ["RAIN.GRAB", "r", "u", try #require(command.requestID)]
        #expect(node.received == [sent, sent])
        let arrivals = node.arrivals.withLock { $0 }
        #expect(arrivals[0].duration(to: arrivals[1]) >= .milliseconds(200))
    }

    @Test(
        "a wait beyond the deadline ends the call with that error, not with a timeout",
        arguments: ["-TRYAGAIN the node is overloaded; wait 600000 ms", "-THROTTLED 600000"])
    func waitBeyondDeadline(rejection: String) async throws {
        let node = try await FakeNode(.send(rejection), FakeNode.granted)
        let error = await failure {
            try await node.client().call(.rainGrab("r", user: "u"), timeout: .seconds(300))
        }
        #expect(error?.retryAfter == .seconds(600))
        #expect(error?.mayHaveApplied == false)
        #expect(node.received.count == 1)
    }

    @Test("a wait beyond the deadline does not end the retries of the batch's other commands")
    func waitInBatch() async throws {
        let node = try await FakeNode(
            .send("-TRYAGAIN the node is overloaded; wait 600000 ms"), Self.tryAgain, .send(":1"))
        let commands: [Command<Reply>] = [.raw(["A"]), .raw(["B"])]
        let results = try await node.client().batch(commands)
        #expect(await failure { try results[0].get() }?.retryAfter == .seconds(600))
        #expect(try results[1].get().integer() == 1)
        #expect(node.received == [["A"], ["B"], ["B"]])
    }

    @Test("an event stream obeys a wait that its call did not sit out")
    func waitInEventStream() async throws {
        let node = try await FakeNode(.send("-THROTTLED 400"), .send("-NOPERM no"))
        var events = try node.client { $0.maxAttempts = 1 }.events(group: "g").makeAsyncIterator()
        #expect(await failure { try await events.next() }?.code == .noPermission)
        let arrivals = node.arrivals.withLock { $0 }
        try #require(arrivals.count == 2)
        #expect(arrivals[0].duration(to: arrivals[1]) >= .milliseconds(400))
    }

    @Test("the backoff doubles up to its limit, less the jitter")
    func backoff() {
        let configuration = DownpourClient.Configuration(nodes: [])
        let delays = [1, 2, 3, 7, .max].map { configuration.backoff(afterFailures: $0, jitter: 0) }
        #expect(delays.map(\.wholeMs) == [20, 40, 80, 1_000, 1_000])
        #expect(configuration.backoff(afterFailures: 1, jitter: 1).wholeMs == 10)
    }

    @Test("a batch retries only the commands that need it, and keeps its results in order")
    func batch() async throws {
        let node = try await FakeNode(.send(":0"), Self.tryAgain, .hangUp, .send(":1"), .send(":2"))
        let commands: [Command<Reply>] = [
            .raw(["A"]), .raw(["B"]), .raw(["C"]), .raw(["D"], safety: .idempotent),
        ]
        let results = try await node.client().batch(commands)
        #expect(results.map { try? $0.get().integer() } == [0, 1, nil, 2])
        #expect(node.received == [["A"], ["B"], ["C"], ["B"], ["D"]])
    }

    @Test("a silent connection is given up, and the command is sent again")
    func stall() async throws {
        let node = try await FakeNode(.stayQuiet, FakeNode.granted)
        let client = try node.client { $0.replyTimeout = .milliseconds(50) }
        #expect(try await client.call(.rainGrab("r", user: "u")).outcome == .granted)
        #expect(node.handshakes.withLock { $0.count } >= 2)
    }

    @Test("an event stream acknowledges a page only after its last event, and outlasts errors")
    func eventStream() async throws {
        func page(_ ids: String...) -> FakeNode.Action {
            let items = ids.map {
                "\r\n*2\r\n+\($0)\r\n+" + #"{"id":"\#($0)","type":"t","subject":"s"}"#
            }
            return .send("*\(ids.count)" + items.joined())
        }
        let node = try await FakeNode(
            page("1-1", "1-2"), .hangUp, .send(":2"), page(), page("1-3"), .send("-NOPERM no"))
        var events = try node.client { $0.maxAttempts = 1 }.events(group: "g").makeAsyncIterator()
        #expect(try await [events.next()?.id, events.next()?.id] == ["1-1", "1-2"])
        #expect(node.received.count == 1)
        #expect(try await events.next()?.id == "1-3")
        #expect(node.received[2] == ["EVENTS.ACK", "g", "1-1,1-2"])
        #expect(await failure { try await events.next() }?.code == .noPermission)
    }

    @Test("a retry goes to another node")
    func otherNode() async throws {
        let (moving, healthy) = try await (FakeNode(Self.tryAgain), FakeNode(.send("+OK")))
        let client = try moving.client(and: healthy)
        try await until {
            try await client.call(.raw(["WARM-UP"]))
            return !moving.received.isEmpty
        }
        for number in 0..<20 { try await client.call(.raw(["X", "\(number)"])) }
        let attempts = moving.received.filter { $0[0] == "X" }
        #expect(attempts.count == Set(attempts).count)
    }
}
