import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Grabs and reservations on pools with a draw, a group or named prizes.
///
/// Each entry point either replies and returns true, or leaves the request to the plain path.
extension PoolMachine {
    /// What a pool's rules make of a request that its own terms allow.
    private enum Ruling {
        /// It is served in order of arrival.
        case proceed
        case reply(Outcome, timeMs: UnixMs)
        case fail(ErrorCode, String)
    }

    @inline(never)
    mutating func grabUnderRules(
        _ batch: borrowing RequestBatch, _ index: Int, _ plan: GrabPlan, requestHash: UInt64,
        _ log: inout ShardLog, into effects: inout EffectBuffer
    ) -> Bool {
        let (request, slot) = (batch.requests[index], Int(plan.slot))
        let (pool, local) = (slices[slot].poolIndex, slices[slot].localShard)
        if slices[slot].isArchived { return false }
        let name = SliceName(pool: request.pool, slice: slices[slot].slice)
        let nowMs = max(log.now.wallMs, log.shards[local].timeMs)
        let draw = catchUpDraw(name, nowMs: nowMs, &log, into: &effects)
        let decision = slices[slot].decide(
            plan.user, hash: plan.hash, requestHash: requestHash, nowMs: nowMs)
        var reply = Reply(
            ticket: request.ticket, shape: .grab,
            waitsForJournal: !pools[pool].isMemory || log.shards[local].givenFlag != 0,
            stream: log.shards[local].stream | log.shards[local].givenFlag | pools[pool].streamFlags
        )
        let ruling: Ruling
        switch decision {
        case .repeat(let position):
            (reply.outcome, reply.timeMs) = (.repeat, slices[slot].timeMs(of: position))
            reply.packet = slices[slot].packet(of: position)
            reply.fen = pools[pool].amounts.amount(reply.packet)
            if pools[pool].draw != nil { reply.markAsNews() }
            sendWin(reply, pool, &log, into: &effects)
            return true
        case .grant, .refuse(.soldOut, _):
            guard request.mayWin != false || hidesExclusion(request, pool) else { return false }
            if let bar = draw.flatMap({ draws.items[$0].bar }), nowMs < bar.drawMs,
                pools[pool].groupGeneration == 0, request.walletRegion == 0, !log.isStorageFull,
                bar.rank
                    <= (request.userText < 0
                        ? bar.order.rank(ofNumber: plan.user)
                        : bar.order.rank(ofText: batch.userTexts[Int(request.userText)]))
            {
                ruling = .reply(.entered, timeMs: bar.drawMs)
            } else {
                let entrant = Self.entrant(batch, request, plan, requestHash)
                let place = SlicePlace(pool: pool, local: local, slot: slot, isStock: false)
                ruling = judge(request, entrant, name, place, &log, into: &effects)
            }
        case .refuse(let outcome, let timeMs) where hidesExclusion(request, pool):
            ruling = .reply(outcome, timeMs: timeMs)
        case .needsRequest where hidesExclusion(request, pool):
            ruling = .fail(.badArgument, Self.needsRequestText)
        case .refuse, .full, .needsRequest: return false
        }
        switch ruling {
        case .proceed:
            guard case .grant = decision, !batch.storageIsFull else { return false }
            let winner = Self.entrant(batch, request, plan, requestHash)
            let won = grant(to: winner, slot, &log, into: &effects)
            (reply.fen, reply.packet, reply.timeMs) = (won.fen, won.packet, won.timeMs)
            sendWin(reply, pool, &log, into: &effects)
            if won.endsRange { ranLow(slot, &log, into: &effects) }
        case .reply(let outcome, let timeMs):
            (reply.outcome, reply.timeMs) = (outcome, timeMs)
            log.counters.grabs[Int(outcome.rawValue)] &+= 1
            effects.replies.append(reply)
        case .fail(let code, let text):
            log.counters.errors &+= 1
            effects.fail(request.ticket, code, text, waits: false)
        }
        return true
    }

