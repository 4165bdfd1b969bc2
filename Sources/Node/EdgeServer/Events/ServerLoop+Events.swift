import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EventDelivery
import EventRuntime
import NIOCore
import Pools

/// Passes the events of a loop's entries to the node's `EventService`.
extension ServerLoop {
    /// Call it after a step, before the journal takes the entries.
    final func tapStep(_ tap: EventTap) {
        let position = commit.gate.submitted + UInt64(effects.journal.count)
        tap.read(effects.journal.bytes, position: position)
        for output in effects.replicas {
            if let shard = output.shardWithNewRole { tap.check(shard, position: position) }
        }
    }

    /// Call it whenever more entries may be committed.
    final func releaseEvents() {
        guard let tap = eventTap else { return }
        if tap.takeSyncRequest() { wantDisk() }
        guard let news = tap.takeNews(synced: commit.gate.committed) else { return }
        shared.settings.events?.service.take(news)
    }

    final func sweepEvents() {
        eventTap?.sweep(position: lastPosition)
        releaseEvents()
    }
}

extension CoreLoop: TappedLog where Core == EdgeNode {
    /// From any thread.
    package func capture(_ capture: Capture) {
        eventLoop.execute { [self] in
            eventTap?.change(to: capture, position: lastPosition)
            eventTap = eventTap ?? EventTap(self, core: Int(index), capture, position: lastPosition)
            sweepEvents()
        }
    }

    package var tappedShards: [ShardID] { core.shardIDs }

    package func end(of shard: ShardID) -> LogEnd { core.end(of: shard) }

    package func subject(_ order: OrderID) -> PoolMachine.OrderSubject? {
        core.pools.subject(order)
    }

    package func subject(_ pool: PoolKey) -> PoolMachine.PoolSubject? {
        core.pools.subject(pool)
    }

    package func nextOrderNumber(of shard: ShardID) -> UInt64 {
        core.pools.nextOrderNumber(of: shard)
    }
}
