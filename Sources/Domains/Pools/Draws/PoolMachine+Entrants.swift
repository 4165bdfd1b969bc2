import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Takes the entries of a draw that keeps them all, and tells each entrant where they stand.
extension PoolMachine {
    /// - Parameter index: nil for a slice that has had neither an entry nor a seal.
    func drawProgress(_ index: Int?) -> DrawProgress {
        index.flatMap { draws.items[$0].progress } ?? DrawProgress()
    }

    func control(of place: SlicePlace) -> PoolControl {
        place.isStock ? books[place.local].control(slot: place.slot) : slices[place.slot].control
    }

    /// The end of the round whose result a user still waits for; nil if there is none.
    func awaitedDrawMs(
        _ request: Request, _ user: UserID, _ name: SliceName, _ place: SlicePlace,
        _ log: borrowing ShardLog
    ) -> UnixMs? {
        guard let rule = pools[place.pool].draw, let index = draws.find(name),
            let progress = draws.items[index].progress
        else { return nil }
        let nowMs = log.now.wallMs
        if progress.phase == .sealed || progress.phase == .drawing {
            let state = draws.items[index].state(of: user, in: progress.round)
            if request.isExcluded || (state != nil && state != .won) {
                return min(
                    nowMs,
                    progress.endMs(of: progress.round, rule, control(of: place), nowMs: nowMs))
            }
        }
        guard let open = progress.openRound(rule),
            draws.items[index].state(of: user, in: open) != nil
        else { return nil }
        return progress.endMs(of: open, rule, control(of: place), nowMs: nowMs)
    }

    /// - Precondition: the user waits for no round, or asks for several units.
    mutating func enter(
        _ request: Request, _ entrant: Entrant, _ name: SliceName, _ place: SlicePlace,
        _ rule: DrawRule, _ log: borrowing ShardLog
    ) -> Ruling {
        let known = draws.find(name)
        let progress = drawProgress(known)
        guard let round = progress.openRound(rule) else {
            let state = known.flatMap {
                draws.items[$0].state(of: entrant.user, in: progress.round)
            }
            return rulingAfterLastSeal(request, state, progress, place, rule, nowMs: log.now.wallMs)
        }
        if let problem = entryProblem(request, place, log) { return problem }
        let entered = Ruling.reply(
            .entered,
            timeMs: progress.endMs(of: round, rule, control(of: place), nowMs: log.now.wallMs))
        if request.isExcluded { return entered }
        if let known, draws.items[known].firstUnjournaled != nil {
            draws.enter(entrant, known)
            return entered
        }
        let isFirst = known.flatMap { draws.items[$0].rounds.last?.number } != round
        guard let index = draw(taking: RoundName(name, number: round), place.local) else {
            preconditionFailure("an open round takes no entry")
        }
        draws.enter(entrant, index)
        if isFirst { draws.sliceTimes.wake(index) }
        return entered
    }

    /// An entry still counts after its user has left the room or lost a tag, so the reply is about it.
    ///
    /// - Returns: nil if the user has no entry that counts. It never adds an entry or grants a unit.
    func rulingOnEarlierEntry(
        _ request: Request, _ entrant: Entrant, _ name: SliceName, _ place: SlicePlace,
        _ log: borrowing ShardLog
    ) -> Ruling? {
        guard let rule = pools[place.pool].draw else { return nil }
        let (index, nowMs) = (draws.find(name), log.now.wallMs)
        guard rule.keepsEveryEntry else {
            let seed = pools[place.pool].definition.seed
            return index.flatMap { awaitedBoundedMs(entrant, $0, seed: seed) }.map {
                .reply(.entered, timeMs: $0)
            }
        }
        if let drawMs = awaitedDrawMs(request, entrant.user, name, place, log) {
            return .reply(.entered, timeMs: drawMs)
        }
        let progress = drawProgress(index)
        guard progress.openRound(rule) == nil,
            let state = index.flatMap({
                draws.items[$0].state(of: entrant.user, in: progress.round)
            })
        else {
            return control(of: place).closing && mayHaveMissedWin(entrant.user, place)
                ? .repeatWin : nil
        }
        let ruling = rulingAfterLastSeal(request, state, progress, place, rule, nowMs: nowMs)
        if case .proceed = ruling { return .reply(.soldOut, timeMs: 0) }
        return ruling
    }

