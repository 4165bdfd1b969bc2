import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Selects the commit stream that a reply waits on.
extension PoolMachine {
    /// Sets the commit stream of a request's replies, from index `first` on. Replies to other
    /// requests that it has released from a wait queue keep their own streams.
    mutating func mark(
        _ first: Int, _ request: Request, _ payload: Payload?, _ effects: inout EffectBuffer,
        _ log: borrowing ShardLog
    ) {
        guard first < effects.replies.count else { return }
        let stream = stream(of: request, payload, log)
        for index in first..<effects.replies.count
        where effects.replies[index].ticket == request.ticket {
            effects.replies[index].stream = stream
            // A repeat can report money that has moved in wallets, whatever the SKU's durability.
            if log.hasWallets, effects.replies[index].shape == .outcome,
                effects.replies[index].outcome == .repeat
            {
                effects.replies[index].stream |= CommitStream.andDisk
            }
        }
    }

    /// The stream on which the reply to a request waits.
    package func stream(of request: Request, _ payload: Payload?, _ log: borrowing ShardLog)
        -> UInt8
    {
        switch request.operation {
        case .grab, .claims, .reserve, .orders, .cartReserve:
            guard let pool = pools.find(request.pool),
                let slice = pools[pool].slice(of: request, payload)
            else { return CommitStream.disk }
            let shard = placement.shard(of: request.pool, slice: slice, pools)
            guard placement.core(of: shard) == configuration.core else { return CommitStream.disk }
            let local = placement.localIndex(of: shard)
            // A cart is as durable as the strictest of its SKUs, and of those that it replaces.
            var flags = pools[pool].streamFlags
            if request.operation == .cartReserve, let options = payload?.options {
                for item in options.items {
                    flags |= pools.find(item.pool).map { pools[$0].streamFlags } ?? 0
                }
                if let id = options.replaces, let old = books[local].cart(of: id) {
                    for line in books[local].units(of: old) {
                        flags |= pools.find(line.pool).map { pools[$0].streamFlags } ?? 0
                    }
                }
            }
            return log.shards[local].stream | log.shards[local].givenFlag | flags
        case .orderPay, .orderCancel, .orderRefund, .orderInfo, .orderExtend, .cartPay, .cartCancel,
            .cartInfo:
            let shard = request.order.shard
            guard Int(shard) < placement.shards, placement.core(of: shard) == configuration.core
            else { return CommitStream.disk }
            let local = placement.localIndex(of: shard)
            // If the order is no longer in memory, the request names its SKU. A retired SKU's
            // durability is unknown, so the stricter one applies.
            let orders = books[local].cart(of: request.order) ?? Cart(id: request.order, lines: 1)
            let isJournaled = orders.contains { order in
                books[local].slot(of: order).map {
                    books[local].durability(slot: $0) == .journal
                } ?? pools.find(request.pool).map {
                    pools[$0].definition.durability == .journal
                } ?? books[local].retired.hasDropped
            }
            let stream = log.shards[local].stream | log.shards[local].givenFlag
            guard isJournaled else { return stream }
            return stream
                | (request.operation == .orderInfo || request.operation == .cartInfo
                    ? log.durableStream(local) : CommitStream.andDisk)
        case .poolCreate, .poolInfo, .poolWarm, .poolAlter, .poolPause, .poolResume, .poolClose,
            .poolRefill, .poolWithdraw, .poolResolve, .poolList, .domain:
            return commands.stream
        }
    }
}
