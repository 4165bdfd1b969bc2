import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Which commit stream a reply waits on.
extension PoolMachine {
    /// On whom answers to operators wait: rare, and what they tell comes from many shards. On the
    /// disk as well, whatever the pool's users are promised: a pool that was made is there when all
    /// members have lost their power.
    var operatorStream: UInt8 {
        guard configuration.isReplicated else { return CommitStream.disk }
        return has(.operatorsBeforeDisk)
            ? CommitStream.all : CommitStream.all | CommitStream.andDisk
    }

    /// Says on whom the answers to a request wait, from the first that it got on. Others' that it has
    /// let go meanwhile wait on theirs.
    mutating func mark(
        _ first: Int, _ request: Request, _ effects: inout EffectBuffer, _ log: borrowing ShardLog
    ) {
        guard first < effects.replies.count else { return }
        let stream = stream(of: request, log)
        for index in first..<effects.replies.count
        where effects.replies[index].ticket == request.ticket {
            effects.replies[index].stream = stream
        }
    }

    /// The stream on which the reply to a request waits.
    package func stream(of request: Request, _ log: borrowing ShardLog) -> UInt8 {
        switch request.operation {
        case .grab, .claims, .reserve, .orders:
            guard let pool = pools.find(request.pool),
                let slice = pools[pool].map.slice(of: request.user, region: request.region)
            else { return CommitStream.disk }
            let shard = placement.shard(of: request.pool, slice: slice)
            guard placement.core(of: shard) == configuration.core else { return CommitStream.disk }
            let local = placement.localIndex(of: shard)
            return log.shards[local].stream | log.shards[local].givenFlag | pools[pool].streamFlags
        case .orderPay, .orderCancel, .orderRefund, .orderInfo:
            let shard = request.order.shard
            guard Int(shard) < placement.shards, placement.core(of: shard) == configuration.core
            else { return CommitStream.disk }
            let local = placement.localIndex(of: shard)
            // Of an order that has left memory, the request says which SKU it is.
            let isJournaled =
                books[local].slot(of: request.order).map {
                    books[local].durability(slot: $0) == .journal
                } ?? pools.find(request.pool).map {
                    pools[$0].definition.durability == .journal
                } ?? false
            return log.shards[local].stream | log.shards[local].givenFlag
                | (isJournaled ? CommitStream.andDisk : 0)
        case .poolCreate, .poolInfo, .poolWarm, .poolAlter, .poolPause, .poolResume, .poolClose,
            .poolRefill, .poolResolve, .poolList:
            return operatorStream
        }
    }
}
