import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Applies `PoolRecord`s, and what claims and orders mean for draws and groups. All of it runs alike
/// on the primary, on backups and at a restart.
extension PoolMachine {
    /// Takes what `PoolRelay` has passed on in a step of the primary.
    ///
    /// - Returns: a call that the caller must serve at once; nil if there is none.
    package mutating func perform(
        _ work: PoolWork, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) -> LocalCall? {
        let local = placement.localIndex(of: work.shard)
        if let call = work.body as? PoolRelay.Call {
            if let command = DrawCommand(verb: call.command.verb) {
                moveRound(command, call.command, &log, into: &effects)
                return nil
            }
            if call.command.verb == ReplaceCommand.verb {
                closeForSuccessor(call.command, &log, into: &effects)
                return nil
            }
            if call.command.verb == ShowStop.verb {
                stopForShows(call.command, &log, into: &effects)
                return nil
            }
            if call.command.verb == GroupListing.verb {
                let names = groupNames(on: work.shard, call.command.page)
                let stream = log.shards[local].stream | CommitStream.andDisk
                effects.answer(call.command.ticket, names, stream: stream)
                return nil
            }
            if call.command.verb == EarlyArchiving.verb {
                let held = archiveEarly(call.command, on: work.shard, log)
                let stream = log.shards[local].stream | CommitStream.andDisk
                effects.answer(call.command.ticket, held, stream: stream)
                return nil
            }
            guard let record = execute(call, local, &log, into: &effects) else { return nil }
            let change = PoolRelay.Change(record: record, ticket: call.command.ticket)
            return LocalCall(shard: work.shard, domain: PoolRecord.domain, body: change)
        }
        guard let record = work.body as? PoolRecord else { preconditionFailure("not the relay's") }
        let isApplied = apply(record, local, sequence: work.sequence, timeMs: log.now.wallMs)
        precondition(isApplied, "records from other shards always apply")
        releasesDueMs = min(releasesDueMs, releases[local].first?.dueMs ?? .max)
        return nil
    }

    /// Takes the records that `PoolRelay` has passed on while an entry was replayed.
    package mutating func replay(
        _ works: [PoolWork], _ header: EntryHeader, _ log: borrowing ShardLog
    ) throws(ReplayError) {
        for work in works {
            if case .pausedByShow(let pool, _)? = work.body as? PoolRecord { unpack(pool, log) }
            guard let record = work.body as? PoolRecord,
                apply(
                    record, placement.localIndex(of: work.shard), sequence: work.sequence,
                    timeMs: header.timeMs)
            else { throw ReplayError(header: header, reason: "a draw's record does not follow") }
        }
    }

    /// Journals and applies a record that goes to no other shard.
    mutating func commit(
        _ record: PoolRecord, _ local: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        let header = log.append(.record(record.record), to: log.shards[local].id, into: &effects)
        let isApplied = apply(record, local, sequence: header.sequence, timeMs: header.timeMs)
        precondition(isApplied, "a record that was just decided does not apply")
    }

    /// - Returns: false if the record cannot follow the present state.
    private mutating func apply(
        _ record: PoolRecord, _ local: Int, sequence: UInt64, timeMs: UnixMs
    ) -> Bool {
        switch record {
        case .entered, .entries, .shortlisted, .sliceAdvanced, .drawn, .roundEnded, .drawClosed,
            .roomBan:
            return draws.apply(record, local, sequence: sequence, pools)
        case .treasuryAdvanced(let pool, let seat, let part, let progress):
            return treasuries.advanceDraw(pool, seat: seat, part: part, to: progress, pools)
        case .shared: break
        case .created(let pool, let hash): return applyCreation(of: pool, requestHash: hash)
        case .totalsOwed(let pool): return applyTotals(of: pool, areOwed: true)
        case .settled(let totals): return applyTotals(of: totals.pool, areOwed: false)
        case .doubted(let pool, let seat, let units):
            return applyDoubt(of: pool, seat: seat, units: units)
        case .pausedByShow(let pool, let room):
            return applyPause(of: pool, byShow: room, sequence: sequence)
        case .offerSeen(let order): groups[local].offers.remove(order)
        case .prize(let grant): unclaimedPrizes[local] = grant
        case .groupSet(let group):
            groups[local].set(group, home: placement.home(of: group.key))
            if group.zone != nil { periodsDueMs = 0 }
        case .groupDropped(let group): groups[local].drop(group.key)
        case .periodSet(let group, let endMs, let resets):
            let firstOrder = resets ? books[local].nextNumber : nil
            return groups[local].setPeriod(of: group, endMs: endMs, firstOrder: firstOrder)
        case .released(let user): noteRelease(of: user, local, timeMs: timeMs)
        }
        return true
    }

