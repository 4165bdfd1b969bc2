import EdgeMachine
import Pools
import Rooms

/// What the Java and Swift clients need to know about a command, beyond its syntax.
extension CommandSpec {
    /// What a reply may wait for. A connection's replies keep their order, so clients give each lane
    /// its own connections.
    enum Lane: String {
        /// Only the cluster's own nodes. There is one for each kind of command that `CommandOrder`
        /// runs together, because a change of kind waits for all earlier replies.
        case shared, read, keyed, message, mixed
        /// The store, if the pool, order or trade has left memory.
        case archive
        case store
        case provider
    }

    var lane: Lane {
        switch inListener {
        case .giftSend: laneOfEffect
        case .rainTop, .rainEntries, .stockEntries, .rainShares, .stockShares, .events,
            .walletHistory, .walletFind,
            .walletHoldInfo, .walletStatement, .walletReverse, .walletFrozen:
            .store
        case .cashier: isPaged ? .store : isReadOnly ? .archive : .provider
        case .order: group == "refund" ? .provider : .archive
        case nil where isOfPools: isPaged ? .store : isRouted && !isReadOnly ? .shared : .archive
        case nil:
            [RoomCommand.messages, .pin].contains { $0.spec.name == name } ? .store : laneOfEffect
        }
    }

    private var laneOfEffect: Lane {
        switch effect {
        case .take, .local: .shared
        case .read: .read
        case .keyed: .keyed
        case .message: .message
        case .handshake, .release, .control, .exclusive: .mixed
        }
    }

    /// True if the first or second argument is a user, whose node decides it in a large pool.
    var isRouted: Bool { isOfPools && arguments.prefix(2).contains { $0.kind == .user } }

    /// True if its first argument, or its option `ORDER`, is the id of an order or a cart. That id
    /// names the shard that decides it.
    var isRoutedByOrder: Bool {
        group == "order" || arguments.contains { $0.name == "order" || $0.name == "cart" }
    }

    /// True if it gives back what the caller holds, so that a cancelled caller must still send it.
    var isCleanup: Bool {
        ["lock.release", "wallet.void", "order.cancel", "cart.cancel"].contains(name)
    }

    private var isOfPools: Bool { PoolCommand.allCases.contains { $0.spec.name == name } }
    private var isPaged: Bool { arguments.contains { $0.name == "cursor" } }
}
