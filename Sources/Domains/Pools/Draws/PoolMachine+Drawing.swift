import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes
import JSON

/// What a winner of a draw is told.
package struct WinnerNotice: Sendable {
    /// The shard on which the user has won.
    package let shard: ShardID
    package let user: UserName
    package let json: [UInt8]
}

/// The primary's side of a draw: when a round has ended, its best entrants get their units.
extension PoolMachine {
    /// What a draw needs to know of a slice of either kind.
    struct DrawUnits {
        let control: PoolControl
        let held: Int64
        /// The slice's share of the pool.
        let total: Int64
        let wasCredited: Bool
        /// False if the treasury keeps the units of later rounds.
        let holdsLaterRounds: Bool

        /// What is left of the shares of this round and the earlier ones. It may be negative.
        func drawable(in round: Int64, _ rule: DrawRule) -> Int64 {
            holdsLaterRounds ? held - rule.kept(of: total, after: round) : held
        }
    }

    enum DrawStep {
        /// Scan some entries for the shortlist of so many units.
        case list(units: Int64)
        case drawBest
        /// Give the treasury the units that the slice cannot place.
        case giveBack(UnitTransfer)
        case countEligible
        case sendTally
        case askForPoll
        case endRound
        case close
        /// Until this time, or until the slice changes.
        case wait(untilMs: UnixMs)
    }

    /// How soon a draw tries again while its shard has no lease, its disk is full, or the
    /// bans are not known.
    static let drawRetryMs: Int64 = 50

    func drawUnits(of place: SlicePlace) -> DrawUnits {
        let (local, slot) = (place.local, place.slot)
        let totals = place.isStock ? books[local].totals(slot: slot) : slices[slot].books
        return DrawUnits(
            control: place.isStock ? books[local].control(slot: slot) : slices[slot].control,
            held: totals.held, total: totals.credited - totals.returned,
            wasCredited: totals.credited > 0,
            holdsLaterRounds: !pools[place.pool].keepsEveryEntry
                || pools[place.pool].slots.count == 1)
    }

    /// True if a closing slice must not seal yet. Its draw seals it when it has finished.
    mutating func awaitsDraw(_ pool: PoolKey, _ slice: UInt32) -> Bool {
        guard let index = draws.find(SliceName(pool: pool, slice: slice)) else { return false }
        draws.sliceTimes.wake(index)
        return true
    }

    /// True while a served slice has a round to come, or entrants who wait.
    func hasDrawsLeft(_ pool: Int, _ slice: UInt32, _ local: Int, _ log: borrowing ShardLog) -> Bool
    {
        guard let rule = pools[pool].draw, let place = place(pools[pool].key, slice, log) else {
            return false
        }
        let index = draws.find(SliceName(pool: pools[pool].key, slice: slice))
        if rule.keepsEveryEntry { return drawProgress(index).phase < .drawn }
        if let index, !draws.items[index].rounds.isEmpty { return true }
        let startMs =
            index.map { draws.items[$0].startMs }
            ?? rule.startMs(drawUnits(of: place).control.terms)
        return max(log.now.wallMs, log.shards[local].timeMs) < rule.lastDrawMs(startMs: startMs)
    }

    /// Does what is due, as far as the step's budget goes, and schedules the rest.
    @inline(never)
    mutating func advanceDraw(_ index: Int, _ log: inout ShardLog, into effects: inout EffectBuffer)
    {
        draws.sliceTimes.cancel(index)
        journalEntries(&log, into: &effects)
        let (name, local) = (draws.items[index].name, draws.items[index].local)
        guard log.isLocal(log.shards[local].id) else { return }
        guard log.isLeased(log.shards[local].id), !log.isDiskFull, bans != nil,
            let place = place(name.pool, name.slice, log), let rule = pools[place.pool].draw
        else { return draws.sliceTimes.wake(index, atMs: log.now.wallMs + Self.drawRetryMs) }
        while draws.workLeft > 0 {
            draws.workLeft -= 1
            let number = draws.items[index].rounds.first?.number ?? 0
            let round = RoundName(pool: name.pool, slice: name.slice, number: number)
            let nowMs = max(log.now.wallMs, log.shards[local].timeMs)
            let step =
                rule.keepsEveryEntry
                ? nextSealedStep(index, place, rule, log)
                : nextBoundedStep(index, place, rule, nowMs: nowMs)
            switch step {
            case .list(let units): listSome(index, round, units: units, &log, into: &effects)
            case .giveBack(let transfer):
                place.giveBack(transfer, &slices, &books, &log, into: &effects)
                messenger.sendReturn(transfer, pools, log, into: &effects)
            case .countEligible: countSome(index, place, &log, into: &effects)
            case .sendTally: sendTally(index, place, rule, log, into: &effects)
            case .askForPoll: askForPoll(index, log, into: &effects)
            case .drawBest: drawBest(index, round, place, &log, into: &effects)
            case .endRound: commit(.roundEnded(round), local, &log, into: &effects)
            case .close:
                commit(.drawClosed(name.pool, slice: name.slice), local, &log, into: &effects)
                guard place.isStock else { return sealRain(place.slot, &log, into: &effects) }
                return sealStock(local, place.slot, &log, into: &effects)
            case .wait(let untilMs): return draws.sliceTimes.wake(index, atMs: untilMs)
            }
        }
        draws.sliceTimes.wake(index)
    }

