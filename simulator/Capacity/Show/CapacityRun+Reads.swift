import EdgeMachine
import EdgeMemory
import Rooms

/// Reads that viewers share, by the node's own `SharedReads`. A gift's look at the host is one of them.
extension CapacityRun {
    mutating func share(
        _ slot: UInt32, _ read: ShowProgress.Read, _ loop: Int, _ clockNs: inout UInt64
    ) {
        show.hubs[loop].readers[read.index].waiting.push(slot, &flights)
        guard show.hubs[loop].readers[read.index].waiting.count == 1 else { return }
        show.hubs[loop].reads[read.table].add((), to: read, isPaced: read.call != .gift)
        beginRead(read, loop, &clockNs)
    }

    /// With a beat, a read of the room waits for the hub's next handover to the relay.
    private mutating func beginRead(_ read: ShowProgress.Read, _ loop: Int, _ clockNs: inout UInt64)
    {
        guard show.hubs[loop].readers[read.index].waiting.count > 0 else { return }
        guard read.isRelayed, show.beat.gatherMs > 0 else { return sendRead(read, loop, &clockNs) }
        if show.hubs[loop].postponed.isEmpty {
            let dueMs = show.beat.handoverMs(
                after: Int64(nowNs / 1_000_000), node: UInt16(loop / scenario.cores))
            setShowTimer(.handoverDue, loop, atNs: dueMs.msInNs)
        }
        if !show.hubs[loop].postponed.contains(read) { show.hubs[loop].postponed.append(read) }
    }

    mutating func handOver(_ loop: Int, _ clockNs: inout UInt64) {
        for read in exchange(&show.hubs[loop].postponed, with: []) {
            sendRead(read, loop, &clockNs)
        }
    }

    private mutating func sendRead(_ read: ShowProgress.Read, _ loop: Int, _ clockNs: inout UInt64)
    {
        guard show.hubs[loop].reads[read.table].begin(read, nowNs: nowNs) else { return }
        watchReads(loop)
        var callers = exchange(&show.hubs[loop].readers[read.index].waiting, with: FlightQueue())
        guard read.isAtHome else {
            show.hubs[loop].readers[read.index].asked = callers
            var message = InFlight(
                node: UInt16(loop), entry: UInt16(loop), pool: read.pool, call: read.call)
            message.content = Int(callers.count)
            let slot = takeFlight(message)
            if read.isRelayed { return pass(slot, .readAtRelay, to: relayLoop(of: loop), &clockNs) }
            let target = read.call.readsPool ? home(of: Int(read.pool)) : cluster.loop(ofShard: 0)
            return pass(slot, .read, to: target, &clockNs)
        }
        clockNs += service.show[read.call].homeNs
        chargeThreads(service.show[read.call].storeNs, loop)
        if read.call.readsPool { askSlices(of: Int(read.pool)) }
        _ = show.hubs[loop].reads[read.table].finish(read)
        while let caller = callers.pop(flights) {
            pass(caller, .readResult, to: Int(flights[Int(caller)].entry), &clockNs)
        }
    }

    /// One hub's read has reached the loop that has the result.
    mutating func serveRead(_ slot: UInt32, _ loop: Int, _ clockNs: inout UInt64) {
        let message = flights[Int(slot)]
        let read = ShowProgress.Read(of: message, isAtHome: true)
        clockNs += service.show.messageNs
        if read.call == .gift { show.giftRate.add(message.content) }
        if read.call.readsRoom { show.callRate.add(read.call == .gift ? message.content : 1) }
        if read.call.isSharedAtHome { return share(slot, read, loop, &clockNs) }
        pass(slot, .readResult, to: Int(message.entry), &clockNs)
    }

    mutating func finishRead(_ slot: UInt32, _ loop: Int, _ clockNs: inout UInt64) {
        let read = ShowProgress.Read(of: flights[Int(slot)], isAtHome: false)
        giveBack(slot)
        _ = show.hubs[loop].reads[read.table].finish(read)
        while let caller = show.hubs[loop].readers[read.index].asked.pop(flights) {
            if read.call == .gift { sendPayment(caller, loop, &clockNs) } else { reply(caller) }
        }
        beginRead(read, loop, &clockNs)
    }

    mutating func beginDueReads(_ loop: Int, _ clockNs: inout UInt64) {
        if show.hubs[loop].readsDueNs <= nowNs { show.hubs[loop].readsDueNs = .max }
        for table in show.hubs[loop].reads.indices {
            while let read = show.hubs[loop].reads[table].nextDue(nowNs: nowNs) {
                beginRead(read, loop, &clockNs)
            }
        }
        watchReads(loop)
    }

    private mutating func watchReads(_ loop: Int) {
        let dueNs = show.hubs[loop].reads.reduce(UInt64.max) { min($0, $1.dueNs ?? .max) }
        guard dueNs < show.hubs[loop].readsDueNs else { return }
        show.hubs[loop].readsDueNs = dueNs
        setShowTimer(.readsDue, loop, atNs: dueNs)
    }

    /// A pool's home adds up its slices' counts.
    mutating func askSlices(of pool: Int) {
        let home = home(of: pool)
        for loop in sliceLoops[pool] { post(.query, from: home, to: loop) }
    }
}
