import EdgeCluster
import EdgeMemory
import EdgeTypes
import Simulator

/// The way from a client to an event loop and back, through a proxy or not.
extension CapacityRun {
    /// A client chooses a node that it does not know to be lost, and dials or sends.
    ///
    /// - Parameters:
    ///   - attempt: selects the draws. With 0, a user has not tried before.
    ///   - spare: the node, if the client has chosen it beforehand.
    @inline(__always)
    mutating func enter(_ slot: UInt32, atNs: UInt64, attempt: UInt64, at spare: Int? = nil) {
        let index = Int(slot)
        let isPayment = flights[index].isPayment
        let entity = CapacityScenario.entity(Int(flights[index].pool), flights[index].user)
        let word = random.word(isPayment ? .operators : .clients, entity, attempt)
        let zone = zones.count == 1 ? 0 : self.zone(of: flights[index])
        var node = zones.node(word, zone, scenario.entry)
        let own = attempt == 0 && !isPayment ? ownLoop(of: flights[index], zone) : nil
        if let own { node = own / scenario.cores }
        let isOwn = connections == 0 && !isPayment
        var isOpen = isOwn && attempt == 0 && scenario.entrance.isConnected
        if let spare {
            node = spare
        } else if !losses.isEmpty, !(isOpen && scenario.entrance.hasStandingPhones) {
            let first = node
            node = known(first, zone, entity, attempt)
            if node != first { isOpen = false }
        }
        let draw = Hash64.mix(word, entity)
        let loop = loop(of: node, own: own, draw)
        let choices = isPayment ? Entrance.backEndConnections : max(1, connections)
        flights[index].connection = UInt16(
            truncatingIfNeeded: (draw & 0xffff_ffff) % UInt64(choices))
        flights[index].node = UInt16(truncatingIfNeeded: loop)
        flights[index].entry = UInt16(truncatingIfNeeded: loop)
        flights[index].stage = .entering
        if isPayment { return queue.push(timeNs: atNs &+ links.frameNs, payload: slot) }
        var delayNs = delayNs(word, zone, node)
        if flights[index].isReturning || (isOwn && !isOpen) {
            dial(slot, atNs: atNs)
            // TCP's handshake takes a round trip before the first step.
            delayNs &*= 3
        }
        queue.push(timeNs: atNs &+ delayNs, payload: slot)
    }

    /// A client sends on the connection that it has.
    mutating func send(_ slot: UInt32, atNs: UInt64) {
        flights[Int(slot)].node = flights[Int(slot)].entry
        flights[Int(slot)].stage = .entering
        queue.push(timeNs: atNs + delayNs(of: flights[Int(slot)]), payload: slot)
    }

    /// The one-way delay on a client's own connection.
    func delayNs(of flight: InFlight) -> UInt64 {
        let word = random.word(.clients, flight.entity, UInt64(flight.failures))
        return delayNs(word, zone(of: flight), Int(flight.entry) / scenario.cores)
    }

    @inline(__always)
    private func delayNs(_ word: UInt64, _ zone: Int, _ node: Int) -> UInt64 {
        let isFar = zones.count > 1 && zones.zone(ofNode: node) != zone
        return links.client.sampleNs(low: word) &+ (isFar ? links.far.sampleNs(high: word) : 0)
    }

    /// The event loop that holds a user's connection before any loss, as `enter` draws it.
    func firstLoop(of flight: InFlight) -> Int {
        let word = random.word(.clients, flight.entity, 0)
        let zone = zones.count == 1 ? 0 : self.zone(of: flight)
        let (own, cores) = (ownLoop(of: flight, zone), scenario.cores)
        let node = own.map { $0 / cores } ?? zones.node(word, zone, scenario.entry)
        return loop(of: node, own: own, Hash64.mix(word, flight.entity))
    }

    @inline(__always)
    private func loop(of node: Int, own: Int?, _ draw: UInt64) -> Int {
        if scenario.hasLoopPorts, let own, own / scenario.cores == node { return own }
        return node &* scenario.cores &+ Int(Hash64.reduce(draw, below: UInt64(scenario.cores)))
    }

