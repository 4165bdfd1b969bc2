/// One shard's part of a follower's acknowledgement: a `ReplicaMessage.position` with its shard.
public struct ShardPosition: BitwiseCopyable, Hashable, Sendable {
    public var shard: ShardID
    public var epoch: UInt32
    public var greeting: UInt32
    public var last: UInt64

    @inlinable
    public init(shard: ShardID, epoch: UInt32, last: UInt64, greeting: UInt32) {
        self.shard = shard
        self.epoch = epoch
        self.greeting = greeting
        self.last = last
    }

    @inlinable
    public var message: ReplicaMessage { .position(epoch: epoch, last: last, greeting: greeting) }
}
