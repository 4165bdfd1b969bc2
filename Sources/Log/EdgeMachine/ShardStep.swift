import EdgeCluster
import EdgeMemory
public import EdgeTypes

/// What a state machine is given for one call, and where it leaves its results.
public struct ShardStep: Sendable {
    public internal(set) var domain = DomainID(rawValue: 0)
    public internal(set) var shard: ShardID = 0
    /// The number of shards in the cluster.
    public internal(set) var shards = 1
    /// The sequence of the shard's last entry. In `apply`, that is the record's own.
    public var sequence: UInt64 = 0
    /// False while records are replayed or replicated. Durable state must not depend on it.
    public internal(set) var isPrimary = false
    /// The shard's time: the wall clock, but never before its last entry. `apply` gets the time of
    /// the record, which is the same on every replica.
    public var timeMs: UnixMs = 0
    /// Nil if the shard's time was never set back. It is the same on every replica.
    public internal(set) var setBack: TimeSetBack?
    /// The node's time, which its replies tell to clients. Durable state must not depend on it.
    public internal(set) var nodeMs: UnixMs = 0
    /// The node's verdict on its time.
    var verdict = TimeVerdict()
    /// This process's monotonic clock. Durable state must not depend on it.
    public var monotonicNs: UInt64 = 0
    /// False while the core holds `Domain.itemLimit` items or `Domain.byteLimit` bytes of the domain.
    public internal(set) var hasMemory = true
    /// The same for `Domain.itemLimit` alone.
    public internal(set) var mayAddItems = true
    public internal(set) var isDiskFull = false
    /// As in `RequestBatch`. Durable state must not depend on it.
    var isBusy = false
    static let beatMs: Int64 = 125
    /// False in a tick of a busy core that falls between two beats. See `onBeat`.
    public internal(set) var isOnBeat = true
    /// The items that ticks may still work through, shared by all machines of the core. Once it is
    /// used up, a machine asks for its next tick in `workMs`.
    public var workLeft = 0
    public static let workMs: Int64 = 4
    /// False while `DomainHost.waitingLimit` requests wait on the core.
    public internal(set) var mayWait = true
    /// False while the shard's outbox is full. Check it before committing a record that sends.
    public internal(set) var maySend = true
    /// The same for the records that go to the shard's own `ShardGroup`.
    var maySendInGroup = true
    var staysInGroup = false
    /// The newest cluster protocol that every node speaks. A record that no command asks for must not
    /// be committed before the protocol that introduced it.
    public internal(set) var spoken = ProtocolVersion.oldestPeer
    /// The records that the call has committed, in order.
    public var records: [DomainRecord] = []
    /// Set by `execute` alone.
    public var outboxRequest: OutboxRequest?
    /// Holds the bytes of the last record, so that the next one needs no allocation.
    @usableFromInline var fields = FieldWriter()
    var replies: [Answer] = []
    /// `EffectBuffer.spareItems`, while a command runs.
    var spareItems = SpareArrays<Value>()
    var messages: [(shard: ShardID, record: DomainRecord)] = []
    var signals: [TimedSignal] = []
    var cleared: [ClearedRequest] = []
    var checks: [ArchiveCheck] = []
    var poolWork: [PoolWork] = []

    // Not tuples, which arrays copy and destroy through the runtime.
    struct Answer {
        var ticket: Ticket
        var error: ErrorCode?
        var body: Value
        var waits = true
    }

    struct TimedSignal {
        var time: SignalTime
        var body: any Sendable
    }

    /// When a signal may leave.
    public enum SignalTime: Sendable {
        /// As soon as the shard's earlier signals have left. It must promise nothing.
        case now
        case committed
        /// Once other shards also have what this one has sent them, or after about a second.
        case delivered
    }

    public var mayGrow: Bool { hasMemory && !isDiskFull }

    @inlinable public var monotonicMs: Int64 { Int64(monotonicNs / 1_000_000) }

    /// True if what looks older than its retention may be deleted, or treated as deleted. Durable
    /// state must not depend on it: ask before committing the record that deletes.
    public func mayForget(retentionMs: Int64) -> Bool {
        timeMs - TimeVerdict.toleranceMs <= nodeMs
            && verdict.mayForget(retentionMs: retentionMs, monotonicNs: monotonicNs)
    }

