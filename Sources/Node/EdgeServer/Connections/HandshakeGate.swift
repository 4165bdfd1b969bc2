import Admission
import EdgeBus
import NIOCore

/// Stands between a client's socket and TLS, and lets the handshake go on only in turns.
///
/// A handshake costs as much as a hundred grabs, so it must not begin when its ClientHello is read.
/// The gate leaves the pipeline once the handshake is complete.
final class HandshakeGate: ChannelDuplexHandler, RemovableChannelHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer
    typealias OutboundIn = ByteBuffer

    /// A cycle until the gate leaves the pipeline.
    private var connection: ClientConnection?
    private var context: ChannelHandlerContext?
    /// Where the ClientHello waits.
    private let firstLane: Lane
    private var held: ByteBuffer?
    /// True once the node has replied, which is after the expensive signature.
    private var hasReplied = false
    private var hasStoppedReading = false
    /// When the first input came, by the loop's clock; nil if none has.
    private var beganMs: Int64?

    /// A ClientHello is far shorter, but requests may follow the end of a handshake at once.
    private static let enoughBytes = 8 * 1_024

    init(for connection: ClientConnection, firstLane: Lane) {
        self.connection = connection
        self.firstLane = firstLane
        connection.handshake = self
    }

    var heldBytes: Int { held?.readableBytes ?? 0 }

    private var lane: Lane { hasReplied && firstLane == .handshakes ? .joins : firstLane }

    func handlerAdded(context: ChannelHandlerContext) { self.context = context }

    func handlerRemoved(context: ChannelHandlerContext) {
        connection?.handshake = nil
        connection = nil
        self.context = nil
        held = nil
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        // A connection beyond the node's limit is closing, and TLS only reads its last words.
        guard let connection, connection.context != nil else {
            return context.fireChannelRead(data)
        }
        let turns: TurnQueue = connection.loop.turns
        if beganMs == nil { beganMs = connection.loop.nowMs }
        if held == nil {
            if hasReplied, connection.loop.budget.mayDecode(nowNs: monotonicNowNs()),
                turns.laneIfOccupied(lane) == nil
            {
                return context.fireChannelRead(data)
            }
            turns.add(connection, to: lane, forHandshake: true)
        }
        let buffer = unwrapInboundIn(data)
        held.setOrWriteImmutableBuffer(buffer)
        turns.didBuffer(buffer.readableBytes)
    }

    func read(context: ChannelHandlerContext) {
        if heldBytes >= Self.enoughBytes { hasStoppedReading = true } else { context.read() }
    }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        if unwrapOutboundIn(data).readableBytes > 0 { hasReplied = true }
        context.write(data, promise: promise)
    }

    /// Runs the next step of the handshake, or closes the connection if the turn is shed.
    ///
    /// - Returns: false if the client has gone.
    func take(_ turn: Turn) -> Bool {
        guard let context, let connection, let input = held.take() else { return false }
        if let cause = turn.shedCause {
            connection.loop.turns.shed(turn.lane, cause)
            context.close(promise: nil)
            return true
        }
        // NIO would see the end only in its next poll.
        if !hasReplied, context.channel.hasHungUp {
            context.close(promise: nil)
            return false
        }
        if hasStoppedReading {
            hasStoppedReading = false
            context.read()
        }
        context.fireChannelRead(wrapInboundOut(input))
        // From the head, because the gate may have left the pipeline by now.
        context.pipeline.syncOperations.fireChannelReadComplete()
        return true
    }

    /// TLS has completed the handshake, with the input that this gate gave it last.
    func finish() {
        guard let context else { return }
        context.pipeline.syncOperations.removeHandler(context: context, promise: nil)
    }

    /// Closes a handshake that was begun and not finished within `ServerLimits.stallMs`.
    func sweep(nowMs: Int64) {
        guard let connection, let beganMs, held == nil,
            nowMs - beganMs >= connection.loop.limits.stallMs
        else { return }
        connection.loop.telemetry.statistics.cutOff &+= 1
        context?.close(promise: nil)
    }
}
