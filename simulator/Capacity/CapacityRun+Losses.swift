import Admission
import EdgeMemory
import Simulator

/// Nodes that die, and the backups that take over their shards.
extension CapacityRun {
    func isKnownLost(_ loop: Int) -> Bool { servers[loop].isLost && loss(of: loop).isDetected }

    /// When the other nodes know that this lost loop is gone.
    func detectionNs(_ loop: Int) -> UInt64 { max(nowNs, loss(of: loop).detectedNs) }

    private func loss(of loop: Int) -> LossProgress {
        guard let loss = losses.first(where: { $0.nodes.contains(loop / scenario.cores) }) else {
            preconditionFailure("a lost loop belongs to a loss")
        }
        return loss
    }

    /// The living nodes that a loss takes.
    private func victims(of index: Int) -> [Int] {
        let loss = scenario.losses[index]
        var chosen: [Int] = []
        func isAlive(_ node: Int) -> Bool { !servers[node * scenario.cores].isLost }
        switch loss.target {
        case .zone(let zone, let region):
            return scenario.nodes(inZone: zone, region: region).filter(isAlive)
        case .random:
            var draw: UInt64 = 0
            while chosen.count < loss.nodes {
                let node = Int(
                    random.below(UInt64(scenario.nodes), .faultTargets, UInt64(index), draw))
                draw += 1
                if isAlive(node), !chosen.contains(node) { chosen.append(node) }
            }
            return chosen
        case .busiest, .home:
            var users = usersOfNode
            let crowds = scenario.pools.map(\.users)
            if loss.target == .home, let pool = crowds.indices.max(by: { crowds[$0] < crowds[$1] })
            {
                users[home(of: pool) / scenario.cores] = .infinity
            }
            chosen = users.indices.filter(isAlive).sorted { (users[$1], $0) < (users[$0], $1) }
            return Array(chosen.prefix(loss.nodes))
        }
    }

    /// Kills nodes. What waits there is lost.
    mutating func lose(_ index: Int) {
        for node in victims(of: index) {
            losses[index].nodes.append(node)
            for loop in loops(of: node) { servers[loop].isLost = true }
        }
        let lost = losses[index].nodes.flatMap { loops(of: $0) }
        displacePhones(of: index, share: Double(lost.count) / Double(livingLoops))
        livingLoops -= lost.count
        for loop in lost { kill(loop) }
        guard scenario.replicas == 1 else { return }
        for node in losses[index].nodes where hasUnstoredRows(node) {
            losses[index].nodesWithRows += 1
        }
        // Without a backup, no core will reply to the requests in the lost wait queues.
        for slot in 0..<flights.count
        where flights[slot].stage == .deciding && servers[Int(flights[slot].node)].isLost {
            miss(UInt32(slot))
        }
    }

    func loops(of node: Int) -> Range<Int> {
        node * scenario.cores..<(node + 1) * scenario.cores
    }

    private mutating func kill(_ loop: Int) {
        servers[loop].touch(nowNs)
        servers[loop].viewerWrites = 0
        unseatViewers(of: loop)
        stopWaitingForCPU(loop)
        while let slot = servers[loop].proxyQueue.pop(flights) { miss(slot) }
        while let turn = admissions[loop].next(nowNs: nowNs) {
            servers[loop].queue.push(UInt32(turn.client), &flights)
        }
        servers[loop].deferred = 0
        while let slot = servers[loop].queue.pop(flights) {
            servers[loop].sojournNs &+= nowNs &- flights[Int(slot)].arrivedNs
            miss(slot)
        }
    }

    /// The other nodes learn of a loss. With replicas, each lost loop's work moves to the CPU of
    /// one survivor.
    mutating func detect(_ index: Int) {
        losses[index].isDetected = true
        guard scenario.replicas > 1 else { return }
        for loop in losses[index].nodes.flatMap({ loops(of: $0) }) {
            var heir = cluster.backups[loop].first { !servers[$0].isLost } ?? loop
            while servers[heir].isLost { heir = (heir + scenario.cores) % scenario.loops }
            let cpu = servers[heir].cpu
            servers[loop].isAdopted = true
            servers[loop].cpu = cpu
            processors[cpu].freeNs = max(processors[cpu].freeNs, servers[loop].busyUntilNs)
            passTime(loop)
            show.handOver(from: loop, to: heir)
        }
    }

    /// A message has reached a lost loop.
    @inline(never)
    mutating func miss(_ slot: UInt32) {
        let flight = flights[Int(slot)]
        switch flight.stage {
        case .copyOnly, .moneyCopy, .withdrawn: giveBack(slot)
        case .show where flight.call == .chat && flight.errand == .call && scenario.replicas > 1:
            repeatChat(slot, isSilent: loss(of: Int(flight.node)).isSilent)
        case .frame, .payoutsDue, .debit, .credits, .show:
            // The sender repeats the message until a backup has taken over.
            if scenario.replicas > 1 {
                return queue.push(timeNs: detectionNs(Int(flight.node)) + 1, payload: slot)
            }
            if flight.stage == .frame { _ = frames.take(flight.content) }
            giveBack(slot)
        case .copying:
            // The primary commits without this backup once it knows of the loss.
            flights[Int(slot)].stage = .syncing
            flights[Int(slot)].node = flight.peer
            queue.push(timeNs: max(detectionNs(Int(flight.node)), flight.durableNs), payload: slot)
        case .entering, .forwarded, .deciding, .copied, .syncing, .answered:
            if let call = flight.call { return withdrawCall(slot, call) }
            if flight.wasDisplaced {
                let isSilent = loss(of: Int(flight.node)).isSilent
                let failedNs = isSilent ? flight.giveUpNs : nowNs + delayNs(of: flight)
                return tryAgain(slot, failedNs: failedNs, toldMs: 0, isOverload: false)
            }
            // The client tries again after its timeout, as often as it takes.
            retries += 1
            flights[Int(slot)].stage = .entering
            freeConnection(of: slot, atNs: nowNs)
            let retryNs = losses.map(\.retryAfterNs).min() ?? 1_000_000_000
            let attempt = (nowNs - flight.sendNs) / retryNs + 1
            let atNs = flight.sendNs + attempt * retryNs
            if scenario.entrance.via == .websocket, flight.step == .request, !flight.isPayment {
                if !servers[Int(flight.entry)].isLost { return send(slot, atNs: atNs) }
                if scenario.entrance.isConnected { return awaitPhone(slot) }
            }
            enter(slot, atNs: atNs, attempt: attempt)
        }
    }
}

/// One loss, as far as it has come.
struct LossProgress {
    let atNs: UInt64
    let detectedNs: UInt64
    let retryAfterNs: UInt64
    let isSilent: Bool
    var nodes: [Int] = []
    /// Those of them that had the only copy of rows which the store lacked.
    var nodesWithRows = 0
    var isDetected = false

    init(_ loss: CapacityScenario.Loss, failoverNs: UInt64) {
        atNs = loss.atNs
        detectedNs = loss.atNs + failoverNs
        retryAfterNs = loss.retryAfterNs
        isSilent = loss.isSilent
    }
}
