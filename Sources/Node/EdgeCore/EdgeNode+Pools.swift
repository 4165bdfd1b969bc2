import EdgeMachine
import EdgeMemory
import EdgeTypes
import Pools

/// The shells' direct calls to the pools: the fast path of a restart, and look-ups.
extension EdgeNode {
    /// Asks for the memory that `replay` of this claim will read.
    public func prefetch(_ claim: Claim) { pools.prefetch(claim) }

    /// See `PoolMachine.prefetch(_:_:_:_:)`.
    public func prefetch(_ pool: PoolKey, _ user: UserID, _ link: PoolMachine.PrefetchLink) {
        pools.prefetch(pool, user, link, log)
    }

    /// Applies a claim without making an `Entry` of it.
    public mutating func replay(_ claim: Claim, _ header: EntryHeader) throws(ReplayError) {
        try pools.replay(claim, header, &log)
        if !log.notices.isEmpty { domains.takeNotices(&log) }
    }

    /// Passes requests between the pools and the other machines: see `Clearance`.
    mutating func exchange(into effects: inout EffectBuffer) {
        domains.exchange(&log, into: &effects) { pools.resume(&$0, &$1, into: &$2) }
    }

    /// What the other cores of this node must know about the pools whose home is here.
    public var announcements: [ShardMessage] { pools.announcements(log) }

    /// Takes another core's announcement, before anything is served.
    public mutating func adopt(_ announcement: ShardMessage) { pools.adopt(announcement, &log) }

    /// The shard of a user's claims or orders, as far as this core knows the pool.
    public func shard(of user: UserName, in pool: PoolKey, region: UInt32) -> UserShard {
        pools.shard(of: user, in: pool, region: region)
    }

    /// True if this core would by itself tell a user of a slice elsewhere that it is sold out.
    public func refusesAtDoor(_ user: UserID, _ pool: PoolKey, slice: UInt32, now: Instant) -> Bool
    {
        pools.refusesAtDoor(user, pool, slice: slice, now: now, log)
    }

    /// The quarantined units of the shards that this core serves.
    public var quarantinedUnits: QuarantinedUnits { pools.quarantinedUnits(log) }

    /// The names of the pools that a loss on a local shard may affect, sorted.
    public func poolNames(on shard: ShardID) -> [String] { pools.poolNames(on: shard, log) }
}
