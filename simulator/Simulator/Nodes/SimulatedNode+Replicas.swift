import EdgeCluster
import EdgeCore
import EdgeJournal
import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeReconciler
import EdgeRecovery
import EdgeTypes
import EdgeWire

/// What a node of a replicated world keeps beside its cores.
struct ReplicaShell {
    var agent: ReplicaAgent
    var sole: SoleRecords
    /// What the disk is to tell, once the lane is durable so far.
    var secures: [Secure] = []
    var bases: [Base] = []
    /// Of the target that it follows; 0: the one that it was started with.
    var targetVersion = 0

    struct Secure {
        var core: Int
        var record: SoleRecord
        var last: UInt64
        var incarnation: UInt32
        var position: UInt64
    }

    struct Base {
        var core: Int
        var shard: ShardID
        var incarnation: UInt32
        var header: SnapshotHeader
        var content: [UInt8]
    }
}

/// A node's agent, and what its cores want done about replicas: what the server's loops do.
extension SimulatedNode {
    static let agentNs: UInt64 = 50_000_000

    var replicaID: ReplicaID {
        ReplicaID(node: UInt64(index), boot: world.mutant == .bootIgnored ? 1 : UInt64(boot))
    }

    private func id(ofPeer peer: Int) -> ReplicaID { world.nodes[peer].replicaID }

    /// Which process a link leads to.
    private func isLinked(_ other: ReplicaID) -> Bool {
        world.bus.isUp(index, Int(other.node)) && id(ofPeer: Int(other.node)) == other
    }

    func beginAgent(
        _ directory: JournalDirectory, lost: [ShardID: String], held: [ReplicaAgent.Held?],
        cleanBoot: Int?
    ) throws {
        let sole = try directory.openSoleRecords()
        let found = HeldAtStart(
            held, records: sole.records, unreadable: lost,
            acceptsLoss: losses?.facts.setup.acceptsLoss ?? false)
        let agent = ReplicaAgent(
            replicaID, plan: world.scenario.replicaPlan, nodes: world.scenario.nodes,
            sole: found.records, held: found.logs,
            cleanBoot: cleanBoot.map(UInt64.init), evidence: try evidence(directory, found),
            nowNs: now.monotonicNs)
        replicas = ReplicaShell(agent: agent, sole: sole)
    }

    func scheduleAgent() {
        world.schedule(world.nowNs + Self.agentNs, .agent(node: index, boot: boot))
    }

    /// The agent's turn.
    func tickAgent() {
        if case .paused = state { return backlog.append(.agent(node: index, boot: boot)) }
        guard isRunning, !isHalted else { return }
        scheduleAgent()
        replicas?.agent.seeksCopies = cores[0].node.spoken >= ProtocolVersion.formerCopies
        replicas?.agent.reportsDiscards = cores[0].node.spoken >= ProtocolVersion.progress
        tickLosses()
        var outputs: [AgentOutput] = []
        replicas?.agent.tick(nowNs: now.monotonicNs, into: &outputs)
        execute(outputs)
        // What a full disk has refused.
        if replicas?.bases.isEmpty == false || replicas?.secures.isEmpty == false {
            for core in cores.indices where cores[core].isDurable { securedReplicas(core) }
        }
    }

    func hear(_ reply: ArbiterReply) {
        guard isRunning, !isHalted else {
            if case .paused = state {
                backlog.append(.arbiterAnswers(node: index, boot: boot, reply))
            }
            return
        }
        var outputs: [AgentOutput] = []
        let nowNs = now.monotonicNs
        switch reply {
        case .inserted(let isDone):
            if isDone {
                versions.found()
                speak()
            }
            replicas?.agent.inserted()
        case .decided(let changes, let outcomes):
            replicas?.agent.answered(changes, outcomes, nowNs: nowNs, into: &outputs)
            if world.mutant == .readBackBelieved {
                // As from a copy of the arbiter that lags behind.
                for (change, outcome) in zip(changes, outcomes) where outcome == .unknown {
                    outputs.append(.adopt(change.expected))
                }
            }
        case .read(let rows, let revision, let target):
            if let target { follow(target) }
            replicas?.agent.read(rows, revision: revision, nowNs: nowNs, into: &outputs)
        }
        execute(outputs)
    }

