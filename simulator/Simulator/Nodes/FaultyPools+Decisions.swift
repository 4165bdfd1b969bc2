import EdgeMachine
import EdgeMemory
import EdgeTypes
import Pools

/// The wrong decisions. Each function returns nil where the bug does not apply to the request.
extension FaultyPools {
    func grab(
        _ request: Request, _ slot: Int, _ pools: inout PoolMachine, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) -> Reply? {
        let nowMs = log.shards[pools.slices[slot].localShard].following(log.now.wallMs).timeMs
        var reply = Reply(ticket: request.ticket, shape: .grab)
        switch wrongDecision(request, slot, nowMs: nowMs, &pools) {
        case .grant(let packet):
            (reply.packet, reply.fen, reply.timeMs) = (packet, pools.nextAmount(slot), nowMs)
            let claim = Claim(
                pool: request.pool, slice: pools.slices[slot].slice, user: request.user,
                packet: packet, amountFen: reply.fen, requestHash: request.requestHash)
            if mutant != .claimNotJournaled {
                log.append(.claim(claim), to: pools.slices[slot].shard, into: &effects)
            }
            let hash = pools.slices[slot].hash(request.user)
            _ = pools.slices[slot].apply(
                request.user, hash: hash,
                requestHash: mutant == .requestForgottenAtLimitOne ? 0 : request.requestHash,
                packet: packet, amountFen: reply.fen, timeMs: nowMs)
        case .repeat(let position):
            reply.outcome = .repeat
            reply.packet = pools.slices[slot].packet(of: position)
            reply.fen = pools.amount(ofRain: slot, packet: reply.packet)
            reply.timeMs = pools.slices[slot].timeMs(of: position)
        case .refuse(let outcome, let timeMs): (reply.outcome, reply.timeMs) = (outcome, timeMs)
        case .full, .needsRequest, nil: return nil
        }
        return reply
    }

    private func wrongDecision(
        _ request: Request, _ slot: Int, nowMs: UnixMs, _ pools: inout PoolMachine
    ) -> GrabDecision? {
        let (user, requestHash) = (request.user, request.requestHash)
        let hash = pools.slices[slot].hash(user)
        let right = pools.slices[slot].decide(
            user, hash: hash, requestHash: requestHash, nowMs: nowMs)
        let terms = pools.slices[slot].control.terms
        let claims = pools.slices[slot].isArchived ? [] : pools.slices[slot].claims(of: user)
        let highestLimit = max(terms.limit, highestLimits[request.pool] ?? 0)
        highestLimits[request.pool] = highestLimit
        if pools.slices[slot].control.paused { pausedRains.insert(request.pool) }
        switch (mutant, right) {
        case (.pausedForGood, .grant) where pausedRains.contains(request.pool):
            return .refuse(.paused, timeMs: 0)
        case (.closesAtFormerTime, .grant):
            let formerMs = pools.definition(ofRain: slot).initial.closesMs
            return formerMs > 0 && nowMs >= formerMs ? .refuse(.closed, timeMs: formerMs) : nil
        case (.replayForgetsRequests, .repeat(let position))
        where requestHash != 0 && pools.slices[slot].timeMs(of: position) < startedMs:
            return pools.slices[slot].decide(
                user, hash: hash, requestHash: ~requestHash, nowMs: nowMs)
        case (.claimNotJournaled, .grant(let packet)) where packet % 7 == 6: return right
        case (.requestForgottenAtLimitOne, .grant) where terms.limit <= 1: return right
        case (.soldOutEarly, .grant) where pools.slices[slot].books.held == 1:
            return .refuse(.soldOut, timeMs: 0)
        case (.limitEarly, .grant) where terms.limit > 1 && claims.count + 1 == Int(terms.limit):
            return .refuse(.limit, timeMs: 0)
        case (.earlyTooLong, .grant) where terms.opensMs != 0 && nowMs < terms.opensMs + 500:
            return .refuse(.early, timeMs: terms.opensMs)
        case (.closedTooSoon, .grant) where terms.closesMs != 0 && nowMs >= terms.closesMs - 500:
            return .refuse(.closed, timeMs: terms.closesMs)
        case (.latestAfterLimitOne, .repeat)
        where terms.limit > 1 && pools.definition(ofRain: slot).initial.limit == 1:
            return claims.last.map { .repeat(position: $0) }
        default: break
        }
        guard pools.slices[slot].holdsPackets else { return nil }
        let grant = GrabDecision.grant(packet: pools.slices[slot].headPacket)
        switch (mutant, right) {
        case (.dedupOff, .repeat) where requestHash == 0: return grant
        case (.requestForgotten, .repeat) where requestHash != 0: return grant
        case (.limitNeverLowered, .refuse(.limit, _)) where claims.count < highestLimit:
            return grant
        case (.repeatOfAnother, .repeat(let position)):
            return .repeat(position: max(0, position - 1))
        case (.limitIgnored, .refuse(.limit, _)), (.grantsAfterClose, .refuse(.closed, _)),
            (.grantsBeforeOpening, .refuse(.early, _)), (.grantsWhilePaused, .refuse(.paused, _)),
            (.grantsQuarantined, .refuse(.lost, _)):
            return grant
        default: return nil
        }
    }

