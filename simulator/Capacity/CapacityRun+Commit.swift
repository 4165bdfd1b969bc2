import EdgeCore
import EdgeMemory
import EdgeTypes
import Simulator

/// What follows a step: the journal, the backups, the store and the routes of replies.
extension CapacityRun {
    /// Charges a step's decisions to `clockNs`, and queues its replies, forwards and frames.
    @inline(__always)
    mutating func route(_ loop: Int, _ clockNs: inout UInt64) {
        var waitsForDisk = !effects.frames.isEmpty && effects.journal.count > 0
        for index in 0..<effects.replies.count {
            let reply = effects.replies[index]
            clockNs &+= service.decisionNs(PoolProgress.outcome(reply))
            let pool = Int(flights[Int(reply.ticket.connection)].pool)
            if reply.waitsForJournal, pools[pool].durability == .journal { waitsForDisk = true }
        }
        stepEntries = 0
        let durableNs = journal(loop, waits: waitsForDisk, &clockNs)
        for index in 0..<effects.replies.count {
            commit(effects.replies[index], loop, durableNs: durableNs, &clockNs)
        }
        if hasDraws { chargeDrawnUnits(loop, &clockNs) }
        for index in 0..<effects.forwards.count {
            forward(
                effects.forwards[index].request.ticket.connection,
                to: effects.forwards[index].to.core)
        }
        if servers[loop].firstRefusalNs == 0, nodes[loop].counters.doorRefusals > 0 {
            servers[loop].firstRefusalNs = max(1, clockNs)
        }
        sendFrames(from: loop, durableNs: durableNs, &clockNs)
        effects.removeAll()
    }

    @inline(__always)
    private mutating func forward(_ slot: UInt32, to owner: Int) {
        forwards &+= 1
        if crossesRegions(Int(flights[Int(slot)].node), owner) { forwardsBetweenRegions &+= 1 }
        if !losses.isEmpty, isKnownLost(owner), !survivesLoss(Int(flights[Int(slot)].pool)) {
            flights[Int(slot)].outcome = Outcome.lost.rawValue
            return reply(slot)
        }
        flights[Int(slot)].stage = .forwarded
        flights[Int(slot)].node = UInt16(truncatingIfNeeded: owner)
        outgoing.append(slot)
    }

    /// True if backups go on with the pool's slices after their node is lost.
    func survivesLoss(_ pool: Int) -> Bool {
        scenario.replicas > 1 && pools[pool].durability != .memory
    }

    /// Sends a reply now, or once the disk and the backups that it waits for hold its entry.
    @inline(__always)
    private mutating func commit(
        _ decided: Reply, _ loop: Int, durableNs: UInt64, _ clockNs: inout UInt64
    ) {
        let slot = decided.ticket.connection
        let pool = Int(flights[Int(slot)].pool)
        let outcome = PoolProgress.outcome(decided)
        digest = Hash64.mix(digest ^ UInt64(outcome), UInt64(bitPattern: decided.fen))
        flights[Int(slot)].outcome = outcome
        if decided.shape == .reserve { flights[Int(slot)].order = decided.order }
        let isGrant = outcome == Outcome.granted.rawValue || outcome == Outcome.reserved.rawValue
        if isGrant {
            pools[pool].grant(decided.shape == .grab ? decided.fen : 0)
            servers[loop].granted &+= 1
            let waitNs = nowNs &- flights[Int(slot)].arrivedNs
            if waitNs > 0 { pools[pool].waited(waitNs) }
            lastGrantNs = max(lastGrantNs, clockNs)
            if pools[pool].isFunded { payOut(from: loop, pool: pool, &clockNs) }
        }
        let waitsForDisk = decided.waitsForJournal && pools[pool].durability == .journal
        flights[Int(slot)].durableNs = waitsForDisk ? durableNs : 0
        let isEntry = outcome == Outcome.entered.rawValue
        if isGrant || isEntry || outcome == Outcome.paid.rawValue {
            if waitsForDisk { clockNs &+= service.costs.journalNs }
            if !isEntry || stepEntries % 128 == 0 {
                storeChange(loop, hasEvent: !isEntry, isWin: decided.shape == .grab, atNs: clockNs)
            }
            if isEntry { stepEntries += 1 }
            if scenario.replicas > 1, copy(slot, loop, &clockNs) { return }
        }
        guard waitsForDisk, durableNs > 0 else { return reply(slot) }
        flights[Int(slot)].stage = .syncing
        queue.push(timeNs: durableNs, payload: slot)
    }

    /// Sends a request's entry to the backups.
    ///
    /// - Returns: true if the reply waits for them. It then follows the first backup's
    ///   acknowledgement.
    private mutating func copy(_ slot: UInt32, _ loop: Int, _ clockNs: inout UInt64) -> Bool {
        let pool = Int(flights[Int(slot)].pool)
        let waits = pools[pool].durability != .memory
        for backup in cluster.backups[loop] {
            clockNs &+= service.costs.copyNs / 2
            guard !isKnownLost(backup) else { continue }
            let isAwaited = waits && flights[Int(slot)].stage != .copying
            let message = isAwaited ? slot : takeFlight(InFlight())
            flights[Int(message)].stage = isAwaited ? .copying : .copyOnly
            flights[Int(message)].node = UInt16(truncatingIfNeeded: backup)
            outgoing.append(message)
        }
        return flights[Int(slot)].stage == .copying
    }

    /// Counts what the step journaled, and joins or begins a sync if a reply waits for one.
    ///
    /// - Returns: when the disk holds the step's entries; 0 if no reply has to wait.
    @inline(__always)
    private mutating func journal(_ loop: Int, waits: Bool, _ clockNs: inout UInt64) -> UInt64 {
        let appended = effects.journal.count
        if appended > 0 {
            journalBytes &+= UInt64(appended)
            countLogged(bytes: appended, loop)
            journalChecksum = Checksum.crc32c(effects.journal.bytes, continuing: journalChecksum)
            effects.journal.removeAll()
        }
        guard waits else { return 0 }
        // A reply that only read waits for the sync that is going on.
        if appended == 0 { return servers[loop].syncEndNs > clockNs ? servers[loop].syncEndNs : 0 }
        return sync(loop, &clockNs)
    }

    /// Joins or begins a sync, and returns its end.
    @inline(__always)
    mutating func sync(_ loop: Int, _ clockNs: inout UInt64) -> UInt64 {
        payouts.needsSync = false
        let syncs = servers[loop].syncs
        let draw = random.word(.diskDelay, UInt64(loop), syncs)
        let durableNs = servers[loop].durableNs(
            appendedNs: clockNs, syncNs: service.sync.sampleNs(low: draw))
        if servers[loop].syncs != syncs {
            clockNs &+= service.costs.syncNs
            chargeThreads(service.show.syncNs, loop)
        }
        return durableNs
    }
}
