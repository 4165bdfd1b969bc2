import Glibc
import NIOCore
import Synchronization

/// Stops a client listener from accepting while the node has too many sockets open.
///
/// A connection beyond the limit is rejected on its own event loop. If that loop is busy, the
/// listener could otherwise accept thousands meanwhile, and use up the reserved descriptors.
final class AcceptLimiter: ChannelDuplexHandler {
    typealias InboundIn = any Channel
    typealias InboundOut = any Channel
    typealias OutboundIn = Never

    private let shared: ServerShared
    private let kind: ClientListeners.Kind
    private let limit: Int
    /// The last accept failed, for want of descriptors or memory. Trying again at once would spin.
    private var hasFailed = false

    init(_ shared: ServerShared, _ kind: ClientListeners.Kind) {
        self.shared = shared
        let limits = shared.settings.limits
        // Phones stop earlier, so that their dials never keep the RESP listener from accepting.
        let spare = limits.spareConnections * (kind == .resp ? 2 : 1)
        limit = limits.connections + spare + DescriptorBudget.rejectedSockets
        self.kind = kind
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        shared.sockets.wrappingAdd(1, ordering: .relaxed)
        unwrapInboundIn(data).closeFuture.whenComplete { [shared] _ in
            shared.sockets.wrappingSubtract(1, ordering: .relaxed)
        }
        context.fireChannelRead(data)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        if let error = error as? IOError, error.isShortage, !hasFailed {
            hasFailed = true
            try? context.channel.syncOptions?.setOption(.autoRead, value: false)
            context.eventLoop.assumeIsolated().scheduleTask(in: .milliseconds(20)) { [self] in
                hasFailed = false
                try? context.channel.syncOptions?.setOption(.autoRead, value: true)
            }
        }
        context.fireErrorCaught(error)
    }

    func read(context: ChannelHandlerContext) {
        let exempt = kind == .resp ? 0 : shared.spareBackEnds.load(ordering: .relaxed)
        guard shared.sockets.load(ordering: .relaxed) - exempt >= limit else {
            return context.read()
        }
        let channel = context.channel
        context.eventLoop.scheduleTask(in: .milliseconds(1)) {
            if channel.isActive { channel.read() }
        }
    }
}

extension IOError {
    fileprivate var isShortage: Bool { [EMFILE, ENFILE, ENOBUFS, ENOMEM].contains(errnoCode) }
}
