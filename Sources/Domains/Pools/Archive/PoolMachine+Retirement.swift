import EdgeCluster
import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Retirement removes a closed rain of one slice from memory and snapshots, and keeps only its key
/// in a filter.
///
/// When the rain is due for the archive, the primary journals its final state (`recorded`). Once
/// the store has that entry, the primary journals `dropped`, and every replica forgets the rain. A
/// primary that takes over in between records the rain again. A request that hits the filter is
/// passed to the store as a `RetiredQuestion`.
///
/// Rains of several slices and SKUs do not retire. A late message could reopen a slice that was
/// forgotten on another shard, and an order can be refunded at any time.
extension PoolMachine {
    /// Retires some of the rains that are due.
    ///
    /// - Returns: true if all rains were looked at.
    mutating func retireSome(_ log: inout ShardLog, into effects: inout EffectBuffer) -> Bool {
        guard small.isOn, configuration.archiveAfterMs != .max else { return true }
        let end = slices.count + (small.packed.closedCount > 0 ? small.packed.items.count : 0)
        let lastEntry = log.counters.entries &+ UInt64(RetiredRains.entriesPerStep)
        var looked = 0
        while retired.continuesScan(below: end) {
            guard looked < Archive.looksPerStep, log.counters.entries < lastEntry else {
                return false
            }
            looked += 1
            let place = retired.advanceScan()
            if place < slices.count {
                retire(slot: place, &log, into: &effects)
            } else {
                retire(packed: place - slices.count, &log, into: &effects)
            }
        }
        return true
    }

    private mutating func retire(slot: Int, _ log: inout ShardLog, into effects: inout EffectBuffer)
    {
        let local = slices[slot].localShard
        guard local >= 0, slices[slot].isSealed else { return }
        let pool = slices[slot].poolIndex
        let treasury = pools[pool].treasury
        // The claims of a large rain are archived first: they take long to free and to index.
        guard pools[pool].definition.canRetire, treasury >= 0, treasuries[treasury].isClosed,
            slices[slot].isArchived
                || (pools[pool].definition.isSmallRain && slices[slot].canArchive),
            archive.mayRetire(local, slices[slot].sealedAt, slices[slot].sealedMs, log),
            !commands.isWaiting(for: treasury)
        else { return }
        guard pools[pool].recordedAt == 0 else {
            return drop(pools[pool].key, pools[pool].recordedAt, local, &log, into: &effects)
        }
        let sequence = RetiredRains.record(
            treasuries[treasury], &slices[slot], local, &log, into: &effects)
        pools[pool].recordedAt = sequence
    }

    private mutating func retire(
        packed index: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard small.packed.items[index].isClosed else { return }
        let rain = small.packed.items[index]
        let local = placement.localIndex(of: placement.home(of: rain.key))
        guard !rain.isFree, !rain.hasQuarantined,
            archive.mayRetire(local, rain.sealedAt, rain.sealedMs, log)
        else {
            return
        }
        guard rain.recordedAt == 0 else {
            return drop(rain.key, rain.recordedAt, local, &log, into: &effects)
        }
        let treasury = rain.treasury()
        var slice = RainSlice(
            definition: treasury.definition, pool: rain.key, slice: 0, shard: log.shards[local].id,
            poolIndex: -1, localShard: -1, control: rain.control, openedAt: 0)
        rain.restore(&slice, units: treasury.definition.units)
        let sequence = RetiredRains.record(treasury, &slice, local, &log, into: &effects)
        small.packed.noteRecorded(index, at: sequence)
    }

    private mutating func drop(
        _ key: PoolKey, _ recordedAt: UInt64, _ local: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        guard archive.isStored(local, upTo: recordedAt) else { return }
        let entry = Entry.retirement(key, .dropped(recordedAt: recordedAt))
        log.append(entry, to: log.shards[local].id, into: &effects)
        let isDropped = applyDrop(key, recordedAt, local, &log)
        precondition(isDropped, "a rain that was due cannot be dropped")
    }

    /// - Returns: false if there is no such closed rain; nothing has changed then.
    private mutating func applyDrop(
        _ key: PoolKey, _ recordedAt: UInt64, _ local: Int, _ log: inout ShardLog
    ) -> Bool {
        let claims: Int
        let wasArchived: Bool
        if let index = small.packed.find(key) {
            guard small.packed.items[index].isClosed, !small.packed.items[index].hasQuarantined
            else { return false }
            let rain = small.packed.remove(index, local)
            (claims, wasArchived) = (Int(rain.claimCount), rain.isArchived)
        } else {
            guard let pool = pools.home(key), pools[pool].definition.canRetire,
                treasuries[pools[pool].treasury].isClosed, let slot = pools[pool].held(0),
                slices[slot].isArchived || slices[slot].canArchive
            else { return false }
            (claims, wasArchived) = (slices[slot].claimCount, slices[slot].isArchived)
            removeRain(pool)
        }
        retired.insert(key, local, recordedAt: recordedAt)
        log.counters.retiredRains &+= 1
        log.counters.archivedClaims &+= UInt64(claims)
        if !wasArchived { log.counters.archivedSlices &+= 1 }
        return true
    }

    mutating func replay(
        _ step: Retirement, _ key: PoolKey, _ header: EntryHeader, _ log: inout ShardLog
    ) throws(ReplayError) {
        guard case .dropped(let recordedAt) = step else { return }
        guard placement.home(of: key) == header.shard, recordedAt > 0,
            recordedAt < header.sequence,
            applyDrop(key, recordedAt, placement.localIndex(of: header.shard), &log)
        else { throw ReplayError(header: header, reason: "a rain is retired that is not closed") }
    }

    // MARK: The limit

    /// Why this core cannot take another pool; nil if it can.
    func capacityProblem(_ definition: PoolDefinition, home: ShardID) -> String? {
        let held = heldPools
        let closed = small.isOn ? pools.closedCount + small.packed.closedCount : 0
        if held - closed >= configuration.livePools {
            return "this event loop has \(configuration.livePools) live pools, which is the limit; "
                + "close some, or add nodes"
        }
        if definition.funder?.kind == .user, held - closed >= configuration.livePools / 2 {
            return "this event loop has \(held - closed) live pools, and rains from users' wallets "
                + "may take only half of its places; try again later"
        }
        if held >= Limits.heldPools {
            return "this event loop has \(Limits.heldPools) pools in memory, which is the limit; "
                + "wait until closed rains are archived, or add nodes"
        }
        let skus = books[placement.localIndex(of: home)].sliceCount
        guard definition.kind == .stock, skus >= Limits.pools else { return nil }
        return "shard \(home) has \(Limits.pools) slices of SKUs, which is the limit; "
            + "use another id"
    }

    /// How many pools this core has in memory, in any form.
    public var heldPools: Int { pools.count + small.packed.count }
}
