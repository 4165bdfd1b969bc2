import EdgeMachine
import EdgeReconciler
import EdgeTypes
import Pools

/// What an `EventTap` reads of a core between its steps. The server and the simulator implement it.
package protocol TappedLog: AnyObject {
    var tappedShards: [ShardID] { get }

    func end(of shard: ShardID) -> LogEnd
    func subject(_ order: OrderID) -> PoolMachine.OrderSubject?
    func subject(_ pool: PoolKey) -> PoolMachine.PoolSubject?
    func nextOrderNumber(of shard: ShardID) -> UInt64
}

/// The types of events that the cores copy into the ring.
package struct Capture: Equatable, Sendable {
    package var types: EventTypes = []
    /// Those that a queue wants `AFTER commit`. Their entries are synced at once.
    package var early: EventTypes = []
    package var installation: Installation?
}

/// What a core tells its node's `EventHub`, in order within each shard.
package struct LogNews: Sendable {
    enum Role: Equatable, Sendable {
        case backup
        /// The core serves the shard, but some of its entries may not be committed yet.
        case starting(isTakeover: Bool)
        case primary
    }

    enum Item: Sendable {
        /// Earlier events are not valid any more, or some are missing. These types follow.
        case restart(EventTypes)
        /// These types follow.
        case capture(EventTypes)
        /// All captured events since the last item.
        case events([RecentEvent])
        case role(Role, epoch: UInt32)
    }

    let core: Int
    /// Each with the shard's last entry at that time. On a primary, that entry is committed and synced.
    var items: [(shard: ShardID, through: UInt64, item: Item)] = []
}

extension ReplicaOutput {
    /// The shard for which `EventTap.check` is due.
    package var shardWithNewRole: ShardID? {
        switch self {
        case .serves(let shard, _, _, _, _), .stops(let shard, _), .discarded(let shard): shard
        case .handedOver(let configuration): configuration.shard
        default: nil
        }
    }
}
