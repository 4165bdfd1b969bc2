import Admission
import NIOCore
import NIOTLS

/// Stands between a client's socket and its decoder, and lets input through a quantum at a time.
///
/// A short read passes at once if the loop has time for it. Any other is held here until the
/// connection's turn comes (`TurnQueue`). Decoders therefore never get more than a
/// quantum at once, which bounds both the time that they take and the replies that they cause.
final class InputGate: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer

    /// A cycle until the connection closes.
    private var connection: ClientConnection?
    private var context: ChannelHandlerContext?
    private let turns: TurnQueue
    private let budget: LoopBudget
    private let quantumBytes: Int
    private(set) var held: ByteBuffer?
    /// The client has closed its output, and the decoder has yet to learn of it.
    private(set) var holdsEnd = false

    /// A read of this size suggests that more waits in the socket, so reading stops at once.
    private static let longReadBytes = 8 * 1_024

    init(for connection: ClientConnection, quantumBytes: Int) {
        turns = connection.loop.turns
        budget = connection.loop.budget
        self.quantumBytes = quantumBytes
        attach(connection)
    }

    var heldBytes: Int { held?.readableBytes ?? 0 }

    /// Passes input to `connection` from here on.
    func attach(_ connection: ClientConnection) {
        self.connection = connection
        connection.gate = self
        connection.times.didRead(atNs: monotonicNowNs())
        if holdsEnd { context?.close(promise: nil) }
    }

    /// Drops what is held, and all input until the next `attach`.
    func detach() {
        connection?.gate = nil
        connection = nil
        held = nil
    }

    func dropInput() { held = nil }

    func handlerAdded(context: ChannelHandlerContext) { self.context = context }

    func handlerRemoved(context: ChannelHandlerContext) {
        self.context = nil
        detach()
        budget.noteEvent()
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard let connection, !connection.isFinishing else { return }
        let buffer = unwrapInboundIn(data)
        let size = buffer.readableBytes
        let nowNs = monotonicNowNs()
        if held == nil { connection.times.didRead(atNs: nowNs) }
        turns.didBuffer(size)
        var lane: Lane?
        if connection.pauses.isEmpty, size <= quantumBytes, budget.mayDecode(nowNs: nowNs) {
            lane = turns.laneIfOccupied(connection.lane(for: buffer))
            if lane == nil {
                connection.unparsedBytes &+= size
                return connection.receive(buffer, through: context)
            }
        }
        // A grab may yet follow what waits in a lower lane.
        let awaitsMore = held == nil || (connection.mayMoveUp && heldBytes < quantumBytes)
        held.setOrWriteImmutableBuffer(buffer)
        if !awaitsMore || size >= Self.longReadBytes { connection.pause(.turn) }
        if connection.mayMoveUp { lane = connection.lane(afterAdding: buffer) }
        connection.waitForTurn(in: lane)
    }

    /// No handler behind the gate needs this event.
    func channelReadComplete(context: ChannelHandlerContext) { budget.noteEvent() }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        budget.noteEvent()
        context.fireErrorCaught(error)
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if case .handshakeCompleted? = event as? TLSUserEvent { connection?.handshake?.finish() }
        guard case .inputClosed? = event as? ChannelEvent, let connection,
            !connection.isFinishing, !connection.pauses.isEmpty
        else { return context.fireUserInboundEventTriggered(event) }
        // The requests that came before the end are served first.
        holdsEnd = true
        connection.waitForTurn()
    }

    /// Gives the decoder the next quantum, if any input is held.
    func passQuantum() {
        let size = min(heldBytes, quantumBytes)
        guard let slice = held?.readSlice(length: size) else { return }
        if heldBytes == 0 { held = nil }
        connection?.unparsedBytes &+= size
        if let context { connection?.receive(slice, through: context) }
    }

    /// Tells the decoder if the client has closed its output. Nothing may be held.
    func passEnd() {
        guard holdsEnd else { return }
        holdsEnd = false
        context?.fireUserInboundEventTriggered(ChannelEvent.inputClosed)
    }
}
