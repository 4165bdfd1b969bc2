import EdgeMachine
import EdgeMemory
import EdgeTypes

/// After a restore from a backup, users still hold the ids of later orders. A payment names only the
/// id, so each shard skips those numbers before it serves.
extension PoolMachine {
    /// The highest number that any shard of this core would give its next order.
    package var highestOrderNumber: UInt64 {
        (0..<books.count).reduce(0) { max($0, books[$1].nextNumber) }
    }

    /// Skips more order numbers than a shard can have given out since a copy of its disk was taken.
    package mutating func skipOrderNumbers(
        _ local: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        let epoch = log.shards[local].epoch
        guard let entry = books[local].afterLoss(epoch: epoch, nowMs: log.now.wallMs) else {
            return
        }
        apply(entry, local, &log, into: &effects)
    }

    /// Makes a shard whose next order number is below the range continue at its upper end.
    mutating func skipOrdersAfterRestore(
        _ local: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard books[local].nextNumber < orderSkip.lowerBound else { return }
        apply(.orderNumbersSkipped(next: orderSkip.upperBound), local, &log, into: &effects)
    }
}
