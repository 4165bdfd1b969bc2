import NIOCore
import NIOPosix
import Synchronization
import Testing

@testable import DownpourClient

@Suite(.timeLimit(.minutes(2))) struct ClientServiceTests {
    @Test("commands that wait for a provider or the store hold up no other kind")
    func lanes() async throws {
        // On a shared connection, this reply would go to the earlier command.
        let node = try await FakeNode { words, _ in words[1] == "stuck" ? .stayQuiet : .send("+OK")
        }
        let client = try node.client { $0.slowConnectionsPerNode = 2 }
        for name in ["PAYMENT.CREATE", "WALLET.HISTORY", "ORDER.INFO"] {
            for stuck in 1...3 {
                let count = node.received.count
                Task { await client.batch([.raw(["A", "stuck"]), .raw([name, "stuck"])]) }
                try await until { node.received.count == count + 2 }
                #expect(node.received.suffix(2).map { $0[0] } == ["A", name])
                #expect(
                    try await client.call(.raw([stuck == 1 ? name : "RAIN.GRAB", "r"]))
                        == .text("OK"))
            }
        }
        #expect(node.handshakes.withLock { $0.count } >= 7)
        await client.close()
    }

    @Test("commands that a node does not run together share no connection")
    func kinds() async throws {
        let node = try await FakeNode(.stayQuiet)
        let client = try node.client()
        let names = ["RAIN.GRAB", "STOCK.RESERVE", "WALLET.INFO", "WALLET.TRANSFER", "GIFT.SEND"]
        for name in names { Task { try? await client.call(.raw([name])) } }
        Task { await client.batch(names.map { .raw([$0]) }) }
        try await until { node.received.count == 10 }
        #expect(node.handshakes.withLock { $0.count } == 5)
        await client.close()
    }

    @Test("idle consumers take no connection from a lock")
    func idleConsumers() async throws {
        let node = try await FakeNode(.stayQuiet)
        let client = try node.client()
        for _ in 0..<20 { Task { try? await client.consumer(group: "g").run { _ in } } }
        try await until { node.received.count == 20 }
        let lock = Command.lockAcquire("l", owner: "o", ttl: .seconds(1), wait: .seconds(1))
        Task { try? await client.call(lock) }
        try await until { node.received.last?.first == "LOCK.ACQUIRE" }
        #expect(node.handshakes.withLock { $0.count } >= 21)
        await client.close()
    }

    @Test("a node with another password fails no call", arguments: ["RAIN.GRAB", "ORDER.PAY"])
    func otherPassword(name: String) async throws {
        let (wrong, right) = try await (FakeNode(.hangUp), FakeNode(.send("+OK")))
        wrong.greeting.withLock { $0 = .send("-WRONGPASS no") }
        for client in [try wrong.client(and: right), try right.client(and: wrong)] {
            for _ in 0..<10 { #expect(try await client.call(.raw([name])) == .text("OK")) }
        }
        wrong.greeting.withLock { $0 = .send("-ERR AUTH called without any users configured") }
        #expect(await failure { try await wrong.client().call(.raw([name])) }?.code == .syntax)
    }

    @Test(
        "a node that rejects new connections serves every call on those that it has",
        arguments: ["-WRONGPASS no", "-ERR max number of clients reached"],
        ["RAIN.GRAB", "ORDER.PAY"])
    func noNewConnections(rejection: String, first: String) async throws {
        let node = try await FakeNode(.send("+OK"))
        let client = try node.client {
            ($0.breakerThreshold, $0.heartbeatInterval, $0.password) = (1, .milliseconds(20), "p")
        }
        try await client.call(.raw([first]))
        try await until { node.handshakes.withLock { $0.contains(["PING"]) } }
        node.greeting.withLock { $0 = .send(rejection) }
        let names = ["PAYMENT.CREATE", "ORDER.PAY", "WALLET.HISTORY", "RAIN.GRAB"]
        for name in names { try await client.call(.raw([name])) }
        #expect(node.received.map { $0[0] } == [first] + names)
        await client.close()
    }

    @Test("slow calls whose connections break together open no breaker")
    func oneFault() async throws {
        let node = try await FakeNode { _, number in number < 6 ? .stayQuiet : .send("+OK") }
        let client = try node.client { $0.breakerCooldown = .seconds(3_600) }
        let calls = (0..<6).map { _ in
            Task { await failure { try await client.call(.raw(["PAYMENT.CREATE"])) } }
        }
        try await until { node.received.count == 6 }
        for channel in node.accepted.withLock({ $0 }) { channel.close(promise: nil) }
        for call in calls { #expect(await call.value?.code == .connectionLost) }
        #expect(try await client.call(.raw(["A"])) == .text("OK"))
    }

    @Test("an idle connection gets heartbeats, which count against no limit")
    func heartbeats() async throws {
        let node = try await FakeNode(.send("+mine"))
        let client = try node.client {
            ($0.heartbeatInterval, $0.password, $0.maxPendingCommands) = (.milliseconds(8), "p", 1)
        }
        try await client.call(.raw(["A"]))
        try await until { node.handshakes.withLock { $0.count { $0 == ["PING"] } } >= 3 }
        #expect(try await client.call(.raw(["B"])) == .text("mine"))
        #expect(
            await client.batch([.raw(["C"]), .raw(["D"])]).allSatisfy { (try? $0.get()) == nil })
    }

    @Test("a cancelled task releases its lock, and takes no new one")
    func cleanup() async throws {
        let node = try await FakeNode(.send("-TRYAGAIN moving"), .send("*1\r\n+released"))
        let client = try node.client()
        try await Task {
            withUnsafeCurrentTask { $0?.cancel() }
            _ = try? await client.call(.lockAcquire("l", owner: "o", ttl: .seconds(1)))
            try await client.call(.lockRelease("l", owner: "o", token: 1))
        }.value
        #expect(node.received.map { $0[0] } == ["LOCK.RELEASE", "LOCK.RELEASE"])
    }

    @Test("a wrong argument is rejected by its name, and nothing is sent")
    func wrongArguments() async throws {
        let node = try await FakeNode(.send("+OK"))
        let client = try node.client()
        let commands: [String: Command<Reply>] = [
            "RAIN.GRAB: id": Command.rainGrab("a b", user: "1").untyped,
            "RAIN.GRAB: user": Command.rainGrab("r", user: "").untyped,
            "RAIN.GRAB: request": Command.rainGrab("r", user: "1", request: "é").untyped,
            "RAIN.GRAB: region": Command.rainGrab("r", user: "1", region: "").untyped,
            "STOCK.RESERVE: qty": Command.stockReserve("s", user: "1", quantity: 0).untyped,
            "WALLET.TRANSFER: fen": Command.walletTransfer(from: "user:1", to: "user:2", fen: -1)
                .untyped,
        ]
        for (start, command) in commands {
            let error = try #require(await failure { try await client.call(command) })
            #expect(error.code == .badArgument && error.message.hasPrefix(start + " must be"))
        }
        #expect(node.received == [])
    }

    @Test("an unknown outcome or field breaks nothing")
    func newerNode() async throws {
        let node = try await FakeNode(.send("*6\r\n+waitlisted\r\n:0\r\n$-1\r\n:9\r\n$-1\r\n*0"))
        let grab = try await node.client().call(.rainGrab("r", user: "1"))
        #expect(grab.outcome.rawValue == "waitlisted")
        #expect([JSON.bool(true), .integer(0), .null].map(\.flag) == [true, false, nil])
    }

    @Test("the address of a name that has failed is tried last")
    func addresses() async throws {
        let all = try (1...3).map { try SocketAddress(ipAddress: "127.0.0.\($0)", port: 1) }
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let base = FixedResolver(addresses: loop.makeSucceededFuture(all))
        let query = AvoidingResolver(base: base, avoided: all[0]).initiateAQuery(host: "a", port: 1)
        #expect(try await query.get() == [all[1], all[2], all[0]])
    }
}

private struct FixedResolver: Resolver, Sendable {
    let addresses: EventLoopFuture<[SocketAddress]>

    func initiateAQuery(host: String, port: Int) -> EventLoopFuture<[SocketAddress]> { addresses }
    func initiateAAAAQuery(host: String, port: Int) -> EventLoopFuture<[SocketAddress]> {
        addresses
    }
    func cancelQueries() {}
}
