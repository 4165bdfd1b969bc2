import NIOCore
import Pools
import Synchronization

/// What `/servingz` says, on the client listener and on the admin listener.
extension ServerLoop {
    /// Why a load balancer should send nothing to this node; nil if it may. On this loop.
    ///
    /// One shard that can be served is enough. A stopped shard is stopped for all nodes, so any
    /// stricter rule would take them all out of the balancer, and the healthy shards with them.
    final var notServingText: String? {
        guard shared.isReadyNow else { return shared.notReadyText }
        if peers.contains(where: { $0.diskStall.load(ordering: .relaxed) }) {
            return "this node's disk is stalled; use another node"
        }
        if let bus, let view = shared.cluster,
            !view.servesAnyShard(isLinked: Set(bus.reached + [bus.plan.own]).contains)
        {
            return "no shard can be served through this node, because the nodes that hold them are "
                + "down or starting; see `downpour cluster status`"
        }
        guard accessStanding == .missing else { return nil }
        return "this node accepts no token until it has read the revocations from shard 0"
    }

    /// The same from any thread.
    package final func readNotServingText() -> EventLoopFuture<String?> {
        eventLoop.submit { [unowned self] in notServingText }
    }
}
