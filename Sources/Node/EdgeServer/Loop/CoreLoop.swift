import EdgeMemory
import EdgeReplica
import EdgeTypes
public import NIOCore

/// A loop with its core.
public final class CoreLoop<Core: SteppingCore & ~Copyable>: ServerLoop, @unchecked Sendable {
    // SAFETY: as the loop itself: the core is touched on `eventLoop` only.
    public var core: Core
    package private(set) lazy var copyPacer = CopyPacer(on: eventLoop)

    public init(
        index: UInt16, eventLoop: any EventLoop, shared: ServerShared,
        journal: (any LoopJournal)?, core: consuming Core
    ) {
        self.core = core
        super.init(index: index, eventLoop: eventLoop, shared: shared, journal: journal)
    }

    override func stepCore(now: Instant) { core.step(batch, now: now, into: &effects) }

    package override var spoken: UInt16 { core.spoken }

    override func leader(of shard: ShardID, now: Instant) -> ShardLeader? {
        core.leader(of: shard, now: now)
    }

    override func shard(of user: UserName, in pool: PoolKey, region: UInt32) -> UserShard {
        core.shard(of: user, in: pool, region: region)
    }
}
