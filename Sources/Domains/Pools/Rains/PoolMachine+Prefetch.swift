import EdgeCluster
import EdgeMemory
import EdgeTypes

extension PoolMachine {
    /// One link in the chain of memory reads of a grab. Each link holds the address of the next.
    public enum PrefetchLink: Sendable {
        case pool
        case slot
        case slice
        case claim
    }

    /// Prefetches one link of the memory that a grab will read. Changes nothing but CPU caches.
    ///
    /// This is for a caller that steps many nodes in turn and knows the coming requests. A step
    /// overlaps the memory stalls within its batch, which does not help a batch of one. Call this
    /// for each link in order, with other work between the calls.
    ///
    /// The method is `mutating` only because Swift 6.3 copies a borrowed slice but not a mutable
    /// one.
    public mutating func prefetch(_ pool: PoolKey, _ user: UserID, _ link: PrefetchLink) {
        guard pool == lastPool, lastPoolIndex >= 0 else { return }
        if link == .pool { return pools.prefetch(lastPoolIndex) }
        guard let slice = pools[lastPoolIndex].map.slice(of: user, region: 0) else { return }
        if link == .slot { return pools[lastPoolIndex].slots.prefetch(Int(slice)) }
        let slot = Int(pools[lastPoolIndex].slots[Int(slice)])
        guard slot >= 0 else { return }
        if link == .slice { return slices.prefetch(slot) }
        slices[slot].prefetch(slices[slot].hash(user))
    }
}
