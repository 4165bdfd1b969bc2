import EdgeCluster
import EdgeCore
import EdgeJournal
import EdgeMachine
import EdgeMemory
import EdgeRecovery
import EdgeReplica
import EdgeTypes
import EdgeWire

/// Connects a simulated process to its `ReplicaNode` and its `CoreReplicas`.
extension SimulatedNode {
    var replicaID: ReplicaID {
        ReplicaID(node: UInt64(index), boot: world.mutant == .bootIgnored ? 1 : UInt64(boot))
    }

    func startReplicas(
        _ directory: JournalDirectory, lost: [ShardID: String], held: [ReplicaAgent.Held?],
        cleanBoot: Int?
    ) throws {
        guard let shell = losses else { preconditionFailure("the node has not recovered") }
        let sole = try directory.openSoleRecords()
        let found = HeldAtStart(
            held, records: sole.records, unreadable: lost,
            acceptsLoss: shell.facts.setup.acceptsLoss)
        for (shard, log) in found.logs.enumerated() where log?.last != 0 {
            let text = log.map { "\($0)" } ?? found.lost[ShardID(shard)] ?? "nothing"
            world.note("node \(index) holds of shard \(shard): \(text)")
        }
        let lives = try directory.lives(lastBoot: 0)
        try directory.addLife(UInt64(boot), to: lives)
        let start = ReplicaNode.Start(
            me: replicaID, target: world.arbiter.target, nodes: knownNodes,
            homes: [], held: found, lives: lives, logs: shell.facts,
            cleanBoot: cleanBoot.map(UInt64.init))
        let evidence = shell.keeper.state.evidence(shell.facts, lives, found)
        replicas = SimulatedReplicaHost(
            self, start, evidence: world.withholdsEvidence ? nil : evidence, keeper: shell.keeper,
            sole: sole)
    }

    /// Runs an action of this process later: not while it is paused, and not once it has ended.
    func after(ns: UInt64, _ action: @escaping () -> Void) {
        world.schedule(world.nowNs + ns, .replicas(node: index, boot: boot, action))
    }

    func perform(_ action: @escaping () -> Void) {
        if case .paused = state {
            return backlog.append(.replicas(node: index, boot: boot, action))
        }
        if !isHalted { action() }
    }

    func tickReplicas(_ count: Int = 1) {
        after(ns: ReplicaNode.tickNs) { [unowned self] in
            tickReplicas(count + 1)
            if count % 20 == 0 { keepDecisions(withRows: count % 100 == 0) }
            tickLosses()
            replicas?.node.tick()
            world.checkFailoverStatus(of: self)
        }
    }

    /// The process ends itself. Its operator does what the message says, and restarts it.
    func end(for reason: ReplicaEvent.Reason) {
        abort("\(reason)")
        switch reason {
        case .forgotten:
            world.probe(.forgottenDiskRejected)
            _ = exchangeDisk(
                for: Volume(disk: VirtualDisk(number: (UInt64(boot) << 32) | UInt64(index))))
        case .onlyCopyUnreadable: willAcceptLoss = true
        // The other nodes have yet to tell a restored arbiter what it has lost.
        case .arbiterLacksShard, .arbiterOlder: break
        case .belowFloor(let floor): world.fail("protocol", "node \(index) is below floor \(floor)")
        case .laterStart: world.fail("restart", "the arbiter knows a later start of node \(index)")
        }
    }

    // MARK: Cores

    func tell(_ input: ReplicaInput, _ shard: ShardID) {
        tell(input, core: Int(shard) % coreCount)
    }

    func tell(_ input: ReplicaInput, core: Int) {
        cores[core].batch.replicas.append(input)
        scheduleTick(core)
    }

    /// Tells the oracles of the shards that a step has begun to serve, before they see the new epochs' entries.
    func noteServed(_ core: Int) {
        for output in cores[core].effects.replicas {
            guard case .serves(let shard, let epoch, let last, let isNew, let isSealed) = output
            else { continue }
            world.serves(self, shard, epoch: epoch, last: last, isNew: isNew, isSealed: isSealed)
            let spoken = cores[core].node.spoken
            if !world.scenario.isUpgraded, spoken != ProtocolVersion.newest {
                world.fail("protocol", "node \(index) leads shard \(shard) with protocol \(spoken)")
            }
        }
    }

