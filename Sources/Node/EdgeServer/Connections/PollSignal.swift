import Glibc
import NIOCore
import NIOPosix

/// Tells when NIO has polled an event loop's sockets.
///
/// NIO runs tasks for as long as any is due, and reads no socket meanwhile. A timer cannot show that
/// it has polled, but a byte that comes back through a pipe does.
final class PollSignal: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private var context: ChannelHandlerContext?
    private let didPoll: () -> Void
    private let byte = ByteBuffer(integer: UInt8(1))

    init(didPoll: @escaping () -> Void) { self.didPoll = didPoll }

    /// Opens the pipe, which closes with the event loop. Call it on that loop.
    func open(on eventLoop: any EventLoop) -> EventLoopFuture<Void> {
        var ends: [Int32] = [-1, -1]
        guard pipe(&ends) == 0 else {
            return eventLoop.makeFailedFuture(IOError(errnoCode: errno, reason: "pipe"))
        }
        for end in ends { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
        let handler = NIOLoopBound(self, eventLoop: eventLoop)
        return NIOPipeBootstrap(group: eventLoop)
            .channelOption(.maxMessagesPerRead, value: 1)
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandler(handler.value)
                }
            }
            .takingOwnershipOfDescriptors(input: ends[0], output: ends[1])
            .map { _ in }
    }

    /// Has `didPoll` called during the next poll.
    ///
    /// - Returns: false if the pipe is not open.
    func request() -> Bool {
        context?.writeAndFlush(NIOAny(byte), promise: nil)
        return context != nil
    }

    func channelActive(context: ChannelHandlerContext) { self.context = context }

    func channelInactive(context: ChannelHandlerContext) { self.context = nil }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) { didPoll() }
}
