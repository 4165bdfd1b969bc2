import EdgeCore
import EdgeJournal
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import Pools

/// One event loop of a simulated node: its core, its lane of the journal, what waits for that,
/// and its mail. What a server's loop does with threads and sockets, it does with virtual time.
final class SimulatedCore {
    var node: EdgeNode
    /// Nil unless the world's mutant alters the core's steps.
    let faulty: FaultyCore?
    var batch = RequestBatch(capacity: 64)
    /// Nil unless an `AccessWorkload` follows the list for this core.
    var access: AccessList?
    /// What the core was told last that all nodes speak.
    var spoken: UInt16?
    /// The last verdict on the node's time that the core was given.
    var time: TimeVerdict?
    var effects = EffectBuffer(capacity: 64)
    let writer: SteppedWriter
    /// Submitted and not yet written.
    var pending = ByteSink(capacity: 4_096)
    var gate: CommitGate
    /// The end of what has been written to the lane's file.
    var written: UInt64 = 0
    var submitted: UInt64 { gate.submitted }
    var committed: UInt64 { gate.committed }
    var isSyncing = false
    var syncBeganNs: UInt64 = 0
    var syncTimes = LatencyHistogram()
    var isFlushScheduled = false
    var isTickScheduled = false
    var isResendScheduled = false
    /// Requests of its connections that are on other cores.
    var forwardsInFlight = 0
    /// So much waits to be written that no connection is read.
    var isHeldBack = false
    var heldBackNs: UInt64 = 0
    /// Since when a sync has been awaited and none has ended.
    var awaitsDiskNs: UInt64?
    var stalls = StallWatch()
    /// A stalled disk ends the wait of clients: their requests are rejected.
    var holdsClients: Bool { isHeldBack && !stalls.isDiskStalled }
    var unread: [Arrival] = []

    /// The server's limits, small enough to be reached by small worlds.
    static let mostForwards = 12
    static let mostBacklogBytes = 4_096

    /// A request whose bytes have come.
    struct Arrival {
        var slot: Int
        var generation: UInt16
        var operation: Int
        var attempt: Int
    }

    /// What may leave once the lane is durable so far; in order.
    var held: [Held] = []
    var signals = SignalQueue()
    /// Replicas wait for the disk.
    var wantsDurable = false

    struct Held {
        var needs: UInt64
        var stream: UInt8
        var item: Outbound

        func waits(onAny streams: UInt64) -> Bool {
            CommitStream.isAll(stream) || streams & 1 << UInt64(CommitStream.number(stream)) != 0
        }
    }

    /// Mail on its way here, with the time it arrives: in order.
    var mailbox: [Mail] = []
    /// Mail ever posted here: names the next in draws.
    var mailCount: UInt64 = 0

    var deadlineMs: UnixMs = .max
    var deadlineGeneration = 0

    enum Outbound {
        case reply(Reply, Value?)
        case frame(OutboundFrame)
    }

    struct Mail {
        var arrivesNs: UInt64
        var content: Content

        enum Content {
            case forward(Forward)
            case frame(ShardMessage)
            case reply(Reply, Value?)
        }
    }

    init(node: consuming EdgeNode, writer: SteppedWriter) {
        gate = CommitGate(isReplicated: node.configuration.replica != nil)
        faulty = node.configuration.poolWrapper as? FaultyCore
        self.node = node
        self.writer = writer
        self.node.setBans()
    }

    var isOverBacklog: Bool { pending.count + writer.backlogBytes > Self.mostBacklogBytes }

    /// For how long the disk has accepted nothing. A full disk counts only once it is exhausted and
    /// its backlog stops the core.
    func diskStallNs(nowNs: UInt64) -> UInt64 {
        guard writer.space == .free else {
            return writer.space == .exhausted && isHeldBack ? nowNs - heldBackNs : 0
        }
        return nowNs - min(awaitsDiskNs ?? nowNs, isHeldBack ? heldBackNs : nowNs)
    }

    /// Whether all that was submitted is durable.
    var isDurable: Bool { committed == submitted }
}
