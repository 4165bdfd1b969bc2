// An echo server on Downpour's WebSocket layer, for the Autobahn test suite (Tests/autobahn).
// It listens on a free loopback port, which it prints.
import EdgeWebSocket
import Glibc
import NIOCore
import NIOHTTP1
import NIOPosix
import NIOWebSocket

final class Echo: ChannelInboundHandler {
    typealias InboundIn = WebSocketFrame

    static let maximumBytes = 16 << 20

    private var assembler = WebSocketAssembler(maximumBytes: maximumBytes)
    private var isClosing = false

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        if !isClosing { perform(assembler.take(unwrapInboundIn(data)), context) }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        guard let action = WebSocketAssembler.action(for: error) else {
            return context.close(promise: nil)
        }
        if !isClosing { perform(action, context) }
    }

    private func perform(_ action: WebSocketAssembler.Action, _ context: ChannelHandlerContext) {
        let frame: ByteBuffer
        switch action {
        case .none: return
        case .message(let message, let isText):
            frame = message.withUnsafeReadableBytes((isText ? ServerFrame.text : .binary).encode)
        case .pong(let payload): frame = payload.withUnsafeReadableBytes(ServerFrame.pong.encode)
        case .close(let code, let reason):
            frame = ServerFrame.closing(code, reason: reason)
            isClosing = true
        }
        context.writeAndFlush(NIOAny(frame), promise: nil)
        if isClosing { context.close(mode: .output, promise: nil) }
    }
}

final class Upgrade: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = HTTPServerRequestPart

    let decoder = ByteToMessageHandler(HTTPRequestDecoder())

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard case .head(let head) = unwrapInboundIn(data) else { return }
        guard let handshake = try? WebSocketHandshake(head) else {
            return context.close(promise: nil)
        }
        let channel = context.channel
        let pipeline = channel.pipeline.syncOperations
        pipeline.removeHandler(decoder).assumeIsolated().whenSuccess {
            pipeline.removeHandler(self, promise: nil)
            let frames = WebSocketFrameDecoder(maxFrameSize: Echo.maximumBytes)
            try? pipeline.addHandlers(ByteToMessageHandler(frames), Echo())
            channel.writeAndFlush(
                ByteBuffer(string: handshake.response(subprotocol: nil)), promise: nil)
        }
    }
}

let server = try ServerBootstrap(group: MultiThreadedEventLoopGroup(numberOfThreads: 1))
    .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
    .childChannelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
            let upgrade = Upgrade()
            try channel.pipeline.syncOperations.addHandlers(upgrade.decoder, upgrade)
        }
    }
    .bind(host: "127.0.0.1", port: 0).wait()
print(server.localAddress?.port ?? 0)
fflush(nil)
try server.closeFuture.wait()
