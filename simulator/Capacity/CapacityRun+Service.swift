import Admission
import EdgeCore
import EdgeMemory
import EdgeTypes
import Simulator

/// An event loop's turn, as in the real server: it reads every socket that has input, steps the
/// core, and writes once to every socket that has output.
extension CapacityRun {
    /// The viewers that a loop writes to between two polls, as in `RoomHub`.
    static var viewersPerTurn: Int { 256 }
    /// For how long a loop decodes clients' input as it reads it, and for how long it then serves
    /// the clients that it has queued, before it polls again.
    private static var directNs: UInt64 { 4_000_000 }
    private static var queuedNs: UInt64 { 2_000_000 }

    /// A message reaches its event loop.
    @inline(__always)
    mutating func arrive(_ slot: UInt32) {
        let loop = Int(flights[Int(slot)].node)
        if flights[Int(slot)].stage == .withdrawn { return giveBack(slot) }
        let isEntering = flights[Int(slot)].stage == .entering
        if isEntering ? servers[loop].isLost : servers[loop].isDown { return miss(slot) }
        if isEntering, !passesProxy(slot) { return }
        flights[Int(slot)].arrivedNs = nowNs
        servers[loop].touch(nowNs)
        servers[loop].queue.push(slot, &flights)
        servers[loop].peakWaiting = max(servers[loop].peakWaiting, servers[loop].waiting)
        // Other messages come in groups. The wake follows all that arrive at this instant.
        if isEntering, !servers[loop].wakeIsDue, processors[servers[loop].cpu].freeNs <= nowNs {
            return serve(loop)
        }
        scheduleWake(loop)
    }

    @inline(__always)
    mutating func scheduleWake(_ loop: Int) {
        if servers[loop].wakeIsDue { return }
        servers[loop].wakeIsDue = true
        let cpu = servers[loop].cpu
        if processors[cpu].lastLoop != loop, !servers[loop].waitsForCPU {
            servers[loop].waitsForCPU = true
            processors[cpu].waitingLoops += 1
        }
        queue.push(
            timeNs: max(nowNs, processors[cpu].freeNs),
            payload: (Happening.wakes << Happening.shift) | UInt32(truncatingIfNeeded: loop))
    }

    /// The loop has work, and its CPU may be free.
    mutating func wake(_ loop: Int) {
        servers[loop].wakeIsDue = false
        if servers[loop].isDown { return }
        let cpu = servers[loop].cpu
        let yields = processors[cpu].lastLoop == loop && processors[cpu].waitingLoops > 0
        if yields || processors[cpu].freeNs > nowNs { return scheduleWake(loop) }
        stopWaitingForCPU(loop)
        servers[loop].touch(nowNs)
        serve(loop)
    }

    @inline(__always)
    mutating func stopWaitingForCPU(_ loop: Int) {
        guard servers[loop].waitsForCPU else { return }
        servers[loop].waitsForCPU = false
        processors[servers[loop].cpu].waitingLoops -= 1
    }

    /// Runs one turn.
    private mutating func serve(_ loop: Int) {
        let cpu = servers[loop].cpu
        let startNs = nowNs &+ processors[cpu].begin(atNs: nowNs, service, random)
        processors[cpu].lastLoop = loop
        let sleptNs = nowNs &- min(nowNs, servers[loop].busyUntilNs)
        var clockNs = startNs &+ service.costs.wakeNs &+ service.show.wakeNs(afterSleepNs: sleptNs)
        var taken = Taken(firstNs: nowNs)
        batch.removeAll()
        sockets.reset()
        poll(loop, &clockNs, &taken)
        if servers[loop].deferred > 0 { serveQueued(loop, &clockNs, &taken) }
        if !batch.requests.isEmpty || !batch.frames.isEmpty {
            nodes[loop].step(batch, now: instant(nowNs), into: &effects)
            servers[loop].steps &+= 1
            route(loop, &clockNs)
        }
        if payouts.needsSync { _ = sync(loop, &clockNs) }
        if show.copyNs != nil { copyShowEntries(loop) }
        write(loop, &clockNs)
        let viewers = min(servers[loop].viewerWrites, Self.viewersPerTurn)
        servers[loop].viewerWrites -= viewers
        clockNs &+= UInt64(viewers) &* service.costs.viewerNs
        if viewers > 0 { countReply(bytes: ByteSizes.roomEvent, loop, clients: viewers) }
        let isInRound = !show.hubs.isEmpty && continueRound(loop, &clockNs)

        let costNs = clockNs &- startNs
        processors[cpu].end(atNs: clockNs, costNs: costNs, storeShare: service.costs.storeShare)
        load.add(loop, fromNs: startNs, costNs: costNs)
        servers[loop].serving = UInt32(truncatingIfNeeded: taken.count)
        servers[loop].served &+= taken.count
        servers[loop].sojournNs &+= taken.count &* clockNs &- taken.arrivalsNs
        servers[loop].longestNs = max(servers[loop].longestNs, clockNs &- taken.firstNs)
        servers[loop].busyNs &+= costNs
        servers[loop].busyUntilNs = clockNs
        if servers[loop].waiting > 0 || servers[loop].viewerWrites > 0 || isInRound {
            scheduleWake(loop)
        }
    }