    /// False if a ban or a limit keeps an entrant of the first round from winning now.
    mutating func mayWin(
        _ entrant: Entrant, _ index: Int, _ place: SlicePlace, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) -> Bool {
        let nowMs = max(log.now.wallMs, log.shards[place.local].timeMs)
        let wish: GroupUse.Wish = place.isStock ? .reserve(1) : .grab
        guard
            groupVerdict(wish, entrant.user, place.pool, place.local, &log, into: &effects)
                == .allowed,
            nowMs >= draws.items[index].rounds[0].entries.bannedUntilMs[entrant.user]
                ?? entrant.bannedUntilMs,
            bans?.isEmpty == true || bans?.isBanned(AccessKey(entrant.name), nowMs: nowMs) == false
        else { return false }
        if place.isStock { return books[place.local].mayAward(slot: place.slot, entrant) }
        return slices[place.slot].claimCount < Limits.claimsPerSlice
            && mayGrant(to: entrant, place.slot, log)
    }

    /// Gives the best entrant a unit, or passes over one who may not win any more.
    private mutating func drawBest(
        _ index: Int, _ round: RoundName, _ place: SlicePlace, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        guard let entrant = draws.items[index].rounds[0].shortlist.best else {
            preconditionFailure("a round without entrants is drawn")
        }
        let (local, slot, user) = (place.local, place.slot, entrant.name)
        let nowMs = max(log.now.wallMs, log.shards[local].timeMs)
        let hasWon = mayWin(entrant, index, place, &log, into: &effects)
        commit(.drawn(round, entrant, hasWon: hasWon), local, &log, into: &effects)
        guard hasWon else { return }
        let json: [UInt8]
        let name = pools[place.pool].definition.name.bytes
        if place.isStock {
            var order = books[local].award(slot: slot, entrant, nowMs: nowMs)
            if books[local].awaitsFirstOrder, let first = firstOrder(local, nowMs: nowMs, log) {
                order.order = first
            }
            apply(.orderReserved(order), local, &log, into: &effects)
            log.counters.orders[Int(Outcome.reserved.rawValue)] &+= 1
            json = JSONObject.make {
                $0.add("type", "won")
                $0.add("sku", text: name)
                $0.add("round", round.number + 1)
                $0.add("order", order.order.text)
                $0.add("expiresAt", order.expiresMs)
            }
        } else {
            let won = grant(to: entrant, slot, &log, into: &effects)
            log.counters.grabs[Int(Outcome.granted.rawValue)] &+= 1
            let prize = pools[place.pool].amounts.prize(won.packet)
            json = JSONObject.make {
                $0.add("type", "won")
                $0.add("rain", text: name)
                $0.add("round", round.number + 1)
                $0.add("amount", won.fen)
                $0.add("packet", won.packet)
                if let prize { $0.add("prize", prize) }
            }
        }
        notices.append(WinnerNotice(shard: log.shards[local].id, user: user, json: json))
    }
}

extension StockBook {
    /// False if the user's limit, an order under the same request id or a full book rules out a win.
    /// Unlike a reservation, it ignores the slice's times.
    fileprivate func mayAward(slot: Int, _ winner: Entrant) -> Bool {
        let newest = newestOrder(slot, winner.user)
        if newest != OrderRecord.none {
            let earlier = order(ofRequest: winner.requestHash, newest: newest, slot, winner.user)
            guard earlier == OrderRecord.none,
                orders[Int(newest)].userUnits < min(slices[slot].limit, Limits.perUser)
            else { return false }
        }
        return hasRoom && slices[slot].orderedFen <= Self.orderedFenLimit - slices[slot].priceFen
    }

    /// The order of one unit for a winner.
    fileprivate func award(slot: Int, _ winner: Entrant, nowMs: UnixMs) -> OrderReserved {
        precondition(slices[slot].held > 0)
        let priceFen = slices[slot].priceFen
        var entry = OrderReserved(
            order: OrderID(shard: shard, number: nextNumber), pool: slices[slot].pool,
            slice: slices[slot].slice, user: winner.user, quantity: 1, priceFen: priceFen,
            expiresMs: nowMs + slices[slot].holdMs, requestHash: winner.requestHash)
        entry.userText = winner.userText
        return entry
    }
}
