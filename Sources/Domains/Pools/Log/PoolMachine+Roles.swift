import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Updates the pools of a shard when this core's role for the shard changes.
///
/// A backup keeps its slices in the same tables as a primary, but hides them from requests
/// (`KnownPool.slots` below −1). A grab therefore does not need to check the role.
extension PoolMachine {
    /// Starts serving a shard for which this core has become the primary.
    package mutating func startServing(
        _ local: Int, _ lost: LostEntries, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        reveal(local, log)
        outages.end(local, at: log.now)
        winners.awaitEarlierFilters(local, &queues, pools, books, log)
        takeUp(local, lost, &log, into: &effects)
        skipOrdersAfterRestore(local, &log, into: &effects)
        pullHoldsBack(local, log)
    }

    /// Stops serving a shard as its primary. Waiting requests are forwarded or rejected.
    package mutating func stopServing(
        _ local: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        let shard = log.shards[local].id
        winners.forget(local)
        hide(local)
        retirement.forgetVerifications()
        let resting = treasuries.indices.filter { treasuries.lies($0, on: shard, pools) }
        for treasury in resting {
            commands.failAll(of: treasury, &treasuries, into: &effects)
            treasuries[treasury].rest()
        }
        let placement = placement
        closings.removeAll(homedOn: shard, placement)
        let returning = Set(
            messenger.unconfirmed.returning().map { SliceName(pool: $0.pool, slice: $0.slice) }
                .filter { placement.shard(of: $0.pool, slice: $0.slice, pools) == shard })
        messenger.unconfirmed.forget {
            returning.contains(SliceName(pool: $0.pool, slice: $0.slice))
        }
        messenger.unconfirmed.isStale = true
        holdsChanged = true
        releaseAll(local, &log, into: &effects)
        for treasury in resting { treasuries.cancelRounds(of: treasury) }
    }

    /// Drops all pool state of a shard. This core must not be serving the shard.
    package mutating func discard(
        _ local: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        let shard = log.shards[local].id
        eachSlot(local) { pools, pool, slice, _ in pools[pool].close(slice) }
        for slot in 0..<slices.count
        where slices[slot].localShard == local {
            let isLarge = slices[slot].heldBytes > Archive.bytesPerStep
            let tables = slices[slot].free()
            if isLarge { archive.giveBack(tables, log) }
            freeSlices.append(slot)
        }
        queues.removeAll(local)
        discardRules(local)
        discardSmallRains(local, log)
        var book = StockBook(shard: shard, touchLimit: configuration.touchedOrders)
        swap(&books[local], &book)
        if book.counts.allocatedBytes > Archive.bytesPerStep { archive.giveBack(book, log) }
        for treasury in treasuries.indices where treasuries.lies(treasury, on: shard, pools) {
            commands.failAll(of: treasury, &treasuries, into: &effects)
            let (key, seat) = (treasuries[treasury].pool, treasuries[treasury].seat)
            if let (pool, _) = pools.treasury(key, seat: seat) {
                pools[pool][seat: seat] = -1
                pools.setExempt(pool, pools[pool].definition.liesAtHome)
            }
            if let pool = pools.unseen(key) { show(pool, log) }
            treasuries.remove(treasury)
        }
        messenger.unconfirmed.isStale = true
        holdsChanged = true
    }

    /// True if one of the shard's rains grants without waiting for the journal or the replicas.
    package func grantsFromMemory(_ local: Int) -> Bool {
        hasPackedMemoryRain(local)
            || (0..<slices.count).contains {
                slices[$0].localShard == local && pools[slices[$0].poolIndex].isMemory
            }
    }

    /// Rebuilds the shard's state that is not journaled, as `finishRecovery` does after a restart.
    private mutating func takeUp(
        _ local: Int, _ missing: LostEntries, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        let shard = log.shards[local].id
        if missing == .nothing || missing == .memory { completePrize(local, &log, into: &effects) }
        quarantine(local, missing, &log, into: &effects)
        let remade = missing == .everything ? remakeLostParts(local, &log, into: &effects) : []
        // Credits at the end of the log have been applied here but may not be committed yet.
        if log.shards[local].sequence > 0 { awaitDurability(local, &log, into: &effects) }
        for treasury in treasuries.indices where treasuries.lies(treasury, on: shard, pools) {
            if missing == .everything, !remade.contains(treasuries[treasury].definition) {
                quarantineUnallotted(treasury, local, &log, into: &effects)
            }
            let doubt = missing == .everything ? doubt(treasury, local, log) : nil
            if treasuries[treasury].isBranch {
                // Resuming can close the branch, which then records nothing.
                if let doubt { commit(doubt, local, &log, into: &effects) }
                treasuries.resumeBranch(treasury, pools, &messenger, &log, into: &effects)
                continue
            }
            takePending(treasury, &log, into: &effects)
            commands.followDrain(treasury, treasuries, &messenger, log)
            treasuries.allotWhatIsLeft(treasury, &log, into: &effects)
            announce(treasury, log, into: &effects)
            if missing == .nothing {
                repeatCertificates(treasury, &log, into: &effects)
            } else {
                certifyAnew(treasury, &log, into: &effects)
            }
            if !treasuries[treasury].isClosed {
                treasuries.sendUnconfirmed(treasury, pools, &messenger, log, into: &effects)
            }
            watchClosing(treasury, log)
            if let doubt { commit(doubt, local, &log, into: &effects) }
        }
        closings.insertAll(of: small.packed, local)
        for pool in remade {
            let key = PoolKey.of(pool.kind.family, pool.name)
            closeByItself(key, at: pool.initial.closesMs, &log, into: &effects)
        }
        resumeRules(local, &log, into: &effects)
        denyWhatStands(local, log, into: &effects)
        commands.skipInquiryIDs(nowMs: log.now.wallMs)
        resumeTotals(local, &log, into: &effects)
        sealWhatCloses(local, &log, into: &effects)
        settle(&log, into: &effects)
        holdsChanged = true
    }

