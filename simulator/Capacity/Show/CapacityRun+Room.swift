import EdgeMemory
import EdgeTypes
import Rooms

/// A room's home, with its beat and its batches, and the work that each loop does by the clock.
extension CapacityRun {
    mutating func takeChat(_ clockNs: inout UInt64) {
        let costs = service.show[.chat]
        clockNs += costs.homeNs
        show.callRate.add(1)
        show.log(copyNs: costs.copyNs)
        countLogged(bytes: sizes.loggedChat, show.home)
        storeRows(1, show.home, cpuNs: costs.storeNs, atNs: clockNs, isOfRoom: true)
        guard !show.sample.isUsedUp(atNs: nowNs), !show.budget.isUsedUp(atNs: nowNs) else {
            // Only its sender gets it.
            return countSent(bytes: sizes.pushedChat, show.home)
        }
        show.sample.spend(
            1, perSecond: Int(ShowProgress.settings.sampleRate.perSecond), atNs: nowNs)
        addToBatch(bytes: sizes.pushedChat, mayWait: true)
    }

    mutating func takeReport(from relay: Int, _ clockNs: inout UInt64) {
        clockNs += service.show.messageNs
        if show.relays[relay / scenario.cores].subscribers.asked.count > 0 { show.callRate.add(1) }
        post(.status, from: show.home, to: relay)
    }

    /// Every node follows it at once. A real one learns it from its next status.
    mutating func setBeat() {
        let nowMs = Int64(nowNs / 1_000_000)
        show.callRate.update(nowMs: nowMs)
        show.giftRate.update(nowMs: nowMs)
        show.beat = RoomBeat(
            viewers: show.viewers, nodes: min(show.viewers, livingLoops / scenario.cores),
            callsPerSecond: show.callRate.perSecond)
    }

    /// Chat and counts wait for the beat. An event leaves soon, and takes them along.
    mutating func addToBatch(bytes: Int, mayWait: Bool) {
        if let budget = scenario.viewerBytes {
            show.budget.spend(bytes, perSecond: budget, atNs: nowNs)
        }
        show.batchBytes += bytes
        let dueNs = show.batchSentNs + max(show.beat.eventGapMs, mayWait ? show.beat.ms : 0).msInNs
        guard dueNs < show.batchDueNs else { return }
        show.batchDueNs = dueNs
        setShowTimer(.batchDue, show.home, atNs: dueNs)
    }

    mutating func sendBatch(_ clockNs: inout UInt64) {
        guard show.batchDueNs <= nowNs else { return }
        for loop in stride(from: relayLoop(of: 0), to: scenario.loops, by: scenario.cores)
        where !servers[loop].isLost {
            clockNs += service.show.messageNs
            if loop != show.home { countSent(bytes: show.batchBytes, show.home) }
            post(.events, from: show.home, to: loop, content: show.batchBytes)
        }
        (show.batchBytes, show.batchSentNs, show.batchDueNs) = (0, nowNs, .max)
    }

    // MARK: The clock

    /// The home polls the pools, and announces the counts that have changed.
    mutating func passHalfSecond(_ loop: Int, _ clockNs: inout UInt64) {
        let viewersNs = UInt64(show.hubs[loop].viewers) * service.show.viewerNs
        clockNs += (service.show.standingNs + viewersNs + heartbeatsNs(loop) + digestsNs(loop)) / 2
        planRenewal(loop, withinNs: 500_000_000)
        for pool in 0..<pools.count {
            if loop == show.home { post(.query, from: loop, to: home(of: pool)) }
            if loop == home(of: pool) { askSlices(of: pool) }
        }
        guard loop == show.home, nowNs / 500_000_000 % 2 == 0, show.haveCountsChanged else {
            return
        }
        show.haveCountsChanged = false
        addToBatch(bytes: sizes.pushedEvent, mayWait: true)
    }

    /// A second of the pings that each connection gets from its first interval on.
    private func heartbeatsNs(_ loop: Int) -> UInt64 {
        let intervalMs = ShowProgress.settings.pingIntervalMs
        guard scenario.audience?.joinNs == nil || nowNs > intervalMs.msInNs else { return 0 }
        return UInt64(show.hubs[loop].viewers) * (service.writeNs + service.pongNs) * 1_000
            / UInt64(intervalMs)
    }

    /// A second of the checksums that a node sends to each shard on which it has users. A loop gets about
    /// as many as it sends, so it pays for both ends, and the run needs no events for them.
    private func digestsNs(_ loop: Int) -> UInt64 {
        /// About how many of so many places get one of so many random items.
        func hit(_ places: Int, by items: Double) -> Double {
            let mean = items / Double(max(places, 1))
            return Double(places) * (1 - 1 / (1 + mean * (1 + mean / 2 * (1 + mean / 3))))
        }
        let digests = hit(scenario.shards / scenario.cores, by: Double(show.hubs[loop].viewers))
        let peers = hit(scenario.nodes - 1, by: digests)
        return UInt64(digests) * service.show.messageNs + UInt64(peers) * 2 * service.linkNs
    }
}
