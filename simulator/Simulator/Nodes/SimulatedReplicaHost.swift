import EdgeCluster
import EdgeCore
import EdgeJournal
import EdgeLedger
import EdgeReconciler
import EdgeRecovery
import EdgeReplica
import EdgeTypes

/// Gives one process's `ReplicaNode` the simulated clock, bus, arbiter, disk and store.
final class SimulatedReplicaHost: ReplicaHost {
    private unowned let owner: SimulatedNode
    private let start: ReplicaNode.Start
    private let evidence: LogEvidence?
    private let keeper: SimulatedLosses
    private(set) lazy var node = ReplicaNode(start, evidence: evidence, losses: keeper, host: self)
    private(set) var cores: [SimulatedCoreHost] = []
    var shipping: ShippingRules
    private var records: DiskRecords
    /// What the disk's thread has to do, in order.
    private var writes: [() -> Void] = []
    /// The same for the arbiter's thread.
    private var queries: [ArbiterQuery] = []
    /// By shard: what to call when the store has given all its entries.
    private var restored: [ShardID: (ReplicaAgent.Held) -> Void] = [:]

    init(
        _ owner: SimulatedNode, _ start: ReplicaNode.Start, evidence: LogEvidence?,
        keeper: SimulatedLosses, sole: SoleRecords
    ) {
        self.owner = owner
        self.start = start
        self.evidence = evidence
        self.keeper = keeper
        records = DiskRecords(sole)
        shipping = ShippingRules(shards: start.target.members.count)
        cores = owner.cores.indices.map { SimulatedCoreHost(owner, self, core: $0) }
    }

    private var world: World { owner.world }
    var agent: ReplicaAgent { node.agent }
    var sole: SoleRecords { records.sole }
    /// The earliest known process of the data directory.
    var firstBoot: UInt64 { start.lives.first ?? start.me.boot }

    var machineTime: Instant { owner.now }

    // MARK: Cores

    func tell(_ input: ReplicaInput, _ shard: ShardID) {
        for input in world.mutant.altered(input, on: owner) { owner.tell(input, shard) }
    }

    func tellAll(_ input: ReplicaInput) {
        if world.mutant == .ownersForgotten, case .configuration(let row) = input {
            return owner.tell(input, row.shard)
        }
        if case .withdraw(let peer, let round) = input {
            if world.clusterDefect == .nothingWithdrawn { return }
            if world.clusterDefect == .withdrawalNotAwaited {
                let done = ReplicaOutput.withdrawn(peer, round: round, core: 0, cores: 1)
                owner.after(ns: 0) { [self] in node.receive(.outputs([done])) }
            }
        }
        for core in owner.cores.indices { owner.tell(input, core: core) }
    }

    func setCopyRate(bytesPerSecond: Int64) {
        for host in cores { host.core.setCopyRate(bytesPerSecond: bytesPerSecond) }
    }

    func failHeldReplies() {
        owner.after(ns: 0) { [unowned owner] in
            for core in owner.cores.indices { owner.failHeldReplies(core) }
        }
    }

    func speak() { owner.speak() }

    // MARK: Peers

    func send(_ message: ReplicaMessage, _ shard: ShardID, to peer: ReplicaID) {
        cores[0].send(message, shard, to: peer)
    }

    func sendHeartbeat(_ number: UInt64, isReply: Bool, to peer: ReplicaID) {
        if isReply { world.sickArbiter?.grantsLease(owner, to: peer) }
        let message = isReply ? BusMessage.beaconAnswer(number: number) : .beacon(number: number)
        guard let checks = world.linkChecks else { return cores[0].send(message, to: peer) }
        guard world.nodes[Int(peer.node)].replicaID == peer else { return }
        checks.sendHeartbeat(message, from: owner, to: Int(peer.node))
    }

    var isRebalancingFrozen: Bool { owner.gossip?.membership.isRebalancingFrozen ?? false }

    var turn: (place: Int, count: Int) {
        let running = world.nodes.filter { !$0.isDown }
        return (running.count { $0.index < owner.index }, running.count)
    }

    func withVersions<Result: Sendable>(_ body: (inout SpokenVersions) -> Result) -> Result {
        body(&owner.versions)
    }

    /// Simulated nodes keep their addresses, and know all regions from their start.
    func learn(nodes: [UInt16: ClusterNode], homes: Set<HomeRegion>) -> [ClusterNode]? {
        let before = owner.knownNodes.count
        while let next = nodes[UInt16(owner.knownNodes.count)] { owner.knownNodes.append(next) }
        owner.versions.grow(nodes: owner.knownNodes.count)
        return owner.knownNodes.count > before ? owner.knownNodes : nil
    }