    /// The time from which the age of a stamp counts. See `TimeSetBack.origin`.
    public func origin(ofStampMs stampMs: UnixMs) -> UnixMs {
        setBack?.origin(ofStampMs: stampMs, nowMs: timeMs) ?? stampMs
    }

    /// `timeMs` for tokens and ids, which must keep growing when the time is set back.
    public var sortableMs: UnixMs { setBack?.sortableMs(timeMs) ?? timeMs }

    /// Declares that this call sends only to names in these two regions.
    ///
    /// If both are the shard's own, `maySend` and `SignalTime.delivered` ignore the records that wait
    /// for other regions, so that a dead region does not hold up local payments.
    public mutating func sendsOnly(to first: HomeRegion?, and second: HomeRegion?) {
        guard let first, first == second, first.group.contains(shard, of: shards) else { return }
        (staysInGroup, maySend) = (true, maySendInGroup)
    }

    public mutating func reply(_ ticket: Ticket, _ body: Value) {
        replies.append(Answer(ticket: ticket, body: body))
    }

    /// Replies with an array of one to three items. A warm core allocates nothing for it.
    public mutating func reply(
        _ ticket: Ticket, items first: Value, _ second: Value? = nil, _ third: Value? = nil
    ) {
        var items = spareItems.take()
        items.reserveCapacity(3)
        items.append(first)
        if let second { items.append(second) }
        if let third { items.append(third) }
        reply(ticket, .array(items))
    }

    /// Replies without waiting for a commit, so the body must reveal nothing that could be lost.
    public mutating func replyAtOnce(_ ticket: Ticket, _ body: Value) {
        replies.append(Answer(ticket: ticket, body: body, waits: false))
    }

    /// The time for work that no reply waits for, and that is due at `dueMs` of the monotonic clock.
    ///
    /// The shards of a busy core do such work together, on a beat, so that it shares its syncs and
    /// messages. That is the last beat up to `dueMs`, or the next one if that has passed.
    public func onBeat(_ dueMs: Int64) -> Int64 {
        guard isBusy else { return dueMs }
        return max(dueMs / Self.beatMs, monotonicMs / Self.beatMs + 1) * Self.beatMs
    }

    /// Replies as `SignalTime.delivered` says.
    public mutating func reply(whenDelivered reply: Reply, body: Value? = nil) {
        signal(DeliveredReply(reply: reply, body: body), when: .delivered)
    }

    /// Passes a request back to the pools, which execute it before the step ends. If its money is
    /// secured, the machine is then served the `ClearedRequest`.
    public mutating func resume(_ clearance: Clearance, _ verdict: Clearance.Verdict) {
        cleared.append(ClearedRequest(clearance, verdict))
    }

    /// Has the pools check orders. If any pass, the machine is served them before the step ends.
    public mutating func check(_ orders: ArchiveCheck) { checks.append(orders) }

    /// Has the pools take something right after this call. From `apply`, that is so on every replica.
    public mutating func passToPools(_ body: some Sendable) {
        poolWork.append(PoolWork(shard: shard, sequence: sequence, body: body))
    }

    public mutating func fail(_ ticket: Ticket, _ code: ErrorCode, _ text: String) {
        replies.append(Answer(ticket: ticket, error: code, body: .text(text)))
    }

    /// Has a record applied exactly once on the shard that a routing key belongs to.
    ///
    /// Call it only from `apply`. The message then exists if and only if the record that caused it is
    /// in the log, and every replica has it.
    public mutating func send(_ record: DomainRecord, toShardOf key: Text64) {
        let placement = Placement(shards: shards, cores: 1)
        send(record, to: placement.home(of: Domain.routingKey(key)))
    }

    /// As `send(_:toShardOf:)`, for a domain that places its keys itself.
    public mutating func send(_ record: DomainRecord, to shard: ShardID) {
        precondition(record.bytes.count <= DomainRecord.byteLimit && Int(shard) < shards)
        messages.append((shard, record))
    }

    /// Tells the sender of `LocalCall`s something. It does nothing on a backup.
    public mutating func signal(_ body: some Sendable, when time: SignalTime = .committed) {
        if isPrimary { signals.append(TimedSignal(time: time, body: body)) }
    }
}
