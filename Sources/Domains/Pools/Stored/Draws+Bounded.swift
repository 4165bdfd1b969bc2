import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Draws that were created by release 0.3.0.
///
/// They have no salt, so an entry goes straight to a shortlist of bounded length. Each slice ends its
/// rounds by its own clock. Winners are taken from the shortlist as in every draw.
extension Draws {
    func nextBoundedStep(
        _ index: Int, _ slice: DrawSlice, _ slices: borrowing SlotArray<RainSlice>,
        _ books: borrowing SlotArray<StockBook>, nowMs: UnixMs
    ) -> DrawStep {
        let (place, rule, startMs) = (slice.place, slice.rule, items[index].startMs)
        let (control, count) = (slice.control, items[index].rounds.count)
        guard count > 0 else { return control.closing ? .close : .wait(untilMs: .max) }
        let round = items[index].rounds[0].number
        let drawMs = items[index].rounds[0].drawMs
        let hasBegun = round < items[index].firstOpenRound
        if control.closing {
            // A round that ended before the pool closed is still drawn, however late that is.
            if control.paused || (drawMs > control.terms.closesMs && !hasBegun) { return .endRound }
        } else if control.paused {
            return .wait(untilMs: .max)
        } else if nowMs < drawMs, !hasBegun {
            return .wait(untilMs: drawMs)
        }
        guard items[index].rounds[0].shortlist.count > 0 else { return .endRound }
        let isFull = !place.isStock && slices[place.slot].claimCount >= Limits.claimsPerSlice
        if slice.drawable(in: round) > 0, !isFull { return .drawBest }
        // An unpaid order may give its unit back, so a sale's spare entrants stay until the next
        // round with entrants is drawn.
        guard place.isStock, !control.closing, books[place.local].openOrders(slot: place.slot) > 0
        else { return .endRound }
        let nextMs =
            count > 1 ? items[index].rounds[1].drawMs : rule.lastDrawMs(startMs: startMs)
        if nowMs < nextMs { return .wait(untilMs: nextMs) }
        if count > 1 { return .endRound }
        return slice.held > 0 ? .drawBest : .wait(untilMs: .max)
    }

    mutating func enterBounded(
        _ request: Request, _ entrant: Entrant, _ slice: DrawSlice, _ pools: borrowing PoolTable,
        _ log: inout ShardLog, into effects: inout EffectBuffer
    ) -> Ruling {
        let (name, place, rule) = (slice.name, slice.place, slice.rule)
        let index = find(name)
        let nowMs = max(log.now.wallMs, log.shards[place.local].timeMs)
        let startMs = index.map { items[$0].startMs } ?? rule.startMs(slice.control.terms)
        let round =
            index.map { items[$0].openRound(rule, nowMs: nowMs) }
            ?? rule.round(atMs: nowMs, startMs: startMs)
        let drawMs: UnixMs
        if round < rule.rounds {
            drawMs = rule.drawMs(of: round, startMs: startMs)
        } else if let index, let last = items[index].rounds.last, last.number == round,
            nowMs < last.drawMs
        {
            drawMs = last.drawMs
        } else if let index, slice.held > 0, items[index].needsExtraRound(rule) {
            drawMs = rule.extraDrawMs(from: nowMs, slice.control)
        } else if let index, slice.held > 0, !items[index].rounds.isEmpty {
            return .underWay
        } else {
            return request.isExcluded ? .reply(.soldOut, timeMs: 0) : .proceed
        }
        if let problem = entryProblem(request, place, log) { return problem }
        guard slice.wasCredited || !expectsUnits(pools[place.pool], name.slice) else {
            return .fail(.tryAgain, "the draw is being set up")
        }
        let entered = Ruling.reply(.entered, timeMs: drawMs)
        if request.isExcluded { return entered }
        var capacity = DrawRound.shortlistSize(units: max(0, slice.drawable(in: round)))
        if let index, let last = items[index].rounds.indices.last,
            items[index].rounds[last].number == round
        {
            let order =
                DrawOrder(seed: pools[place.pool].definition.seed, round: round)
            let rank = order.rank(of: entrant.name)
            guard items[index].rounds[last].admits(rank),
                !items[index].rounds[last].shortlist.contains(rank: rank, user: entrant.user)
            else { return entered }
            capacity = items[index].rounds[last].capacity
        }
        let named = RoundName(pool: name.pool, slice: name.slice, number: round)
        commit(
            .entered(named, startMs: startMs, drawMs: drawMs, capacity: capacity, entrant),
            place.local, pools, &log, into: &effects)
        if let index = find(name) { sliceTimes.wake(index, atMs: drawMs) }
        return entered
    }

    /// The end of the round that keeps a user's entry and is not drawn yet; nil if there is none.
    func awaitedBoundedMs(_ entrant: Entrant, _ index: Int, seed: Bits256) -> UnixMs? {
        let draw = items[index]
        return draw.rounds.first { round in
            let rank = DrawOrder(seed: seed, round: round.number).rank(of: entrant.name)
            return round.number >= draw.firstOpenRound
                && round.shortlist.contains(rank: rank, user: entrant.user)
        }?.drawMs
    }

    /// True if a slice past its closing time has yet to draw a round, so that `closed` may be wrong.
    func isDrawingBounded(_ slice: DrawSlice) -> Bool {
        guard let index = find(slice.name), items[index].progress == nil,
            let drawMs = items[index].rounds.first?.drawMs
        else { return false }
        return slice.held > 0 && drawMs <= slice.control.terms.closesMs
    }

    /// True if the treasury's first allotments give the slice units. O(slices).
    private func expectsUnits(_ pool: borrowing KnownPool, _ slice: UInt32) -> Bool {
        let part = pool.part(of: slice)
        let share = pool.map.shares(of: pool.definition.units)[part]
        let holders = pool.parts[part]
        let shares = pool.map.split(share, among: holders)
        return holders.firstIndex(of: slice).map { shares[$0].count > 0 } ?? false
    }
}

extension SliceDraw {
    /// The round that takes entries at a time; at least `rule.rounds` after the last regular one.
    /// It never goes back, even if the shard's time does.
    fileprivate func openRound(_ rule: DrawRule, nowMs: UnixMs) -> Int64 {
        max(rule.round(atMs: nowMs, startMs: startMs), firstOpenRound, rounds.last?.number ?? 0)
    }

    /// True if a free unit goes to an extra round, and not to the first user who asks.
    fileprivate func needsExtraRound(_ rule: DrawRule) -> Bool {
        hadLosers && rounds.isEmpty && (rule.rounds..<DrawRule.roundLimit).contains(firstOpenRound)
    }
}
