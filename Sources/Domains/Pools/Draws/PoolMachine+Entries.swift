import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Grabs and reservations on pools with a draw, a group or named prizes.
///
/// Each entry point either replies and returns true, or leaves the request to the plain path.
extension PoolMachine {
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
        catchUpDraw(name, nowMs: nowMs, &log, into: &effects)
        let decision = slices[slot].decide(
            plan.user, hash: plan.hash, requestHash: requestHash, nowMs: nowMs)
        var reply = Reply(
            ticket: request.ticket, shape: .grab,
            waitsForJournal: !pools[pool].isMemory || log.shards[local].givenFlag != 0,
            stream: log.shards[local].stream | log.shards[local].givenFlag | pools[pool].streamFlags
        )
        let place = SlicePlace(pool: pool, local: local, slot: slot, isStock: false)
        let ruling: Ruling
        switch decision {
        case .grant where isBarred(request, pool), .refuse where isBarred(request, pool):
            let entrant = Self.entrant(batch, request, plan, requestHash)
            guard let slice = drawSlice(name, place),
                let found = draws.rulingOnEarlierEntry(
                    request, entrant, slice, pools[pool], slices, books, nowMs: log.now.wallMs)
            else { return false }
            ruling = found
        case .repeat(let position):
            repeatClaim(position, reply, place, &log, into: &effects)
            return true
        case .grant, .refuse(.soldOut, _):
            let entrant = Self.entrant(batch, request, plan, requestHash)
            ruling = judge(request, entrant, name, place, &log, into: &effects)
        case .refuse(let outcome, let timeMs):
            guard let slice = drawSlice(name, place),
                let found = draws.overrule(
                    outcome, timeMs: timeMs, request, plan.user, slice, slices, books,
                    nowMs: log.now.wallMs)
            else { return false }
            ruling = found
        case .needsRequest where hidesExclusion(request, pool):
            ruling = .fail(.badArgument, Self.needsRequestText)
        case .full, .needsRequest: return false
        }
        switch ruling {
        case .proceed:
            guard case .grant = decision, !batch.storageIsFull else { return false }
            let winner = Self.entrant(batch, request, plan, requestHash)
            let won = grant(to: winner, slot, &log, into: &effects)
            (reply.fen, reply.packet, reply.timeMs) = (won.fen, won.packet, won.timeMs)
            sendWin(reply, pool, &log, into: &effects)
            if won.endsRange { ranLow(slot, &log, into: &effects) }
        case .repeatWin:
            guard let position = slices[slot].claims(of: plan.user).last else {
                preconditionFailure("a winner without a claim")
            }
            repeatClaim(position, reply, place, &log, into: &effects)
        case .reply(let outcome, let timeMs):
            let (outcome, timeMs) = slices[slot].shown(outcome, timeMs: timeMs)
            (reply.outcome, reply.timeMs) = (outcome, timeMs)
            if outcome == .entered {
                reply.spreadMs = draws.spreadMs(name, place, pools[pool], books)
            }
            log.counters.grabs[Int(outcome.rawValue)] &+= 1
            effects.replies.append(reply)
        case .fail(let code, let text):
            log.counters.errors &+= 1
            effects.fail(request.ticket, code, text, waits: false)
        }
        return true
    }

    private func repeatClaim(
        _ position: Int, _ blank: Reply, _ place: SlicePlace, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        var reply = blank
        (reply.outcome, reply.timeMs) = (.repeat, slices[place.slot].timeMs(of: position))
        reply.packet = slices[place.slot].packet(of: position)
        reply.fen = pools[place.pool].amounts.amount(reply.packet)
        if pools[place.pool].draw != nil { reply.markAsNews() }
        sendWin(reply, place.pool, &log, into: &effects)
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
            request.mayWin != false || pools[pool].draw != nil
        else { return false }
        if pools[pool].draw != nil, let options = payload?.options,
            options.note != nil || options.priceFen != nil
        {
            let word = options.note == nil ? "price" : "note"
            let detail = "the SKU has a draw, which keeps no \(word)s; reserve without the \(word)"
            fail(request, .badArgument, detail, &log, into: &effects)
            return true
        }
        let name = SliceName(pool: request.pool, slice: books[local].sliceNumber(slot: slot))
        let nowMs = max(log.now.wallMs, log.shards[local].timeMs)
        catchUpDraw(name, nowMs: nowMs, &log, into: &effects)
        let requestHash = storedKey(of: request, stock: slot, local, log)
        let decision = books[local].decideReserve(
            slot: slot, user: request.user, quantity: request.quantity, requestHash: requestHash,
            nowMs: nowMs)
        let place = SlicePlace(pool: pool, local: local, slot: slot, isStock: true)
        let entrant = Entrant(
            user: request.user, text: payload?.userText, requestHash: requestHash, walletRegion: 0)
        let ruling: Ruling
        switch decision {
        case .answer(.repeat, let order, _):
            noteSeen(order, local, &log, into: &effects)
            return false
        case .reserve where isBarred(request, pool), .answer where isBarred(request, pool):
            guard let slice = drawSlice(name, place),
                let found = draws.rulingOnEarlierEntry(
                    request, entrant, slice, pools[pool], slices, books, nowMs: log.now.wallMs)
            else { return false }
            ruling = found
        case .reserve, .answer(.soldOut, _, _):
            ruling = judge(request, entrant, name, place, &log, into: &effects)
        case .answer(let outcome, let order, let timeMs):
            noteSeen(order, local, &log, into: &effects)
            guard let slice = drawSlice(name, place),
                let found = draws.overrule(
                    outcome, timeMs: timeMs, request, request.user, slice, slices, books,
                    nowMs: log.now.wallMs)
            else { return false }
            ruling = found
        case .archived, .error: return false
        }
        switch ruling {
        case .proceed: return false
        case .repeatWin:
            let rows = books[local].orders(slot: slot, user: request.user)
            guard let won = rows.max(by: { $0.order.number < $1.order.number }) else {
                preconditionFailure("a winner without an order")
            }
            noteSeen(won.order, local, &log, into: &effects)
            var reply = Reply(ticket: request.ticket, shape: .reserve, outcome: .soldOut)
            if won.state == .reserved || won.state == .paid {
                (reply.outcome, reply.order, reply.timeMs) = (.repeat, won.order, won.expiresMs)
            }
            log.counters.orders[Int(reply.outcome.rawValue)] &+= 1
            effects.replies.append(reply)
        case .reply(let outcome, let timeMs):
            log.counters.orders[Int(outcome.rawValue)] &+= 1
            var reply = Reply(
                ticket: request.ticket, shape: .reserve, outcome: outcome, timeMs: timeMs)
            if outcome == .entered {
                reply.spreadMs = draws.spreadMs(name, place, pools[pool], books)
            }
            if outcome == .limit, pools[pool].productID != 0,
                let order = books[local].obstacle(.product, of: request.user, slot: slot),
                let info = books[local].info(order), info.state == .reserved
            {
                (reply.order, reply.timeMs) = (order, info.expiresMs)
                noteSeen(order, local, &log, into: &effects)
            }
            effects.replies.append(reply)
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

    /// True for a user who gets `denied`, unless the user has entered or won before.
    @inline(__always)
    private func isBarred(_ request: Request, _ pool: Int) -> Bool {
        request.mayWin == false && !hidesExclusion(request, pool)
    }

    /// Draws what is due before a request sees the slice.
    @inline(__always)
    private mutating func catchUpDraw(
        _ name: SliceName, nowMs: UnixMs, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard draws.workLeft > 0, nowMs >= draws.sliceTimes.dueMs, let index = draws.find(name),
            nowMs >= draws.sliceTimes.dueMs(of: index)
        else { return }
        advanceDraw(index, &log, into: &effects)
        if messenger.hasLocalFrames, !queues.isServing { settle(&log, into: &effects) }
    }

    private mutating func judge(
        _ request: Request, _ entrant: Entrant, _ name: SliceName, _ place: SlicePlace,
        _ log: inout ShardLog, into effects: inout EffectBuffer
    ) -> Ruling {
        guard let rule = pools[place.pool].draw else {
            return objection(to: request, entrant, place, &log, into: &effects) ?? .proceed
        }
        let slice = DrawSlice(name, place, rule, pools[place.pool], slices, books)
        if rule.keepsEveryEntry, !place.isStock || request.quantity == 1,
            let drawMs = draws.awaitedDrawMs(request, entrant.user, slice, nowMs: log.now.wallMs)
        {
            return .reply(.entered, timeMs: drawMs)
        }
        if let ruling = objection(to: request, entrant, place, &log, into: &effects) {
            return ruling
        }
        return rule.keepsEveryEntry
            ? draws.enter(request, entrant, slice, pools, log)
            : draws.enterBounded(request, entrant, slice, pools, &log, into: &effects)
    }

    /// Why the pool's group or the user's wallet rules out a win; nil if neither does.
    @inline(__always)
    private mutating func objection(
        to request: Request, _ entrant: Entrant, _ place: SlicePlace, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) -> Ruling? {
        let use: GroupUse.Wish = place.isStock ? .reserve(request.quantity) : .grab
        if let ruling = objection(
            ofGroup: use, entrant.user, place.pool, place.local, &log, into: &effects)
        {
            return ruling
        }
        if entrant.walletRegion != 0, pools[place.pool].isFunded {
            do {
                _ = try log.knownRegions.wallet(of: entrant.name, regionKey: entrant.walletRegion)
            } catch { return .fail(error.code, error.text) }
        }
        return nil
    }
}
