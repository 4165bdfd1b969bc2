import EdgeCluster
import EdgeJournal
import EdgeLedger
import EdgeReconciler
import EdgeRecovery
import EdgeTypes

/// One node's part in replication: it runs the `ReplicaAgent`, and decides everything that the agent
/// leaves to the node. Each core's part is a `CoreReplicas`.
///
/// It performs no I/O. The server and the simulator run it with their own `ReplicaHost`, from one
/// thread, and call `tick` every `tickNs`.
package final class ReplicaNode {
    /// What a process knows when it has recovered.
    package struct Start: Sendable {
        package var me: ReplicaID
        package var target: PlacementTarget
        /// By number.
        package var nodes: [ClusterNode]
        /// Those of this node's topology file.
        package var homes: Set<HomeRegion>
        package var held: HeldAtStart
        package var lives: DirectoryLives
        package var logs: LogFacts
        /// The previous process, if it stopped cleanly.
        package var cleanBoot: UInt64?
        /// True if the arbiter's server was not accepted yet, and so has not registered this node.
        package var mustRegister = false

        package init(
            me: ReplicaID, target: PlacementTarget, nodes: [ClusterNode], homes: Set<HomeRegion>,
            held: HeldAtStart, lives: DirectoryLives, logs: LogFacts, cleanBoot: UInt64?
        ) {
            self.me = me
            self.target = target
            self.nodes = nodes
            self.homes = homes
            self.held = held
            self.lives = lives
            self.logs = logs
            self.cleanBoot = cleanBoot
        }
    }

    package static let tickNs: UInt64 = 50_000_000
    /// A disk that accepts nothing for this long is given up, and the other nodes take over. The
    /// first bytes that it accepts end that, so a disk that is merely slow is kept.
    package static let stallNs: UInt64 = 3_000_000_000
    /// New shards have nothing to copy, so many get their backups with one change at the arbiter.
    private static let foundingAtOnce = 128
    private static let foundingNs: UInt64 = 5_000_000_000

    package let me: ReplicaID
    package internal(set) var agent: ReplicaAgent
    package internal(set) var probe = FailoverProbe()
    /// What operators have decided last.
    package private(set) var target: PlacementTarget
    /// True from a decision that overrides the freeze until its target is reached. A process that
    /// starts does not take it over, because that target may have been reached long ago.
    package private(set) var overridesFreeze = false
    /// The cluster's protocol; nil while it is unknown.
    package private(set) var spoken: UInt16?

    unowned let host: any ReplicaHost
    let losses: any LossKeeper
    let start: Start
    /// `start.logs`, with what the store has of shards that are rebuilt here.
    var logs: LogFacts
    var nodes: [ClusterNode]
    /// The nodes to which `target` gives shards.
    private(set) var holders: Set<Int> = []
    var arbiter = ArbiterSession()
    var rollCall = RollCall()
    var departure = Departure()
    /// When this process last created shards; nil once they no longer count as empty.
    var foundedNs: UInt64?
    var isReadingMarks = false
    private(set) var isRunning = true
    private(set) var isStalled = false
    private(set) var exhaustion = Exhaustion()
    /// The protocol's floor as the links and the disk were given it.
    private var floor = ProtocolVersion.oldest
    private var ticks = 0
    /// The store's watermarks as the cores were told them.
    private var toldStored = ShardSequences()
    private var isStoreIncomplete = false
    /// Bytes a second, as the cores were told; 0 for no limit.
    private var copyRate: Int64 = 0

    /// - Parameter evidence: what the agent checks the disk's logs against; nil to believe them.
    package init(
        _ start: Start, evidence: LogEvidence?, losses: any LossKeeper, host: any ReplicaHost
    ) {
        precondition(Int(start.me.node) < start.nodes.count)
        precondition(start.held.logs.count == start.target.members.count)
        self.start = start
        self.losses = losses
        self.host = host
        (me, target, nodes, logs) = (start.me, start.target, start.nodes, start.logs)
        arbiter.known.homes = start.homes
        agent = ReplicaAgent(
            me, plan: Self.plan(target, nodes), nodes: nodes.count, sole: start.held.records,
            held: start.held.logs, cleanBoot: start.cleanBoot, evidence: evidence,
            nowNs: host.machineTime.monotonicNs)
        followTarget()
    }

    private static func plan(_ target: PlacementTarget, _ nodes: [ClusterNode]) -> ReplicaPlan {
        ReplicaPlan(
            members: target.members, places: nodes.map { (region: $0.region, zone: $0.zone) })
    }

    var nowNs: UInt64 { host.machineTime.monotonicNs }

    /// From now on the node sends no heartbeats, acknowledges none, and asks the arbiter nothing.
    package func stop() { isRunning = false }

    func end(_ reason: ReplicaEvent.Reason) {
        stop()
        host.report(.mustEnd(reason))
    }

    // MARK: Time

    /// - Parameter isOnGrid: true if ticks follow the wall clock, so that heartbeats can too.
    package func tick(isOnGrid: Bool = false) {
        guard isRunning else { return }
        watchDisk()
        watchRoom()
        followDepartures()
        if spoken == nil { agreeOnProtocol() }
        agent.isFrozen = !overridesFreeze && host.isRebalancingFrozen
        if let sinceNs = foundedNs, nowNs >= sinceNs + Self.foundingNs {
            foundedNs = nil
            followTarget()
        }
        tickArbiter()
        if host.withVersions({ $0.dueFloor }) > floor { recordFacts() }
        // The 10 ms allow for a timer that fires a little early.
        let phaseNs =
            isOnGrid ? UInt64((host.machineTime.wallMs &+ 10).magnitude % 1_000) * 1_000_000 : 0
        run { agent, nowNs, outputs in agent.tick(nowNs: nowNs, phaseNs: phaseNs, into: &outputs) }
        if agent.wantsProof { requestProof() }
        probeIfDue()
        ticks += 1
        guard ticks % 4 == 0 else { return }
        // A node that cannot reach the arbiter learns it from the store.
        if host.storeStatus?.isWriterForgotten == true { return end(.forgotten) }
        survey()
    }

    /// The work that takes O(shards), and is not urgent.
    private func survey() {
        tellStored()
        let isMember = agent.members
        host.withVersions { $0.retire(target.retired, isMember: isMember) }
        agreeOnProtocol()
        // The disk may have failed the last time.
        if ticks % 400 == 0, let spoken { host.remember(spoken: spoken, floor: floor) }
        recordFacts()
        setCopyRate()
        let quarantined = losses.update { $0.follow(agent, logs) { host.committedShards } }
        for shard in quarantined { host.describeLoss(on: shard) }
        host.saveLosses()
        if overridesFreeze {
            overridesFreeze = !agent.rows.indices.allSatisfy { agent.isSettled(ShardID($0)) }
        }
        host.report(.surveyed)
    }

    func agreeOnProtocol() {
        let (agreed, durable) = host.withVersions { ($0.agree(), $0.floor) }
        guard let agreed, agreed != spoken || durable != floor else { return }
        precondition(durable >= floor)
        precondition(agreed >= durable)
        (spoken, floor) = (agreed, durable)
        host.remember(spoken: agreed, floor: floor)
        host.speak()
    }

    private func watchDisk() {
        let isStalledNow = host.diskStallNs >= Self.stallNs
        if ticks % 20 == 0, isStalledNow || host.isJournalExhausted { host.failHeldReplies() }
        guard isStalledNow != isStalled else { return }
        isStalled = isStalledNow
        host.report(.diskStalled(isStalled))
    }

    private func watchRoom() {
        let wasExhausted = exhaustion.isExhausted
        exhaustion.update(journal: host.isJournalExhausted, memory: host.isMemoryExhausted, agent)
        if exhaustion.isExhausted, !wasExhausted { host.report(.exhausted) }
    }

    // MARK: The store

    /// A primary admits a learner only once the store is proved to have everything in its snapshot.
    private func tellStored() {
        guard let status = host.storeStatus else { return }
        if status.incompleteShards.isEmpty == isStoreIncomplete {
            isStoreIncomplete.toggle()
            host.report(.storeIncomplete(isStoreIncomplete))
        }
        let marks = status.watermarks
        if agent.awaitsStore(
            nowNs: nowNs, where: { status.provedSequence(of: $0) < marks[$0].sequence })
        {
            host.hurryStoreProof()
        }
        // A watermark falls when the store is restored.
        let changed = marks.shards.filter { status.provedSequence(of: $0) != toldStored[$0] }
        guard !changed.isEmpty else { return }
        let fenced = losses.update { $0.fenced }
        // No other node may be admitted with a copy of a short log.
        for shard in changed where !fenced.contains(shard) {
            toldStored[shard] = status.provedSequence(of: shard)
            host.tell(.stored(shard, toldStored[shard]), shard)
        }
    }

    /// A core has begun to serve a shard. Its entries were skipped so far, and the core has not kept
    /// the store's watermark.
    func beganToServe(_ shard: ShardID) {
        host.restartShipping()
        toldStored[shard] = 0
    }

    // MARK: Placement

    /// Takes a target that the arbiter holds. An earlier one than the last is ignored.
    package func follow(_ next: PlacementTarget) {
        guard next.version > target.version else { return }
        guard next.members.count == agent.plan.shards else { return host.report(.foreignTarget) }
        target = next
        overridesFreeze = next.ignoresFreeze
        followTarget()
        setCopyRate()
        host.report(.targetChanged(next))
    }

    func followTarget() {
        holders = Set(target.members.joined().map { Int($0) })
        let isFounding = foundedNs != nil && target.version == 1
        agent.follow(
            Self.plan(target, nodes), isPaused: target.isPaused,
            atOnce: isFounding ? Self.foundingAtOnce : target.shardsAtOnce)
    }

    /// An operator's rate limits planned moves. Lost copies are replaced as fast as possible.
    private func setCopyRate() {
        let rate = target.bytesPerSecond > 0 && agent.isRepairing ? 0 : target.bytesPerSecond
        guard rate != copyRate else { return }
        copyRate = rate
        host.setCopyRate(bytesPerSecond: rate)
    }
}
