import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

extension PoolMachine {
    /// One link in the chain of memory reads of a grab. Each link holds the address of the next.
    public enum PrefetchLink: Sendable {
        case pool
        case slot
        case slice
        case claim
        /// The end of the log of claims.
        case end
    }

    /// Prefetches one link of the memory that a grab will read. Changes nothing but CPU caches.
    ///
    /// This is for a caller that steps many nodes in turn and knows the coming requests. A step
    /// overlaps the memory stalls within its batch, which does not help a batch of one. Call this
    /// for each link in order, with other work between the calls.
    package func prefetch(
        _ pool: PoolKey, _ user: UserID, _ link: PrefetchLink, _ log: borrowing ShardLog
    ) {
        guard pool == lastPool, lastPoolIndex >= 0 else { return }
        if link == .pool {
            plans.prefetchStart()
            log.owners.prefetch(Int(placement.home(of: pool)))
            return pools.prefetch(lastPoolIndex)
        }
        guard let slice = pools[lastPoolIndex].map.slice(of: PoolUser(numeric: user), region: 0)
        else { return }
        if link == .slot {
            log.owners.prefetch(Int(placement.shard(of: pool, slice: slice, pools)))
            return pools[lastPoolIndex].slots.prefetch(Int(slice))
        }
        let slot = Int(pools[lastPoolIndex].slots[Int(slice)])
        guard slot >= 0 else { return }
        if link == .slice { return slices.prefetch(slot) }
        slices[slot].prefetchEnd(isChunkKnown: link == .end)
        guard link == .claim else { return }
        log.shards.prefetch(slices[slot].localShard)
        slices[slot].prefetch(slices[slot].hash(user))
    }
}
