import EdgeMachine
import EdgeMemory
import Simulator

/// The way of a viewer's call through the cluster. The cores have no rooms here, so only the work is
/// counted, but the node's own `SharedReads` decides which reads share one.
extension CapacityRun where Queue: ~Copyable {
    /// A node reports likes, and a shard passes on gifts, at most this often.
    private static var likesNs: UInt64 { 250_000_000 }
    private static var giftsNs: UInt64 { 100_000_000 }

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
        case .ping, .catalogue: reply(slot)
        case .like:
            show.haveCountsChanged = true
            if show.hubs[loop - loop % scenario.cores].likes.allows(
                atNs: nowNs, everyNs: Self.likesNs)
            {
                post(.query, from: loop, to: show.home)
            }
            reply(slot)
        case .chat, .gift: pass(slot, .call, to: show.home, &clockNs)
        case .balance: pass(slot, .call, to: walletLoop(ofViewerAt: loop), &clockNs)
        case .drawResult, .order:
            let slices = sliceLoops[Int(flight.pool)]
            pass(slot, .call, to: slices[Int(flight.user) % slices.count], &clockNs)
        case .subscribe, .members, .history, .topFans, .winners, .stock:
            if call == .subscribe { show.haveCountsChanged = true }
            share(slot, .init(call: call, pool: flight.pool, isAtHome: false), loop, &clockNs)
        }
        return clockNs - atNs
    }

    /// Handles a message of the stage `show` on the loop that it has reached.
    @inline(never)
    mutating func runErrand(_ slot: UInt32, _ clockNs: inout UInt64) {
        guard !show.isOver else { return giveBack(slot) }
        let message = flights[Int(slot)]
        let loop = Int(message.node)
        guard let call = message.call else {
            giveBack(slot)
            return runRoomErrand(message.errand, loop, from: Int(message.peer), &clockNs)
        }
        let read = ShowProgress.Read(
            call: call, pool: message.pool, isAtHome: message.errand == .read)
        switch message.errand {
        case .call:
            clockNs += service.show[call].homeNs
            if call == .chat {
                logMessage(call, rows: 1, loop, &clockNs)
                publishEvents()
            }
            pass(slot, .result, to: Int(message.entry), &clockNs)
        case .result where call == .gift:
            pass(slot, .payment, to: walletLoop(ofViewerAt: loop), &clockNs)
        case .result: reply(slot)
        case .payment:
            logMessage(call, rows: 3, loop, &clockNs)
            if show.hubs[loop].gifts.allows(atNs: nowNs, everyNs: Self.giftsNs) {
                post(.gifts, from: loop, to: show.home)
            }
            flights[Int(slot)].stage = .syncing
            let durableNs = sync(loop, &clockNs)
            queue.push(timeNs: durableNs, payload: slot)
        case .read where call.isSharedAtHome: share(slot, read, loop, &clockNs)
        case .read: pass(slot, .readResult, to: Int(message.entry), &clockNs)
        case .readResult:
            giveBack(slot)
            for caller in show.hubs[loop].reads[read.table].finish(read) { reply(caller) }
            beginRead(read, loop, &clockNs)
        case .gifts, .query, .note, .events, .readsDue, .roundDue, .clock:
            preconditionFailure("the room's own messages belong to no call")
        }
    }

    /// Sends a call on to a loop. The loop that has it already goes on at once.
    private mutating func pass(
        _ slot: UInt32, _ errand: ShowProgress.Errand, to target: Int, _ clockNs: inout UInt64
    ) {
        flights[Int(slot)].stage = .show
        flights[Int(slot)].errand = errand
        if Int(flights[Int(slot)].node) == target { return runErrand(slot, &clockNs) }
        flights[Int(slot)].node = UInt16(target)
        outgoing.append(slot)
    }

    /// In one region, a routed viewer's node has the wallet. Otherwise it may be anywhere.
    private mutating func walletLoop(ofViewerAt loop: Int) -> Int {
        let other = Int(drawForShow(below: UInt64(scenario.loops)))
        let isRouted = Double(drawForShow(below: 1_000)) < 1_000 * scenario.entrance.routedShare
        guard isRouted, scenario.regions.count < 2 else { return other }
        return scenario.hasLoopPorts ? loop : loop - loop % scenario.cores + other % scenario.cores
    }

    private mutating func logMessage(
        _ call: Audience.Call, rows: Int, _ loop: Int, _ clockNs: inout UInt64
    ) {
        storeRows(rows, loop, cpuNs: service.show[call].storeNs, atNs: clockNs, isOfRoom: true)
        copyRoomEntry(loop)
    }

    // MARK: Shared reads

    private mutating func share(
        _ slot: UInt32, _ read: ShowProgress.Read, _ loop: Int, _ clockNs: inout UInt64
    ) {
        show.hubs[loop].reads[read.table].add(slot, to: read, isPaced: true)
        beginRead(read, loop, &clockNs)
    }

    private mutating func beginRead(
        _ read: ShowProgress.Read, _ loop: Int, _ clockNs: inout UInt64
    ) {
        guard show.hubs[loop].reads[read.table].begin(read, nowNs: nowNs) else { return }
        watchReads(loop)
        guard read.isAtHome else {
            let slot = takeFlight(
                InFlight(node: UInt16(loop), entry: UInt16(loop), pool: read.pool, call: read.call))
            return pass(
                slot, .read, to: read.call.readsPool ? home(of: Int(read.pool)) : show.home,
                &clockNs)
        }
        clockNs += service.show[read.call].homeNs
        chargeThreads(service.show[read.call].storeNs, loop)
        if read.call.readsPool { askSlices(of: Int(read.pool)) }
        for caller in show.hubs[loop].reads[read.table].finish(read) {
            pass(caller, .readResult, to: Int(flights[Int(caller)].entry), &clockNs)
        }
    }

    mutating func beginDueReads(_ loop: Int, _ clockNs: inout UInt64) {
        for table in show.hubs[loop].reads.indices {
            while let read = show.hubs[loop].reads[table].nextDue(nowNs: nowNs) {
                beginRead(read, loop, &clockNs)
            }
        }
        show.hubs[loop].hasReadsTimer = false
        watchReads(loop)
    }

    private mutating func watchReads(_ loop: Int) {
        guard !show.hubs[loop].hasReadsTimer,
            let dueNs = show.hubs[loop].reads.compactMap(\.dueNs).min()
        else {
            return
        }
        show.hubs[loop].hasReadsTimer = true
        setShowTimer(.readsDue, loop, atNs: dueNs)
    }
}
