import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Takes the entries of a draw that keeps them all, and tells each entrant where they stand.
extension Draws {
    /// - Parameter index: nil for a slice that has had neither an entry nor a seal.
    func progress(of index: Int?) -> DrawProgress {
        index.flatMap { items[$0].progress } ?? DrawProgress()
    }

    /// The end of the round whose result a user still waits for; nil if there is none.
    func awaitedDrawMs(
        _ request: Request, _ user: UserID, _ slice: DrawSlice, nowMs: UnixMs
    ) -> UnixMs? {
        guard let index = find(slice.name), let progress = items[index].progress else { return nil }
        if progress.phase == .sealed || progress.phase == .drawing {
            let state = items[index].state(of: user, in: progress.round)
            if request.isExcluded || (state != nil && state != .won) {
                return min(
                    nowMs,
                    progress.endMs(of: progress.round, slice.rule, slice.control, nowMs: nowMs))
            }
        }
        guard let open = progress.openRound(slice.rule),
            items[index].state(of: user, in: open) != nil
        else { return nil }
        return progress.endMs(of: open, slice.rule, slice.control, nowMs: nowMs)
    }

    /// - Precondition: the user waits for no round, or asks for several units.
    @inline(__always)
    mutating func enter(
        _ request: Request, _ entrant: Entrant, _ slice: DrawSlice, _ pools: borrowing PoolTable,
        _ log: borrowing ShardLog
    ) -> Ruling {
        let known = find(slice.name)
        let progress = progress(of: known)
        guard let round = progress.openRound(slice.rule) else {
            let state = known.flatMap {
                items[$0].state(of: entrant.user, in: progress.round)
            }
            return rulingAfterLastSeal(
                request, state, progress, slice, pools[slice.place.pool], nowMs: log.now.wallMs)
        }
        if let problem = entryProblem(request, slice.place, log) { return problem }
        let entered = Ruling.reply(
            .entered,
            timeMs: progress.endMs(of: round, slice.rule, slice.control, nowMs: log.now.wallMs))
        if request.isExcluded { return entered }
        if let known, items[known].firstUnjournaled != nil {
            enter(entrant, known)
            return entered
        }
        let isFirst = known.flatMap { items[$0].rounds.last?.number } != round
        guard
            let index = draw(taking: RoundName(slice.name, number: round), slice.place.local, pools)
        else {
            preconditionFailure("an open round takes no entry")
        }
        enter(entrant, index)
        if isFirst { sliceTimes.wake(index) }
        return entered
    }

    /// Why a round cannot take a new entrant's request; nil if it can.
    func entryProblem(_ request: Request, _ place: SlicePlace, _ log: borrowing ShardLog) -> Ruling?
    {
        if place.isStock, request.quantity != 1 {
            return .fail(.badArgument, "a draw gives each winner one unit; qty must be 1")
        }
        if log.isStorageFull {
            let text = "no room for new entries; nothing was applied"
            return .fail(.full, log.lacksOnlyMemory ? ShardLog.memoryFull : text)
        }
        guard entryCount >= Limits.drawEntries else { return nil }
        return .fail(
            .full,
            "the draw is full: this event loop keeps \(Limits.drawEntries) entries; earlier entries still count"
        )
    }

    /// The ruling on a request that the pool's terms reject; nil if the plain path replies.
    func overrule(
        _ outcome: Outcome, timeMs: UnixMs, _ request: Request, _ user: UserID, _ slice: DrawSlice,
        _ slices: borrowing SlotArray<RainSlice>, _ books: borrowing SlotArray<StockBook>,
        nowMs: UnixMs
    ) -> Ruling? {
        if outcome == .closed || outcome == .paused, slice.rule.keepsEveryEntry {
            if let drawMs = awaitedDrawMs(request, user, slice, nowMs: nowMs) {
                return .reply(.entered, timeMs: drawMs)
            }
            if slice.control.suspendsClosing { return .reply(.paused, timeMs: 0) }
            if outcome == .closed, slice.mayHaveMissedWin(user, slices, books) { return .repeatWin }
        }
        if outcome == .closed, isDrawingBounded(slice) { return .underWay }
        return request.isExcluded ? .reply(outcome, timeMs: timeMs) : nil
    }

    /// An entry still counts after its user has left the room or lost a tag, so the reply is about it.
    ///
    /// - Returns: nil if the user has no entry that counts. It never adds an entry or grants a unit.
    func rulingOnEarlierEntry(
        _ request: Request, _ entrant: Entrant, _ slice: DrawSlice, _ pool: borrowing KnownPool,
        _ slices: borrowing SlotArray<RainSlice>, _ books: borrowing SlotArray<StockBook>,
        nowMs: UnixMs
    ) -> Ruling? {
        let (index, rule) = (find(slice.name), slice.rule)
        guard rule.keepsEveryEntry else {
            let seed = pool.definition.seed
            return index.flatMap { awaitedBoundedMs(entrant, $0, seed: seed) }.map {
                .reply(.entered, timeMs: $0)
            }
        }
        if let drawMs = awaitedDrawMs(request, entrant.user, slice, nowMs: nowMs) {
            return .reply(.entered, timeMs: drawMs)
        }
        let progress = progress(of: index)
        guard progress.openRound(rule) == nil,
            let state = index.flatMap({
                items[$0].state(of: entrant.user, in: progress.round)
            })
        else {
            return slice.control.closing && slice.mayHaveMissedWin(entrant.user, slices, books)
                ? .repeatWin : nil
        }
        let ruling = rulingAfterLastSeal(request, state, progress, slice, pool, nowMs: nowMs)
        if case .proceed = ruling { return .reply(.soldOut, timeMs: 0) }
        return ruling
    }

