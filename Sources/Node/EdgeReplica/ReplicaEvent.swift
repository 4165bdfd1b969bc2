import EdgeTypes

/// What a `ReplicaNode` tells its operator and its status pages.
package enum ReplicaEvent: Sendable {
    /// The node can take requests. It comes once.
    case ready
    /// The process must end at once.
    case mustEnd(Reason)
    case diskStalled(Bool)
    /// See `Exhaustion`.
    case exhausted
    /// The arbiter has stopped replying, with this error, or replies again.
    case arbiterSilent(String?)
    /// The store lacks entries that no journal here has, or has them again.
    case storeIncomplete(Bool)
    case targetChanged(PlacementTarget)
    case foreignTarget
    /// The arbiter has applied a change that this node asked for.
    case replicasChanged(ShardConfiguration)
    /// A shard continues from this disk after all its members have restarted.
    case reopens(ShardConfiguration, isSealed: Bool)
    /// A shard continues from the store after all its members were forgotten.
    case rebuilds(ShardConfiguration)
    /// The agent opens a shard of which this process is no member.
    case opens(ShardConfiguration)
    case opensWithoutLog(ShardID, error: String)
    /// The node has looked at its shards, which it does five times a second.
    case surveyed

    package enum Reason: Error, Hashable, Sendable {
        /// The arbiter names a later process of this node.
        case laterStart
        /// An operator has declared this node's data directory gone.
        case forgotten
        /// The protocol's floor has risen above this process since its start.
        case belowFloor(UInt16)
        case onlyCopyUnreadable(ShardID, error: String)
        case arbiterLacksShard(ShardID)
        case arbiterOlder(ShardID, epoch: UInt32, diskEpoch: UInt32)
    }
}