    private func follow(_ target: PlacementDecision) {
        guard let known = replicas?.targetVersion, target.version > known else { return }
        replicas?.targetVersion = target.version
        replicas?.agent.follow(target.plan, isPaused: false, atOnce: target.atOnce)
    }

    func tell(_ input: ReplicaInput, _ shard: ShardID) {
        tell(input, core: Int(shard) % coreCount)
    }

    private func tell(_ input: ReplicaInput, core: Int) {
        cores[core].batch.replicas.append(input)
        scheduleTick(core)
    }

    private func tellAll(_ input: ReplicaInput) {
        for core in cores.indices { tell(input, core: core) }
    }

    private func execute(_ outputs: [AgentOutput]) {
        for output in outputs {
            switch output {
            case .beacon(let number, let to): sendHeartbeat(.beacon(number: number), to)
            case .beaconAnswer(let number, let to): sendHeartbeat(.beaconAnswer(number: number), to)
            case .send(let shard, let message, let to): send(.replica(shard, message), shard, to)
            case .adopt(let told):
                if world.mutant == .ownersForgotten {
                    tell(.configuration(told), told.shard)
                } else {
                    tellAll(.configuration(told))
                }
            case .successor(let told): tell(.configuration(told), told.shard)
            case .resume(let told, let sole, let isWhole):
                opened(told)
                if reclaims(told) { continue }
                tell(
                    .resume(
                        told, boot: sole.boot, epoch: sole.epoch, born: sole.born, isWhole: isWhole),
                    told.shard)
            case .reopen(let row, let last, let isSealed):
                opened(row, last: last)
                if isSealed { world.probe(.reopened) }
                let born = replicas?.sole[row.shard]?.born ?? 0
                tell(.reopen(row, last: last, isSealed: isSealed, born: born), row.shard)
            case .forget(let shard):
                if let row = replicas?.agent.rows[Int(shard)], reclaims(row) { continue }
                tell(.forget(shard), shard)
            case .quarantine(let shard): tell(.lostEntries(shard), shard)
            case .mayHaveLost(let row, let reason, let isAccepted):
                report(row, reason, isAccepted: isAccepted)
                if !isAccepted { tell(.mayHaveLost(row.shard), row.shard) }
            case .restore(let shard): losses?.restores.append((shard, nil))
            case .decided(let change, let outcome):
                tell(.decided(change, outcome), change.next.shard)
            case .lost(let other): tellAll(.lost(other))
            case .graceIsOver(let other): tellAll(.graceIsOver(other))
            case .lease(let other, let untilNs): tellAll(.lease(other, untilNs: untilNs))
            case .invite(let shard, let other):
                if mayCopy(shard) { tell(.invite(shard, other), shard) }
            case .drop(let shard, let other): tell(.drop(shard, other), shard)
            case .handOver(let shard, let other): tell(.handOver(shard, other), shard)
            case .remind: tellAll(.remind)
            case .compareAndSet(let changes): world.ask(.compareAndSet(changes), self)
            case .insert(let rows): found(rows)
            case .read(let revision): world.ask(.read(after: revision), self)
            }
        }
    }

    /// The built-in bug `bootIgnored`: what the disk has passes for what the member held.
    private func reclaims(_ row: ShardConfiguration) -> Bool {
        guard world.mutant == .bootIgnored, row.has(replicaID) else { return false }
        // The configuration itself is told next, and must be news.
        var before = row
        before.epoch -= 1
        let born = replicas?.sole[row.shard]?.born ?? 0
        tell(
            .resume(before, boot: replicaID.boot, epoch: before.epoch, born: born, isWhole: false),
            row.shard)
        return true
    }

    /// First configurations: the disk tells of them before the arbiter does.
    private func found(_ rows: [ShardConfiguration]) {
        disk.now = now
        do {
            try replicas?.sole.note(
                rows.map {
                    SoleRecord(shard: $0.shard, epoch: 1, boot: UInt64(boot), born: 0)
                })
        } catch {
            return abort("\(error)")
        }
        world.ask(.insert(rows), self)
    }

