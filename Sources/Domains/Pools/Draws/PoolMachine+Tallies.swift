import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// A slice's side of a treasury's polls: it seals, counts, lists its best entrants, and replies.
extension PoolMachine {
    /// The pages of entries that a scan reads for one unit of a step's work.
    private static let pagesPerWork = 8
    /// How long a slice waits for its treasury before it asks to be polled.
    private static let patienceMs: Int64 = 1_000

    mutating func polled(
        _ name: SliceName, _ poll: DrawPoll, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard let place = place(name.pool, name.slice, log), pools[place.pool].keepsEveryEntry
        else { return }
        journalEntries(&log, into: &effects)
        let hasLeft = draws.find(name) == nil && control(of: place).closing
        if !hasLeft, poll.progress.isAfter(drawProgress(draws.find(name))) {
            commit(
                .sliceAdvanced(name.pool, slice: name.slice, poll.progress), place.local, &log,
                into: &effects)
        }
        let index = draws.find(name)
        if let index { draws.sliceTimes.wake(index) }
        let own = drawProgress(index)
        guard let index, !own.isAfter(poll.progress), own.phase != .ended else {
            return send(DrawTally(poll: poll.id, progress: own), name, place, log, into: &effects)
        }
        if draws[work: index].poll != poll {
            draws[work: index].poll = poll
            draws[work: index].census = (0, 0)
        }
        draws[work: index].owesTally = true
    }

    func nextSealedStep(
        _ index: Int, _ place: SlicePlace, _ rule: DrawRule, _ log: borrowing ShardLog
    ) -> DrawStep {
        let (progress, units) = (drawProgress(index), drawUnits(of: place))
        let (control, drawable) = (units.control, units.drawable(in: progress.round, rule))
        if control.closing, progress.phase >= .drawn { return .close }
        let hasRounds = !draws.items[index].rounds.isEmpty
        let awards = progress.awardsUnits && drawable > 0 && draws.items[index].waitingCount > 0
        // The waiting list is told `closed` from the closing time on, before the home's control arrives.
        let timeMs = max(log.now.wallMs, log.shards[place.local].timeMs)
        let isOver = progress.phase == .drawn && control.state(nowMs: timeMs) == .closing
        if awards, !control.paused || control.closing, !isOver {
            return draws.items[index].rounds[0].knowsBest ? .drawBest : .list(units: drawable)
        }
        if !awards {
            // A share may arrive before the salt, so a sealed slice keeps what it has.
            if !units.holdsLaterRounds, progress.phase != .sealed,
                progress.phase < .inOrderOfArrival,
                let transfer = place.partialReturn(slices, books)
            {
                return .giveBack(transfer)
            }
            if draws[work: index].owesTally {
                return isCounting(index, place) ? .countEligible : .sendTally
            }
        }
        if control.closing, !hasRounds { return .close }
        let nowMs = log.now.wallMs
        let askMs: UnixMs
        switch progress.phase {
        case _ where control.closing: askMs = nowMs
        case _ where control.paused: askMs = .max
        case .entering, .sealed, .drawing:
            // Only a slice that has lost the end of its log misses a poll for good.
            let endMs = progress.endMs(of: progress.round, rule, control, nowMs: nowMs)
            askMs = hasRounds || progress.phase != .entering ? endMs + Self.patienceMs : .max
        case .drawn: askMs = drawable > 0 ? nowMs : .max
        case .awaitingExtraRound: askMs = hasRounds ? nowMs : .max
        case .inOrderOfArrival, .ended: askMs = .max
        }
        guard nowMs >= askMs else { return .wait(untilMs: askMs) }
        let sinceMs =
            draws[work: index].askedNs.map { Int64((log.now.monotonicNs &- $0) / 1_000_000) }
            ?? .max
        return sinceMs >= Self.patienceMs
            ? .askForPoll : .wait(untilMs: nowMs + Self.patienceMs - sinceMs)
    }

    // MARK: Scans

