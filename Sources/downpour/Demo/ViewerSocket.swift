import CLILoad
import CLIShared
import NIOCore
import NIOHTTP1
import NIOPosix
import NIOWebSocket
import Synchronization

/// A WebSocket connection to a node that carries text messages.
struct ViewerSocket: Sendable {
    /// The node replied to the handshake with an error.
    struct Rejection: Error {
        /// From its `Retry-After`; 0 if it had none.
        let waitMs: Int
    }

    /// The node's messages in order. The stream ends when the connection closes.
    let messages: AsyncStream<String>
    private let channel: any Channel
    private let closeReason: CloseReason

    /// How long the node's close frame asks the viewer to stay away; 0 if it does not say.
    var waitMs: Int { RetryHint.waitMs(in: closeReason.text.withLock { $0 }) }

    /// The connection is closed if the reader falls behind by more messages than this.
    private static let backlog = 4_096
    private static let messageBytes = 1 << 21

    /// Connects and completes the handshake, or throws after at most 20 seconds.
    static func open(host: String, port: Int) async throws -> ViewerSocket {
        let (messages, sink) = AsyncStream<String>.makeStream(
            bufferingPolicy: .bufferingOldest(backlog))
        let channel = try await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .connectTimeout(.seconds(10)).connect(host: host, port: port).get()
        let upgraded = channel.eventLoop.makePromise(of: Void.self)
        let deadline = channel.eventLoop.scheduleTask(in: .seconds(10)) {
            channel.close(promise: nil)
        }
        defer { deadline.cancel() }
        channel.closeFuture.whenComplete { _ in
            upgraded.fail(ChannelError.ioOnClosedChannel)
            sink.finish()
        }
        let closeReason = CloseReason()
        let upgrader = NIOWebSocketClientUpgrader(maxFrameSize: messageBytes) { channel, _ in
            channel.eventLoop.makeCompletedFuture {
                try channel.pipeline.syncOperations.addHandlers(
                    NIOWebSocketFrameAggregator(
                        minNonFinalFragmentSize: 0, maxAccumulatedFrameCount: 1_024,
                        maxAccumulatedFrameSize: messageBytes),
                    FrameReader(sink, closeReason))
            }
        }
        let authority = DemoAddress.authority(host, port)
        let request = HTTPRequestHead(
            version: .http1_1, method: .GET, uri: "/v1/ws", headers: ["Host": authority])
        do {
            try await channel.eventLoop.submit {
                let pipeline = channel.pipeline.syncOperations
                let rejections = RejectionReader(upgraded)
                let bound = NIOLoopBound(rejections, eventLoop: channel.eventLoop)
                try pipeline.addHTTPClientHandlers(
                    leftOverBytesStrategy: .forwardBytes,
                    withClientUpgrade: (
                        upgraders: [upgrader],
                        completionHandler: { context in
                            context.pipeline.syncOperations.removeHandler(bound.value, promise: nil)
                            upgraded.succeed()
                        }
                    ))
                try pipeline.addHandler(rejections)
                pipeline.write(NIOAny(HTTPClientRequestPart.head(request)), promise: nil)
                pipeline.writeAndFlush(NIOAny(HTTPClientRequestPart.end(nil)), promise: nil)
            }.get()
            try await upgraded.futureResult.get()
        } catch {
            channel.close(promise: nil)
            throw error
        }
        return ViewerSocket(messages: messages, channel: channel, closeReason: closeReason)
    }

    func send(_ text: String) {
        let frame = WebSocketFrame(
            fin: true, opcode: .text, maskKey: .random(), data: ByteBuffer(string: text))
        channel.writeAndFlush(frame, promise: nil)
    }

    func close() { channel.close(promise: nil) }
}

/// The text of the node's close frame. It is set before the stream of messages ends.
private final class CloseReason: Sendable {
    let text = Mutex("")
}

/// Fails the handshake if its reply is not an upgrade.
private final class RejectionReader: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = HTTPClientResponsePart

    private let upgraded: EventLoopPromise<Void>

    init(_ upgraded: EventLoopPromise<Void>) { self.upgraded = upgraded }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard case .head(let head) = unwrapInboundIn(data) else { return }
        let waitMs = RetryHint.waitMs(retryAfter: head.headers.first(name: "Retry-After"))
        upgraded.fail(ViewerSocket.Rejection(waitMs: waitMs))
    }
}

/// Passes text frames on, replies to pings, and closes the connection on a close frame or an error.
private final class FrameReader: ChannelInboundHandler {
    typealias InboundIn = WebSocketFrame
    typealias OutboundOut = WebSocketFrame

    private let sink: AsyncStream<String>.Continuation
    private let closeReason: CloseReason

    init(_ sink: AsyncStream<String>.Continuation, _ closeReason: CloseReason) {
        self.sink = sink
        self.closeReason = closeReason
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let frame = unwrapInboundIn(data)
        switch frame.opcode {
        case .text:
            if case .dropped = sink.yield(String(buffer: frame.unmaskedData)) {
                context.close(promise: nil)
            }
        case .ping:
            let pong = WebSocketFrame(
                fin: true, opcode: .pong, maskKey: .random(), data: frame.unmaskedData)
            context.writeAndFlush(wrapOutboundOut(pong), promise: nil)
        case .connectionClose:
            // The reason follows a code of two bytes.
            let reason = String(
                decoding: frame.unmaskedData.readableBytesView.dropFirst(2), as: UTF8.self)
            closeReason.text.withLock { $0 = reason }
            context.close(promise: nil)
        default: break
        }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        context.close(promise: nil)
    }
}
