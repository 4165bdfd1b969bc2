import EdgeTypes

/// What a `ShardOutbox` knows of the records between its shard and one other.
struct OutboxPeer: Sendable {
    let shard: ShardID
    /// The number of the last record from the peer that is in this shard's log.
    var received: UInt64 = 0
    /// The number of the peer's last acknowledgement in this shard's log. `queue` holds the rest.
    var acknowledged: UInt64 = 0
    var queue: [DomainRecord] = []
    /// After a loss, until the queue is renumbered: the last record that may be sent as it is.
    var survivedThrough: UInt64?
    var runs = OutboxRuns()

    // Not durable.
    /// How many records of `queue` the peer has acknowledged, although the log does not say so yet.
    var heard = 0
    /// How many records of `queue` are heard or on their way.
    var sent = 0
    /// The number of the last record that was in the log when this core began to serve the shard.
    var inherited: UInt64 = 0
    /// The first record that is not heard has waited since this time of the monotonic clock.
    var waitingSinceMs: Int64 = 0
    var owesAcknowledgement = false
    /// True if the peer is among those that may have something to be sent.
    var isPending = false

    var last: UInt64 { acknowledged + UInt64(queue.count) }
    /// The number of the last record that the peer is known to have.
    var delivered: UInt64 { acknowledged + UInt64(heard) }
    /// How many records of `queue` the peer has not acknowledged.
    var waiting: Int { queue.count - heard }

    /// How many records of `queue` may be sent.
    var sendable: Int {
        survivedThrough.map { Int(min(max($0, acknowledged), last) - acknowledged) } ?? queue.count
    }
}
