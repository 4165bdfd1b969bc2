import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Finds the shard of a treasury, a message or a user.
extension PoolMachine {
    /// Whether a treasury is there, and this core serves its shard.
    func isServedHere(_ treasury: Int, _ log: borrowing ShardLog) -> Bool {
        let shard = shard(ofTreasury: treasury)
        return log.isLocal(shard) && lies(treasury, on: shard)
    }

    func shard(ofTreasury treasury: Int) -> ShardID {
        placement.shard(of: treasuries[treasury].pool, slice: treasuries[treasury].seat)
    }

    /// Beside whom the treasury lies that leases to a holder, as far as this core knows the pool.
    func seat(_ key: PoolKey, for holder: UInt32) -> UInt32 {
        pools.find(key).map { pools[$0].seat(for: holder) } ?? 0
    }

    /// The shard of the treasury that leases to a holder.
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
        case .askWinners(let asked): return asked.pool
        case .winners(let winners): return winners.pool
        case .ask(let asked): return asked.pool
        case .recall(let recall), .recallBranch(let recall, _, _): return recall.pool
        case .swept(let sweep): return sweep.pool
        case .allotment(let transfer), .returned(let transfer): return transfer.pool
        }
    }

    /// The shard that a frame comes from, but for a branch's to its slices; of what is for everyone: the
    /// pool's home; nil: several.
    func source(of frame: ShardMessage) -> ShardID? {
        switch frame {
        case .open(let definition, _, _), .announce(let definition, _, _):
            return placement.home(of: .of(definition.kind.family, definition.name))
        case .control(let key, _, _), .returnTaken(let key, _, _), .inquire(let key, _, _),
            .resolve(let key, _, _), .soldOut(let key, _):
            return placement.home(of: key)
        case .recall(let recall), .recallBranch(let recall, _, _):
            return placement.home(of: recall.pool)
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

    /// Where a user's claims or orders of a pool are, as far as this core knows the pool.
    public func shard(of user: UserID, in pool: PoolKey, region: UInt32) -> UserShard {
        guard let index = pools.find(pool) else { return .noPool }
        guard let slice = pools[index].map.slice(of: user, region: region) else { return .noRegion }
        return .at(placement.shard(of: pool, slice: slice))
    }

    /// Whether another core or node knows best whether there is such a pool.
    func isElsewhere(homeOf pool: PoolKey, _ log: borrowing ShardLog) -> Bool {
        !log.isLocal(placement.home(of: pool))
    }

    /// The shard that a frame is for; nil: for everyone.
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
        case .announce, .recall, .soldOut, .winners: return nil
        }
    }
}
