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
    package mutating func replay(_ works: [PoolWork], _ header: EntryHeader) throws(ReplayError) {
        for work in works {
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
        case .entered(let round, let startMs, let drawMs, let capacity, var entrant):
            guard let (pool, _) = pools.find(round.pool, slice: round.slice),
                pools[pool].draw?.keepsEveryEntry == false
            else { return false }
            let order = DrawOrder(seed: pools[pool].definition.seed, round: round.number)
            (entrant.rank, entrant.sequence) = (order.rank(of: entrant.name), sequence)
            let index =
                draws.find(round.sliceName)
                ?? draws.add(SliceDraw(name: round.sliceName, local: local, startMs: startMs))
            return draws.enter(
                entrant, index, round: round.number, capacity: capacity, drawMs: drawMs)
        case .entries(let round, let pack):
            guard let index = draw(taking: round, local) else { return false }
            return draws.enter(pack, index)
        case .shortlisted(let round, let entrants, let throughRank):
            guard let index = draw(beginningWith: round), let order = drawOrder(index) else {
                return false
            }
            return draws.list(entrants, throughRank: throughRank, index, order)
        case .sliceAdvanced(let pool, let slice, let progress):
            guard let index = sealedDraw(SliceName(pool: pool, slice: slice), local),
                let known = draws.items[index].progress, progress.isAfter(known)
            else { return false }
            draws.advance(index, to: progress)
        case .treasuryAdvanced(let pool, let seat, let part, let progress):
            return advanceTreasury(pool, seat: seat, part: part, to: progress)
        case .shared: break
        case .offerSeen(let order): groups[local].offers.remove(order)
        case .drawn(let round, let entrant, let hasWon):
            guard let index = draw(beginningWith: round),
                draws.items[index].rounds[0].shortlist.best?.user == entrant.user
            else { return false }
            draws.beginDrawing(index)
            if !hasWon { draws.removeBest(index, hasWon: false) }
        case .roundEnded(let round):
            guard let index = draw(beginningWith: round) else { return false }
            draws.endFirstRound(index)
        case .drawClosed(let pool, let slice):
            guard let index = draws.find(SliceName(pool: pool, slice: slice)) else { return false }
            draws.remove(index)
        case .prize(let grant): unclaimedPrizes[local] = grant
        case .groupSet(let group):
            groups[local].set(group, home: placement.home(of: group.key))
            if group.zone != nil { periodsDueMs = 0 }
        case .groupDropped(let group): groups[local].drop(group.key)
        case .periodSet(let group, let endMs, let resets):
            let firstOrder = resets ? books[local].nextNumber : nil
            return groups[local].setPeriod(of: group, endMs: endMs, firstOrder: firstOrder)
        case .released(let user): noteRelease(of: user, local, timeMs: timeMs)
        case .roomBan(let ban): apply(ban, local)
        }
        return true
    }

    /// O(draws of the core).
    private mutating func apply(_ ban: RoomBan, _ local: Int) {
        let room = ban.room.description
        for index in draws.items.indices where draws.items[index].local == local {
            let name = draws.items[index].name
            guard let (pool, _) = pools.find(name.pool, slice: name.slice),
                pools[pool].definition.eligibility.room == room
            else { continue }
            draws.ban(
                ban.user, number: pools[pool].number(of: ban.user), untilMs: ban.untilMs, index,
                seed: pools[pool].definition.seed)
        }
    }

    /// The draw of a slice, which is added if needed; nil unless its pool keeps every entry.
    private mutating func sealedDraw(_ name: SliceName, _ local: Int) -> Int? {
        guard let (pool, _) = pools.find(name.pool, slice: name.slice), pools[pool].keepsEveryEntry
        else { return nil }
        return draws.find(name)
            ?? draws.add(SliceDraw(name: name, local: local, progress: DrawProgress()))
    }

    /// The draw whose newest round is this one. Either is added if needed. Nil if the round is not open.
    mutating func draw(taking round: RoundName, _ local: Int) -> Int? {
        guard let index = sealedDraw(round.sliceName, local),
            let (pool, _) = pools.find(round.pool, slice: round.slice),
            let rule = pools[pool].draw,
            draws.items[index].progress?.openRound(rule) == round.number
        else { return nil }
        if draws.items[index].rounds.last?.number != round.number {
            draws.beginRound(round.number, index, salt: pools[pool].userKey.key(0))
        }
        return index
    }

    /// The ranks of a draw's current round; nil while they are not decided.
    func drawOrder(_ index: Int) -> DrawOrder? {
        let name = draws.items[index].name
        guard let progress = draws.items[index].progress, progress.awardsUnits,
            let (pool, _) = pools.find(name.pool, slice: name.slice)
        else { return nil }
        return DrawOrder(
            seed: pools[pool].definition.seed, salt: progress.salt, round: progress.round)
    }

    /// - Returns: false if this core has no such draw, or it has come that far already.
    mutating func advanceTreasury(
        _ pool: PoolKey, seat: UInt32, part: Int, to progress: DrawProgress
    ) -> Bool {
        guard let (_, treasury) = pools.treasury(pool, seat: seat),
            part < treasuries[treasury].draws.count,
            progress.isAfter(treasuries[treasury].draws[part].progress)
        else { return false }
        treasuries[treasury].draws[part].advance(to: progress)
        return true
    }

    private func draw(beginningWith round: RoundName) -> Int? {
        guard let index = draws.find(round.sliceName) else { return nil }
        return draws.items[index].rounds.first?.number == round.number ? index : nil
    }

    // MARK: Claims and orders

    /// Call it after a claim on a pool with rules has been applied.
    @inline(never)
    mutating func observeGrant(_ slot: Int, _ user: UserID, _ fen: Fen) {
        let (pool, local) = (slices[slot].poolIndex, slices[slot].localShard)
        unclaimedPrizes[local] = nil
        observeWin(of: user, SliceName(pool: slices[slot].pool, slice: slices[slot].slice))
        guard pools[pool].groupGeneration != 0 else { return }
        groups[local].count(.granted(fen), of: user, in: pools[pool].membership)
    }

    /// Call it after an entry of a stock book has been applied.
    @inline(never)
    mutating func observe(_ entry: Entry, _ local: Int) {
        let order: OrderID
        switch entry {
        case .orderReserved(let reserved): order = reserved.order
        case .orderPaid(let paid): order = paid.order
        case .orderCancelled(let ended), .orderExpired(let ended): order = ended
        case .orderRefunded(let refund): order = refund.order
        default: return
        }
        guard let slot = books[local].slot(of: order),
            let pool = pools.find(stock: slot, local, books), pools[pool].hasRules,
            let info = books[local].info(order)
        else { return }
        let (name, units) = (SliceName(pool: info.pool, slice: info.slice), Int64(info.quantity))
        let wasOffer = groups[local].offers.remove(order) != nil
        var change: GroupUse.Change?
        switch entry {
        case .orderReserved:
            if observeWin(of: info.user, name), pools[pool].keepsEveryEntry,
                pools[pool].groupGeneration != 0
            {
                groups[local].offers.insert(order)
            }
            change = .reserved(units)
        case .orderPaid(let paid):
            // Spare entrants are kept only while an order is unpaid.
            if books[local].openOrders(slot: slot) == 0 { draws.wake(name) }
            change = paid.late ? .paidLate(units) : nil
        case .orderRefunded(let refund): change = .restocked(Int64(refund.restock), order)
        case .orderExpired where wasOffer: change = .restocked(units, order)
        default: change = .endedUnpaid(units, order)
        }
        guard let change, pools[pool].groupGeneration != 0 else { return }
        groups[local].count(change, of: info.user, in: pools[pool].membership)
    }

    /// - Returns: true if the win comes from a draw.
    @discardableResult
    private mutating func observeWin(of user: UserID, _ name: SliceName) -> Bool {
        guard let index = draws.find(name),
            draws.items[index].rounds.first?.shortlist.best?.user == user
        else { return false }
        draws.removeBest(index, hasWon: true)
        return true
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
        for index in draws.items.indices where draws.items[index].local == local {
            draws[work: index] = SliceDraw.Work()
            draws.sliceTimes.wake(index)
        }
        for treasury in treasuries.indices
        where !treasuries[treasury].draws.isEmpty
            && treasuries.lies(treasury, on: log.shards[local].id, pools)
        {
            for part in treasuries[treasury].draws.indices {
                treasuries[treasury].draws[part].resume()
            }
            wakeDraws(of: treasury)
        }
        if groups[local].count > 0 { periodsDueMs = 0 }
        if !releases[local].isEmpty { releasesDueMs = 0 }
    }

    mutating func discardRules(_ local: Int) {
        for index in draws.items.indices where draws.items[index].local == local {
            draws.remove(index)
        }
        (groups[local], unclaimedPrizes[local], releases[local]) = (ShardGroups(), nil, [])
    }

    /// When draws, groups or releases next have work.
    @inline(__always)
    var rulesDueMs: UnixMs { min(draws.dueMs, periodsDueMs, releasesDueMs) }

    @inline(never)
    mutating func tendRules(_ log: inout ShardLog, into effects: inout EffectBuffer) {
        if log.now.wallMs >= periodsDueMs { renewPeriods(&log, into: &effects) }
        if log.now.wallMs >= releasesDueMs { cancelReleasedOrders(&log, into: &effects) }
        draws.freeSome()
        settle(&log, into: &effects)
        let nowMs = log.now.wallMs
        while draws.workLeft > 0, min(draws.sliceTimes.dueMs, draws.treasuryTimes.dueMs) <= nowMs {
            if let treasury = draws.treasuryTimes.takeDue(nowMs: nowMs) {
                leadDraws(treasury, &log, into: &effects)
            }
            if let index = draws.sliceTimes.takeDue(nowMs: nowMs) {
                advanceDraw(index, &log, into: &effects)
            }
            settle(&log, into: &effects)
        }
    }
}
