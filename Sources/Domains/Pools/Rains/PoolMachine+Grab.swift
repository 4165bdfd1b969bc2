import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire

/// The destination of one grab. All grabs of a run are planned before any is applied.
struct GrabPlan {
    /// The slice's slot on this core, or a negative `Miss` value.
    var slot: Int32
    /// The user's hash; the slice's shard if this core does not serve the slice; the pool's number
    /// with `Miss.unchecked`.
    var hash: UInt64
    /// The user's number in the pool, once the pool is known.
    var user: UserID = 0

    enum Miss {
        static let unknownPool: Int32 = -1
        static let notOpened: Int32 = -2
        static let unknownRegion: Int32 = -3
        /// The pool's `Eligibility` has to be checked first.
        static let unchecked: Int32 = -4
        /// Another core or node serves the slice.
        static let elsewhere: Int32 = -16
    }
}

extension PoolMachine {
    static let needsRequestText = "a request id is required where LIMIT > 1"

    /// Executes the run of grabs that begins at `start`. It first prefetches the cache lines that
    /// the grabs will read, then applies the grabs one by one.
    ///
    /// - Returns: the index after the run's last grab, at most `limit`.
    mutating func grab(
        _ batch: borrowing RequestBatch, from start: Int, to limit: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) -> Int {
        plans.removeAll()
        var end = start
        while end < limit && batch.requests[end].operation == .grab {
            plans.append(plan(batch, end, log))
            end += 1
        }
        for index in start..<end {
            let plan = plans[index - start]
            if plan.slot >= 0 {
                grab(batch, index, plan, &log, into: &effects)
            } else {
                missed(batch, index, plan, &log, into: &effects)
            }
        }
        return end
    }

    @inline(__always)
    private mutating func plan(
        _ batch: borrowing RequestBatch, _ index: Int, _ log: borrowing ShardLog
    ) -> GrabPlan {
        let pool = batch.requests[index].pool
        var user = PoolUser(numeric: batch.requests[index].user)
        guard lookUp(pool, log) else { return GrabPlan(slot: GrabPlan.Miss.unknownPool, hash: 0) }
        if pools[lastPoolIndex].awaitsVerdict(on: batch.requests[index]) {
            return GrabPlan(slot: GrabPlan.Miss.unchecked, hash: UInt64(lastPoolIndex))
        }
        let text = batch.requests[index].userText
        if text >= 0 {
            let number = pools[lastPoolIndex].userKey.number(of: batch.userTexts[Int(text)])
            user = PoolUser(text: batch.userTexts[Int(text)], number: number)
        }
        return plan(pool, user, region: batch.requests[index].region, log)
    }

    /// Makes a pool the `lastPool`.
    ///
    /// - Returns: false if this core does not know it.
    @inline(__always)
    private mutating func lookUp(_ pool: PoolKey, _ log: borrowing ShardLog) -> Bool {
        if pool != lastPool || lastPoolIndex < 0 {
            guard let index = pools.find(pool) ?? unpackServed(pool, log) else { return false }
            lastPool = pool
            lastPoolIndex = index
        }
        return true
    }

    /// - Precondition: the pool is the `lastPool`.
    @inline(__always)
    private mutating func plan(
        _ pool: PoolKey, _ user: PoolUser, region: UInt32, _ log: borrowing ShardLog
    ) -> GrabPlan {
        guard let slice = pools[lastPoolIndex].map.slice(of: user, region: region) else {
            return GrabPlan(slot: GrabPlan.Miss.unknownRegion, hash: 0)
        }
        let slot = pools[lastPoolIndex].slots[Int(slice)]
        if slot < 0 {
            let shard = placement.shard(of: pool, slice: slice, pools)
            return GrabPlan(
                slot: log.isLocal(shard) ? GrabPlan.Miss.notOpened : GrabPlan.Miss.elsewhere,
                hash: UInt64(shard), user: user.number)
        }
        let hash = slices[Int(slot)].hash(user.number)
        slices[Int(slot)].prefetch(hash)
        // Computing the next amounts overlaps with the prefetch.
        if slices[Int(slot)].wantsLookAhead { lookAhead(Int(slot)) }
        return GrabPlan(slot: slot, hash: hash, user: user.number)
    }