    private static func entrant(
        _ batch: borrowing RequestBatch, _ request: Request, _ plan: GrabPlan, _ requestHash: UInt64
    ) -> Entrant {
        let text = request.userText < 0 ? nil : batch.userTexts[Int(request.userText)]
        return Entrant(
            user: plan.user, text: text, requestHash: requestHash,
            walletRegion: request.walletRegion)
    }

    @inline(never)
    mutating func reserveUnderRules(
        _ request: Request, _ payload: Payload?, _ local: Int, _ slot: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) -> Bool {
        guard let pool = pools.find(stock: slot, local, books), pools[pool].hasRules,
            request.mayWin != false || hidesExclusion(request, pool)
        else { return false }
        let name = SliceName(pool: request.pool, slice: books[local].sliceNumber(slot: slot))
        let nowMs = max(log.now.wallMs, log.shards[local].timeMs)
        catchUpDraw(name, nowMs: nowMs, &log, into: &effects)
        let requestHash = storedKey(of: request, stock: slot, local, log)
        let decision = books[local].decideReserve(
            slot: slot, user: request.user, quantity: request.quantity, requestHash: requestHash,
            nowMs: nowMs)
        let ruling: Ruling
        switch decision {
        case .reserve, .answer(.soldOut, _, _):
            let entrant = Entrant(
                user: request.user, text: payload?.userText, requestHash: requestHash,
                walletRegion: 0)
            let place = SlicePlace(pool: pool, local: local, slot: slot, isStock: true)
            ruling = judge(request, entrant, name, place, &log, into: &effects)
        case .answer(let outcome, _, let timeMs) where request.isExcluded && outcome != .repeat:
            ruling = .reply(outcome, timeMs: timeMs)
        case .answer, .archived, .error: return false
        }
        switch ruling {
        case .proceed: return false
        case .reply(let outcome, let timeMs):
            log.counters.orders[Int(outcome.rawValue)] &+= 1
            effects.replies.append(
                Reply(ticket: request.ticket, shape: .reserve, outcome: outcome, timeMs: timeMs))
        case .fail(let code, let text):
            log.counters.errors &+= 1
            effects.fail(request.ticket, code, text, waits: false)
        }
        return true
    }

    /// True for a user whom `EXCLUDE` keeps out of a draw, and who gets the replies of a loser.
    @inline(__always)
    private func hidesExclusion(_ request: Request, _ pool: Int) -> Bool {
        request.isExcluded && pools[pool].draw != nil
    }

    /// Draws what is due before a request sees the slice.
    ///
    /// - Returns: the index of the slice's draw; nil if it has none.
    @inline(__always) @discardableResult
    private mutating func catchUpDraw(
        _ name: SliceName, nowMs: UnixMs, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) -> Int? {
        guard let index = draws.find(name) else { return nil }
        guard nowMs >= draws.items[index].dueMs else { return index }
        advanceDraw(index, &log, into: &effects)
        if messenger.hasLocalFrames, !queues.isServing { settle(&log, into: &effects) }
        return draws.find(name)
    }

    private mutating func judge(
        _ request: Request, _ entrant: Entrant, _ name: SliceName, _ place: SlicePlace,
        _ log: inout ShardLog, into effects: inout EffectBuffer
    ) -> Ruling {
        let use: GroupUse.Wish = place.isStock ? .reserve(request.quantity) : .grab
        switch groupVerdict(use, entrant.user, place.pool, place.local, &log, into: &effects) {
        case .allowed: break
        case .overLimit: return .reply(.limit, timeMs: 0)
        case .notReady: return .fail(.tryAgain, "the pool's group is being set up")
        case .full:
            return .fail(.full, "the pool's group counts too many users; use one with more SLICES")
        }
        if entrant.walletRegion != 0, pools[place.pool].isFunded {
            do {
                _ = try log.knownRegions.wallet(of: entrant.name, regionKey: entrant.walletRegion)
            } catch { return .fail(error.code, error.text) }
        }
        guard pools[place.pool].draw != nil else { return .proceed }
        return enter(request, entrant, name, place, &log, into: &effects)
    }

