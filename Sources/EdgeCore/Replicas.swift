import EdgeCluster
import EdgeTypes

/// What a core of a replicated cluster knows about the replicas of its shards.
struct Replicas: Sendable {
    let me: ReplicaID
    /// By local shard.
    var shards: [ShardReplica]
    /// By local shard: whether it came here with all that was acknowledged, of `memory` pools too. A
    /// process that was started again knows that of none: the one before may have ended in good order,
    /// and not have served it yet.
    var isWhole: [Bool]
    /// By local shard: the epoch at which its log began here. What the journal holds of earlier ones
    /// is of logs that were dropped.
    var born: [UInt32]
    /// Other processes that follow shards here or are followed: their numbers are bits of
    /// `ShardState.followers`. One that is gone gives its number to the next.
    var partners: [Partner] = []
    /// By node: the lease that its last life has given.
    var leases: [Lease] = []
    var streams = CommitStreams()
    var recent: RecentEntries
    /// Entries of shards without other members that the disk does not hold yet, oldest first.
    var unflushed: [Unflushed] = []
    /// Shards that wait for the disk with what they hold at the end of this step.
    var flushing: [Int] = []
    /// What followers miss, to be sent at the end of the step.
    var tails: [(to: ReplicaID, local: Int, after: UInt64)] = []
    /// Reused.
    var effects: [ReplicaEffect] = []
    /// By local shard: the number of its run in the message that is taken; -1: none yet. Reused.
    var runs: [Int]

    struct Partner: Sendable {
        var id: ReplicaID
        var bytes: [UInt8] = []
    }

    struct Lease: Sendable {
        var boot: UInt64 = 0
        var untilNs: UInt64 = 0
    }

    struct Unflushed: Sendable {
        var position: UInt64
        var local: Int
        var sequence: UInt64
        var incarnation: UInt32
    }

    init(_ configuration: NodeConfiguration, _ me: ReplicaID, shards ids: [ShardID]) {
        self.me = me
        shards = ids.map {
            ShardReplica(
                shard: $0, me: me, hasStore: configuration.hasStore,
                mutant: configuration.replicationMutant)
        }
        isWhole = Array(repeating: true, count: ids.count)
        born = Array(repeating: 0, count: ids.count)
        runs = Array(repeating: -1, count: ids.count)
        recent = RecentEntries(keptBytes: configuration.recentBytes)
    }
}