    /// The `Reply.spreadMs` of an entrant of a slice's newest round.
    func spreadMs(_ name: SliceName, _ place: SlicePlace, _ log: borrowing ShardLog) -> Int64 {
        guard log.spoken >= ProtocolVersion.drawLots, let rule = pools[place.pool].draw,
            let index = draws.find(name), let last = draws.items[index].rounds.indices.last
        else { return 0 }
        return ResultWindow.spreadMs(
            entrants: draws.items[index].rounds[last].entries.count,
            nextRoundMs: draws.items[index].rounds[last].number + 1 < rule.rounds
                ? rule.roundMs : nil,
            holdMs: place.isStock ? books[place.local].slices[place.slot].holdMs : nil)
    }

    private func rulingAfterLastSeal(
        _ request: Request, _ state: EntryPack.State?, _ progress: DrawProgress,
        _ place: SlicePlace, _ rule: DrawRule, nowMs: UnixMs
    ) -> Ruling {
        if state == .won { return .repeatWin }
        let units = drawUnits(of: place)
        switch progress.phase {
        case .entering, .awaitingExtraRound: preconditionFailure("a round is open")
        case .sealed, .drawing: return .underWay
        case .inOrderOfArrival: return request.isExcluded ? .reply(.soldOut, timeMs: 0) : .proceed
        case .ended: return .reply(.closed, timeMs: 0)
        case .drawn:
            let drawMs = min(
                nowMs, progress.endMs(of: progress.round, rule, units.control, nowMs: nowMs))
            let isWaiting = state?.mayStillWin ?? request.isExcluded
            if units.held > 0 { return isWaiting ? .reply(.entered, timeMs: drawMs) : .underWay }
            // A time with `soldout` says that the user is on the waiting list.
            if place.isStock { return .reply(.soldOut, timeMs: isWaiting ? drawMs : 0) }
            // The plain path replies the same, and has other nodes reject losers locally.
            return pools[place.pool].definition.liesAtHome && !request.isExcluded
                ? .proceed : .reply(.soldOut, timeMs: 0)
        }
    }

    /// Journals the entries that were taken since the last call. Call it before any other record of a
    /// draw, and before the step ends.
    @inline(never)
    mutating func journalEntries(_ log: inout ShardLog, into effects: inout EffectBuffer) {
        while let (local, records) = draws.takeUnjournaled() {
            for record in records {
                log.append(.record(record.record), to: log.shards[local].id, into: &effects)
            }
        }
    }

    /// True while all free units belong to the last round's entrants, so a late payment must not ask for one.
    func awaitsShares(_ pool: Int, _ slice: UInt32) -> Bool {
        guard let rule = pools[pool].draw, rule.keepsEveryEntry else { return false }
        let progress = drawProgress(draws.find(SliceName(pool: pools[pool].key, slice: slice)))
        return progress.openRound(rule) == nil && progress.phase != .inOrderOfArrival
    }

    /// Nil unless the slice takes part in a draw that keeps every entry.
    func drawStanding(_ name: SliceName, _ place: SlicePlace, nowMs: UnixMs) -> DrawStanding? {
        guard let rule = pools[place.pool].draw, rule.keepsEveryEntry else { return nil }
        let (index, control) = (draws.find(name), control(of: place))
        guard index != nil || !control.closing else { return nil }
        let progress = drawProgress(index)
        let entrants = index.map {
            progress.phase == .entering ? draws.items[$0].entryCount : draws.items[$0].sealedCount
        }
        let open = progress.phase < .drawn ? progress.openRound(rule) : nil
        return DrawStanding(
            round: UInt32(progress.round), phase: progress.phase, entrants: Int64(entrants ?? 0),
            drawsAtMs: open.map { progress.endMs(of: $0, rule, control, nowMs: nowMs) } ?? 0)
    }
}
