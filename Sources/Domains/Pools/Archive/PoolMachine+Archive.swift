import EdgeCluster
import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Runs the archive's work, and passes requests for archived rains to the store. See `Archive`.
extension PoolMachine {
    /// Records that the store has a shard's entries up to `sequence`.
    package mutating func noteStored(
        _ shard: ShardID, _ sequence: UInt64, _ log: borrowing ShardLog
    ) {
        if let local = log.local(shard) { archive.noteStored(local, upTo: sequence) }
    }

    /// Archives the slices that are due and frees memory, within the per-step limits of `Archive`.
    @inline(never)
    mutating func tendArchive(isFull: Bool, _ log: inout ShardLog, into effects: inout EffectBuffer)
    {
        if log.now.monotonicNs >= archive.dueNs {
            archive.releaseSome()
            if let local = archive.compactSome(&books, &log) {
                winners.forgetStock(local)
                // The orders have moved.
                if holdScans.contains(where: { $0.local == local }) { pullHoldsBack(local, log) }
                holdsChanged = true
            }
            if archive.isScanDue(log.now) {
                let isComplete = isFull ? true : scanForArchive(&log, into: &effects)
                archive.endScan(isComplete: isComplete, log.now)
            }
            archive.schedule(log.now)
        } else {
            archive.followWallClock(log.now)
        }
        effects.nextDeadlineMs = min(effects.nextDeadlineMs, archive.dueMs)
    }

    /// Continues the scans for rains to archive, pools to retire and SKUs to archive.
    ///
    /// - Returns: true if all three are complete.
    private mutating func scanForArchive(_ log: inout ShardLog, into effects: inout EffectBuffer)
        -> Bool
    {
        var isComplete = archive.scanRains(
            &slices, pools, &messenger.unconfirmed, &log, into: &effects)
        if !retireSome(&log, into: &effects) { isComplete = false }
        if messenger.hasLocalFrames { settle(&log, into: &effects) }
        if !archive.scanOrders(&books, pools, &messenger.unconfirmed, &log, into: &effects) {
            isComplete = false
        }
        return isComplete
    }

    /// Replies with the query that the shell must send to the store.
    ///
    /// - Parameters:
    ///   - outcome: the outcome of a grab whose user has no claim. `timeMs` is its time.
    @inline(never)
    mutating func askArchive(
        _ request: Request, _ payload: Payload?, _ slot: Int, _ outcome: Outcome, _ timeMs: UnixMs,
        _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        if archive.winners.excludes(request, payload, slice: slices[slot].slice) {
            return replySoldOut(request.ticket, &log, into: &effects)
        }
        log.counters.archivedQuestions &+= 1
        let isGrab = request.operation == .grab
        let shard = slices[slot].shard
        let newest = log.shards[slices[slot].localShard].sequence
        let last = slices[slot].isSealed ? slices[slot].sealedAt : newest
        var question = ArchivedQuestion(
            pool: pools[slices[slot].poolIndex].definition.name, user: request.user,
            isGrab: isGrab, requestHash: request.requestHash,
            limit: slices[slot].control.terms.limit,
            first: EntryID.of(shard: shard, sequence: slices[slot].openedAt),
            last: EntryID.of(shard: shard, sequence: last), userText: payload?.userText)
        question.prizes = NamedPrizes(pools[slices[slot].poolIndex].definition)?.value
        effects.replies.append(
            Reply(
                ticket: request.ticket, shape: .archived, outcome: outcome,
                waitsForJournal: false, body: Int32(effects.bodies.count), timeMs: timeMs))
        effects.bodies.append(question.value)
    }

    /// Replies to a grab that `ArchivedWinners` excludes.
    func replySoldOut(_ ticket: Ticket, _ log: inout ShardLog, into effects: inout EffectBuffer) {
        log.counters.grabs[Int(Outcome.soldOut.rawValue)] &+= 1
        effects.replies.append(
            Reply(ticket: ticket, shape: .grab, outcome: .soldOut, waitsForJournal: false))
    }

    // MARK: For simulators

    /// The number of claims that this core holds for a rain's slice, and whether the slice is
    /// archived; nil if the slice is not here.
    public func claims(
        ofSlice slice: UInt32, _ key: PoolKey
    ) -> (held: Int, isArchived: Bool)? {
        if let index = small.packed.find(key) {
            return (Int(small.packed.items[index].claimCount), small.packed.items[index].isArchived)
        }
        guard let (pool, slot) = pools.find(key, slice: slice),
            pools[pool].definition.kind != .stock
        else { return nil }
        return (slices[slot].claimCount, slices[slot].isArchived)
    }
}