    // MARK: Claims and orders

    /// Call it after a claim on a pool with rules has been applied.
    @inline(never)
    mutating func observeGrant(_ slot: Int, _ user: UserID, _ fen: Fen) {
        let (pool, local) = (slices[slot].poolIndex, slices[slot].localShard)
        unclaimedPrizes[local] = nil
        draws.observeWin(of: user, SliceName(pool: slices[slot].pool, slice: slices[slot].slice))
        guard pools[pool].groupGeneration != 0 else { return }
        groups[local].count(.granted(fen), of: user, in: pools[pool].membership)
    }

    /// Call it after an entry of a stock book has been applied.
    @inline(never)
    mutating func observe(_ entry: Entry, _ local: Int) {
        let order: OrderID
        switch entry {
        case .orderReserved(let reserved, _): order = reserved.order
        case .orderPaid(let paid): order = paid.order
        case .orderCancelled(let ended, _), .orderExpired(let ended): order = ended
        case .orderRefunded(let refund): order = refund.order
        default: return
        }
        guard let slot = books[local].slot(of: order),
            let pool = pools.find(stock: slot, local, books), pools[pool].hasRules,
            let info = books[local].info(order)
        else { return }
        let (name, units) = (SliceName(pool: info.pool, slice: info.slice), Int64(info.quantity))
        let wasOffer = groups[local].offers.remove(order) != nil
        // A cart is one unpaid order, which its first line stands for.
        let counts = info.line?.index ?? 0 == 0
        var change: GroupUse.Change?
        switch entry {
        case .orderReserved:
            if draws.observeWin(of: info.user, name), pools[pool].keepsEveryEntry,
                pools[pool].groupGeneration != 0
            {
                groups[local].offers.insert(order)
            }
            change = .reserved(units)
        case .orderPaid(let paid):
            // Spare entrants are kept only while an order is unpaid.
            if books[local].openOrders(slot: slot) == 0 { draws.wake(name) }
            if paid.late { change = counts ? .paidLate(units) : .reserved(units) }
        case .orderRefunded(let refund): change = .restocked(Int64(refund.restock), order)
        case .orderExpired where wasOffer, .orderCancelled(_, isExcused: true):
            change = .restocked(units, order)
        default: change = counts ? .endedUnpaid(units, order) : .restocked(units, order)
        }
        guard let change, pools[pool].groupGeneration != 0 else { return }
        groups[local].count(
            change, of: info.user, in: pools[pool].membership, product: pools[pool].productID)
    }

    /// Call it when a reply shows an order to its user.
    mutating func noteSeen(
        _ order: OrderID, _ local: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard pools.hasRules, groups[local].offers.contains(order), !log.isDiskFull else { return }
        commit(.offerSeen(order), local, &log, into: &effects)
    }

    // MARK: Roles and time

    /// Resumes the draws, periods, prizes and releases of a shard that this core has begun to serve.
    mutating func resumeRules(_ local: Int, _ log: inout ShardLog, into effects: inout EffectBuffer)
    {
        completePrize(local, &log, into: &effects)
        draws.resume(local)
        drawLeader.resume(log.shards[local].id, &treasuries, pools)
        if groups[local].count > 0 { periodsDueMs = 0 }
        if !releases[local].isEmpty { releasesDueMs = 0 }
    }

    mutating func discardRules(_ local: Int) {
        draws.removeAll(local)
        (groups[local], unclaimedPrizes[local], releases[local]) = (ShardGroups(), nil, [])
    }

    /// When draws, groups or releases next have work.
    @inline(__always)
    var rulesDueMs: UnixMs { min(min(draws.dueMs, drawLeader.dueMs), periodsDueMs, releasesDueMs) }

    @inline(never)
    mutating func tendRules(_ log: inout ShardLog, into effects: inout EffectBuffer) {
        if log.now.wallMs >= periodsDueMs { renewPeriods(&log, into: &effects) }
        if log.now.wallMs >= releasesDueMs { cancelReleasedOrders(&log, into: &effects) }
        draws.freeSome()
        settle(&log, into: &effects)
        let nowMs = log.now.wallMs
        while draws.workLeft > 0, min(draws.sliceTimes.dueMs, drawLeader.dueMs) <= nowMs {
            if let treasury = drawLeader.takeDue(nowMs: nowMs),
                drawLeader.lead(treasury, &treasuries, pools, &messenger, &log, into: &effects)
            {
                draws.workLeft -= 1
            }
            if let index = draws.sliceTimes.takeDue(nowMs: nowMs) {
                advanceDraw(index, &log, into: &effects)
            }
            settle(&log, into: &effects)
        }
    }
}