    func reserve(
        _ request: Request, _ local: Int, _ slot: Int, _ pools: inout PoolMachine,
        _ log: inout ShardLog, into effects: inout EffectBuffer
    ) -> Reply? {
        let nowMs = log.shards[local].following(log.now.wallMs).timeMs
        func decide(_ requestHash: UInt64) -> ReserveDecision {
            pools.books[local].decideReserve(
                slot: slot, user: request.user, quantity: request.quantity,
                requestHash: requestHash, nowMs: nowMs)
        }
        var entry: OrderReserved
        switch (mutant, decide(request.requestHash)) {
        case (.reserveForgotten, .answer(.repeat, _, _)):
            let other = Hash64.mix(request.requestHash, log.shards[local].sequence)
            guard case .reserve(let again) = decide(other) else { return nil }
            entry = again
        case (.oversell, .answer(.soldOut, _, _)):
            let header = log.shards[local].following(nowMs)
            pools.books[local].invent(request.quantity, slot: slot, header)
            guard case .reserve(let extra) = decide(request.requestHash) else {
                return nil
            }
            entry = extra
        case (.stockClosesLate, .answer(.closed, _, _)):
            guard let late = lateOrder(request, slot, pools.books[local], nowMs: nowMs) else {
                return nil
            }
            entry = late
        case (.archivedRepeatClosed, .archived):
            return Reply(ticket: request.ticket, shape: .reserve, outcome: .closed)
        case (.soldOutEarly, .reserve)
        where pools.books[local].totals(slot: slot).held == request.quantity:
            return Reply(ticket: request.ticket, shape: .reserve, outcome: .soldOut)
        case (.reserveLimitIgnored, .answer(.limit, _, _)):
            guard
                case .reserve(let ofStranger) = pools.books[local].decideReserve(
                    slot: slot, user: request.user ^ (1 << 40), quantity: request.quantity,
                    requestHash: request.requestHash, nowMs: nowMs)
            else { return nil }
            entry = ofStranger
            entry.user = request.user
        case (.orderAppliedTwice, .reserve(let right)):
            entry = right
            pools.apply(.orderReserved(entry), local, &log, into: &effects)
        case (.holdHalved, .reserve(let right)), (.holdCutShort, .reserve(let right)),
            (.doorsNotAwaited, .reserve(let right)):
            entry = right
        default: return nil
        }
        let halfMs = (entry.expiresMs - nowMs) / 2
        if mutant == .holdHalved { entry.expiresMs -= halfMs }
        let toldMs = entry.expiresMs
        if mutant == .holdCutShort { entry.expiresMs -= halfMs }
        pools.apply(.orderReserved(entry), local, &log, into: &effects)
        return Reply(
            ticket: request.ticket, shape: .reserve, outcome: .reserved, timeMs: toldMs,
            order: entry.order)
    }

    /// The order that a slice would make if it had not closed within the last two seconds.
    private func lateOrder(
        _ request: Request, _ slot: Int, _ book: borrowing StockBook, nowMs: UnixMs
    ) -> OrderReserved? {
        let control = book.control(slot: slot)
        let units = Int64(book.unitsOfUser(slot: slot, user: request.user)) + request.quantity
        guard (0..<2_000).contains(nowMs - control.terms.closesMs), units <= control.terms.limit,
            book.holdings(slot: slot) >= request.quantity, book.loggedOrders > 0,
            let user = book.user(ofOrderAt: book.loggedOrders - 1, slot: slot),
            let newest = book.orders(slot: slot, user: user).map(\.order.number).max()
        else { return nil }
        let offer = control.offer ?? Offer(book.definition(slot: slot))
        return OrderReserved(
            order: OrderID(shard: book.shard, number: newest + 1), pool: request.pool,
            slice: book.sliceNumber(slot: slot), user: request.user,
            quantity: UInt32(request.quantity), priceFen: offer.priceFen,
            expiresMs: nowMs + offer.holdMs, requestHash: request.requestHash)
    }
}
