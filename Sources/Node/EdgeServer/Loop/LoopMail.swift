import EdgeMachine
import EdgeMemory
import EdgeTypes
import NIOCore

/// What a loop exchanges with the other loops of its node, and what waits for a commit before it may
/// go to them, to another node or to the coordinator.
struct LoopMail {
    private let index: Int
    private let requestsPerStep: Int
    /// By the receiving loop.
    var outgoing: [Mail] = []
    /// Kept for its capacity.
    var incoming = Mail()
    /// This loop's requests that another loop or node has yet to reply to.
    var forwardsInFlight = 0
    /// Requests of other loops and nodes. One read of a link can hold thousands, so a tick steps only
    /// a batch of them. Their senders limit how many wait (`ServerLimits.forwardsPerLoop`).
    private var waitingForwards = CircularBuffer<(Request, Payload?)>()
    private var heldReplies: [Held<RemoteReply>] = []
    private var heldFrames: [Held<OutboundFrame>] = []
    /// Replies to the coordinator.
    var heldAnswers: [Held<RemoteReply>] = []

    init(index: Int, requestsPerStep: Int) {
        (self.index, self.requestsPerStep) = (index, requestsPerStep)
    }

    // MARK: For this loop's core, or another's

    var hasWaitingForwards: Bool { !waitingForwards.isEmpty }

    /// Adds a forwarded request to the batch, or has it wait for a later tick. The order is kept.
    @inline(__always)
    mutating func takeForward(_ request: Request, _ payload: Payload?, to batch: inout RequestBatch)
    {
        if waitingForwards.isEmpty, batch.requests.count < requestsPerStep {
            batch.append(request, optional: payload)
        } else {
            waitingForwards.append((request, payload))
        }
    }

    /// Moves one step's worth of the waiting requests to the batch.
    mutating func admitForwards(to batch: inout RequestBatch) {
        for _ in 0..<min(waitingForwards.count, requestsPerStep) {
            let (request, payload) = waitingForwards.removeFirst()
            batch.append(request, optional: payload)
        }
        if waitingForwards.isEmpty, waitingForwards.capacity > 8_192 { waitingForwards = [] }
    }

    mutating func pass(_ frame: ShardMessage, to core: Int, own batch: inout RequestBatch) {
        if core == index { batch.frames.append(frame) } else { outgoing[core].frames.append(frame) }
    }

    mutating func pass(_ input: ReplicaInput, to core: Int, own batch: inout RequestBatch) {
        if core == index {
            batch.replicas.append(input)
        } else {
            outgoing[core].replicas.append(input)
        }
    }

    // MARK: Waiting for commits

    mutating func hold(_ reply: RemoteReply, needs: Release) {
        heldReplies.append(Held(needs: needs, item: reply))
    }

    /// Sends a reply to the loop that has its connection.
    @inline(__always)
    mutating func sendBack(_ reply: RemoteReply) {
        outgoing[Int(reply.reply.ticket.core)].replies.append(reply)
    }

    /// - Returns: false if too many frames wait. The core resends one that is not confirmed.
    mutating func hold(_ frame: OutboundFrame, needs: Release) -> Bool {
        guard heldFrames.count < Mailbox.frames else { return false }
        heldFrames.append(Held(needs: needs, item: frame))
        return true
    }

    /// Sends the replies that may leave now.
    ///
    /// - Returns: the frames that may.
    mutating func release(_ gate: CommitGate) -> [OutboundFrame] {
        if !heldReplies.isEmpty {
            let released = heldReplies.take { gate.mayLeave($0.position, $0.stream) }
            for reply in released { sendBack(reply) }
        }
        guard !heldFrames.isEmpty else { return [] }
        return heldFrames.take { gate.mayLeave($0.position, $0.stream) }
    }

    /// Replaces the replies that wait on these streams by `UNKNOWN`.
    mutating func failReplies(on streams: UInt64, _ text: Value) {
        for held in heldReplies.take(where: { $0.isAmong(streams) }) {
            let unknown = Reply(ticket: held.reply.ticket, shape: .error, error: .unknown)
            sendBack(RemoteReply(reply: unknown, body: text))
        }
    }

    /// For a shard that has moved. Its new primary sends the frames again.
    mutating func dropFrames(on streams: UInt64) { _ = heldFrames.take { $0.isAmong(streams) } }
}
