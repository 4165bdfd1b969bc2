import NIOCore
import NIOPosix
import Synchronization

@testable import DownpourClient

/// A server on loopback that treats each command as a script says, and records it.
final class FakeNode: Sendable {
    enum Action {
        /// Sends these bytes, followed by CR LF.
        case send(String)
        case stayQuiet
        case hangUp
    }

    /// Gets a command's words, and the number of commands before it. Handshakes do not count.
    typealias Script = @Sendable ([String], Int) -> Action

    static let granted = Action.send("*4\r\n$7\r\ngranted\r\n:88\r\n:0\r\n:1700000000000")

    let commands = Mutex<[[String]]>([])
    /// When each of the commands arrived.
    let arrivals = Mutex<[ContinuousClock.Instant]>([])
    let handshakes = Mutex<[[String]]>([])
    /// What the server does with `PING` and `AUTH`.
    let greeting = Mutex(Action.send("+OK"))
    /// Replies by command, which bypass the script and the record.
    let fixed = Mutex<[String: String]>([:])
    let accepted = Mutex<[any Channel]>([])
    private let script: Script
    private let listener = Mutex<(any Channel)?>(nil)

    init(_ script: @escaping Script) async throws {
        self.script = script
        let channel = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
            .childChannelInitializer { [weak self] channel in
                guard let self else { return channel.close() }
                accepted.withLock { $0.append(channel) }
                return channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandler(Handler(self))
                }
            }
            .bind(host: "127.0.0.1", port: 0).get()
        listener.withLock { $0 = channel }
    }

    /// Takes the actions in turn, and repeats the last one.
    convenience init(_ actions: Action...) async throws {
        try await self.init { _, number in actions[min(number, actions.count - 1)] }
    }

    deinit { listener.withLock { $0?.close(promise: nil) } }

    var address: String { "127.0.0.1:\(listener.withLock { $0!.localAddress!.port! })" }
    var received: [[String]] { commands.withLock { $0 } }

    func client(
        and others: FakeNode..., adjust: (inout DownpourClient.Configuration) -> Void = { _ in }
    ) throws -> DownpourClient {
        // A client of several nodes asks for its routes.
        for node in [self] + others where !others.isEmpty {
            node.fixed.withLock { $0 = ["NODES": "*0", "SHARDS": "*0"] }
        }
        var configuration = DownpourClient.Configuration(nodes: ([self] + others).map(\.address))
        (configuration.timeout, configuration.replyTimeout) = (.seconds(60), .seconds(60))
        configuration.connectTimeout = .seconds(60)
        configuration.firstBackoff = .milliseconds(1)
        configuration.connectionsPerNode = 1
        adjust(&configuration)
        return try DownpourClient(configuration)
    }

    private func action(for words: [String]) -> Action {
        if words[0] == "PING" || words[0] == "AUTH" {
            handshakes.withLock { $0.append(words) }
            return greeting.withLock { $0 }
        }
        if let reply = fixed.withLock({ $0[words[0]] }) { return .send(reply) }
        arrivals.withLock { $0.append(.now) }
        let number = commands.withLock {
            $0.append(words)
            return $0.count - 1
        }
        return script(words, number)
    }

    private final class Handler: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer

        private let node: FakeNode
        private var input = ByteBuffer()

        init(_ node: FakeNode) { self.node = node }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            input.writeImmutableBuffer(unwrapInboundIn(data))
            var commands: [Reply] = []
            try? ReplyParser.parse(&input, into: &commands)
            for command in commands {
                guard let words = try? command.array().map({ try $0.text() }) else { return }
                switch node.action(for: words) {
                case .send(let text):
                    context.channel.writeAndFlush(ByteBuffer(string: text + "\r\n"), promise: nil)
                case .stayQuiet: break
                case .hangUp: return context.close(promise: nil)
                }
            }
        }
    }
}

/// Polls until a condition holds. The suite's time limit ends a wait that is in vain.
func until(_ condition: () async throws -> Bool) async throws {
    while try await !condition() { try await Task.sleep(for: .milliseconds(2)) }
}

/// The error of a call, or nil if it succeeded.
func failure<Value>(of body: () async throws -> Value) async -> DownpourError? {
    do { _ = try await body() } catch { return error as? DownpourError }
    return nil
}