    // MARK: The bus

    private func send(_ message: BusMessage, _ shard: ShardID, _ to: ReplicaID) {
        send(message, Int(shard) % coreCount, to, Int(shard) % peerCores(to))
    }

    private func send(_ message: BusMessage, _ core: Int, _ to: ReplicaID) {
        send(message, core, to, 0)
    }

    private func sendHeartbeat(_ message: BusMessage, _ to: ReplicaID) {
        guard let checks = world.linkChecks else { return send(message, 0, to) }
        if id(ofPeer: Int(to.node)) == to { checks.send(message, from: self, to: Int(to.node)) }
    }

    private func peerCores(_ other: ReplicaID) -> Int { world.nodes[Int(other.node)].coreCount }

    private func send(
        _ message: BusMessage, _ core: Int, _ to: ReplicaID, _ place: Int, _ attached: [UInt8] = []
    ) {
        // What is for an earlier life, or cannot be sent, is lost: the greeting brings it up again.
        guard isLinked(to) else { return }
        var sink = ByteSink(capacity: 64)
        let fits = attached.withUnsafeBytes {
            BusCodec.encode(message, attached: $0, into: &sink)
        }
        precondition(fits)
        world.send(Array(sink.bytes), from: self, core, to: Int(to.node), place)
    }

    /// Shards that this step began to serve: before its entries are looked at.
    func serveReplicas(_ core: Int) {
        for output in cores[core].effects.replicas {
            if case .serves(let shard, let epoch, let last, let isNew, let isSealed) = output {
                world.serves(
                    self, shard, epoch: epoch, last: last, isNew: isNew, isSealed: isSealed)
                if isNew { reconciler?.restart() }
            }
        }
    }

    /// Does what a step says of replicas.
    func executeReplicas(_ core: Int) {
        guard replicas != nil else { return }
        let shell = cores[core]
        let outputs = shell.effects.replicas
        for output in outputs { execute(output, core) }
        shell.gate.noteReplicas(shell.effects)
        noteCommits(core)
        if shell.effects.wantsDisk { shell.wantsDurable = true }
    }

    private func execute(_ output: ReplicaOutput, _ core: Int) {
        switch output {
        case .send(let shard, let message, let to): send(.replica(shard, message), shard, to)
        case .live(let bytes, let to): sendLive(bytes, core, to)
        case .tail(let shard, let epoch, let first, let bytes, let to):
            send(
                .entries(shard, epoch: epoch, first: first), core, to,
                Int(shard) % peerCores(to), bytes)
        case .copy(let shard, let epoch, _, let content, let to):
            sendCopy(content, of: shard, epoch: epoch, core, to)
        case .propose(let change):
            var outputs: [AgentOutput] = []
            replicas?.agent.propose([change], nowNs: now.monotonicNs, into: &outputs)
            execute(outputs)
        case .handedOver(let told):
            var outputs: [AgentOutput] = []
            replicas?.agent.handedOver(told, nowNs: now.monotonicNs, into: &outputs)
            execute(outputs)
        case .read: replicas?.agent.wantsRows()
        case .secure(let shard, let epoch, let born, let last, let incarnation):
            replicas?.secures.removeAll { $0.record.shard == shard }
            replicas?.secures.append(
                ReplicaShell.Secure(
                    core: core,
                    record: SoleRecord(
                        shard: shard, epoch: epoch, boot: UInt64(boot), born: born,
                        least: UInt32(clamping: last)),
                    last: last, incarnation: incarnation, position: cores[core].submitted))
            cores[core].wantsDurable = true
        case .depose(let shard, let other): replicas?.agent.deposed(other, shard)
        case .noted(let shard, let epoch, let other):
            replicas?.agent.noted(shard, epoch: epoch, by: other)
        case .learned(let shard, let incarnation):
            base(shard, incarnation, core)
            replicas?.agent.learned(shard)
        case .discarded(let shard):
            replicas?.bases.removeAll { $0.shard == shard }
            replicas?.secures.removeAll { $0.record.shard == shard }
            snapshotted[shard] = 0
            world.note("node \(index), shard \(shard): discards")
        case .serves: break
        case .stops(let shard, let streams): stops(shard, streams, core)
        }
    }

