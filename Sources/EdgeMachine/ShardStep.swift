public import EdgeTypes

/// What a state machine is given for one call, and where it leaves its results.
public struct ShardStep: Sendable {
    public internal(set) var domain = DomainID(rawValue: 0)
    /// The shard's time: the wall clock, but never before its last entry. `apply` gets the time of
    /// the record, which is the same on every replica.
    public var timeMs: UnixMs = 0
    /// This process's monotonic clock. Durable state must not depend on it.
    public var monotonicNs: UInt64 = 0
    /// False while the journal is full, or the core holds `Domain.itemLimit` items of the domain.
    public internal(set) var mayGrow = true
    /// False while `DomainHost.waitingLimit` requests wait on the core.
    public internal(set) var mayWait = true
    /// False while the shard's outbox is full. Check it before committing a record that sends.
    public internal(set) var maySend = true
    /// The newest cluster protocol that every node speaks. A record that no command asks for must not
    /// be committed before the protocol that introduced it.
    public internal(set) var spoken = ProtocolVersion.oldest
    /// The records that the call has committed, in order.
    public var records: [DomainRecord] = []
    /// Holds the bytes of the last record, so that the next one needs no allocation.
    @usableFromInline var fields = FieldWriter()
    var replies: [(ticket: Ticket, error: ErrorCode?, body: Value)] = []
    var messages: [(key: PoolKey, record: DomainRecord)] = []

    @inlinable public var monotonicMs: Int64 { Int64(monotonicNs / 1_000_000) }

    public mutating func reply(_ ticket: Ticket, _ body: Value) {
        replies.append((ticket, nil, body))
    }

    public mutating func fail(_ ticket: Ticket, _ code: ErrorCode, _ text: String) {
        replies.append((ticket, code, .text(text)))
    }

    /// Has a record applied exactly once on the shard that a routing key belongs to.
    ///
    /// Call it only from `apply`. The message then exists if and only if the record that caused it is
    /// in the log, and every replica has it.
    public mutating func send(_ record: DomainRecord, toShardOf key: Text64) {
        precondition(record.bytes.count <= DomainRecord.byteLimit)
        messages.append((Domain.routingKey(key), record))
    }
}
