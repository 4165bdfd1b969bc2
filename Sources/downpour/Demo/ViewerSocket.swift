import NIOCore
import NIOHTTP1
import NIOPosix
import NIOWebSocket

/// A WebSocket connection to a node that carries text messages.
struct ViewerSocket: Sendable {
    /// The node's messages in order. The stream ends when the connection closes.
    let messages: AsyncStream<String>
    private let channel: any Channel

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
        let upgrader = NIOWebSocketClientUpgrader(maxFrameSize: messageBytes) { channel, _ in
            channel.eventLoop.makeCompletedFuture {
                try channel.pipeline.syncOperations.addHandlers(
                    NIOWebSocketFrameAggregator(
                        minNonFinalFragmentSize: 0, maxAccumulatedFrameCount: 1_024,
                        maxAccumulatedFrameSize: messageBytes),
                    FrameReader(sink))
            }
        }
        let authority = DemoAddress.authority(host, port)
        let request = HTTPRequestHead(
            version: .http1_1, method: .GET, uri: "/v1/ws", headers: ["Host": authority])
        do {
            try await channel.eventLoop.submit {
                let pipeline = channel.pipeline.syncOperations
                try pipeline.addHTTPClientHandlers(
                    leftOverBytesStrategy: .forwardBytes,
                    withClientUpgrade: (
                        upgraders: [upgrader], completionHandler: { _ in upgraded.succeed() }
                    ))
                pipeline.write(NIOAny(HTTPClientRequestPart.head(request)), promise: nil)
                pipeline.writeAndFlush(NIOAny(HTTPClientRequestPart.end(nil)), promise: nil)
            }.get()
            try await upgraded.futureResult.get()
        } catch {
            channel.close(promise: nil)
            throw error
        }
        return ViewerSocket(messages: messages, channel: channel)
    }

    func send(_ text: String) {
        let frame = WebSocketFrame(
            fin: true, opcode: .text, maskKey: .random(), data: ByteBuffer(string: text))
        channel.writeAndFlush(frame, promise: nil)
    }

    func close() { channel.close(promise: nil) }
}

/// Passes text frames on, replies to pings, and closes the connection on a close frame or an error.
private final class FrameReader: ChannelInboundHandler {
    typealias InboundIn = WebSocketFrame
    typealias OutboundOut = WebSocketFrame

    private let sink: AsyncStream<String>.Continuation

    init(_ sink: AsyncStream<String>.Continuation) { self.sink = sink }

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
        case .connectionClose: context.close(promise: nil)
        default: break
        }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        context.close(promise: nil)
    }
}