    /// Sends a copy at once, unless its shard was dropped, or it broke, in the step that began it.
    private func sendCopy(
        _ content: any ShardContent, of shard: ShardID, epoch: UInt32, _ core: Int, _ to: ReplicaID
    ) {
        guard let copy = content as? ShardCopy else {
            preconditionFailure("not a copy of this core's")
        }
        guard cores[core].node.holds(copy) else { return }
        while !cores[core].node.continueSnapshot(&copy.snapshot, bytes: .max) {}
        if copy.snapshot.isBroken { return tell(.copyBroke(shard, epoch: epoch, to: to), shard) }
        world.probe(.shardCopied)
        let bytes = Array(copy.snapshot.content.bytes)
        let piece = BusCopy(
            epoch: epoch, last: copy.snapshot.header.sequence, offset: 0,
            totalBytes: UInt64(bytes.count))
        send(.copy(shard, piece), core, to, Int(shard) % peerCores(to), bytes)
    }

    /// Entries go to the cores of the other node that have their shards.
    private func sendLive(_ bytes: [UInt8], _ core: Int, _ to: ReplicaID) {
        let count = peerCores(to)
        var parts: [[UInt8]] = Array(repeating: [], count: count)
        bytes.withUnsafeBytes { bytes in
            var offset = 0
            while let frame = try? JournalFrame.parse(bytes, at: offset) {
                parts[Int(frame.shard) % count].append(contentsOf: frame.bytes)
                offset += frame.length
            }
        }
        for (place, part) in parts.enumerated() where !part.isEmpty {
            send(.entries(0, epoch: 0, first: 0), core, to, place, part)
        }
    }

    /// Whoever waits on the stream hears that nobody knows; frames are sent again by others.
    private func stops(_ shard: ShardID, _ streams: UInt64, _ core: Int) {
        world.note("node \(index), shard \(shard): stops")
        world.probe(.shardStopped)
        let shell = cores[core]
        if streams != 0 { shell.signals.lose(shard) }
        let held = shell.held
        shell.held = held.filter { !$0.waits(onAny: streams) }
        for item in held where item.waits(onAny: streams) {
            guard case .reply(let reply, _) = item.item else { continue }
            let unknown = Reply(ticket: reply.ticket, shape: .error, error: .unknown)
            leave(core, .reply(unknown, .text("the shard is on the move")), needs: 0)
        }
    }

    /// A message about replicas arrives at a core.
    func about(_ message: BusMessage, _ attached: [UInt8], _ peer: Int, _ core: Int) {
        let from = id(ofPeer: peer)
        switch message {
        case .replica(let shard, let told):
            switch told {
            case .begin(let row, _, _, _), .stale(let row):
                var outputs: [AgentOutput] = []
                replicas?.agent.heard(row, nowNs: now.monotonicNs, into: &outputs)
                execute(outputs)
            case .holding, .seekCopy, .takeOver:
                var outputs: [AgentOutput] = []
                replicas?.agent.receive(told, about: shard, from: from, into: &outputs)
                return execute(outputs)
            default: break
            }
            cores[core].batch.replicas.append(.message(shard, told, from: from))
        case .entries(_, 0, _): cores[core].batch.replicas.append(.live(attached, from: from))
        case .entries(let shard, let epoch, let first):
            cores[core].batch.replicas.append(
                .tail(shard, epoch: epoch, first: first, attached, from: from))
        case .copy(let shard, let piece):
            let configuration = cores[core].node.configuration
            let image = try? attached.withUnsafeBytes {
                try ShardImage(of: shard, configuration, $0)
            }
            guard let image else {
                return send(.replica(shard, .diverged(epoch: piece.epoch)), shard, from)
            }
            cores[core].batch.replicas.append(
                .copy(shard, epoch: piece.epoch, last: piece.last, image, from: from))
        case .beacon(let number):
            var outputs: [AgentOutput] = []
            replicas?.agent.beacon(
                number, from: from, nowNs: now.monotonicNs, into: &outputs)
            execute(outputs)
        case .beaconAnswer(let number):
            var outputs: [AgentOutput] = []
            replicas?.agent.beaconAnswered(
                number, from: from, nowNs: now.monotonicNs, into: &outputs)
            execute(outputs)
        default: preconditionFailure("not about replicas")
        }
    }

