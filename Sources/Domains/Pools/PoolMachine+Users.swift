import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Finds a user's shard. A pool identifies a user whose id is text by a keyed hash of the text
/// (`UserKey`). A forwarded request carries the text, and each core that knows the pool computes the
/// hash.
extension PoolMachine {
    /// The number under which a pool knows a text user; 0 if this core does not know the pool.
    func number(of text: UserText, in pool: PoolKey) -> UserID {
        pools.find(pool).map { pools[$0].userKey.number(of: text) } ?? 0
    }

    /// Finds the shard of a user's claims or orders, from this core's definition of the pool.
    private func shard(of user: PoolUser, in pool: PoolKey, region: UInt32) -> UserShard {
        guard let index = pools.find(pool) else { return .noPool }
        guard let slice = pools[index].map.slice(of: user, region: region) else { return .noRegion }
        return .at(placement.shard(of: pool, slice: slice, pools))
    }

    /// True if another core or node serves the pool's home, which decides whether the pool exists.
    func isElsewhere(homeOf pool: PoolKey, _ log: borrowing ShardLog) -> Bool {
        !log.isLocal(placement.home(of: pool))
    }

    /// The shard of a user's claims or orders, as far as this core knows the pool.
    public func shard(of user: UserName, in pool: PoolKey, region: UInt32) -> UserShard {
        switch user {
        case .number(let number): shard(of: PoolUser(numeric: number), in: pool, region: region)
        case .text(let text):
            shard(
                of: PoolUser(text: text, number: number(of: text, in: pool)), in: pool,
                region: region)
        }
    }
}
