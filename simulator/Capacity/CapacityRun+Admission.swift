import Admission
import EdgeMachine
import EdgeMemory
import Histogram
import Simulator

/// The steps of a new connection, tokens' signatures, and clients that are shed or hang up.
extension CapacityRun {
    /// Prepares the first step of a new connection.
    mutating func dial(_ slot: UInt32, atNs: UInt64) {
        let isWebSocket = scenario.entrance.via == .websocket || flights[Int(slot)].isReturning
        flights[Int(slot)].step =
            scenario.entrance.hasTLS ? .clientHello : isWebSocket ? .upgrade : .request
        flights[Int(slot)].needsAccept = true
        flights[Int(slot)].giveUpNs = atNs + scenario.entrance.retries.dialTimeoutNs
    }

    /// Queues a client, unless its input may be decoded at once: the poll has time, the input
    /// overtakes no one, and it is not a ClientHello.
    @inline(__always)
    mutating func defers(_ slot: UInt32, _ flight: InFlight, atNs: UInt64, isLate: Bool) -> Bool {
        let loop = Int(flight.node)
        let mustWait = isLate || flight.step == .clientHello
        guard mustWait || servers[loop].deferred > 0, let lane = lane(of: flight),
            mustWait || !admissions[loop].letsPass(lane)
        else { return false }
        admissions[loop].add(UInt64(slot), to: lane, nowNs: atNs)
        servers[loop].deferred &+= 1
        return true
    }

    /// Where a client waits for a loop that is behind. Nil for shared RESP connections, which go
    /// first, and whose pipelines get backpressure instead of rejections.
    private func lane(of flight: InFlight) -> Lane? {
        if flight.isPayment { return nil }
        if let call = flight.call { return Lane(ofPhones: call.importance) }
        if scenario.entrance.via == .resp, !flight.isReturning {
            return connections > 0 ? nil : flight.step == .request ? .backEnds : .callbacks
        }
        return switch flight.step {
        case .clientHello: .handshakes
        case .upgrade: scenario.entrance.hasTLS ? .joins : .handshakes
        case .connect: .joins
        case .request: .phones
        }
    }

    /// Serves one step of a new connection.
    ///
    /// - Returns: the time that this takes.
    @inline(never)
    mutating func admit(_ slot: UInt32, atNs: UInt64) -> UInt64 {
        if hangsUp(slot, byNs: atNs) { return 0 }
        let flight = flights[Int(slot)]
        var costNs = service.joinStepNs + service.writeNs
        var next = InFlight.Step.request
        switch flight.step {
        case .clientHello:
            admission.handshakes += 1
            costNs = service.handshakeNs
            countReply(bytes: sizes.handshake, Int(flight.entry))
            if scenario.entrance.via == .websocket || flight.isReturning { next = .upgrade }
        case .upgrade: next = .connect
        case .connect: costNs += service.costs.tokenNs + verify(slot) + list(for: flight)
        case .request: preconditionFailure("a request is not a step of a dial")
        }
        let repliedNs = atNs + costNs + delayNs(of: flight)
        if hangsUp(slot, byNs: repliedNs) { return costNs }
        flights[Int(slot)].step = next
        if next == .connect {
            flights[Int(slot)].giveUpNs = repliedNs + scenario.entrance.retries.dialTimeoutNs
        }
        if flight.step == .connect { joinTimes.record(repliedNs - flight.sendNs) }
        if flight.isReturning, next == .request {
            finishReturn(slot, hasJoined: true, atNs: repliedNs)
        } else {
            send(slot, atNs: repliedNs)
        }
        return costNs
    }

    /// The time for the list of nodes that our client asks for before it dials, unless it dials its spare.
    private mutating func list(for phone: InFlight) -> UInt64 {
        let asks = phone.wasDisplaced ? phone.failures > 0 : scenario.audience != nil
        guard asks, scenario.entrance.retries == .downpour else { return 0 }
        admission.lists += 1
        return service.listingNs
    }

    /// The time for a token's public-key signature; 0 if the loop has verified it before.
    @inline(__always)
    mutating func verify(_ slot: UInt32) -> UInt64 {
        let loop = flights[Int(slot)].entry
        guard service.signatureNs > 0, flights[Int(slot)].verifiedAt != loop else { return 0 }
        flights[Int(slot)].verifiedAt = loop
        admission.signatures += 1
        return service.signatureNs
    }

    /// Ends a dial whose time is over, and has its client dial again.
    ///
    /// A client's timer is no event: it is looked at when the node comes to the client.
    mutating func hangsUp(_ slot: UInt32, byNs: UInt64) -> Bool {
        let flight = flights[Int(slot)]
        guard flight.step != .request, byNs > flight.giveUpNs else { return false }
        admission.abandonedDials += 1
        tryAgain(slot, failedNs: flight.giveUpNs, toldMs: 0)
        return true
    }

    /// Rejects a client, without any signature.
    ///
    /// - Returns: the time that this takes.
    mutating func shed(_ slot: UInt32, from lane: Lane, atNs: UInt64) -> UInt64 {
        let flight = flights[Int(slot)]
        if flight.step == .request { admission.shedRequests += 1 } else { admission.shedDials += 1 }
        // A ClientHello gets no reply, and so no time to come back.
        let hasReply = flight.step != .clientHello
        let costNs = hasReply ? service.shedNs + service.writeNs : 0
        let word = random.word(.retries, ~flight.entity, atNs)
        let afterMs = admissions[Int(flight.entry)].retryAfterMs(
            for: lane, nowNs: atNs, random: word)
        freeConnection(of: slot, atNs: atNs + costNs)
        tryAgain(
            slot, failedNs: atNs + costNs + delayNs(of: flight),
            toldMs: hasReply ? UInt64(afterMs) : 0)
        return costNs
    }

    /// Backs off, for at least the time that the node has named.
    ///
    /// `sendNs` stays, so a user's latency includes every failed attempt and every wait.
    mutating func tryAgain(
        _ slot: UInt32, failedNs: UInt64, toldMs: UInt64, isOverload: Bool = true
    ) {
        let (failed, random) = (flights[Int(slot)], random)
        let waitNs = scenario.entrance.retries.waitNs(
            failures: failed.failures, isDial: failed.step != .request, toldMs: toldMs
        ) { random.below($0, .retries, ~failed.entity, UInt64(failed.failures)) }
        if isOverload, failed.failures == 0 { admission.delayedClients += 1 }
        flights[Int(slot)].failures += 1
        let flight = flights[Int(slot)]
        let atNs = max(nowNs, max(failedNs, departureEndNs(of: flight)) + waitNs)
        let isLast = flight.failures >= scenario.entrance.attempts
        if let call = flight.call {
            if isLast || !call.isRetried { return giveBack(slot) }
            holdCall(slot, call, untilNs: atNs)
            queue.push(timeNs: atNs, payload: slot)
        } else if isLast {
            if flight.isReturning { return finishReturn(slot, hasJoined: false, atNs: failedNs) }
            giveUp(slot, atNs: failedNs)
        } else if flight.step == .request, connections == 0 {
            send(slot, atNs: atNs)
        } else {
            enter(slot, atNs: atNs, attempt: (UInt64(flight.failures) << 32))
        }
    }

    /// A user stops trying, and has the outcome `error`.
    mutating func giveUp(_ slot: UInt32, atNs: UInt64) {
        let flight = flights[Int(slot)]
        admission.usersWhoGaveUp += 1
        pools[Int(flight.pool)].tell(PoolProgress.error, latencyNs: atNs - flight.sendNs)
        endNs = max(endNs, atNs)
        giveBack(slot)
    }
}