    /// Executes one grab: decides, journals, applies and replies.
    ///
    /// The grant's entry is encoded first, while the index's cache line is still loading (150 ns,
    /// most of the cost of a single grab). The entry is dropped if nothing is granted.
    @inline(__always)
    private mutating func grab(
        _ batch: borrowing RequestBatch, _ index: Int, _ plan: GrabPlan, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        let user = plan.user
        var requestHash = batch.requests[index].requestHash
        let slot = Int(plan.slot)
        if batch.requests[index].order.rawValue != 0 {
            requestHash = storedKey(of: batch.requests[index], user: user, rain: slot)
        }
        let poolIndex = slices[slot].poolIndex
        let local = slices[slot].localShard
        let givenFlag = log.shards[local].givenFlag
        let waits = !pools[poolIndex].isMemory || givenFlag != 0
        if log.now.monotonicNs >= log.shards[local].leaseUntilNs {
            return log.refuseUnleased(batch.requests[index].ticket, into: &effects)
        }
        if batch.requests[index].deadline.hasPassed(nowMs: log.now.wallMs),
            rejectsExpired(
                batch.requests[index], plan, requestHash: requestHash, &log, into: &effects)
        {
            return
        }
        if pools[poolIndex].hasRules,
            grabUnderRules(batch, index, plan, requestHash: requestHash, &log, into: &effects)
        {
            return
        }
        if batch.requests[index].mayWin == false,
            denies(batch.requests[index], plan, requestHash: requestHash, &log, into: &effects)
        {
            return
        }
        if pools[poolIndex].isFunded, batch.requests[index].walletRegion != 0,
            !namePayee(batch, index, plan, requestHash: requestHash, &log, into: &effects)
        {
            return
        }
        if !log.shards[local].isTouched { log.touch(local) }
        let stream = log.shards[local].stream | givenFlag | pools[poolIndex].streamFlags
        let header = log.shards[local].following(log.now.wallMs)
        let journaled = effects.journal.count
        var amountFen: Fen = 0
        if slices[slot].holdsPackets && !batch.storageIsFull {
            amountFen = nextAmount(slot)
            let claim = Claim(
                pool: batch.requests[index].pool, slice: slices[slot].slice, user: user,
                packet: slices[slot].headPacket, amountFen: amountFen, requestHash: requestHash)
            let text = batch.requests[index].userText
            if text < 0 {
                JournalCodec.encode(numeric: claim, header: header, into: &effects.journal)
            } else {
                JournalCodec.encode(
                    claim, text: batch.userTexts[Int(text)], header: header, into: &effects.journal)
            }
        }
        let decision = slices[slot].decide(
            user, hash: plan.hash, requestHash: requestHash, nowMs: header.timeMs)
        if case .grant(let packet) = decision, !batch.storageIsFull {
            log.shards[local].advance(header)
            log.counters.entries &+= 1
            let hasEnded = slices[slot].apply(
                user, hash: plan.hash, requestHash: requestHash, packet: packet,
                amountFen: amountFen, timeMs: header.timeMs)
            log.counters.grabs[Int(Outcome.granted.rawValue)] &+= 1
            effects.replies.append(
                Reply(
                    ticket: batch.requests[index].ticket, shape: .grab, outcome: .granted,
                    waitsForJournal: waits, stream: stream,
                    fen: amountFen,
                    packet: packet, timeMs: header.timeMs))
            if pools[poolIndex].isFunded {
                let text = batch.userPayload(of: batch.requests[index])?.userText
                notifyGranted(slot, user, text, amountFen, &log)
            }
            if hasEnded { ranLow(slot, &log, into: &effects) }
            return
        }
        effects.journal.truncate(to: journaled)
        switch decision {
        case .grant:
            refuseFull(batch.requests[index].ticket, waits, stream: stream, &log, into: &effects)
        case .repeat(let position):
            let packet = slices[slot].packet(of: position)
            log.counters.grabs[Int(Outcome.repeat.rawValue)] &+= 1
            effects.replies.append(
                Reply(
                    ticket: batch.requests[index].ticket, shape: .grab, outcome: .repeat,
                    waitsForJournal: waits, stream: stream,
                    fen: pools[poolIndex].amounts.amount(packet), packet: packet,
                    timeMs: slices[slot].timeMs(of: position)))
        case .refuse(.soldOut, _) where mayGetMore(rain: slot, log):
            let request = batch.requests[index]
            queue(request, batch.userPayload(of: request), rain: slot, &log, into: &effects)
        case .refuse(let outcome, let timeMs) where slices[slot].isArchived:
            let request = batch.requests[index]
            let (outcome, timeMs) = slices[slot].shown(outcome, timeMs: timeMs)
            askArchive(
                request, batch.userPayload(of: request), slot, outcome, timeMs, &log, into: &effects
            )
        case .refuse(let decided, let timeMs):
            let (outcome, timeMs) = slices[slot].shown(decided, timeMs: timeMs)
            log.counters.grabs[Int(outcome.rawValue)] &+= 1
            effects.replies.append(
                Reply(
                    ticket: batch.requests[index].ticket, shape: .grab, outcome: outcome,
                    waitsForJournal: waits, stream: stream,
                    timeMs: timeMs))
            if decided == .soldOut { seekCertificate(rain: slot, &log, into: &effects) }
        case .full:
            refuseFull(batch.requests[index].ticket, waits, stream: stream, &log, into: &effects)
        case .needsRequest:
            log.counters.errors &+= 1
            effects.fail(
                batch.requests[index].ticket, .badArgument,
                Self.needsRequestText, waits: waits, stream: stream)
        }
    }

