import NIOCore
import NIOHTTP1
import NIOSSL

/// One connection of an `HTTPPoster`, which carries one request at a time.
// SAFETY: used only on its channel's event loop.
final class OutboundConnection: ChannelInboundHandler, @unchecked Sendable {
    typealias InboundIn = HTTPClientResponsePart

    private static let idleTimeout = TimeAmount.seconds(30)

    private let channel: any Channel
    private let replyLimitBytes: Int
    private var promise: EventLoopPromise<HTTPPoster.Reply>?
    private var reply = HTTPPoster.Reply()
    private var isKeptAlive = false
    /// Set while the connection waits for its next request.
    private var idleTimer: Scheduled<Void>?

    init(_ channel: any Channel, replyLimitBytes: Int) {
        self.channel = channel
        self.replyLimitBytes = replyLimitBytes
    }

    var isReusable: Bool { idleTimer != nil && channel.isActive }
    var hasReplyBegun: Bool { reply.status != 0 }

    func send(_ head: HTTPRequestHead, _ body: ByteBuffer) -> EventLoopFuture<HTTPPoster.Reply> {
        precondition(promise == nil)
        idleTimer.take()?.cancel()
        let made = channel.eventLoop.makePromise(of: HTTPPoster.Reply.self)
        promise = made
        reply = HTTPPoster.Reply()
        isKeptAlive = head.isKeepAlive
        channel.write(HTTPClientRequestPart.head(head), promise: nil)
        if body.readableBytes > 0 {
            channel.write(HTTPClientRequestPart.body(.byteBuffer(body)), promise: nil)
        }
        channel.writeAndFlush(HTTPClientRequestPart.end(nil), promise: nil)
        return made.futureResult
    }

    func close() {
        idleTimer.take()?.cancel()
        channel.close(promise: nil)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard promise != nil else { return close() }
        switch unwrapInboundIn(data) {
        case .head(let head):
            reply.status = Int(head.status.code)
            reply.headers = head.headers
            isKeptAlive = isKeptAlive && head.isKeepAlive
        case .body(let part):
            let room = replyLimitBytes - reply.body.count
            reply.body.append(contentsOf: part.readableBytesView.prefix(room))
            guard part.readableBytes > room else { return }
            reply.isTruncated = true
            promise.take()?.succeed(reply)
        case .end:
            if isKeptAlive {
                idleTimer = channel.eventLoop.scheduleTask(in: Self.idleTimeout) { self.close() }
            }
            promise.take()?.succeed(reply)
        }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        // Many servers end a reply by closing without TLS's close_notify.
        if case .uncleanShutdown? = error as? NIOSSLError { return }
        promise.take()?.fail(error)
        close()
    }

    func channelInactive(context: ChannelHandlerContext) {
        idleTimer.take()?.cancel()
        let text = "the server closed the connection before its reply ended"
        promise.take()?.fail(HTTPPoster.Failure(description: text))
    }
}
