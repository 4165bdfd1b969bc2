import EdgeCluster
import EdgeCore
import EdgeJournal
import EdgeLedger
import EdgeMemory
import EdgeReconciler
import EdgeRecovery
import EdgeTypes

/// What one process keeps about shards whose log may be short.
struct ShortLogShell {
    /// The operator has started it with `--accept-loss`.
    var acceptsLoss = false
    /// The store's watermarks at its start; nil if the store was down.
    var stored: WatermarkTable?
    /// Shards that are to be extended from the store, and those whose core has been given the entries.
    var toRestore: [ShardID] = []
    var restoring: [ShardID] = []
    /// Shards whose logs its start has given up.
    var dropped: [ShardID] = []
    var fenced: Set<ShardID> = []
    /// Since when some shard has been waiting for a disk or an operator.
    var waitingSinceNs: UInt64?
}

/// What a server does about short logs, in scenarios with `checksLogs`; and its operator.
extension SimulatedNode {
    /// How long an operator looks for a missing disk before accepting the loss.
    private static let searchNs: UInt64 = 2_000_000_000

    private var checksLogs: Bool { world.scenario.checksLogs && !world.withholdsEvidence }

    /// The shards that wait on this node for a disk or an operator, in ascending order.
    var waitingShards: [ShardID] {
        guard let agent = replicas?.agent else { return [] }
        return shortLogs.fenced.union(agent.waitingShards.map(\.shard)).sorted()
    }

    /// A copy of the disk as it is now.
    func backUp(as number: UInt64) -> Volume {
        var copy = Volume(disk: disk.copy(number: number), notes: notes)
        if let records = replicas?.sole.records { copy.notes.unfinished[UInt64(boot)] = records }
        return copy
    }

    // MARK: The start

    /// Asks the store for its watermarks. A loss can only be accepted while the store is up.
    func beginShortLogs() {
        guard world.scenario.checksLogs else { return }
        shortLogs = ShortLogShell(stored: try? store.watermarks())
        shortLogs.acceptsLoss = willAcceptLoss && shortLogs.stored != nil
        willAcceptLoss = false
        if let marks = shortLogs.stored {
            for (shard, opening) in notes.unverified
            where marks[shard].epoch <= opening.epoch && marks[shard].sequence > opening.last {
                notes.short.insert(shard)
            }
        }
        notes.boots.insert(UInt64(boot))
    }

    /// With `--accept-loss`: gives up the logs that cannot be extended with the store's entries.
    ///
    /// - Returns: true if any was dropped, and the node has to recover again.
    func dropContradictedLogs(
        _ recovery: NodeRecovery, _ directory: JournalDirectory
    ) throws -> Bool {
        guard shortLogs.acceptsLoss, let marks = shortLogs.stored else { return false }
        let shards = (0..<ShardID(world.scenario.shards)).filter { shard in
            if recovery.lost[shard] != nil { return true }
            let end = recovery.end(of: shard)
            guard end.sequence > 0 else { return false }
            if notes.short.contains(shard) { return true }
            if end.sequence > marks[shard].sequence { return end.epoch < marks[shard].epoch }
            return store.log?.timeMs(of: shard, at: end.sequence) != end.timeMs
        }
        guard !shards.isEmpty else { return false }
        world.note("node \(index) drops the logs of shards \(shards)")
        world.probe(.logDropped)
        try directory.drop(shards)
        shortLogs.dropped = shards
        for shard in shards { notes.unverified[shard] = nil }
        return true
    }

    /// Adds this process to the directory's identity, and collects what the agent checks logs against.
    func evidence(_ directory: JournalDirectory, lost: [ShardID: String]) throws -> LogEvidence? {
        guard checksLogs else { return nil }
        let lives = try directory.lives(lastBoot: 0)
        try directory.addLife(UInt64(boot), to: lives)
        let shards = 0..<ShardID(world.scenario.shards)
        let marks = shortLogs.stored ?? WatermarkTable()
        var evidence = LogEvidence(lives: lives, stored: shards.map { marks[$0].sequence })
        for shard in shards where lost[shard] != nil || shortLogs.dropped.contains(shard) {
            evidence.short[shard] = .filesMissing
        }
        for shard in shards where notes.short.contains(shard) {
            evidence.short[shard] = .storeAhead
        }
        evidence.storedEpochs = shards.map { marks[$0].epoch }
        evidence.accepted = notes.accepted
        evidence.acceptsLoss = shortLogs.acceptsLoss
        return evidence
    }

    // MARK: What the agent wants