    /// Retries a grab from a wait queue, or with its verdict.
    @inline(never)
    mutating func grabAgain(
        _ batch: borrowing RequestBatch, _ index: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        let plan = plan(batch, index, log)
        guard plan.slot >= 0 else {
            return missed(batch, index, plan, &log, into: &effects)
        }
        grab(batch, index, plan, &log, into: &effects)
    }

    /// The amount of the slice's next packet.
    @inline(__always)
    package mutating func nextAmount(_ slot: Int) -> Fen {
        if let known = slices[slot].nextAmount { return known }
        lookAhead(slot)
        guard let amountFen = slices[slot].nextAmount else {
            preconditionFailure("no packet is left")
        }
        return amountFen
    }

    @inline(never)
    private mutating func lookAhead(_ slot: Int) {
        let pool = slices[slot].poolIndex
        slices[slot].lookAhead(pools[pool].amounts)
    }

    private mutating func missed(
        _ batch: borrowing RequestBatch, _ index: Int, _ plan: GrabPlan, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        var request = batch.requests[index]
        if plan.slot == GrabPlan.Miss.unchecked, !request.ownOnly {
            return judgeGrab(batch, index, pool: Int(plan.hash), &log, into: &effects)
        }
        // Only a core that does not know the pool has to pass the tags on.
        let keepsTags = request.payload >= 0 && plan.slot == GrabPlan.Miss.unknownPool
        guard request.userText >= 0 || keepsTags else {
            return missed(request, nil, plan, &log, into: &effects)
        }
        if request.userText >= 0 { request.user = plan.user }
        let payload = keepsTags ? batch.payload(of: request) : batch.userPayload(of: request)
        missed(request, payload, plan, &log, into: &effects)
    }

    @inline(__always)
    private mutating func missed(
        _ request: Request, _ payload: Payload?, _ plan: GrabPlan, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        switch plan.slot {
        case GrabPlan.Miss.unchecked:
            askListener(request, payload, pool: Int(plan.hash), into: &effects)
        case GrabPlan.Miss.unknownPool:
            if isElsewhere(homeOf: request.pool, log) {
                return log.forward(
                    request, payload, to: placement.home(of: request.pool), into: &effects)
            }
            guard log.isLeased(placement.home(of: request.pool)) else {
                return log.refuseUnleased(request.ticket, into: &effects)
            }
            if archive.winners.excludesFromRetired(request, payload) {
                return replySoldOut(request.ticket, &log, into: &effects)
            }
            if retired.ask(request, payload, books, &log, into: &effects) { return }
            log.counters.errors &+= 1
            effects.fail(request.ticket, .noRain, "no such rain", waits: false)
        case GrabPlan.Miss.unknownRegion:
            log.counters.errors &+= 1
            effects.fail(
                request.ticket, .badArgument, PoolTexts.badRegion(request.region), waits: false)
        case GrabPlan.Miss.notOpened:
            if asksAtSlice(request, payload, on: ShardID(plan.hash), &log, into: &effects) {
                return
            }
            log.counters.errors &+= 1
            effects.fail(request.ticket, .tryAgain, "the rain is being set up", waits: false)
        default:
            if isRejectedLocally(request, payload, &log, into: &effects) { return }
            if asksAtHome(request, payload, &log, into: &effects) { return }
            log.forward(request, payload, to: ShardID(plan.hash), into: &effects)
        }
    }

    mutating func refuseFull(
        _ ticket: Ticket, _ waits: Bool, stream: UInt8 = CommitStream.disk,
        _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        log.counters.errors &+= 1
        let text =
            log.lacksOnlyMemory
            ? ShardLog.memoryFull : "no room for new grants; nothing was applied"
        effects.fail(ticket, .full, text, waits: waits, stream: stream)
    }

    /// Replies with a user's claims on a rain, oldest first.
    mutating func claims(
        _ request: Request, _ payload: Payload?, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        let user = PoolUser(request.user, text: payload?.userText)
        let plan =
            lookUp(request.pool, log)
            ? plan(request.pool, user, region: request.region, log)
            : GrabPlan(slot: GrabPlan.Miss.unknownPool, hash: 0)
        guard plan.slot >= 0 else {
            return missed(request, payload, plan, &log, into: &effects)
        }
        let slot = Int(plan.slot)
        guard log.isLeased(slices[slot].shard) else {
            return log.refuseUnleased(request.ticket, into: &effects)
        }
        if slices[slot].isArchived {
            return askArchive(request, payload, slot, .closed, 0, &log, into: &effects)
        }
        let pool = slices[slot].poolIndex
        var rows: [Value] = []
        for position in slices[slot].claims(of: request.user) {
            let packet = slices[slot].packet(of: position)
            var row: [Value] = [
                .integer(packet), .integer(pools[pool].amounts.amount(packet)),
                .integer(slices[slot].timeMs(of: position)),
            ]
            if let prize = pools[pool].amounts.prize(packet) { row.append(.text(prize)) }
            rows.append(.array(row))
        }
        effects.answer(
            request.ticket, .array(rows),
            waits: !pools[pool].isMemory || log.shards[slices[slot].localShard].givenFlag != 0)
    }
}