    /// The loop that a user's hint names; nil if the user does not follow it.
    @inline(__always)
    private func ownLoop(of flight: InFlight, _ zone: Int) -> Int? {
        let share = scenario.entrance.routedShare
        guard share > 0, RandomSource.unit(random.word(.regions, flight.entity)) < share else {
            return nil
        }
        let user = PoolUser(numeric: pools[Int(flight.pool)].userID(flight.user))
        let shard = cluster.layout?.servingShard(
            ofUserShard: user.shard(of: scenario.shards),
            region: regionKeys.isEmpty ? 0 : regionKeys[zone])
        return shard.map { Int($0) }
    }

    /// Returns the node, or another one if it is known to be lost.
    private func known(_ node: Int, _ zone: Int, _ entity: UInt64, _ attempt: UInt64) -> Int {
        var node = node
        var draw: UInt64 = 0
        while isKnownLost(node * scenario.cores) {
            draw += 1
            // If a whole zone is lost, any other node will do.
            let entry = draw > 64 ? CapacityScenario.Entry.random : scenario.entry
            node = zones.node(random.word(.retries, entity, (attempt << 20) | draw), zone, entry)
        }
        return node
    }

    /// Gives an HTTP request one of the proxy's connections, or queues it in the proxy.
    ///
    /// - Returns: true if the request goes on to its event loop.
    @inline(__always)
    mutating func passesProxy(_ slot: UInt32) -> Bool {
        let flight = flights[Int(slot)]
        guard scenario.entrance.via == .http, connections > 0, !flight.isPayment,
            !flight.holdsConnection, !flight.isReturning
        else { return true }
        let loop = Int(flight.entry)
        guard servers[loop].connectionsInUse < connections else {
            servers[loop].proxyQueue.push(slot, &flights)
            return false
        }
        servers[loop].connectionsInUse &+= 1
        flights[Int(slot)].holdsConnection = true
        return true
    }

    /// Hands a request's connection to the next request that waits in the proxy.
    @inline(__always)
    mutating func freeConnection(of slot: UInt32, atNs: UInt64) {
        guard flights[Int(slot)].holdsConnection else { return }
        flights[Int(slot)].holdsConnection = false
        let loop = Int(flights[Int(slot)].entry)
        guard let next = servers[loop].proxyQueue.pop(flights) else {
            return servers[loop].connectionsInUse &-= 1
        }
        flights[Int(next)].holdsConnection = true
        queue.push(timeNs: atNs &+ 2 &* links.frameNs, payload: next)
    }

    /// The reply reaches its client. Latency counts from when the user meant to send.
    @inline(__always)
    mutating func tell(_ slot: UInt32, leavesNs: UInt64) {
        freeConnection(of: slot, atNs: leavesNs)
        let flight = flights[Int(slot)]
        if flight.isPayment { return giveBack(slot) }
        if let call = flight.call { return finishCall(slot, call, atNs: leavesNs) }
        countReply(bytes: sizes.tapReply, Int(flight.entry))
        let pool = Int(flight.pool)
        let entity = CapacityScenario.entity(pool, flight.user)
        let word = random.word(.networkDelay, entity, 1)
        var arrivesNs = leavesNs &+ links.client.sampleNs(high: word)
        if zones.count > 1,
            zone(ofLoop: Int(flight.entry)) != zone(of: flight)
        {
            arrivesNs &+= links.far.sampleNs(low: word)
        }
        if flight.outcome == PoolProgress.error, scenario.entrance.retries == .downpour,
            flight.failures + 1 < scenario.entrance.attempts
        {
            retries += 1
            return tryAgain(slot, failedNs: arrivesNs, toldMs: 0, isOverload: false)
        }
        if !show.hubs.isEmpty { followTap(flight, atNs: arrivesNs) }
        pools[pool].tell(flight.outcome, latencyNs: arrivesNs &- flight.sendNs)
        endNs = max(endNs, arrivesNs)
        guard pools[pool].pays(flight) else { return giveBack(slot) }
        let paysNs = arrivesNs &+ pools[pool].pool.payments.afterNs
        flights[Int(slot)].isPayment = true
        flights[Int(slot)].sendNs = paysNs
        enter(slot, atNs: paysNs, attempt: 0)
    }

    @inline(__always)
    func zone(ofLoop loop: Int) -> Int { zones.zone(ofNode: loop / scenario.cores) }
}
