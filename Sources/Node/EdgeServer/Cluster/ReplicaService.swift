import EdgeCluster
import EdgeCore
import EdgeJournal
import EdgeLedger
import EdgeMemory
import EdgeReconciler
import EdgeRecovery
import EdgeStores
import EdgeTypes
import Glibc
import Logging
import NIOCore
import NIOPosix

/// A node's agent (`ReplicaAgent`) with what it needs: the time, the arbiter, and the disk's small
/// records. It runs on the first loop; arbiter and disk have a thread each.
package final class ReplicaService: @unchecked Sendable {
    // SAFETY: `agent` and what belongs to it are confined to `loop`'s event loop; `sole` to the
    // disk's thread; the rest guards itself.
    let me: ReplicaID
    let shipping: ShippingTable
    let saved: SavedSnapshots
    package let failover: FailoverMonitor
    private let loops: [NodeLoop]
    private let loop: NodeLoop
    private let log: Logger
    private let reconciler: Reconciler?
    private let arbiter: any Arbiter
    private let arbiterThread = NIOThreadPool(numberOfThreads: 1)
    private let disk: DiskThread
    private let view: ClusterView

    private var agent: ReplicaAgent
    private let heldAtStart: HeldAtStart
    private let losses: ReplicaLosses
    private let lives: DirectoryLives
    /// By node number: when a node said goodbye that the agent has not been told of yet.
    private var goodbyes: [Int: UInt64] = [:]
    private var isStopping = false
    private var timer: RepeatedTask?
    /// Knows whether too many nodes are in trouble to move shards.
    private var gossip: GossipSocket?
    private var told = ShardSequences()
    private var turns = 0
    /// The store lacks entries that are in no journal here.
    private var lacksJournals = false
    private var spoken: UInt16?
    private var arbiterIsSilent = false
    private var hasRead = false
    private let onReady: @Sendable () -> Void
    private let registers: ReplicaParts.Registration?

    /// What operators have decided last.
    private var decided: PlacementTarget
    /// True from a decision that overrides the freeze until its target is reached. A process that
    /// starts does not take it over, because that target may have been reached long ago.
    private(set) var overridesFreeze = false
    /// What the loops were told: bytes a second; 0: no limit.
    private var copyRate: Int64 = 0

    /// When this process last created shards; nil once they no longer count as empty.
    private var foundedNs: UInt64?
    /// New shards have nothing to copy, so many get their backups with one change at the arbiter.
    private static let foundingAtOnce = 128
    private static let foundingNs: UInt64 = 5_000_000_000

    private static let tickMs: Int64 = 50
    /// A disk that takes nothing for so long is given up: others go on with what is here. Reading
    /// goes on with the first bytes that it takes, so that one that is merely slow is kept.
    private static let stuckNs: UInt64 = 3_000_000_000
    private var isStuck = false
    /// A node that says goodbye stays a member for this long, in case this one is about to stop too.
    /// Otherwise the node that gets its signal last would hold the only copies. It is shorter than the
    /// time for which a stopping node listens (`NodeRunner.hearing`).
    private static let goodbyeNs: UInt64 = 800_000_000

    init(
        _ parts: ReplicaParts, loops: [NodeLoop], saved: SavedSnapshots, reconciler: Reconciler?,
        view: ClusterView, losses: ReplicaLosses, log: Logger,
        onReady: @escaping @Sendable () -> Void
    ) {
        self.losses = losses
        lives = parts.start.lives
        self.onReady = onReady
        let start = parts.start
        me = start.me
        self.loops = loops
        loop = loops[0]
        arbiter = parts.arbiter
        disk = parts.disk
        registers = parts.registers
        shipping = parts.shipping
        self.saved = saved
        self.reconciler = reconciler
        self.view = view
        self.log = log
        failover = FailoverMonitor(log)
        heldAtStart = HeldAtStart(
            start.held, records: start.records, unreadable: start.lost,
            acceptsLoss: start.acceptsLoss)
        decided = start.target
        agent = ReplicaAgent(
            me, plan: Self.plan(start.target, view.plan.nodes), nodes: start.nodes,
            sole: heldAtStart.records, held: heldAtStart.logs, cleanBoot: start.cleanBoot,
            evidence: losses.evidence(start.lives, heldAtStart),
            nowNs: SystemClock.now().monotonicNs)
        agent.follow(agent.plan, isPaused: decided.isPaused, atOnce: decided.shardsAtOnce)
        agent.reportsDiscards = view.spoken >= ProtocolVersion.progress
        view.want(decided)
        arbiterThread.start()
    }

    private static func plan(_ target: PlacementTarget, _ nodes: [ClusterNode]) -> ReplicaPlan {
        ReplicaPlan(
            members: target.members, places: nodes.map { (region: $0.region, zone: $0.zone) })
    }

    /// Begins to keep time. On the first loop, which is gossip's, too.
    func start(_ gossip: GossipSocket) {
        self.gossip = gossip
        setCopyRate()
        timer = loop.eventLoop.scheduleRepeatedTask(
            initialDelay: .zero, delay: .milliseconds(Self.tickMs)
        ) { [weak self] _ in self?.tick() }
    }

    /// No more beacons, no more answers to them. On the first loop.
    func stop() {
        timer?.cancel()
        timer = nil
        gossip = nil
    }

    func end() async throws {
        try await losses.end()
        try await arbiterThread.shutdownGracefully()
    }

    private var nowNs: UInt64 { SystemClock.now().monotonicNs }
    private var isRunning: Bool { timer != nil }

    /// For a first loop whose timers cannot fire, because it is reading a crowd's sockets.
    func tickIfRunning() { if isRunning { tick() } }

    private func tick() {
        var outputs: [AgentOutput] = []
        lookAtDisk()
        passGoodbyes()
        agent.isFrozen = !overridesFreeze && (gossip?.isRebalancingFrozen ?? false)
        if let sinceNs = foundedNs, nowNs >= sinceNs + Self.foundingNs {
            foundedNs = nil
            followDecided()
        }
        agent.tick(nowNs: nowNs, into: &outputs)
        execute(outputs)
        probeIfDue()
        turns += 1
        if turns % 4 == 0 {
            tellStored()
            let now = nowNs
            view.hold(
                agent.plan.candidates.indices.map { agent.holders(ShardID($0), nowNs: now) },
                isMember: agent.members, memberCounts: agent.rows.map { $0?.members.count ?? 0 })
            speak()
            setCopyRate()
            losses.follow(agent, shipping)
            failover.logChanges()
            if overridesFreeze {
                overridesFreeze = !agent.rows.indices.allSatisfy { agent.isSettled(ShardID($0)) }
            }
        }
    }

    /// What all nodes speak may be another version: one of them has nothing left.
    private func speak() {
        let told = view.spoken
        // Now and then once more: the disk may have refused it.
        if told != spoken || turns % 400 == 0 { disk.remember(spoken: told) }
        guard told != spoken else { return }
        spoken = told
        agent.seeksCopies = told >= ProtocolVersion.formerCopies
        agent.reportsDiscards = told >= ProtocolVersion.progress
        for loop in loops { loop.eventLoop.execute { loop.bus?.speak() } }
    }

    /// Who cannot keep anything plays dead until it can.
    private func lookAtDisk() {
        let now = nowNs
        let isStuckNow = loops.contains {
            $0.diskStandsStillForNs(nowNs: now) >= Self.stuckNs
        }
        if isStuckNow, turns % 20 == 0 {
            for loop in loops { loop.eventLoop.execute { loop.failAll() } }
        }
        guard isStuckNow != isStuck else { return }
        isStuck = isStuckNow
        if isStuck {
            log.error("journal stalled for 3 s; this node's shards will fail over")
        } else {
            log.info("the journal is being written again")
        }
    }

    /// What the store has, for whoever admits replicas.
    private func tellStored() {
        guard let status = reconciler?.status else { return }
        let marks = status.watermarks
        if status.incompleteShards.isEmpty == lacksJournals {
            lacksJournals = !lacksJournals
            if lacksJournals {
                log.error(
                    "the store was restored to before this node had some shards: `downpour store feed` brings it what is missing"
                )
            } else {
                log.info("the store has what it lacked")
            }
        }
        // Less than before, where the store was restored.
        for shard in marks.shards where marks[shard].sequence != told[shard] {
            // No other node may be admitted with a copy of a short log.
            if losses.book.isFenced(shard) { continue }
            told[shard] = marks[shard].sequence
            loop.tell(.stored(shard, marks[shard].sequence), shard)
        }
    }

    /// Takes the verdict on the cluster's links. On the first loop.
    func heed(_ verdict: LinkVerdict) { agent.links = verdict }

    /// The nodes that lead the shards, whether they can be reached or not. On the first loop.
    var primaries: [Int] { agent.rows.compactMap { $0.map { Int($0.primary.node) } } }

    // MARK: Who should hold what

    /// What is held of every shard, and what should be.
    package struct Standing: Sendable {
        package var rows: [ShardConfiguration?]
        package var target: PlacementTarget
        /// Shards that are where they should be.
        package var settled: Int
    }

    /// From any thread.
    package func standing() async throws -> Standing {
        // One that was decided at another node a moment ago counts.
        if let target = try? await target() {
            try await loop.eventLoop.submit { [self] in
                if target.version > decided.version { follow(target) }
            }.get()
        }
        return try await loop.eventLoop.submit { [self] in
            let shards = agent.plan.candidates.indices
            return Standing(
                rows: agent.rows, target: decided,
                settled: shards.count { agent.isSettled(ShardID($0)) })
        }.get()
    }

    /// By shard: the latest epoch that this node knows of; 0: none. From any thread.
    func epochs() async throws -> [UInt32] {
        try await loop.eventLoop.submit { [self] in agent.rows.map { $0?.epoch ?? 0 } }.get()
    }

    /// What the arbiter holds now. From any thread.
    package func target() async throws -> PlacementTarget {
        let held = try await arbiterThread.runIfActive { [arbiter] in
            try arbiter.target(after: 0)
        }
        if let held { return held }
        return try await loop.eventLoop.submit { [self] in decided }.get()
    }

    /// Has the arbiter hold a decision, where it was made for what is held now. From any thread.
    package func decide(_ next: PlacementTarget) async throws -> Bool {
        let isHeld = try await arbiterThread.runIfActive { [arbiter] in try arbiter.decide(next) }
        guard isHeld else { return false }
        try await loop.eventLoop.submit { [self] in
            var held = next
            held.version += 1
            if held.version > decided.version { follow(held) }
        }.get()
        return true
    }

    private func follow(_ target: PlacementTarget) {
        guard target.members.count == agent.plan.shards else {
            return log.error("the arbiter's target is of another cluster")
        }
        decided = target
        overridesFreeze = target.ignoresFreeze
        followDecided()
        view.want(target)
        setCopyRate()
        log.info(
            "shards have another target",
            metadata: ["version": "\(target.version)", "paused": "\(target.isPaused)"])
    }

    /// An operator's rate holds for what he wants moved: what is lost is copied as fast as the links take it.
    private func setCopyRate() {
        let rate = decided.bytesPerSecond > 0 && agent.isRepairing ? 0 : decided.bytesPerSecond
        guard rate != copyRate else { return }
        copyRate = rate
        for loop in loops {
            loop.eventLoop.execute {
                loop.bus?.replicas?.setCopyRate(bytesPerSecond: rate)
            }
        }
    }

    private func followDecided() {
        let isFounding = foundedNs != nil && decided.version == 1
        agent.follow(
            Self.plan(decided, view.plan.nodes), isPaused: decided.isPaused,
            atOnce: isFounding ? Self.foundingAtOnce : decided.shardsAtOnce)
    }

    // MARK: Coming and going

    /// Nodes have come, or have other addresses: links lead there from now on.
    private func learn(_ nodes: [UInt16: ClusterNode]) {
        guard !nodes.isEmpty, let plan = view.learn(nodes) else { return }
        agent.grow(nodes: plan.nodes.count)
        followDecided()
        for loop in loops {
            loop.eventLoop.execute {
                loop.bus?.follow(plan)
                loop.tell(.nodes(plan.nodes.count), core: Int(loop.index))
            }
        }
    }

    /// This node is to go, and moves nothing until `setLeaving`.
    func listen() {
        onLoop { service in
            service.isStopping = true
            service.agent.listen()
            service.passGoodbyes()
        }
    }

    /// A node has said goodbye, or is back.
    func setLeaving(_ node: Int, _ isLeaving: Bool) {
        onLoop { service in
            guard isLeaving, !service.isStopping else {
                service.goodbyes[node] = nil
                return service.agent.setLeaving(node, isLeaving)
            }
            if service.goodbyes[node] == nil { service.goodbyes[node] = service.nowNs }
        }
    }

    private func passGoodbyes() {
        for (node, sinceNs) in goodbyes where isStopping || nowNs >= sinceNs + Self.goodbyeNs {
            goodbyes[node] = nil
            agent.setLeaving(node, true)
        }
    }

    /// Whether nothing is left that others could take over. From any thread.
    func hasGivenAll() async throws -> Bool {
        try await loop.eventLoop.submit { [self] in
            agent.heldShards == 0 || !agent.hasHeirs(nowNs: nowNs)
        }.get()
    }

    /// The number of shards that this process leads, and of those that it backs up. From any thread.
    func heldShards() async throws -> (primaries: Int, backups: Int) {
        try await loop.eventLoop.submit { [self] in
            let primaries = agent.rows.count { $0?.primary == me }
            return (primaries, agent.heldShards - primaries)
        }.get()
    }

    // MARK: What the loops tell, from any of them

    private func onLoop(_ body: @escaping @Sendable (ReplicaService) -> Void) {
        if loop.eventLoop.inEventLoop { return body(self) }
        loop.eventLoop.execute { [self] in body(self) }
    }

    func linked(_ other: ReplicaID) {
        onLoop { $0.agent.linked(other, nowNs: $0.nowNs) }
    }

    func heard(_ row: ShardConfiguration) {
        onLoop { service in
            var outputs: [AgentOutput] = []
            service.agent.heard(row, nowNs: service.nowNs, into: &outputs)
            service.execute(outputs)
        }
    }

    /// A message about a shard all of whose members have restarted.
    func receive(_ message: ReplicaMessage, _ shard: ShardID, _ from: ReplicaID) {
        onLoop { service in
            var outputs: [AgentOutput] = []
            service.agent.receive(message, about: shard, from: from, into: &outputs)
            service.execute(outputs)
        }
    }

    func beacon(_ number: UInt64, _ from: ReplicaID) {
        onLoop { service in
            guard service.isRunning else { return }
            var outputs: [AgentOutput] = []
            service.agent.beacon(number, from: from, nowNs: service.nowNs, into: &outputs)
            service.execute(outputs)
        }
    }

    func beaconAnswered(_ number: UInt64, _ from: ReplicaID) {
        onLoop { service in
            var outputs: [AgentOutput] = []
            service.agent.beaconAnswered(number, from: from, nowNs: service.nowNs, into: &outputs)
            service.execute(outputs)
        }
    }

    /// What cores say to the agent.
    func take(_ outputs: [ReplicaOutput]) {
        onLoop { service in
            var changes: [ConfigurationChange] = []
            var wanted: [AgentOutput] = []
            for output in outputs {
                switch output {
                case .propose(let change): changes.append(change)
                case .handedOver(let row):
                    service.agent.handedOver(row, nowNs: service.nowNs, into: &wanted)
                case .read: service.agent.wantsRows()
                case .depose(let shard, let other): service.agent.deposed(other, shard)
                case .noted(let shard, let epoch, let other):
                    service.agent.noted(shard, epoch: epoch, by: other)
                case .learned(let shard, _): service.agent.learned(shard)
                case .send, .live, .tail, .copy, .secure, .discarded, .serves, .stops:
                    preconditionFailure("not for the agent")
                }
            }
            if !changes.isEmpty, service.isRunning {
                service.agent.propose(changes, nowNs: service.nowNs, into: &wanted)
            }
            service.execute(wanted)
        }
    }

    /// This node serves a shard from now on: the journal is read again, and whoever admits replicas
    /// of it must hear what the store has.
    func serves(_ shard: ShardID) {
        reconciler?.restart()
        onLoop { $0.told[shard] = 0 }
    }

    // MARK: What the agent wants

    private func execute(_ outputs: [AgentOutput]) {
        guard !outputs.isEmpty else { return }
        for output in outputs { execute(output) }
    }

    private func execute(_ output: AgentOutput) {
        switch output {
        case .beacon(let number, let to): if !isStuck { loop.bus?.sendBeacon(number, to) }
        case .beaconAnswer(let number, let to):
            if !isStuck { loop.bus?.answerBeacon(number, to) }
        case .send(let shard, let message, let to): loop.bus?.send(message, shard, to)
        case .adopt(let row):
            loop.tellAll(.configuration(row))
        case .successor(let row): loop.tell(.configuration(row), row.shard)
        case .resume(let row, let sole, let isWhole):
            losses.opened(row)
            loop.tell(
                .resume(row, boot: sole.boot, epoch: sole.epoch, born: sole.born, isWhole: isWhole),
                row.shard)
        case .mayHaveLost(let row, let reason, let isAccepted):
            losses.report(row, reason, isAccepted: isAccepted)
            if !isAccepted { loop.tell(.mayHaveLost(row.shard), row.shard) }
        case .restore(let shard):
            losses.restore(shard) { [self] log in
                onLoop { $0.agent.restored(shard, to: log, nowNs: $0.nowNs) }
            }
        case .quarantine(let shard): loop.tell(.lostEntries(shard), shard)
        case .reopen(let row, let last, let isSealed):
            losses.opened(row, last: last)
            log.warning(
                "all replicas of a shard restarted; it continues from this node's log",
                metadata: ["shard": "\(row.shard)", "sealed": "\(isSealed)"])
            loop.tell(
                .reopen(
                    row, last: last, isSealed: isSealed, born: heldAtStart.born[row.shard] ?? 0),
                row.shard)
        case .forget(let shard): loop.tell(.forget(shard), shard)
        case .decided(let change, let outcome):
            loop.tell(.decided(change, outcome), change.next.shard)
        case .lost(let other): loop.tellAll(.lost(other))
        case .graceIsOver(let other): loop.tellAll(.graceIsOver(other))
        case .lease(let other, let untilNs): loop.tellAll(.lease(other, untilNs: untilNs))
        case .invite(let shard, let other):
            if losses.mayCopy(shard) { loop.tell(.invite(shard, other), shard) }
        case .drop(let shard, let other): loop.tell(.drop(shard, other), shard)
        case .handOver(let shard, let other): loop.tell(.handOver(shard, other), shard)
        case .remind: loop.tellAll(.remind)
        case .compareAndSet(let changes): compareAndSet(changes)
        case .insert(let rows): insert(rows)
        case .read(let revision): read(after: revision)
        }
    }

    // MARK: The arbiter

    /// - Parameter take: returns what the reply shows about failover.
    private func ask<Answer: Sendable>(
        _ question: @escaping @Sendable (any Arbiter) -> Answer,
        _ take: @escaping @Sendable (ReplicaService, Answer) -> FailoverProbe.Result
    ) {
        failover.withProbe { $0.began(nowNs: $1) }
        arbiterThread.submit { [self] state in
            guard case .active = state else { return }
            let answer = question(arbiter)
            loop.eventLoop.execute { [self] in
                let result = isRunning ? take(self, answer) : .other
                failover.withProbe { $0.ended(result, nowNs: $1) }
            }
        }
    }

    private func probeIfDue() {
        let wallMs = SystemClock.now().wallMs
        let isDue = failover.withProbe { probe, nowNs in
            probe.startsProbe(nowNs: nowNs, wallMs: wallMs) { view.turn }
        }
        guard isDue else { return }
        ask { arbiter -> ArbiterFailure? in
            do throws(StoreError) { try arbiter.probe() } catch { return ArbiterFailure(error) }
            return nil
        } _: { _, failure in
            .probe(failure)
        }
    }

    private func compareAndSet(_ changes: [ConfigurationChange]) {
        ask {
            $0.compareAndSet(changes)
        } _: { service, outcomes in
            for (change, outcome) in zip(changes, outcomes) {
                service.tell(change, outcome)
            }
            var outputs: [AgentOutput] = []
            service.agent.answered(changes, outcomes, nowNs: service.nowNs, into: &outputs)
            service.execute(outputs)
            if outcomes.contains(.applied) { return .changed }
            return outcomes.contains(.unknown) ? .changeFailed : .other
        }
    }

    /// First configurations: the disk tells of them before the arbiter does.
    private func insert(_ rows: [ShardConfiguration]) {
        let records = rows.map {
            DiskRecord(
                record: SoleRecord(shard: $0.shard, epoch: 1, boot: me.boot, born: 0), order: 0)
        }
        note(records, on: loop.eventLoop) { [self] isNoted in
            guard isNoted else { return agent.inserted() }
            ask { arbiter in
                do { try arbiter.insert(rows) } catch { return "\(error)" }
                return ""
            } _: { service, problem in
                service.heardArbiter(problem)
                if problem.isEmpty {
                    service.view.found()
                    service.foundedNs = service.nowNs
                    service.followDecided()
                    service.speak()
                }
                service.agent.inserted()
                return problem.isEmpty ? .changed : .changeFailed
            }
        }
    }

    private func read(after revision: UInt64) {
        let version = decided.version
        ask { arbiter in
            Result { () throws(StoreError) in
                try arbiter.poll(after: revision, version: version)
            }
        } _: { service, answer in
            var outputs: [AgentOutput] = []
            var failure: ArbiterFailure?
            switch answer {
            case .success((let news, let target)):
                service.heardArbiter("")
                // First of all: the rest names them.
                service.learn(news.nodes)
                if let target { service.follow(target) }
                let held = service.agent.rows
                let isBehind = news.configurations.contains { row in
                    Int(row.shard) < held.count && held[Int(row.shard)]?.epoch ?? 0 > row.epoch
                }
                if isBehind { service.keepForArbiter() }
                service.agent.read(
                    news.configurations, revision: news.revision, nowNs: service.nowNs,
                    into: &outputs)
                service.begin(news.configurations)
            case .failure(let error):
                service.heardArbiter("\(error)")
                failure = ArbiterFailure(error)
                if case .otherIdentity = error { service.keepForArbiter() }
                service.agent.read(
                    nil, revision: revision, nowNs: service.nowNs, into: &outputs)
            }
            service.execute(outputs)
            return .read(failure)
        }
    }

    /// The arbiter may be another server, which has lost what this node has heard, also from others.
    /// It is told once an operator has accepted it, and kept until then; where it has only been
    /// overtaken by the news, telling changes nothing.
    private func keepForArbiter() {
        let rows = agent.rows.compactMap(\.self)
        ask { arbiter in
            try? arbiter.raise(rows)
        } _: { _, _ in
            .other
        }
    }

    /// What has changed, for the log: a shard's nodes, whoever leads first.
    private func tell(_ change: ConfigurationChange, _ outcome: ConfigurationOutcome) {
        guard outcome == .applied, Int(change.next.shard) < agent.plan.shards,
            agent.rows[Int(change.next.shard)] != change.next
        else { return }
        let next = change.next
        let names = ([next.primary] + next.members.filter { $0 != next.primary }).map {
            view.name(Int($0.node))
        }
        log.info(
            "shard replicas changed",
            metadata: [
                "shard": "\(next.shard)", "epoch": "\(next.epoch)",
                "nodes": "\(names.joined(separator: " "))",
            ])
    }

    private func heardArbiter(_ problem: String) {
        if !problem.isEmpty, !arbiterIsSilent {
            log.warning("the arbiter does not answer", metadata: ["error": "\(problem)"])
        } else if problem.isEmpty, arbiterIsSilent {
            log.info("the arbiter answers again")
        }
        arbiterIsSilent = !problem.isEmpty
    }

    /// The first word of the arbiter: a life must not be older than one that it knows.
    private func begin(_ rows: [ShardConfiguration]) {
        guard !hasRead else { return }
        hasRead = true
        let later = rows.flatMap(\.members).first { $0.node == me.node && $0.boot > me.boot }
        guard later == nil else {
            log.critical(
                "the arbiter knows a later start of this node; check this machine's clock, and that no other process uses its name"
            )
            exit(1)
        }
        do {
            for facts in try heldAtStart.check(rows, node: me.node) {
                log.error("a shard is opened without what it held", metadata: facts)
            }
        } catch {
            log.critical(error.problem, metadata: error.facts)
            exit(1)
        }
        if let registers {
            // Its addresses may be others than the copy says.
            ask { arbiter in
                do {
                    _ = try arbiter.register(registers.own, founding: registers.founding)
                    return ""
                } catch {
                    return "\(error)"
                }
            } _: { service, problem in
                service.heardArbiter(problem)
                return .other
            }
        }
        guard losses.facts.expectsWaiting(rows, lives, node: me.node) else { return onReady() }
        // By then the agent has said which shards wait, and that keeps the node from being ready.
        loop.eventLoop.scheduleTask(in: .milliseconds(500)) { [self] in
            if isRunning, !isStopping { onReady() }
        }
    }

    /// A copy of a shard came whole, and does not hold one.
    func cannotRead(_ error: any Error) {
        log.error("a copy of a shard cannot be read", metadata: ["error": "\(error)"])
    }

    // MARK: The disk

    /// Makes records durable.
    func note(
        _ records: [DiskRecord], on eventLoop: any EventLoop,
        _ done: @escaping @Sendable (Bool) -> Void
    ) {
        disk.note(records, on: eventLoop, done)
    }

    /// Makes durable that a shard was learned, then the snapshot of it. After a crash between the two
    /// the log of an earlier life, still whole, counts no more: whoever gave the copy has all of it.
    /// The other way round the copy would pass for that log, and it lacks the single entries.
    func save(
        _ header: SnapshotHeader, committed: UInt64, _ copy: ShardCopy, _ record: DiskRecord,
        on eventLoop: any EventLoop, _ done: @escaping @Sendable (Bool) -> Void
    ) {
        let directory = disk.directory
        disk.note(
            [record], on: eventLoop,
            before: {
                try directory.snapshots.save(
                    header, committed: committed, content: copy.snapshot.content.bytes)
            }, done)
    }
}
