import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Finds the shard of a treasury, a message or a user.
extension PoolMachine {
    /// True if this core serves the treasury's shard and still holds the treasury.
    func isServedHere(_ treasury: Int, _ log: borrowing ShardLog) -> Bool {
        let shard = shard(ofTreasury: treasury)
        return log.isLocal(shard) && lies(treasury, on: shard)
    }

    func shard(ofTreasury treasury: Int) -> ShardID {
        placement.shard(of: treasuries[treasury].pool, slice: treasuries[treasury].seat)
    }

    /// The seat of the treasury that allots units to a holder (a slice or a branch); 0 if this core
    /// does not know the pool. A seat is the slice whose shard holds the treasury.
    func seat(_ key: PoolKey, for holder: UInt32) -> UInt32 {
        pools.find(key).map { pools[$0].seat(for: holder) } ?? 0
    }

    /// The shard of the treasury that allots units to a holder.
    func treasuryShard(_ key: PoolKey, _ holder: UInt32) -> ShardID {
        placement.shard(of: key, slice: seat(key, for: holder))
    }

    func pool(of frame: ShardMessage) -> PoolKey {
        switch frame {
        case .open(let definition, _, _), .announce(let definition, _, _):
            return .of(definition.kind.family, definition.name)
        case .control(let key, _, _), .returnTaken(let key, _, _), .inquire(let key, _, _),
            .opened(let key, _), .controlled(let key, _, _), .allotmentTaken(let key, _, _),
            .freed(let key, _, _), .report(let key, _, _, _, _), .soldOut(let key, _),
            .renew(let key, _), .resolve(let key, _, _), .resolved(let key, _, _):
            return key
        case .outbox: preconditionFailure("`EdgeNode` gives these to the domains")
        case .askWinners(let asked): return asked.pool
        case .winners(let winners): return winners.pool
        case .ask(let asked): return asked.pool
        case .recall(let recall), .recallBranch(let recall, _, _): return recall.pool
        case .swept(let sweep): return sweep.pool
        case .allotment(let transfer), .returned(let transfer): return transfer.pool
        }
    }

    /// The shard that sends a message; nil if several shards can send it.
    ///
    /// Broadcasts count as sent by the pool's home. So do a branch's messages to its slices,
    /// although they come from the branch's shard.
    func source(of frame: ShardMessage) -> ShardID? {
        switch frame {
        case .open(let definition, _, _), .announce(let definition, _, _):
            return placement.home(of: .of(definition.kind.family, definition.name))
        case .control(let key, _, _), .returnTaken(let key, _, _), .inquire(let key, _, _),
            .resolve(let key, _, _), .soldOut(let key, _):
            return placement.home(of: key)
        case .recall(let recall), .recallBranch(let recall, _, _):
            return placement.home(of: recall.pool)
        case .outbox(let batch): return batch.from
        case .swept, .askWinners, .renew: return nil
        case .winners(let winners):
            return placement.shard(of: winners.pool, slice: winners.slice)
        case .ask(let asked): return placement.shard(of: asked.pool, slice: asked.slice)
        case .allotment(let transfer): return placement.home(of: transfer.pool)
        case .opened(let key, let slice), .controlled(let key, let slice, _),
            .allotmentTaken(let key, let slice, _), .freed(let key, let slice, _),
            .report(let key, let slice, _, _, _), .resolved(let key, let slice, _):
            return placement.shard(of: key, slice: slice)
        case .returned(let transfer):
            return placement.shard(of: transfer.pool, slice: transfer.slice)
        }
    }

    /// Finds the shard of a user's claims or orders, from this core's definition of the pool.
    public func shard(of user: UserID, in pool: PoolKey, region: UInt32) -> UserShard {
        guard let index = pools.find(pool) else { return .noPool }
        guard let slice = pools[index].map.slice(of: user, region: region) else { return .noRegion }
        return .at(placement.shard(of: pool, slice: slice))
    }

    /// True if another core or node serves the pool's home, which decides whether the pool exists.
    func isElsewhere(homeOf pool: PoolKey, _ log: borrowing ShardLog) -> Bool {
        !log.isLocal(placement.home(of: pool))
    }

    /// The shard that a message is addressed to; nil for a broadcast.
    func shard(of frame: ShardMessage) -> ShardID? {
        switch frame {
        case .open(let definition, let slice, _):
            let key = PoolKey.of(definition.kind.family, definition.name)
            return placement.shard(of: key, slice: slice)
        case .control(let key, let slice, _), .returnTaken(let key, let slice, _),
            .inquire(let key, let slice, _), .resolve(let key, let slice, _):
            return placement.shard(of: key, slice: slice)
        case .allotment(let transfer):
            return placement.shard(of: transfer.pool, slice: transfer.slice)
        case .recallBranch(let recall, let branch, _):
            return placement.shard(of: recall.pool, slice: branch)
        case .opened(let key, let slice), .controlled(let key, let slice, _),
            .allotmentTaken(let key, let slice, _):
            return treasuryShard(key, slice)
        case .ask(let asked): return treasuryShard(asked.pool, asked.slice)
        case .swept(let sweep): return treasuryShard(sweep.pool, sweep.slices.first?.slice ?? 0)
        case .returned(let transfer): return treasuryShard(transfer.pool, transfer.slice)
        case .freed(let key, _, _), .report(let key, _, _, _, _), .resolved(let key, _, _):
            return placement.home(of: key)
        case .renew(let key, _): return placement.home(of: key)
        case .askWinners(let asked):
            return placement.shard(of: asked.pool, slice: asked.slice)
        case .outbox(let batch): return batch.to
        case .announce, .recall, .soldOut, .winners: return nil
        }
    }
}