    private mutating func enter(
        _ request: Request, _ entrant: Entrant, _ name: SliceName, _ place: SlicePlace,
        _ log: inout ShardLog, into effects: inout EffectBuffer
    ) -> Ruling {
        guard let rule = pools[place.pool].draw else {
            preconditionFailure("a pool without a draw")
        }
        let (index, units) = (draws.find(name), drawUnits(of: place))
        let nowMs = max(log.now.wallMs, log.shards[place.local].timeMs)
        let startMs = index.map { draws.items[$0].startMs } ?? rule.startMs(units.control.terms)
        let round =
            index.map { draws.items[$0].openRound(rule, nowMs: nowMs) }
            ?? rule.round(atMs: nowMs, startMs: startMs)
        let drawMs: UnixMs
        if round < rule.rounds {
            drawMs = rule.drawMs(of: round, startMs: startMs)
        } else if let index, let last = draws.items[index].rounds.last, last.number == round,
            nowMs < last.drawMs
        {
            drawMs = last.drawMs
        } else if let index, units.held > 0, draws.items[index].needsExtraRound(rule) {
            drawMs = rule.extraDrawMs(from: nowMs, units.control.terms)
        } else if let index, units.held > 0, !draws.items[index].rounds.isEmpty {
            return .fail(.tryAgain, "the draw is under way; retry the same")
        } else {
            return request.isExcluded ? .reply(.soldOut, timeMs: 0) : .proceed
        }
        guard !place.isStock || request.quantity == 1 else {
            return .fail(.badArgument, "a draw gives each winner one unit; qty must be 1")
        }
        guard units.wasCredited || !expectsUnits(place.pool, name.slice) else {
            return .fail(.tryAgain, "the draw is being set up")
        }
        guard !log.isStorageFull else {
            let text = "no room for new entries; nothing was applied"
            return .fail(.full, log.lacksOnlyMemory ? ShardLog.memoryFull : text)
        }
        let entered = Ruling.reply(.entered, timeMs: drawMs)
        if request.isExcluded { return entered }
        var capacity = DrawRound.capacity(units: max(0, units.drawable(in: round, rule)))
        var grows = true
        if let index, let last = draws.items[index].rounds.indices.last,
            draws.items[index].rounds[last].number == round
        {
            let order =
                draws.items[index].bar?.order
                ?? DrawOrder(seed: pools[place.pool].definition.seed, round: round)
            let rank = order.rank(of: entrant.name)
            guard draws.items[index].rounds[last].admits(rank),
                !draws.items[index].rounds[last].entrants.contains(rank: rank, user: entrant.user)
            else { return entered }
            capacity = draws.items[index].rounds[last].capacity
            grows = draws.items[index].rounds[last].entrants.count < capacity
        }
        guard !grows || draws.entryCount < Limits.drawEntries else {
            return .fail(.full, "this event loop keeps \(Limits.drawEntries) entries of draws")
        }
        let named = RoundName(pool: name.pool, slice: name.slice, number: round)
        commit(
            .entered(named, startMs: startMs, drawMs: drawMs, capacity: capacity, entrant),
            place.local, &log, into: &effects)
        if let index = draws.find(name) { draws.wake(index, atMs: drawMs) }
        return entered
    }

    /// True if the treasury's first allotments give the slice units. O(slices).
    private func expectsUnits(_ pool: Int, _ slice: UInt32) -> Bool {
        let part = pools[pool].part(of: slice)
        let share = pools[pool].map.shares(of: pools[pool].definition.units)[part]
        let holders = pools[pool].parts[part]
        let shares = pools[pool].map.split(share, among: holders)
        return holders.firstIndex(of: slice).map { shares[$0].count > 0 } ?? false
    }
}
