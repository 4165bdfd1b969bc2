import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire

/// Recovers pools that were created so shortly before a disk was lost that one shard's log lacks
/// them entirely, while their other shards have them. The missing parts are recreated so that the
/// pool can be closed and its name is not reused.
extension PoolMachine {
    /// Announces to a node that has lost a shard the pools whose home is that shard. O(pools of the
    /// core).
    package mutating func announcePools(
        of home: ShardID, to node: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        for pool in sharedOpenPools() where placement.home(of: pools[pool].key) == home {
            let frame = ShardMessage.announce(
                pools[pool].definition, pools[pool].control, closed: false)
            effects.frames.append(
                OutboundFrame(to: .node(node), shard: home, frame: frame, stream: CommitStream.all))
        }
    }

    /// Opens the slices that the shard lacks, empty and quarantined, and creates the treasuries
    /// that it lacks. Call it after the quarantine, and close the returned pools before accepting
    /// any request: a new treasury does not know what the lost one allotted after the initial
    /// allotments.
    mutating func remakeLostParts(
        _ local: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) -> [PoolDefinition] {
        let shard = log.shards[local].id
        var remade: [PoolDefinition] = []
        for pool in sharedOpenPools()
        where !retired.shards[local].others.mayContain(pools[pool].key) {
            let (key, definition) = (pools[pool].key, pools[pool].definition)
            let first = PoolControl(version: 1, terms: definition.initial)
            for slice in 0..<definition.slices
            where placement.shard(of: pools[pool].placementKey, slice: slice) == shard
                && openingProblem(definition, key, slice, first, shard) == nil
            {
                append(.sliceOpened(definition, slice: slice, first), shard, &log, into: &effects)
                append(.sliceQuarantined(key, slice: slice), shard, &log, into: &effects)
            }
            guard !definition.hasBranches, treasuryProblem(definition, key, first, shard) == nil
            else { continue }
            let header = log.append(
                .poolCreated(definition, actor: "recovery"), to: shard, into: &effects)
            let treasury = addTreasury(definition, key: key, createdMs: header.timeMs, log)
            notifyCreated(definition, key, &log)
            let allotments = treasuries[treasury].firstAllotments()
            treasuries.record(allotments, treasury, &log, into: &effects)
            remade.append(definition)
        }
        return remade
    }

    /// The announced pools that lie on several shards and are not closed.
    private func sharedOpenPools() -> [Int] {
        (0..<pools.places).filter { pool in
            !pools[pool].isFree && pools[pool].isAnnounced && !pools[pool].isClosed
                && !pools[pool].definition.liesAtHome && pools.find(pools[pool].key) == pool
        }
    }

    /// Applies an entry as a backup would, and journals it only if it is valid.
    private mutating func append(
        _ entry: Entry, _ shard: ShardID, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        let header = log.shards[placement.localIndex(of: shard)].following(log.now.wallMs)
        do { try replay(entry, header, &log) } catch { return }
        JournalCodec.encode(entry, header: header, into: &effects.journal)
        log.counters.entries &+= 1
    }
}