    /// Denies the certificates that the slices of a newly served shard contradict by holding units.
    private mutating func denyWhatStands(
        _ local: Int, _ log: borrowing ShardLog, into effects: inout EffectBuffer
    ) {
        var taken: [(pool: Int, slice: UInt32)] = []
        eachSlot(local) { _, pool, slice, _ in taken.append((pool, slice)) }
        for (pool, slice) in taken {
            queues.deny(pool, slice, slices, books, pools, &messenger, log, into: &effects)
        }
    }

    /// Quarantines the slices whose grants may have been acknowledged to users and then lost.
    private mutating func quarantine(
        _ local: Int, _ missing: LostEntries, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        if missing == .nothing { return }
        // This must come first: stores may hold lost entries under the sequence numbers that the
        // quarantine entries would otherwise get.
        if missing != .memory { leaveOutNumbers(local, &log, into: &effects) }
        let atRisk: [Durability] = missing == .memory ? [.memory] : [.memory, .replicated]
        unpackOpen(local, missing == .everything ? Durability.allCases : atRisk, log)
        for slot in 0..<slices.count where slices[slot].localShard == local {
            let pool = slices[slot].poolIndex
            guard missing == .everything || pools[pool].isMemory || pools[pool].isReplicated
            else { continue }
            if missing == .memory, !pools[pool].isMemory { continue }
            quarantineRain(slot, missing, &log, into: &effects)
        }
        guard missing != .memory else { return }
        for slot in 0..<books[local].sliceCount
        where (missing == .everything || books[local].durability(slot: slot) == .replicated)
            && !books[local].isQuarantined(slot: slot) && !books[local].isSealed(slot: slot)
        {
            if let pool = pools.find(stock: slot, local, books),
                isYetToOpen(pool, books[local].control(slot: slot), local, missing, log)
            {
                continue
            }
            let entry = Entry.sliceQuarantined(
                books[local].poolKey(slot: slot), slice: books[local].sliceNumber(slot: slot))
            let header = log.append(entry, to: log.shards[local].id, into: &effects)
            let applied = books[local].apply(entry, header)
            precondition(applied, "a slice that is not quarantined is refused that")
        }
    }

    /// Skips order numbers and sequence numbers, so that those of lost entries are never reused.
    private mutating func leaveOutNumbers(
        _ local: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard
            let entry = books[local].afterLoss(
                epoch: log.shards[local].epoch, nowMs: log.now.wallMs)
        else { return }
        guard case .orderNumbersSkipped(let number, _) = entry,
            let next = EntryHeader.afterLoss(epoch: log.shards[local].epoch),
            next > log.shards[local].sequence
        else { return apply(entry, local, &log, into: &effects) }
        let follows = log.isReplicated ? log.shards[local].end : nil
        log.shards[local].sequence = next - 1
        apply(.orderNumbersSkipped(next: number, follows: follows), local, &log, into: &effects)
    }

    mutating func reveal(_ local: Int, _ log: borrowing ShardLog) {
        var unseen: Set<Int> = []
        eachSlot(local) { pools, pool, slice, slot in
            pools[pool].open(slice, slot)
            if pools.find(pools[pool].key) != pool { unseen.insert(pool) }
        }
        for pool in unseen.sorted() { show(pool, log) }
    }

    private mutating func hide(_ local: Int) {
        eachSlot(local) { pools, pool, slice, slot in pools[pool].hide(slice, slot) }
    }

    private mutating func eachSlot(
        _ local: Int, _ body: (inout PoolTable, _ pool: Int, _ slice: UInt32, _ slot: Int) -> Void
    ) {
        for slot in 0..<slices.count
        where slices[slot].localShard == local {
            body(&pools, slices[slot].poolIndex, slices[slot].slice, slot)
        }
        for slot in 0..<books[local].sliceCount {
            let slice = books[local].sliceNumber(slot: slot)
            guard let held = pools.find(books[local].poolKey(slot: slot), slice: slice) else {
                continue
            }
            body(&pools, held.pool, slice, slot)
        }
    }
}
