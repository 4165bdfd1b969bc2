import EdgeCluster
import EdgeTypes

/// What a core of a replicated cluster knows about the replicas of its shards.
struct Replicas: Sendable {
    let me: ReplicaID
    /// The replication state of each local shard.
    var shards: [ShardReplica]
    /// For each local shard, true if it arrived with every acknowledged write, including those of
    /// `memory` pools. A clean stop passes that on to the next process.
    var isWhole: [Bool]
    /// By shard: its log is being rebuilt from the store, and will be saved as a snapshot.
    var isRebuilding: [Bool]
    /// For each local shard, the epoch at which its log began on this node. Journal entries of
    /// earlier epochs belong to discarded logs.
    var born: [UInt32]
    /// The peers with which this core replicates shards, in either direction. A peer's index is its
    /// bit in `ShardState.followers`, and is reused once the peer is gone.
    var partners: [Partner] = []
    /// For each node, the lease that its latest process has granted.
    var leases: [Lease] = []
    var streams = CommitStreams()
    var recent: RecentEntries
    /// Entries of shards without other replicas that are not on disk yet, oldest first.
    var unflushed: [Unflushed] = []
    /// Shards that must wait for the disk to hold their entries up to the end of this step.
    var flushing: [Int] = []
    /// The log suffixes that followers lack. They are sent at the end of the step.
    var tails: [(to: ReplicaID, local: Int, after: UInt64)] = []
    /// A scratch buffer, kept to avoid allocations.
    var effects: [ReplicaEffect] = []
    /// Scratch space: for each local shard, the index of its run of entries in the message being
    /// received; −1 if it has none yet.
    var runs: [Int]
    /// Storage for those runs, kept to avoid allocations.
    var spareRuns: [EdgeNode.EntryRun]?

    /// By local shard.
    var marks: [Marks]

    /// What periodic work reads of every shard. It is small, so that a shard at rest costs little.
    struct Marks: Sendable {
        /// Counts the inputs of the shard's replica.
        var inputs: UInt32 = 0
        /// False if the replica needed no reminder, and has had no input since.
        var mayNeedReminder = true
        /// The node whose lease alone decides the shard's, and its process; nil if that is not known.
        var onlyGrantor: ReplicaID?
    }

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
            ShardReplica(shard: $0, me: me, hasStore: configuration.hasStore)
        }
        isWhole = Array(repeating: true, count: ids.count)
        isRebuilding = Array(repeating: false, count: ids.count)
        marks = Array(repeating: Marks(), count: ids.count)
        born = Array(repeating: 0, count: ids.count)
        runs = Array(repeating: -1, count: ids.count)
        recent = RecentEntries(keptBytes: configuration.recentBytes)
    }
}