    /// Does the part of an agent's output that concerns short logs.
    func executeShortLogs(_ output: AgentOutput) {
        guard world.scenario.checksLogs else { return }
        switch output {
        case .mayHaveLost(let row, let reason, let isAccepted):
            world.note("node \(index), shard \(row.shard): may have lost entries, \(reason)")
            world.probe(isAccepted ? .lossAccepted : .lossReported)
            if isAccepted {
                notes.accepted.insert(row.shard)
                notes.short.remove(row.shard)
            }
            world.shortLogs.reported(world, self, row, reason, isAccepted: isAccepted)
        case .restore(let shard):
            notes.unverified[shard] = nil
            shortLogs.toRestore.append(shard)
        case .resume(let row, _, _), .reopen(let row, _, _): open(row)
        case .forget(let shard):
            // The agent also says so once this process has become the shard's member.
            guard replicas?.agent.rows[Int(shard)]?.has(replicaID) != true else { return }
            notes.accepted.remove(shard)
            notes.short.remove(shard)
            notes.unverified[shard] = nil
        default: break
        }
    }

    private func open(_ row: ShardConfiguration) {
        let end = cores[Int(row.shard) % coreCount].node.standing(of: row.shard)
        if !row.members.contains(where: { $0.node == UInt64(index) }) {
            world.probe(.formerCopyWon)
        }
        // An earlier opening that was never verified stands: what followed it may hide the gap.
        if notes.unverified[row.shard] == nil {
            notes.unverified[row.shard] = Volume.Opening(epoch: row.epoch, last: end.sequence)
        }
        world.shortLogs.opens(world, self, row, at: end)
    }

    /// As the server's `ReplicaLosses.mayCopy`.
    func mayCopy(_ shard: ShardID) -> Bool {
        !checksLogs || shortLogs.stored != nil || notes.unverified[shard]?.last != 0
    }

    /// Runs before each turn of the agent.
    func tickShortLogs() {
        guard checksLogs else { return }
        replicas?.agent.seeksCopies = cores[0].node.spoken >= ProtocolVersion.formerCopies
        restoreFromStore()
        for shard in notes.accepted.sorted() where isQuarantineCommitted(shard) {
            notes.accepted.remove(shard)
        }
        watchWaitingShards()
    }

    private func restoreFromStore() {
        for shard in shortLogs.restoring {
            let core = cores[Int(shard) % coreCount]
            guard core.batch.replicas.isEmpty else { continue }
            let end = core.node.standing(of: shard)
            let log = ReplicaAgent.Held(logEpoch: end.epoch, last: end.sequence)
            let nowNs = now.monotonicNs
            replicas?.agent.restored(shard, to: log, nowNs: nowNs)
            shortLogs.restoring.removeAll { $0 == shard }
        }
        guard let marks = try? store.watermarks(), let log = store.log else { return }
        for shard in shortLogs.toRestore {
            let last = cores[Int(shard) % coreCount].node.sequence(of: shard)
            tell(.restored(shard, log.read(shard, after: last, end: marks[shard])), shard)
            world.probe(.logRestored)
            shortLogs.restoring.append(shard)
        }
        shortLogs.toRestore = []
    }

    private func isQuarantineCommitted(_ shard: ShardID) -> Bool {
        let core = cores[Int(shard) % coreCount]
        return core.node.isServing(shard) && core.isDurable
    }

    /// The operator restarts the node with `--accept-loss` when no missing disk is going to turn up.
    private func watchWaitingShards() {
        let waiting = waitingShards
        guard !waiting.isEmpty else { return shortLogs.waitingSinceNs = nil }
        world.probe(.shardWaited)
        for shard in waiting { world.shortLogs.waits(world, self, shard) }
        let sinceNs = shortLogs.waitingSinceNs ?? world.nowNs
        shortLogs.waitingSinceNs = sinceNs
        guard world.nowNs >= sinceNs + Self.searchNs, world.wrongDisks.isEmpty, case .none = stop
        else { return }
        world.note("an operator restarts node \(index) with --accept-loss, for shards \(waiting)")
        willAcceptLoss = true
        stopCleanly()
    }

    // MARK: The store's return

    var storeWitness: StoreWitness {
        guard checksLogs else { return StoreWitness() }
        return StoreWitness(
            inspect: { [unowned self] in inspect($0) }, fence: { [unowned self] in fence($0) })
    }

    /// Fences the shards of which the store has more than their log had when it was opened.
    private func inspect(_ marks: WatermarkTable) {
        for shard in notes.unverified.keys.sorted() {
            guard let opening = notes.unverified[shard],
                cores[Int(shard) % coreCount].node.isServing(shard)
            else { continue }
            notes.unverified[shard] = nil
            let mark = marks[shard]
            if mark.epoch <= opening.epoch, mark.sequence > opening.last { _ = fence(shard) }
        }
    }

    private func fence(_ shard: ShardID) -> Bool {
        guard shortLogs.fenced.insert(shard).inserted else { return false }
        world.note("node \(index), shard \(shard): fenced")
        world.probe(.shardFenced)
        notes.short.insert(shard)
        tell(.fence(shard), shard)
        return true
    }
}