    /// Continues the scan for the best unlisted entrants. Backups get its finds, and never scan.
    mutating func listSome(
        _ index: Int, _ round: RoundName, units: Int64, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        guard let order = drawOrder(index) else {
            preconditionFailure("a round is listed before its salt")
        }
        var scan =
            draws[work: index].scan.take() ?? (
                page: 0, throughRank: draws.items[index].rounds[0].nextBound(units: units),
                found: []
            )
        let pageCount = draws.items[index].rounds[0].entries.pages.count
        let end = min(pageCount, scan.page + Self.pagesPerWork)
        while scan.page < end, scan.found.count < EntryPack.capacity {
            let page = draws.items[index].rounds[0].entries.pages[scan.page]
            for row in 0..<page.count
            where page.rank(row, order) <= scan.throughRank && page.rows[row].state == .unlisted {
                scan.found.append(page.entrant(row))
            }
            scan.page += 1
        }
        let isDone = scan.page == pageCount && scan.found.count <= EntryPack.capacity
        if isDone || scan.found.count >= EntryPack.capacity {
            let listed = Array(scan.found.prefix(EntryPack.capacity))
            scan.found.removeFirst(listed.count)
            let through = isDone ? scan.throughRank : draws.items[index].rounds[0].listedThrough
            commit(
                .shortlisted(round, listed, throughRank: through), draws.items[index].local, &log,
                into: &effects)
        }
        if !isDone { draws[work: index].scan = scan }
    }

    /// True if the poll needs a count of eligible entrants that is not complete yet.
    private func isCounting(_ index: Int, _ place: SlicePlace) -> Bool {
        guard draws[work: index].poll?.countsEligible == true, draws.items[index].hasCurrentRound
        else { return false }
        return draws[work: index].census.page < draws.items[index].rounds[0].entries.pages.count
    }

    mutating func countSome(
        _ index: Int, _ place: SlicePlace, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        let pages = draws.items[index].rounds[0].entries.pages
        let hasWinners =
            place.isStock
            ? books[place.local].slices[place.slot].orders > 0 : slices[place.slot].claimCount > 0
        guard
            hasWinners || bans?.isEmpty != true || pools[place.pool].groupGeneration != 0
                || !draws.items[index].rounds[0].entries.bannedUntilMs.isEmpty
        else {
            draws[work: index].census = (pages.count, draws.items[index].waitingCount)
            return
        }
        var census = draws[work: index].census
        for page in pages[census.page...].prefix(Self.pagesPerWork / 2) {
            for row in 0..<page.count
            where page.rows[row].state.mayStillWin
                && mayWin(page.entrant(row), index, place, &log, into: &effects)
            {
                census.eligible += 1
            }
            census.page += 1
        }
        draws[work: index].census = census
    }

    // MARK: Replies

    mutating func sendTally(
        _ index: Int, _ place: SlicePlace, _ rule: DrawRule, _ log: borrowing ShardLog,
        into effects: inout EffectBuffer
    ) {
        guard let poll = draws[work: index].poll else { preconditionFailure("a reply to no poll") }
        draws[work: index].owesTally = false
        var tally = DrawTally(poll: poll.id, progress: drawProgress(index))
        tally.wasEmpty =
            draws.items[index].sealedCount == 0 && log.spoken >= ProtocolVersion.drawLots
        let isLost =
            place.isStock
            ? books[place.local].isQuarantined(slot: place.slot) : slices[place.slot].isQuarantined
        if tally.progress.phase == .awaitingExtraRound {
            tally.entrants = UInt32(draws.items[index].entryCount)
        } else if !isLost {
            let eligible = poll.countsEligible ? draws[work: index].census.eligible : .max
            tally.entrants = UInt32(min(eligible, draws.items[index].waitingCount))
            tally.hasUnits = drawUnits(of: place).drawable(in: tally.progress.round, rule) > 0
        }
        send(tally, draws.items[index].name, place, log, into: &effects)
    }

    mutating func askForPoll(
        _ index: Int, _ log: borrowing ShardLog, into effects: inout EffectBuffer
    ) {
        draws[work: index].askedNs = log.now.monotonicNs
        let (name, tally) = (
            draws.items[index].name, DrawTally(poll: 0, progress: drawProgress(index))
        )
        messenger.tellTreasury(
            .drawTally(name.pool, slice: name.slice, tally), pools, log, into: &effects)
    }

    private mutating func send(
        _ counted: DrawTally, _ name: SliceName, _ place: SlicePlace, _ log: borrowing ShardLog,
        into effects: inout EffectBuffer
    ) {
        let (local, slot) = (place.local, place.slot)
        var tally = counted
        tally.creditNumber =
            place.isStock ? books[local].creditNumber(slot: slot) : slices[slot].creditedNumber
        tally.returnNumber =
            place.isStock ? books[local].returnNumber(slot: slot) : slices[slot].returnedNumber
        messenger.tellTreasury(
            .drawTally(name.pool, slice: name.slice, tally), pools, log, into: &effects)
    }
}
