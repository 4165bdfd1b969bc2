import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

extension EdgeNode {
    /// Where the log of a local shard ends, and whether this core serves it.
    package func end(of shard: ShardID) -> LogEnd {
        let local = placement.localIndex(of: shard)
        let state = log.shards[local]
        return LogEnd(
            sequence: state.sequence,
            committed: replicas?.shards[local].committed ?? state.sequence, epoch: state.epoch,
            incarnation: state.incarnation,
            isServing: state.isServing && !state.isFenced && log.isLocal(shard))
    }
}
