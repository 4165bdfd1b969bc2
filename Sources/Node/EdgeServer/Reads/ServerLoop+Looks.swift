import EdgeCore
import EdgeMachine
import EdgeTypes
import NIOCore
import Pools
import Procedures

/// What makes two `INFO`s equal. Phones and back ends read apart, since the home paces only phones.
struct PoolLook: Hashable {
    let family: PoolFamily
    let pool: PoolKey
    let isOfPhone: Bool

    var request: Request {
        Request(
            ticket: .unassigned, operation: .poolInfo, family: family, pool: pool,
            ownOnly: isOfPhone)
    }
}

extension ServerLoop {
    /// Serves a connection's `INFO` with a read that equal ones share. That includes what the read
    /// asks of the store, if the pool has retired.
    final func look(_ request: Request, then: @escaping (CoreAnswer) -> Void) {
        precondition(request.operation == .poolInfo)
        let key = PoolLook(family: request.family, pool: request.pool, isOfPhone: request.ownOnly)
        looks.ask(key, isPaced: key.isOfPhone, then: then)
    }
}

extension CoreLoop where Core == EdgeNode {
    /// The shared reads by their label in the metrics. From any thread.
    package func readSharing() -> EventLoopFuture<[(kind: String, counts: ReadCounts)]> {
        eventLoop.submit { [unowned self] in
            [
                ("pool", looks.counts), ("pool_home", core.pools.lookCounts),
                ("winners", winners.reads.counts), ("winners_home", winnerScans.reads.counts),
            ] + (startedRooms?.readSharing ?? [])
        }
    }
}