    /// Reads the sockets that have input. A loop that is behind only queues its clients.
    @inline(__always)
    private mutating func poll(_ loop: Int, _ clockNs: inout UInt64, _ taken: inout Taken) {
        let directUntilNs = clockNs &+ Self.directNs
        var room = turnLimit
        while room > 0, let slot = servers[loop].queue.pop(flights) {
            let flight = flights[Int(slot)]
            if flight.stage != .show || scenario.batchLimit != nil { room -= 1 }
            if flight.stage == .entering {
                if flight.needsAccept {
                    flights[Int(slot)].needsAccept = false
                    clockNs &+= service.costs.connectNs
                }
                if flight.step != .clientHello, isFirstOnClientSocket(flight) {
                    clockNs &+= service.readNs
                }
                if defers(slot, flight, atNs: clockNs, isLate: clockNs > directUntilNs) { continue }
            }
            taken.add(flight)
            clockNs &+= decode(slot, loop, atNs: clockNs)
        }
    }

    /// Serves or rejects queued clients, as the node's own `AdmissionQueue` decides.
    @inline(never)
    private mutating func serveQueued(_ loop: Int, _ clockNs: inout UInt64, _ taken: inout Taken) {
        let untilNs = clockNs + Self.queuedNs
        servers[loop].overtime.begin(nowNs: clockNs)
        defer { servers[loop].overtime.end(admissions[loop], nowNs: clockNs) }
        while clockNs < untilNs
            || servers[loop].overtime.allowsTurn(of: admissions[loop], nowNs: clockNs),
            let turn = admissions[loop].next(nowNs: clockNs)
        {
            let slot = UInt32(truncatingIfNeeded: turn.client)
            servers[loop].deferred -= 1
            taken.add(flights[Int(slot)])
            if hangsUp(slot, byNs: clockNs) { continue }
            let costNs =
                turn.shedCause == nil
                ? decode(slot, loop, atNs: clockNs) : shed(slot, from: turn.lane, atNs: clockNs)
            clockNs += costNs
            admissions[loop].charge(turn, costNs: costNs, nowNs: clockNs)
        }
    }

    /// Takes one message into the turn.
    ///
    /// - Returns: the time that this takes.
    @inline(__always)
    private mutating func decode(_ slot: UInt32, _ loop: Int, atNs: UInt64) -> UInt64 {
        let flight = flights[Int(slot)]
        switch flight.stage {
        case .entering:
            guard flight.step == .request else { return admit(slot, atNs: atNs) }
            if let call = flight.call { return beginCall(slot, call, atNs: atNs) }
            addRequest(flight, slot)
            if flight.isPayment { return service.paymentRequestNs }
            return service.userRequestNs &+ (scenario.entrance.via == .http ? verify(slot) : 0)
        case .forwarded:
            addRequest(flight, slot)
            return hopNs(Int(flight.peer), loop) &+ linkNs(Int(flight.peer), loop)
        case .deciding, .withdrawn: preconditionFailure("this stage has no message")
        case .answered:
            outgoing.append(slot)
            return hopNs(Int(flight.peer), loop) &+ linkNs(Int(flight.peer), loop)
        case .syncing:
            reply(slot)
            return 0
        case .copying:
            flights[Int(slot)].stage = .copied
            flights[Int(slot)].node = flight.peer
            outgoing.append(slot)
            return service.costs.copyNs / 2 &+ linkNs(Int(flight.peer), loop)
        case .copied:
            reply(slot)
            return linkNs(Int(flight.peer), loop)
        case .frame:
            batch.frames.append(frames.take(flight.content).frame)
            giveBack(slot)
            return hopNs(Int(flight.peer), loop) / 2 &+ linkNs(Int(flight.peer), loop)
        case .payoutsDue, .debit, .credits, .moneyCopy:
            giveBack(slot)
            var clockNs = atNs
            moveMoney(flight, loop, &clockNs)
            return clockNs &- atNs
        case .show:
            var clockNs = atNs &+ hopNs(Int(flight.peer), loop) &+ linkNs(Int(flight.peer), loop)
            runErrand(slot, &clockNs)
            return clockNs &- atNs
        case .copyOnly:
            giveBack(slot)
            // The acknowledgement is a write on the same link.
            return service.costs.copyNs / 2 &+ 2 &* linkNs(Int(flight.peer), loop)
        }
    }

