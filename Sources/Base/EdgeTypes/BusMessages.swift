/// A message between two nodes. A connection delivers messages in order. If it breaks, the messages
/// in flight are lost, and a sender that awaits a reply must ask again.
///
/// Journal entries and copies of shards are raw bytes of any length. They are attached to the
/// message, as a payload is to a request, and are never copied on their way.
public enum BusMessage: Sendable {
    /// A client's request for one of the receiver's shards. The sender chooses `id`, and the reply
    /// repeats it; the request's ticket is not sent. `hops` counts how often the request has been
    /// forwarded.
    case request(id: UInt64, hops: UInt8, Request)
    /// A `request` with a payload, such as a payment id or the arguments of an operator's command.
    indirect case command(id: UInt64, hops: UInt8, Request, Payload)
    /// The reply to a `request` or a `command`. It is sent only once it is committed, so the
    /// receiver need not wait for its own journal.
    case reply(id: UInt64, Reply, Value?)
    /// A message between two shards, such as a pool's home and one of its slices. The `ShardID` is
    /// the destination.
    indirect case frame(ShardID, ShardMessage)
    case replica(ShardID, ReplicaMessage)
    /// A follower's acknowledgement of any number of shards, in order. Since protocol 27.
    case positions([ShardPosition])
    /// A shard's journal entries from the sequence `first` on. Their bytes are attached.
    case entries(ShardID, epoch: UInt32, first: UInt64)
    /// A piece of a shard's copy. Its bytes are attached.
    case copy(ShardID, BusCopy)
    /// A message about rooms, whose bytes are attached. It goes to the receiver's event loop number
    /// `key` modulo its number of loops.
    case rooms(key: UInt16)
    /// A heartbeat, which asks for a lease. The sender remembers when it sent each number, so the
    /// message carries no time. A receiver that withholds the lease does not reply, and gives the
    /// reason with `ReplicaMessage.stale`.
    case beacon(number: UInt64)
    /// The reply to a heartbeat. It grants a lease that counts from when the heartbeat was sent.
    case beaconAnswer(number: UInt64)
    /// From a node that is stopping: send no more requests on this link. From its peer, in reply:
    /// no more requests will follow.
    case closing
    /// Asks whether a silent connection still works. The reply is `pong`.
    case ping
    case pong
    /// Shows that a data link delivers. `padding` is a multiple of eight bytes.
    case probe(padding: Int)
    indirect case links(LinkReport)
}

/// The position of one piece within a copy of a shard.
public struct BusCopy: BitwiseCopyable, Hashable, Sendable {
    public var epoch: UInt32
    /// The last entry that the copy holds.
    public var last: UInt64
    /// The piece's offset in the copy, which is `totalBytes` long.
    public var offset: UInt64
    public var totalBytes: UInt64

    @inlinable
    public init(epoch: UInt32, last: UInt64, offset: UInt64, totalBytes: UInt64) {
        self.epoch = epoch
        self.last = last
        self.offset = offset
        self.totalBytes = totalBytes
    }
}

/// The size limits of messages between nodes.
public enum BusLimits {
    /// Longest message, including its first eight bytes. A longer reply is not encoded: its sender
    /// replies with an error instead.
    public static let messageBytes = 1 << 20
    /// Deepest nesting of a reply's `Value`. A value without nesting has depth 1.
    public static let valueDepth = 16
    /// Most values in one reply, including nested ones.
    public static let values = 65_536
    /// Most positions in one acknowledgement.
    public static let positions = 1_024
    /// Longest run of entries, or piece of a copy, in one message.
    public static let attachedBytes = messageBytes - 64
}