    // MARK: The arbiter

    func ask(_ query: ArbiterQuery) {
        queries.append(query)
        if queries.count == 1 { world.ask(query, owner) }
    }

    func receive(_ reply: ArbiterReply) {
        queries.removeFirst()
        world.sickArbiter?.replied(reply, to: owner)
        if let next = queries.first { world.ask(next, owner) }
        if world.clusterDefect == .unknownTakenForFailed,
            case .decided(let changes, let all) = reply
        {
            return node.receive(.decided(changes, all.map { $0 == .unknown ? .notCommitted : $0 }))
        }
        node.receive(reply)
    }

    // MARK: The disk

    var diskStallNs: UInt64 { owner.cores.map { $0.diskStallNs(nowNs: world.nowNs) }.max() ?? 0 }

    var isJournalExhausted: Bool { owner.cores.contains { $0.writer.space == .exhausted } }

    /// Every second node goes on growing when it is full.
    var isMemoryExhausted: Bool { owner.isMemoryFull && owner.index % 2 == 1 }

    func persist(_ records: [DiskRecord], _ done: @escaping (Bool) -> Void) {
        write({ [unowned self] in try self.records.persist(records) }, done)
    }

    func remember(spoken: UInt16, floor: UInt16) {
        guard owner.directory?.spoken != spoken || owner.directory?.protocolFloor ?? 0 < floor
        else { return }
        write(
            { [unowned owner] in try owner.directory?.remember(spoken: spoken, floor: floor) },
            { _ in })
    }

    /// Runs a write after the earlier ones, each of which takes as long as a sync.
    func write(_ body: @escaping () throws -> Void, _ done: @escaping (Bool) -> Void) {
        writes.append { [unowned owner] in
            owner.disk.now = owner.now
            do { try body() } catch {
                owner.world.probe(.maintenanceFailed)
                return done(false)
            }
            done(true)
        }
        if writes.count == 1 { scheduleWrite() }
    }

    private func scheduleWrite() {
        owner.after(ns: world.syncNs(owner)) { [self] in
            let write = writes.removeFirst()
            if !writes.isEmpty { scheduleWrite() }
            write()
        }
    }

    func saveLosses() { keeper.save() }

    func describeLoss(on shard: ShardID) {
        let pools = owner.cores[Int(shard) % cores.count].node.poolNames(on: shard)
        keeper.update { $0.describe(shard, pools: pools, endMs: nil) }
    }

    // MARK: The store

    var storeStatus: ReconcilerStatus? { owner.status }

    var committedShards: [(shard: ShardID, sequence: UInt64)] { shipping.committed }

    func restartShipping() { owner.reconciler?.restart() }

    func hurryStoreProof() { owner.hurryProof() }

    func readStoreMarks(
        fencing forgotten: [String: UInt64], _ done: @escaping (WatermarkTable?) -> Void
    ) {
        owner.after(ns: world.storeQuestionNs(owner)) { [unowned owner] in
            let marks = try? owner.store.fence(forgotten)
            done(marks)
            if marks != nil { owner.world.releaseHeldShipping() }
        }
    }

    func restore(_ shard: ShardID, _ done: @escaping (ReplicaAgent.Held) -> Void) {
        restored[shard] = done
        owner.losses?.restores.removeAll { $0.shard == shard }
        owner.losses?.restores.append((shard, nil))
    }

    func didRestore(to end: EntryHeader) {
        restored.removeValue(forKey: end.shard)?(.init(logEpoch: end.epoch, last: end.sequence))
    }

    func report(_ event: ReplicaEvent) {
        switch event {
        case .mustEnd(let reason): owner.after(ns: 0) { [unowned owner] in owner.end(for: reason) }
        case .opens(let row): owner.opens(row)
        case .reopens(_, isSealed: true): world.probe(.reopened)
        case .rebuilds: world.probe(.shardInherited)
        case .diskStalled(let isStalled):
            world.note("node \(owner.index): the disk is \(isStalled ? "stalled" : "back")")
            world.probe(.diskGivenUp)
        case .exhausted: world.note("node \(owner.index) has no room for its backups")
        case .foreignTarget: world.fail("arbiter", "node \(owner.index) rejects the target")
        case .targetChanged: owner.planLayout()
        case .ready, .arbiterSilent, .storeIncomplete,
            .replicasChanged, .reopens,
            .opensWithoutLog, .surveyed:
            break
        }
    }
}
