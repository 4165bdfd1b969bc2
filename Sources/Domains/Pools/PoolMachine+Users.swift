import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire

/// Finds a user's shard. A pool identifies a user whose id is text by a keyed hash of the text
/// (`UserKey`). A forwarded request carries the text, and each core that knows the pool computes the
/// hash.
extension PoolMachine {
    /// True once every node can read the messages and entries of text users.
    func acceptsTextUsers(_ log: borrowing ShardLog) -> Bool {
        log.spoken >= ProtocolVersion.textUsers
    }

    /// Rejects the request of a text user while some node runs an earlier protocol.
    mutating func rejectTextUser(
        _ ticket: Ticket, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        log.counters.errors &+= 1
        effects.fail(ticket, .tryAgain, Self.textUsersDetail, waits: false)
    }

    private static let textUsersDetail =
        "user ids that are not numbers need protocol \(ProtocolVersion.textUsers) on every node; "
        + "finish the upgrade"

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

    /// The payload with a new pool in a form that every node can read.
    func readableByAll(_ payload: Payload?, _ log: borrowing ShardLog) -> Payload? {
        if case .resolved(_, let actor) = payload, log.spoken < ProtocolVersion.saleEndings {
            return .actor(actor)
        }
        guard case .definition(var definition, let actor) = payload else { return payload }
        if log.spoken < ProtocolVersion.poolRecords {
            definition.recordedMaker = nil
            if !acceptsTextUsers(log) { definition.userSecret = nil }
        }
        definition.hasOptionBlock =
            log.spoken >= ProtocolVersion.optionBlock && !OptionBlock.bytes(of: definition).isEmpty
        return .definition(definition, actor: actor)
    }
}
