import EdgeCluster
import EdgeTypes

extension Placement {
    /// The shard of a pool's slice. A pool in a group has its slices on the group's shards, while its
    /// treasury stays on its own home shard.
    @inline(__always)
    func shard(of key: PoolKey, slice: UInt32, _ pools: borrowing PoolTable) -> ShardID {
        guard pools.hasRules, let pool = pools.find(key, slice: slice)?.pool ?? pools.find(key)
        else {
            return shard(of: key, slice: slice)
        }
        return shard(of: pools[pool].placementKey, slice: slice)
    }
}
