import EdgeCluster
import EdgeTypes

extension Placement {
    /// The shard of a pool's slice or branch, by the definition that this core has.
    @inline(__always)
    func shard(of key: PoolKey, slice: UInt32, _ pools: borrowing PoolTable) -> ShardID {
        guard pools.hasPlacedPools else { return shard(of: key, slice: slice) }
        let held =
            Holder.isBranch(slice)
            ? pools.treasury(key, seat: slice)?.pool : pools.find(key, slice: slice)?.pool
        guard let pool = held ?? pools.find(key) else { return shard(of: key, slice: slice) }
        return pools[pool].shard(ofSlice: slice, self)
    }
}