    func linkedReplica(_ peer: Int) {
        guard replicas != nil else { return }
        let other = id(ofPeer: peer)
        replicas?.agent.linked(other, nowNs: now.monotonicNs)
        tellAll(.connected(other))
    }

    // MARK: The disk

    /// A snapshot of what was learned, as it is now.
    private func base(_ shard: ShardID, _ incarnation: UInt32, _ core: Int) {
        let shell = cores[core]
        var sink = ByteSink()
        shell.node.writeSnapshot(shard, into: &sink)
        let standing = shell.node.standing(of: shard)
        replicas?.bases.removeAll { $0.shard == shard }
        replicas?.bases.append(
            ReplicaShell.Base(
                core: core, shard: shard, incarnation: incarnation,
                header: SnapshotHeader(
                    shard: shard, epoch: standing.epoch, sequence: standing.sequence,
                    lane: shell.writer.lane, position: shell.submitted),
                content: Array(sink.bytes)))
        shell.wantsDurable = true
    }

    /// The lane is durable a bit further: what waited for that.
    func securedReplicas(_ core: Int) {
        guard let waiting = replicas, let directory else { return }
        let committed = cores[core].committed
        disk.now = now
        do {
            for base in waiting.bases where base.core == core && base.header.position <= committed {
                try replicas?.sole.note([
                    SoleRecord(
                        shard: base.shard, epoch: 0, boot: UInt64(boot),
                        born: cores[core].node.born(base.shard))
                ])
                try base.content.withUnsafeBytes {
                    try directory.snapshots.save(base.header, committed: committed, content: $0)
                }
                snapshotted[base.shard] = base.header.sequence
                replicas?.bases.removeAll { $0.shard == base.shard }
                tell(.based(base.shard, incarnation: base.incarnation), core: core)
            }
            for secure in waiting.secures
            where secure.core == core && secure.position <= committed
                && cores[core].node.isBased(secure.record.shard)
            {
                try replicas?.sole.note([secure.record])
                replicas?.secures.removeAll { $0.record.shard == secure.record.shard }
                world.probe(.securedAlone)
                tell(
                    .secured(
                        secure.record.shard, epoch: secure.record.epoch, last: secure.last,
                        incarnation: secure.incarnation), core: core)
            }
        } catch {
            // A full disk: tried again with the next sync.
            world.probe(.maintenanceFailed)
        }
        tell(.durable(position: committed), core: core)
    }

    // MARK: The store

    /// What becomes of an entry of a running lane on its way to the store.
    func shipping(_ header: EntryHeader) -> ShippingVerdict {
        let core = Int(header.shard) % coreCount
        guard cores.indices.contains(core), cores[core].node.isServing(header.shard),
            !isFenced(header.shard),
            header.epoch >= cores[core].node.born(header.shard)
                || world.mutant == .oldLogsShipped,
            let replica = cores[core].node.replica(of: header.shard)
        else { return .skip }
        if world.mutant == .uncommittedShipped { return .ship }
        return header.sequence <= replica.committed ? .ship : .wait
    }

    /// What the store has, for whoever admits replicas.
    func tellStored() {
        guard replicas != nil || world.scenario.isArchiving else { return }
        for shard in status.watermarks.shards where !isFenced(shard) {
            tell(.stored(shard, status.watermarks[shard].sequence), shard)
        }
    }

    private func noteCommits(_ core: Int) {
        let shell = cores[core]
        let history = world.histories[index]
        for shard in shell.node.shardIDs {
            guard let replica = shell.node.replica(of: shard),
                replica.committed > history.sequence(shard)
            else { continue }
            // The step that commits the last entries before a hand-over also answers them, and can
            // end with the primary as a backup already.
            let epoch = shell.node.epoch(of: shard)
            let lead = history.leads[Int(shard)]
            guard replica.mayCommit || (lead.node == index && lead.epoch == epoch) else { continue }
            world.committed(self, shard, epoch, upTo: replica.committed)
        }
    }
}
