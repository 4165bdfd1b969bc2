import Synchronization
import Testing

@testable import DownpourClient

@Suite(.timeLimit(.minutes(2))) struct ClientConnectionTests {
    @Test("concurrent calls share a connection, and each gets its own reply")
    func sharing() async throws {
        let node = try await FakeNode { words, _ in .send(":" + words[1]) }
        let client = try node.client { ($0.username, $0.password) = ("shop", "secret") }
        try await withThrowingTaskGroup { group in
            for number in Int64(0)..<300 {
                group.addTask {
                    let reply = try await client.call(.raw(["ECHO", "\(number)"]))
                    #expect(reply == .integer(number))
                }
            }
            try await group.waitForAll()
        }
        #expect(node.handshakes.withLock { $0 } == [["AUTH", "shop", "secret"]])
    }

    @Test("a cancelled call ends at once, and its late reply goes to no other call")
    func cancellation() async throws {
        let node = try await FakeNode(.stayQuiet, .send("+late\r\n+mine"))
        let client = try node.client()
        let call = Task { await failure { try await client.call(.raw(["A"])) } }
        try await until { node.received.count == 1 }
        call.cancel()
        let error = await call.value
        #expect(error?.code == .cancelled && error?.mayHaveApplied == true)
        #expect(try await client.call(.raw(["B"])) == .text("mine"))
    }

    @Test("a call that times out before it is sent was not applied")
    func timeout() async throws {
        let node = try await FakeNode(.send("+OK"))
        node.greeting.withLock { $0 = .stayQuiet }
        let client = try node.client()
        let error = await failure { try await client.call(.raw(["A"]), timeout: .milliseconds(20)) }
        #expect(error?.code == .timedOut && error?.mayHaveApplied == false)
    }

    @Test("a full client rejects calls, and closing it ends those in progress")
    func limits() async throws {
        let node = try await FakeNode(.stayQuiet)
        let client = try node.client { $0.maxPendingCommands = 1 }
        let call = Task { await failure { try await client.call(.raw(["A"])) } }
        try await until { node.received.count == 1 }
        #expect(await failure { try await client.call(.raw(["B"])) }?.code == .overloaded)
        #expect(await failure { try await client.call(.raw(["multi"])) }?.code == .unsupported)
        await client.close()
        #expect(await call.value?.code == .closed)
        #expect(await failure { try await client.call(.raw(["C"])) }?.code == .closed)
        #expect(node.received == [["A"]])
    }

    @Test("a command that is too large is not sent, and the rest of its batch is")
    func tooLarge() async throws {
        let node = try await FakeNode(.send("+OK"))
        let large = Command.raw(["B", String(repeating: "x", count: 65_537)])
        let results = try await node.client().batch([.raw(["A"]), large, .raw(["C"])])
        #expect(results.map { try? $0.get() } == [.text("OK"), nil, .text("OK")])
        #expect(node.received == [["A"], ["C"]])
    }

    @Test("a command that waits at the node does not delay other calls")
    func waiting() async throws {
        let node = try await FakeNode(.stayQuiet, .send("+OK"))
        let client = try node.client()
        let lock = Command.lockAcquire("l", owner: "o", ttl: .seconds(1), wait: .seconds(30))
        let call = Task { await failure { try await client.call(lock) } }
        try await until { node.received.count == 1 }
        #expect(try await client.call(.raw(["B"])) == .text("OK"))
        call.cancel()
        #expect(await call.value?.code == .cancelled)
    }

    @Test("only failures in a row open a breaker, and only a probe closes it")
    func breakerStates() {
        var breaker = CircuitBreaker(threshold: 2)
        var opened = [breaker.connectionFailed()]
        breaker.commandReplied()
        for _ in 0..<3 { opened.append(breaker.connectionFailed()) }
        #expect(opened == [false, false, true, false])
        breaker.commandReplied()
        #expect(breaker.state == .open)
        for succeeded in [false, true] {
            breaker.cooldownEnded()
            #expect(breaker.state == .halfOpen)
            breaker.probeEnded(succeeded: succeeded)
            #expect(breaker.state == (succeeded ? .closed : .open))
        }
    }

    @Test("while the breaker is open new calls fail, and an earlier call goes on after the probe")
    func recovery() async throws {
        let node = try await FakeNode(.send("+OK"))
        node.greeting.withLock { $0 = .hangUp }
        let client = try node.client {
            ($0.breakerThreshold, $0.breakerCooldown) = (2, .milliseconds(5))
        }
        let early = Task { try await client.call(.raw(["EARLY"])) }
        try await until { node.handshakes.withLock { $0.count } >= 4 }
        #expect(await client.breakers()[node.address] != .closed)
        #expect(await failure { try await client.call(.raw(["LATE"])) }?.code == .circuitOpen)
        node.greeting.withLock { $0 = .send("+PONG") }
        #expect(try await early.value == .text("OK"))
        #expect(await client.breakers() == [node.address: .closed])
        #expect(node.received == [["EARLY"]])
    }

    @Test("a node that breaks its connections gets no more commands, and calls still succeed")
    func failover() async throws {
        let (broken, healthy) = try await (FakeNode(.hangUp), FakeNode(FakeNode.granted))
        let client = try broken.client(and: healthy) {
            ($0.breakerThreshold, $0.breakerCooldown) = (2, .seconds(3_600))
        }
        // A user's command would make the client ask for routes. The broken node replies to that,
        // which would end its row of failures.
        let command = Command.raw(["A"], safety: .idempotent)
        try await until {
            try await client.call(command)
            return await client.breakers()[broken.address] == .open
        }
        for _ in 0..<10 { try await client.call(command) }
        #expect(broken.received.count == 2)
    }
}