    func executeReplicas(_ core: Int) {
        guard let replicas else { return }
        let shell = cores[core]
        for case .stops(let shard, let streams) in shell.effects.replicas {
            world.note("node \(index), shard \(shard): stops")
            world.probe(.shardStopped)
            if streams != 0 { shell.signals.lose(shard) }
            failHeld(core, "the shard is on the move") { $0.waits(onAny: streams) }
        }
        replicas.cores[core].core.execute(shell.effects.replicas)
        shell.gate.noteReplicas(shell.effects)
        noteCommits(core)
        if shell.effects.wantsDisk { shell.wantsDurable = true }
    }

    func failHeldReplies(_ core: Int) {
        cores[core].signals.lose(nil)
        failHeld(core, "the disk is stalled") { if case .reply = $0.item { true } else { false } }
    }

    /// The clients get `UNKNOWN`. Frames are sent again by the shard's next primary.
    private func failHeld(_ core: Int, _ text: String, where isLost: (SimulatedCore.Held) -> Bool) {
        let held = cores[core].held
        cores[core].held = held.filter { !isLost($0) }
        for item in held where isLost(item) {
            guard case .reply(let reply, _) = item.item else { continue }
            let unknown = Reply(ticket: reply.ticket, shape: .error, error: .unknown)
            leave(core, .reply(unknown, .text(text)), needs: 0)
        }
    }

    /// The core's lane is durable a bit further.
    func laneAdvanced(_ core: Int) {
        guard let replicas else { return }
        replicas.cores[core].core.diskHolds()
        tell(.durable(position: cores[core].committed), core: core)
    }

    private func noteCommits(_ core: Int) {
        let shell = cores[core]
        let history = world.histories[index]
        for shard in shell.node.shardIDs {
            guard shell.node.committed(of: shard) > history.sequence(shard),
                let replica = shell.node.replica(of: shard)
            else { continue }
            // The step that commits the last entries before a hand-over also answers them, and can
            // end with the primary as a backup already.
            let epoch = shell.node.epoch(of: shard)
            let lead = history.leads[Int(shard)]
            guard replica.mayCommit || (lead.node == index && lead.epoch == epoch) else { continue }
            AcknowledgementOracle.committed(world, by: replica)
            world.committed(self, shard, epoch, upTo: replica.committed)
        }
    }

    // MARK: The bus

    /// As on a server, each core has its own link, which one core of the peer reads.
    func send(_ message: BusMessage, _ attached: [UInt8], from core: Int, to peer: Int) {
        var sink = ByteSink(capacity: 64)
        let fits = attached.withUnsafeBytes { BusCodec.encode(message, attached: $0, into: &sink) }
        precondition(fits)
        world.send(
            Array(sink.bytes), from: self, core, to: peer, core % world.nodes[peer].coreCount)
    }

    static func firstSequence(of entries: [UInt8]) -> UInt64 {
        entries.withUnsafeBytes { EntryFrames.next($0, 0)?.sequence ?? 0 }
    }

    /// A message about replicas arrives at a core.
    func about(_ message: BusMessage, _ attached: [UInt8], _ peer: Int, _ core: Int) {
        guard let host = replicas?.cores[core] else { return }
        let isIntact = attached.withUnsafeBytes {
            host.core.receive(
                message, $0, from: world.nodes[peer].replicaID, on: host.id(ofLinkTo: peer))
        }
        if !isIntact { world.fail("bus", "node \(peer) has sent damaged entries") }
    }
}

extension Mutant {
    /// What a core is told in place of an input, for the mutants that are played this way.
    func altered(_ input: ReplicaInput, on node: SimulatedNode) -> [ReplicaInput] {
        switch (self, input) {
        case (.readBackBelieved, .decided(let change, .unknown)):
            // As from a copy of the arbiter that lags behind.
            return [input, .configuration(change.expected)]
        case (.bootIgnored, .forget(let shard)):
            // What the disk has passes for what the member held.
            guard var row = node.replicas?.agent.rows[Int(shard)], row.has(node.replicaID) else {
                return [input]
            }
            // The configuration itself is told next, and must be news.
            row.epoch -= 1
            let born = node.replicas?.sole[shard]?.born ?? 0
            return [.resume(row, boot: 1, epoch: row.epoch, born: born, isWhole: false)]
        default: return [input]
        }
    }
}