    @inline(__always)
    private mutating func addRequest(_ flight: InFlight, _ slot: UInt32) {
        flights[Int(slot)].stage = .deciding
        flights[Int(slot)].arrivedNs = nowNs
        var request = pools[Int(flight.pool)].request(flight, slot: slot)
        if flight.isPayment {
            batch.append(request, payload: .text("payment"))
        } else {
            if regionKeys.count > 1 { request.region = regionKeys[zone(of: flight)] }
            batch.requests.append(request)
        }
    }

    /// Writes the turn's output. Each message leaves when its socket has been written.
    @inline(__always)
    mutating func write(_ loop: Int, _ clockNs: inout UInt64) {
        sockets.reset()
        for index in 0..<outgoing.count {
            let slot = outgoing[index]
            let flight = flights[Int(slot)]
            if Int(flight.node) == loop {
                if isFirstOnClientSocket(flight) { clockNs &+= service.writeNs }
                tell(slot, leavesNs: clockNs)
                continue
            }
            let peer = Int(flight.node)
            if !isSameNode(peer, loop) { countSent(bytes: ByteSizes.linkMessage, loop) }
            if sockets.isFirstUse(of: peer) {
                if !isSameNode(peer, loop) { clockNs &+= service.linkNs }
                linkArrivalsNs[peer] = clockNs &+ delayNs(from: loop, to: peer)
            }
            flights[Int(slot)].peer = UInt16(truncatingIfNeeded: loop)
            let readyNs = flight.stage == .copied ? flight.durableNs : 0
            queue.push(timeNs: max(linkArrivalsNs[peer], readyNs), payload: slot)
        }
        outgoing.removeAll()
    }

    /// Queues a reply for the client, or for the loop that holds the client's connection.
    @inline(__always)
    mutating func reply(_ slot: UInt32) {
        flights[Int(slot)].stage = .answered
        flights[Int(slot)].node = flights[Int(slot)].entry
        outgoing.append(slot)
    }

    @inline(__always)
    private mutating func isFirstOnClientSocket(_ flight: InFlight) -> Bool {
        let socket = scenario.loops &+ Int(flight.connection)
        if flight.isPayment { return sockets.isFirstUse(of: socket) }
        guard scenario.entrance.via == .resp, connections > 0, !flight.isReturning else {
            return true
        }
        return sockets.isFirstUse(of: socket &+ Entrance.backEndConnections)
    }

    @inline(__always)
    private func isSameNode(_ first: Int, _ second: Int) -> Bool {
        first == second || scenario.cores > 1 && first / scenario.cores == second / scenario.cores
    }

    /// Half of the work of forwarding a request and returning its reply.
    @inline(__always)
    func hopNs(_ peer: Int, _ loop: Int) -> UInt64 {
        (isSameNode(peer, loop) ? service.costs.mailNs : service.forwardNs) / 2
    }

    /// The read from a peer's link, for the first of its messages in this turn.
    @inline(__always)
    mutating func linkNs(_ peer: Int, _ loop: Int) -> UInt64 {
        !isSameNode(peer, loop) && sockets.isFirstUse(of: peer) ? service.linkNs : 0
    }

    @inline(__always)
    private mutating func delayNs(from loop: Int, to peer: Int) -> UInt64 {
        if isSameNode(peer, loop) { return 0 }
        linkWrites &+= 1
        let word = random.word(.links, linkWrites)
        var delayNs = links.node.sampleNs(high: word)
        if zones.count > 1 && zone(ofLoop: peer) != zone(ofLoop: loop) {
            delayNs &+= links.far.sampleNs(low: word)
        }
        return delayNs
    }

    @inline(__always)
    func instant(_ ns: UInt64) -> Instant {
        Instant(wallMs: Self.epochMs &+ Int64(ns / 1_000_000), monotonicNs: ns)
    }
}

/// The messages that one turn has taken, for the statistics of their waits.
private struct Taken {
    var count: UInt64 = 0
    var arrivalsNs: UInt64 = 0
    var firstNs: UInt64

    @inline(__always)
    mutating func add(_ flight: InFlight) {
        count &+= 1
        arrivalsNs &+= flight.arrivedNs
        firstNs = min(firstNs, flight.arrivedNs)
    }
}
