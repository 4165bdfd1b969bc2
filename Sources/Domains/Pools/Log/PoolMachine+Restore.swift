import EdgeMachine
import EdgeMemory
import EdgeTypes

/// After a restore from a backup, users still hold the ids of later orders. A payment names only the
/// id, so each shard skips those numbers before it serves.
extension PoolMachine {
    /// Call it before any shard is served.
    package mutating func noteRestore(_ log: borrowing ShardLog) {
        restoredShards = Set(0..<log.shards.count)
    }

    /// Does nothing unless the shard is served for the first time since a restore.
    mutating func skipOrdersAfterRestore(
        _ local: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard restoredShards.remove(local) != nil, let entry = books[local].afterLoss else {
            return
        }
        apply(entry, local, &log, into: &effects)
    }
}
