import EdgeCluster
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
            let (key, definition) = (treasuries[treasury].pool, treasuries[treasury].definition)
            let (request, payload) = RestorePause.request(.poolPause, key, definition.kind.family)
            guard !treasuries[treasury].isBranch, !treasuries[treasury].isClosed,
                treasuries[treasury].control.terms.opensMs <= nowMs,
                let next = try? TermsRules.change(
                    for: request, payload, treasuries[treasury], isCopy: isCopy, nowMs: nowMs)
            else { continue }
            restoredPools.append(RestoredPool(definition, isAtHome: true))
            apply(next, treasury, &log, into: &effects)
        }
        listSlicesAwayFromHome(local, log)
    }

    /// Only its home can pause a pool, so the node has to ask those of other nodes.
    private mutating func listSlicesAwayFromHome(_ local: Int, _ log: borrowing ShardLog) {
        var held: [(pool: Int, control: PoolControl)] = []
        for slot in 0..<slices.count where slices[slot].localShard == local {
            held.append((slices[slot].poolIndex, slices[slot].control))
        }
        for slot in 0..<books[local].sliceCount {
            guard let pool = pools.find(stock: slot, local, books) else { continue }
            held.append((pool, books[local].control(slot: slot)))
        }
        let nowMs = log.now.wallMs
        for (pool, control) in held where !control.closing && control.terms.opensMs <= nowMs {
            guard !log.isLocal(placement.home(of: pools[pool].key)) else { continue }
            restoredPools.append(RestoredPool(pools[pool].definition, isAtHome: false))
        }
    }
}

/// An open pool that a restored or copied shard has a part of.
public struct RestoredPool: Sendable {
    public let family: PoolFamily
    public let name: Text64
    /// True if the shard is its home, and has paused it. Otherwise its home is on another core.
    public let isAtHome: Bool

    fileprivate init(_ definition: PoolDefinition, isAtHome: Bool) {
        (family, name, self.isAtHome) = (definition.kind.family, definition.name, isAtHome)
    }
}
