import EdgeMemory
import Simulator

/// A room's own work: its clock, and the way of its events to the viewers. The paces are those of
/// `RoomTimes` and `GiftBook`.
extension CapacityRun where Queue: ~Copyable {
    private static var homeGatherNs: UInt64 { 10_000_000 }
    private static var hubGatherNs: ClosedRange<UInt64> { 100_000_000...1_000_000_000 }
    private static var giftsEventNs: UInt64 { 250_000_000 }

    mutating func runRoomErrand(
        _ errand: ShowProgress.Errand, _ loop: Int, from peer: Int, _ clockNs: inout UInt64
    ) {
        switch errand {
        case .note: break
        case .query: post(.note, from: loop, to: peer)
        case .gifts:
            post(.note, from: loop, to: peer)
            copyRoomEntry(loop)
            payouts.needsSync = true
            if show.giftEvents.allows(atNs: nowNs, everyNs: Self.giftsEventNs) { publishEvents() }
        case .events: takeEvents(loop)
        case .readsDue: beginDueReads(loop, &clockNs)
        case .roundDue: beginRound(loop)
        case .clock:
            clockNs += service.show.standingNs / 2
            passHalfSecond(loop)
        case .call, .result, .read, .readResult, .payment:
            preconditionFailure("the message has lost its call")
        }
    }

    /// Sends a message that belongs to no call. A loop needs none to itself.
    mutating func post(_ errand: ShowProgress.Errand, from loop: Int, to target: Int) {
        guard target != loop else {
            if errand != .query, errand != .note { setShowTimer(errand, loop, atNs: nowNs) }
            return
        }
        outgoing.append(takeFlight(InFlight(node: UInt16(target), stage: .show, errand: errand)))
    }

    mutating func setShowTimer(_ errand: ShowProgress.Errand, _ loop: Int, atNs: UInt64) {
        let slot = takeFlight(
            InFlight(node: UInt16(loop), peer: UInt16(loop), stage: .show, errand: errand))
        queue.push(timeNs: max(atNs, nowNs), payload: slot)
    }

    mutating func copyRoomEntry(_ loop: Int) {
        for backup in cluster.backups[loop] where !isKnownLost(backup) {
            post(.query, from: loop, to: backup)
        }
    }

    /// A pool's home adds up its slices' counts.
    mutating func askSlices(of pool: Int) {
        let home = home(of: pool)
        for loop in sliceLoops[pool] { post(.query, from: home, to: loop) }
    }

    /// Nodes report to the home once a second. The home polls the pools, and announces what changed.
    private mutating func passHalfSecond(_ loop: Int) {
        let isFullSecond = nowNs / 500_000_000 % 2 == 0
        if isFullSecond, loop % scenario.cores == 0, !servers[loop].isLost {
            post(.query, from: loop, to: show.home)
        }
        var grants: UInt64 = 0
        for pool in 0..<pools.count {
            grants += pools[pool].granted
            if loop == show.home { post(.query, from: loop, to: home(of: pool)) }
            if loop == home(of: pool) { askSlices(of: pool) }
        }
        guard loop == show.home, isFullSecond,
            show.haveCountsChanged || grants != show.announcedGrants
        else { return }
        (show.haveCountsChanged, show.announcedGrants) = (false, grants)
        publishEvents()
    }

    // MARK: Fan-out

    /// The home sends its events to every node. Those that follow closely share the batch.
    mutating func publishEvents() {
        guard show.events.allows(atNs: nowNs, everyNs: Self.homeGatherNs) else { return }
        for loop in stride(from: 0, to: scenario.loops, by: scenario.cores)
        where !servers[loop].isLost {
            post(.events, from: show.home, to: loop)
        }
    }

    private mutating func takeEvents(_ loop: Int) {
        if loop % scenario.cores == 0 {
            for other in loop + 1..<loop + scenario.cores { post(.events, from: loop, to: other) }
        }
        guard !show.hubs[loop].hasEvents else { return }
        show.hubs[loop].hasEvents = true
        if show.hubs[loop].writesLeft == 0 {
            setShowTimer(.roundDue, loop, atNs: show.hubs[loop].nextRoundNs)
        }
    }

    private mutating func beginRound(_ loop: Int) {
        let viewers = servers[loop].isLost ? 0 : scenario.audience?.arrived(byNs: nowNs) ?? 0
        show.hubs[loop].hasEvents = false
        show.hubs[loop].roundStartNs = nowNs
        show.hubs[loop].writesLeft = (viewers + loop % livingLoops) / livingLoops
    }

    /// Writes one turn's part of a round.
    ///
    /// - Returns: true if the round needs another turn.
    mutating func continueRound(_ loop: Int, _ clockNs: inout UInt64) -> Bool {
        let writes = min(show.hubs[loop].writesLeft, Self.viewersPerTurn)
        guard writes > 0 else { return false }
        clockNs += UInt64(writes) * service.pushNs
        show.hubs[loop].writesLeft -= writes
        guard show.hubs[loop].writesLeft == 0 else { return true }
        let (startNs, limits) = (show.hubs[loop].roundStartNs, Self.hubGatherNs)
        let dueNs =
            startNs + min(max(2 * (clockNs - startNs), limits.lowerBound), limits.upperBound)
        show.hubs[loop].nextRoundNs = dueNs
        if show.hubs[loop].hasEvents { setShowTimer(.roundDue, loop, atNs: dueNs) }
        return false
    }
}
