import EdgeMemory
import Simulator

/// The way of a viewer's call through the cluster. The cores have no rooms here, so only the work is
/// counted, but the node's own rules decide what waits and what travels together.
extension CapacityRun {
    /// Decodes a call on its viewer's loop, and returns the time that this takes.
    @inline(never)
    mutating func beginCall(_ slot: UInt32, _ call: Audience.Call, atNs: UInt64) -> UInt64 {
        let flight = flights[Int(slot)]
        let loop = Int(flight.entry)
        var clockNs = atNs + service.show[call].ownNs
        // The timeout for other nodes begins here.
        flights[Int(slot)].sendNs = atNs
        switch call {
        case _ where show.isOver: giveBack(slot)
        case .ping: reply(slot)
        case .like:
            noteNewCounts(loop)
            reply(slot)
        case .subscribe:
            // The directory of users counts the connection. Its shard is not that of the wallet.
            post(.query, from: loop, to: Int(drawForShow(below: UInt64(scenario.loops))))
            pass(slot, .callAtRelay, to: relayLoop(of: loop), &clockNs)
        case .chat: pass(slot, .callAtRelay, to: relayLoop(of: loop), &clockNs)
        case .balance:
            pass(slot, .call, to: cluster.loop(ofShard: userShard(ofViewerAt: loop)), &clockNs)
        case .drawResult, .order:
            let slices = sliceLoops[Int(flight.pool)]
            pass(slot, .call, to: slices[Int(flight.user) % slices.count], &clockNs)
        case .gift, .members, .history, .topFans, .winners, .stock, .catalogue:
            share(slot, .init(call: call, pool: flight.pool, isAtHome: false), loop, &clockNs)
        }
        return clockNs - atNs
    }

    /// Handles a message of the stage `show` on the loop that it has reached.
    @inline(never)
    mutating func runErrand(_ slot: UInt32, _ clockNs: inout UInt64) {
        let message = flights[Int(slot)]
        let (loop, peer) = (Int(message.node), Int(message.peer))
        if show.isOver || message.call == nil { giveBack(slot) }
        guard !show.isOver else { return }
        switch message.errand {
        case .callAtRelay, .readAtRelay: relay(slot, loop, &clockNs)
        case .call:
            if message.call == .chat { takeChat(&clockNs) }
            pass(slot, .result, to: Int(message.entry), &clockNs)
        case .result: reply(slot)
        case .read: serveRead(slot, loop, &clockNs)
        case .readResult: finishRead(slot, loop, &clockNs)
        case .payment: payGift(slot, loop, &clockNs)
        case .gifts: takeGifts(message.content, loop, from: peer, &clockNs)
        case .report: takeReport(from: peer, &clockNs)
        case .status: takeStatus(loop)
        case .query, .copy:
            clockNs += message.errand == .copy ? message.workNs : service.show.messageNs
            post(.note, from: loop, to: peer)
        case .note: break
        case .events: takeEvents(bytes: message.content, loop)
        case .readsDue: beginDueReads(loop, &clockNs)
        case .handoverDue: handOver(loop, &clockNs)
        case .departureDue: depart(loop, &clockNs)
        case .giftsDue:
            if show.gifts[message.content].dueNs <= nowNs { flushGifts(message.content, &clockNs) }
        case .giftEventDue: showGifts()
        case .batchDue: sendBatch(&clockNs)
        case .roundDue: beginRound(loop)
        case .clock: passHalfSecond(loop, &clockNs)
        }
    }

    /// Sends a call on to a loop. The loop that has it already goes on at once.
    mutating func pass(
        _ slot: UInt32, _ errand: ShowProgress.Errand, to target: Int, _ clockNs: inout UInt64
    ) {
        flights[Int(slot)].stage = .show
        flights[Int(slot)].errand = errand
        if Int(flights[Int(slot)].node) == target { return runErrand(slot, &clockNs) }
        flights[Int(slot)].node = UInt16(target)
        outgoing.append(slot)
    }

    /// Sends a message that belongs to no call. A loop needs no query to itself.
    mutating func post(
        _ errand: ShowProgress.Errand, from loop: Int, to target: Int, content: Int = 0
    ) {
        guard target != loop else {
            if errand != .query, errand != .note {
                setShowTimer(errand, loop, atNs: nowNs, content: content)
            }
            return
        }
        var message = InFlight(node: UInt16(target), stage: .show, errand: errand)
        message.content = content
        outgoing.append(takeFlight(message))
    }

    mutating func setShowTimer(
        _ errand: ShowProgress.Errand, _ loop: Int, atNs: UInt64, content: Int = 0
    ) {
        var timer = InFlight(node: UInt16(loop), peer: UInt16(loop), stage: .show, errand: errand)
        timer.content = content
        let slot = takeFlight(timer)
        queue.push(timeNs: max(atNs, nowNs), payload: slot)
    }

    /// Sends the turn's entries of rooms and gifts to each backup, in one message.
    mutating func copyShowEntries(_ loop: Int) {
        guard let workNs = show.copyNs.take() else { return }
        for backup in cluster.backups[loop] where !isKnownLost(backup) {
            var copy = InFlight(node: UInt16(backup), stage: .show, errand: .copy)
            copy.workNs = workNs
            outgoing.append(takeFlight(copy))
        }
    }

    /// Draws the shard of a viewer's wallet. That of a routed viewer is one that the viewer's node serves.
    mutating func userShard(ofViewerAt loop: Int) -> Int {
        let any = Int(drawForShow(below: UInt64(scenario.shards)))
        let viewer = Int(drawForShow(below: UInt64(max(1, show.hubs[loop].viewers))))
        guard viewer >= unroutedViewers(loop), !cluster.userShards.isEmpty else { return any }
        let own = scenario.hasLoopPorts ? loop : loop - loop % scenario.cores + any % scenario.cores
        let shards = cluster.userShards[own]
        return shards.isEmpty ? any : shards[Int(drawForShow(below: UInt64(shards.count)))]
    }

    /// Those who follow no hint, and those who have come from a lost node.
    private func unroutedViewers(_ loop: Int) -> Int {
        let first = show.hubs[loop].viewers - show.hubs[loop].returned
        return show.hubs[loop].viewers - Int(Double(first) * scenario.entrance.routedShare)
    }
}