    /// The `Reply.spreadMs` of an entrant of a slice's newest round.
    func spreadMs(
        _ name: SliceName, _ place: SlicePlace, _ pool: borrowing KnownPool,
        _ books: borrowing SlotArray<StockBook>
    ) -> Int64 {
        guard let rule = pool.draw, let index = find(name),
            let last = items[index].rounds.indices.last
        else { return 0 }
        return ResultWindow.spreadMs(
            entrants: items[index].rounds[last].entries.count,
            nextRoundMs: items[index].rounds[last].number + 1 < rule.rounds
                ? rule.roundMs : nil,
            holdMs: place.isStock ? books[place.local].slices[place.slot].holdMs : nil)
    }

    private func rulingAfterLastSeal(
        _ request: Request, _ state: EntryPack.State?, _ progress: DrawProgress, _ slice: DrawSlice,
        _ pool: borrowing KnownPool, nowMs: UnixMs
    ) -> Ruling {
        if state == .won { return .repeatWin }
        switch progress.phase {
        case .entering, .awaitingExtraRound: preconditionFailure("a round is open")
        case .sealed, .drawing: return .underWay
        case .inOrderOfArrival: return request.isExcluded ? .reply(.soldOut, timeMs: 0) : .proceed
        case .ended: return .reply(.closed, timeMs: 0)
        case .drawn:
            let drawMs = min(
                nowMs, progress.endMs(of: progress.round, slice.rule, slice.control, nowMs: nowMs))
            let isWaiting = state?.mayStillWin ?? request.isExcluded
            if slice.held > 0 { return isWaiting ? .reply(.entered, timeMs: drawMs) : .underWay }
            // A time with `soldout` says that the user is on the waiting list.
            if slice.place.isStock { return .reply(.soldOut, timeMs: isWaiting ? drawMs : 0) }
            // The plain path replies the same, and has other nodes reject losers locally.
            return pool.definition.liesAtHome && !request.isExcluded
                ? .proceed : .reply(.soldOut, timeMs: 0)
        }
    }

    /// Journals the entries that were taken since the last call. Call it before any other record of a
    /// draw, and before the step ends.
    @inline(never)
    mutating func journalEntries(_ log: inout ShardLog, into effects: inout EffectBuffer) {
        while let (local, records) = takeUnjournaled() {
            for record in records {
                log.append(.record(record.record), to: log.shards[local].id, into: &effects)
            }
        }
    }

    /// True while all free units belong to the last round's entrants, so a late payment must not ask for one.
    func awaitsShares(_ pool: borrowing KnownPool, _ slice: UInt32) -> Bool {
        guard let rule = pool.draw, rule.keepsEveryEntry else { return false }
        let progress = progress(of: find(SliceName(pool: pool.key, slice: slice)))
        return progress.openRound(rule) == nil && progress.phase != .inOrderOfArrival
    }

    /// True while a served slice has a round to come, or entrants who wait.
    func hasRoundsLeft(_ slice: DrawSlice, _ log: borrowing ShardLog) -> Bool {
        let (index, rule) = (find(slice.name), slice.rule)
        if rule.keepsEveryEntry { return progress(of: index).phase < .drawn }
        if let index, !items[index].rounds.isEmpty { return true }
        let startMs = index.map { items[$0].startMs } ?? rule.startMs(slice.control.terms)
        let nowMs = max(log.now.wallMs, log.shards[slice.place.local].timeMs)
        return nowMs < rule.lastDrawMs(startMs: startMs)
    }

    /// True if a closing slice must not seal yet. Its draw seals it when it has finished.
    mutating func delaysSeal(_ pool: PoolKey, _ slice: UInt32) -> Bool {
        guard let index = find(SliceName(pool: pool, slice: slice)) else { return false }
        sliceTimes.wake(index)
        return true
    }

    /// What INFO shows; nil unless the slice takes part in a draw that keeps every entry.
    func standing(of slice: DrawSlice, nowMs: UnixMs) -> DrawStanding? {
        let (index, rule, control) = (find(slice.name), slice.rule, slice.control)
        guard rule.keepsEveryEntry, index != nil || !control.closing else { return nil }
        let progress = progress(of: index)
        let entrants = index.map {
            progress.phase == .entering ? items[$0].entryCount : items[$0].sealedCount
        }
        let open = progress.phase < .drawn ? progress.openRound(rule) : nil
        return DrawStanding(
            round: UInt32(progress.round), phase: progress.phase, entrants: Int64(entrants ?? 0),
            drawsAtMs: open.map { progress.endMs(of: $0, rule, control, nowMs: nowMs) } ?? 0)
    }
}
