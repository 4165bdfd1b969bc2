import EdgeCluster
import EdgeMemory
public import EdgeTypes

/// One core's or one node's part of a pool, for metrics.
public struct PoolGauges: Sendable {
    public var name: Text64
    public var family: PoolFamily
    /// Packets granted, or units sold.
    public var granted: Int64 = 0
    /// Units reserved and not paid yet.
    public var pending: Int64 = 0
    /// Units in slices and treasuries.
    public var available: Int64 = 0

    public func adding(_ other: PoolGauges) -> PoolGauges {
        PoolGauges(
            name: name, family: family, granted: granted + other.granted,
            pending: pending + other.pending, available: available + other.available)
    }
}

extension PoolMachine {
    /// What this core's primaries hold of a pool; nil if the pool is unknown or packed. O(slices).
    ///
    /// - Parameter served: the shards of which this core is the primary.
    public func gauges(of key: PoolKey, served: Set<ShardID>) -> PoolGauges? {
        guard let pool = pools.find(key) else { return nil }
        let family = pools[pool].definition.kind.family
        var gauges = PoolGauges(name: pools[pool].definition.name, family: family)
        for slice in pools[pool].localSlices {
            let slot = Int(pools[pool].slots[Int(slice)])
            guard slot >= 0 else { continue }
            let local = placement.localIndex(of: placement.shard(of: key, slice: slice, pools))
            let totals = family == .stock ? books[local].totals(slot: slot) : slices[slot].books
            gauges.granted += totals.granted
            gauges.pending += totals.pending
            gauges.available += totals.held
        }
        for index in pools[pool].treasuries where !treasuries[index].isClosed {
            let seat = treasuries[index].seat
            let shard =
                seat == 0 ? placement.home(of: key) : placement.shard(of: key, slice: seat, pools)
            if served.contains(shard) { gauges.available += treasuries[index].unallotted }
        }
        return gauges
    }
}
