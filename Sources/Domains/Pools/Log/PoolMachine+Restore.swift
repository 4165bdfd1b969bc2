import EdgeMachine
import EdgeMemory
import EdgeTypes

/// After a restore from a backup, users still hold the ids of later orders. A payment names only the
/// id, so each shard skips those numbers before it serves. Units that were granted later are free
/// again, so it also pauses its pools.
extension PoolMachine {
    /// The highest serial number that any shard of this core would give its next order.
    package var highestOrderNumber: UInt64 {
        (0..<books.count).reduce(0) { max($0, books[$1].nextSerial) }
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

    /// Makes a shard whose next order number is below the range continue at its upper end. If no
    /// other node has done so since the restore, it pauses the shard's pools first.
    mutating func skipOrdersAfterRestore(
        _ local: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard books[local].nextSerial < orderSkip.lowerBound else { return }
        if orderSkip.lowerBound - books[local].nextSerial > Self.floorTolerance {
            pauseOpenPools(local, &log, into: &effects)
        }
        apply(books[local].skipping(toSerial: orderSkip.upperBound), local, &log, into: &effects)
    }

    /// Half of the margin that a node's floor has over its restored shards. The nodes' floors differ
    /// a little, so a shard that is nearer than this has been served by another node.
    private static var floorTolerance: UInt64 { 1 << 29 }

    /// Pauses the pools whose home is on a shard, unless they are yet to open.
    private mutating func pauseOpenPools(
        _ local: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        unpackOpen(local, Durability.allCases, log)
        let (shard, nowMs) = (log.shards[local].id, log.now.wallMs)
        for treasury in treasuries.indices where treasuries.lies(treasury, on: shard, pools) {
            let control = treasuries[treasury].control
            guard !treasuries[treasury].isBranch, !treasuries[treasury].isClosed, !control.closing,
                !control.paused, control.terms.opensMs <= nowMs
            else { continue }
            let definition = treasuries[treasury].definition
            pausedAfterRestore[definition.kind.family, default: []].append("\(definition.name)")
            change(
                treasury, to: treasuries[treasury].pausing(true, nowMs: nowMs), requestHash: 0,
                value: 0, event: PoolEvent(.paused, timeMs: nowMs), actor: Text64("restore"), &log,
                into: &effects)
        }
    }
}
