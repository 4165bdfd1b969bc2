import EdgeMemory
import Rooms

/// A node's relay. It holds chat, reads and subscribers until the next departure, and reports to the home.
extension CapacityRun {
    /// Without a beat, the least time between two reports for subscribers.
    private static var urgentReportMs: Int64 { 25 }
    private static var renewMs: Int64 { 1_000 }

    func relayLoop(of loop: Int) -> Int {
        loop - loop % scenario.cores + show.home % scenario.cores
    }

    mutating func noteNewCounts(_ loop: Int) {
        show.haveCountsChanged = true
        guard !show.relays[loop / scenario.cores].hasNewCounts else { return }
        show.relays[loop / scenario.cores].hasNewCounts = true
        planReport(relayLoop(of: loop))
    }

    mutating func relay(_ slot: UInt32, _ loop: Int, _ clockNs: inout UInt64) {
        let (node, call) = (loop / scenario.cores, flights[Int(slot)].call)
        if call == .subscribe {
            show.haveCountsChanged = true
            show.relays[node].subscribers.waiting.push(slot, &flights)
            return planReport(loop)
        }
        if call == .chat {
            guard !show.relays[node].chat.isUsedUp(atNs: nowNs) else {
                show.chatOverShare += 1
                clockNs += service.writeNs
                return giveBack(slot)
            }
            let share = chatShare(ofNode: node)
            show.relays[node].chat.spend(1, perSecond: share, atNs: nowNs)
        }
        show.relays[node].gathered.push(slot, &flights)
        guard show.beat.gatherMs > 0 else { return sendGathered(node, &clockNs) }
        planDeparture(loop, afterNs: nowNs)
    }

    func chatShare(ofNode node: Int) -> Int {
        RoomBeat.chatShare(
            viewers: viewers(ofNode: node), of: show.viewers, nodes: livingLoops / scenario.cores)
    }

    func viewers(ofNode node: Int) -> Int {
        (0..<scenario.cores).reduce(0) { $0 + show.hubs[node * scenario.cores + $1].viewers }
    }

    /// The first departure from this time on takes a report along; nil if none will.
    private func reportNs(_ loop: Int) -> UInt64? {
        let (relay, beat) = (show.relays[loop / scenario.cores], show.beat)
        if relay.isAwaitingStatus { return nil }
        if relay.subscribers.waiting.count > 0 {
            return relay.reportedNs + (beat.gatherMs > 0 ? 0 : Self.urgentReportMs.msInNs)
        }
        guard nowNs < showEndNs, !servers[loop].isLost else { return nil }
        return relay.reportedNs
            + ((relay.hasNewCounts ? beat.reportMs : Self.renewMs) - beat.gatherMs).msInNs
    }

    /// A report without news only renews the node's lease, so the clock plans it.
    mutating func planRenewal(_ loop: Int, withinNs: UInt64) {
        guard loop == relayLoop(of: loop), let atNs = reportNs(loop), atNs < nowNs + withinNs else {
            return
        }
        planDeparture(loop, afterNs: max(atNs, nowNs))
    }

    private mutating func planReport(_ loop: Int) {
        let relay = show.relays[loop / scenario.cores]
        guard relay.hasNewCounts || relay.subscribers.waiting.count > 0 else { return }
        if let atNs = reportNs(loop) { planDeparture(loop, afterNs: max(atNs, nowNs)) }
    }

    private mutating func planDeparture(_ loop: Int, afterNs: UInt64) {
        let node = loop / scenario.cores
        let dueMs = show.beat.departureMs(after: Int64(afterNs / 1_000_000), node: UInt16(node))
        let dueNs = max(afterNs, dueMs.msInNs)
        guard dueNs < show.relays[node].departureNs else { return }
        show.relays[node].departureNs = dueNs
        setShowTimer(.departureDue, loop, atNs: dueNs)
    }

    mutating func depart(_ loop: Int, _ clockNs: inout UInt64) {
        let node = loop / scenario.cores
        guard show.relays[node].departureNs <= nowNs else { return }
        show.relays[node].departureNs = .max
        if let atNs = reportNs(loop), atNs <= nowNs {
            show.relays[node].beginReport(atNs: nowNs)
            post(.report, from: loop, to: show.home)
        }
        sendGathered(node, &clockNs)
        planReport(loop)
    }

    /// All messages leave in one turn, and so in one write.
    private mutating func sendGathered(_ node: Int, _ clockNs: inout UInt64) {
        while let slot = show.relays[node].gathered.pop(flights) {
            let isRead = flights[Int(slot)].errand == .readAtRelay
            pass(slot, isRead ? .read : .call, to: show.home, &clockNs)
        }
    }

    mutating func takeStatus(_ loop: Int) {
        let node = loop / scenario.cores
        show.relays[node].isAwaitingStatus = false
        while let slot = show.relays[node].subscribers.asked.pop(flights) { reply(slot) }
        planReport(loop)
    }
}
