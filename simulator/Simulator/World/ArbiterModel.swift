import EdgeCluster
import EdgeReplica
import EdgeTypes

/// The arbiter of a simulated cluster: one consistent table. What real engines do is modelled by
/// delays, by refusing for a while, and by answers that are lost after the change was made.
struct ArbiterModel {
    private(set) var rows: [ShardConfiguration?]
    /// By shard: when its row last changed.
    private var revisions: [UInt64]
    private(set) var revision: UInt64 = 0
    private(set) var target: PlacementTarget
    private(set) var facts = ClusterFacts()
    /// By number.
    private(set) var nodes: [ClusterNode]
    /// The last target that an operator has decided. It is for the oracles, and no restore changes it.
    private(set) var lastDecided: PlacementTarget
    /// Since when it has refused everything.
    var downSinceNs: UInt64?
    var isDown: Bool { downSinceNs != nil }
    var losesAnswers = false
    var stalledUntilNs: UInt64 = 0
    /// Until then another server answers in its place, which no operator has accepted.
    private var foreignUntilNs: UInt64 = 0
    private var unreported: Set<UInt16> = []
    /// Counts the restores. Each process reports what it knows after each.
    private(set) var generation = 0
    private var copies: [UInt64: ArbiterModel] = [:]

    /// - Parameter members: by shard, the nodes that should hold it.
    init(members: [[UInt16]], nodes: [ClusterNode]) {
        self.nodes = nodes
        rows = Array(repeating: nil, count: members.count)
        revisions = Array(repeating: 0, count: members.count)
        target = PlacementTarget(members: members, previous: members)
        target.version = 1
        lastDecided = target
    }

    mutating func decide(_ next: PlacementTarget) {
        let version = target.version + 1
        target = next
        target.version = version
        lastDecided = target
    }

    var content: ArbiterContent {
        let record = ArbiterRecord(
            nodes: nodes, target: target, configurations: rows.compactMap(\.self),
            forgotten: facts.forgotten)
        return ArbiterContent(record, unreported: unreported)
    }

    /// Applies one of the rules that all arbiters share, and writes what it has changed.
    mutating func change(_ rule: (inout ArbiterContent) throws -> Void) rethrows {
        let before = content
        var next = before
        try rule(&next)
        (nodes, target, unreported) = (
            next.record.nodes, next.record.target ?? target, next.unreported
        )
        facts.forgotten = next.record.forgotten
        for row in next.record.configurations(since: before.record) { put(row) }
    }

    func isForeign(_ nowNs: UInt64) -> Bool { nowNs < foreignUntilNs }

    mutating func record(_ change: ClusterFacts.Change) { facts.apply(change) }

    /// Whether it is of no use for questions now.
    func isSilent(_ nowNs: UInt64) -> Bool { isDown || isForeign(nowNs) }

    /// Whether nothing can be changed.
    func isClosed(_ nowNs: UInt64) -> Bool {
        isSilent(nowNs)
            || (!unreported.isEmpty && !content.awaited.isEmpty)
    }

    /// Begins to keep a copy as it is now.
    mutating func backUp(_ copy: UInt64) { copies[copy] = self }

    /// A copy takes its place, and everybody reads all of it again once it is accepted.
    ///
    /// - Parameters:
    ///   - acceptedNs: when it is; nil: whoever answers counts, a built-in bug.
    ///   - isDump: true if the nodes, the target and the facts go back too.
    /// - Returns: false if nothing has changed.
    mutating func restore(_ copy: UInt64, acceptedNs: UInt64?, isDump: Bool)
        -> Bool
    {
        guard let held = copies.removeValue(forKey: copy), isDump || held.revision < revision else {
            return false
        }
        rows = held.rows
        if isDump { (nodes, target, facts) = (held.nodes, held.target, held.facts) }
        guard let acceptedNs else { return true }
        revision += 1
        revisions = Array(repeating: revision, count: rows.count)
        foreignUntilNs = acceptedNs
        generation += 1
        try? change { try $0.accept(without: []) }
        return true
    }

    mutating func insert(_ configurations: [ShardConfiguration]) {
        for configuration in configurations where rows[Int(configuration.shard)] == nil {
            put(configuration)
        }
    }

    mutating func compareAndSet(
        _ changes: [ConfigurationChange], mutant: ReplicationMutant
    ) -> [ConfigurationOutcome] {
        if !unreported.isEmpty { try? change { try $0.beginDeciding() } }
        return changes.map { change in
            guard let held = rows[Int(change.next.shard)] else { return .unknown }
            if held == change.next { return .applied }
            let isExpected =
                mutant == .compareWithoutMembers
                ? held.primary == change.expected.primary
                : change.outcome(against: held) == .applied
            guard isExpected else { return .refused(held) }
            put(change.next)
            return .applied
        }
    }

    private mutating func put(_ configuration: ShardConfiguration) {
        revision += 1
        rows[Int(configuration.shard)] = configuration
        revisions[Int(configuration.shard)] = revision
    }

    func read(after known: UInt64) -> [ShardConfiguration] {
        rows.indices.compactMap { revisions[$0] > known ? rows[$0] : nil }
    }
}

extension World {
    /// After this a change that stands still at the arbiter counts as unknown.
    private static let arbiterPatienceNs: UInt64 = 1_000_000_000

    func ask(_ question: ArbiterQuery, _ node: SimulatedNode) {
        sickArbiter?.asked(question, by: node)
        let slowNs = UInt64((activeFault(.arbiterSlow)?.magnitude ?? 0) * 1_000_000)
        schedule(
            nowNs + arbiterDelayNs() + slowNs,
            .arbiterAsked(node: node.index, boot: node.boot, question))
    }

    func arbiterDelayNs() -> UInt64 {
        arbiterQuestions += 1
        return 300_000 + random.below(3_000_000, .storeDelay, 1 << 52, arbiterQuestions)
    }

    /// A copy takes the arbiter's place; an operator accepts it some seconds later.
    func restoreArbiter(_ fault: Fault) {
        let delayNs = 500_000_000 + random.below(3_000_000_000, .faultTimes, fault.id, 6)
        let isAccepted = mutant != .anyArbiterCounts
        guard
            arbiter.restore(
                fault.id, acceptedNs: isAccepted ? nowNs + delayNs : nil,
                isDump: fault.kind == .databaseRestored)
        else { return }
        probe(.arbiterRestored)
        note("another arbiter, which lacks the last changes")
    }

    func decide(_ changes: [ConfigurationChange]) -> [ConfigurationOutcome] {
        let outcomes = arbiter.compareAndSet(changes, mutant: replicationMutant)
        for (change, outcome) in zip(changes, outcomes) {
            note("arbiter: \(change.next): \(outcome)")
            guard case .applied = outcome else { continue }
            noteMove(change.next)
            sickArbiter?.applied(change)
        }
        return outcomes
    }

    /// A question is at the arbiter: what it does stands, even if whoever asked is gone by then.
    func arbitrate(_ node: Int, _ boot: Int, _ question: ArbiterQuery) {
        if failAsSickArbiter(node, boot, question) { return }
        let reply: ArbiterReply
        var isCut = nodes[node].isCutOff || isActive(.arbiterCut, nodes[node])
        if let servers = database?.arbiter, !isCut {
            guard alive(node, boot) != nil else { return }
            if servers.delays(nodes[node]) {
                return schedule(
                    nowNs + Self.lookNs, .arbiterAsked(node: node, boot: boot, question))
            }
            isCut = !servers.admits(nodes[node])
        }
        defer { if !isCut { database?.arbiter?.served(nodes[node]) } }
        let isSilent = isCut || arbiter.isSilent(nowNs)
        let isLost =
            arbiter.losesAnswers && random.happens(0.6, .storeDelay, 1 << 53, arbiterQuestions)
        if !isSilent, nodes[node].boot == boot {
            nodes[node].reportDecisions()
        }
        let outage = ArbiterFailure(.unreachable, error: "the arbiter is down")
        let problem = isCut || arbiter.isClosed(nowNs) ? outage : nil
        switch question {
        case .insert(let configurations):
            if problem == nil { arbiter.insert(configurations) }
            reply = .inserted(isLost ? ArbiterFailure(.noReply, error: "no reply") : problem)
        case .compareAndSet(let changes) where nowNs < arbiter.stalledUntilNs && !isCut:
            probe(.arbiterStalled)
            schedule(arbiter.stalledUntilNs + arbiterDelayNs(), .arbiterResumes(changes))
            schedule(
                nowNs + Self.arbiterPatienceNs,
                .arbiterAnswers(
                    node: node, boot: boot, .decided(changes, changes.map { _ in .unknown })))
            return
        case .compareAndSet(let changes):
            if problem != nil {
                // A node that is cut off cannot know how far its request has come.
                reply = .decided(changes, changes.map { _ in isCut ? .unknown : .notCommitted })
            } else {
                let outcomes = decide(changes)
                if isLost { probe(.arbiterAnswerLost) }
                reply = .decided(changes, isLost ? changes.map { _ in .unknown } : outcomes)
            }
        case .poll where isSilent: reply = .pollFailed(outage)
        case .poll(let revision, let version):
            let joined = arbiter.nodes.enumerated().dropFirst(nodes[node].knownNodes.count)
            let news = ArbiterNews(
                configurations: arbiter.read(after: revision),
                nodes: Dictionary(uniqueKeysWithValues: joined.map { (UInt16($0), $1) }),
                facts: arbiter.facts,
                revision: arbiter.revision)
            reply = .polled(news, arbiter.target.version > version ? arbiter.target : nil)
        case .record(let change):
            if !isSilent { arbiter.record(change) }
            reply = .recorded(change, isSilent || isLost ? nil : arbiter.facts)
        case .probe: reply = .probed(problem)
        // `reportDecisions` has taken the node's rows already.
        case .raise: reply = .raised
        case .register: reply = .registered(nil)
        }
        schedule(nowNs + arbiterDelayNs(), .arbiterAnswers(node: node, boot: boot, reply))
    }

    func setArbiterDown(_ isDown: Bool) {
        arbiter.downSinceNs = isDown ? arbiter.downSinceNs ?? nowNs : nil
    }

    /// A node that has run for some seconds beside an arbiter that is down must say so.
    func checkFailoverStatus(of node: SimulatedNode) {
        guard let downNs = arbiter.downSinceNs, let replica = node.replicas?.node,
            nowNs >= max(downNs, node.startedNs, node.resumedNs) + 5_000_000_000,
            replica.probe.failure(nowNs: node.now.monotonicNs) == nil
        else { return }
        fail("failover", "node \(node.index) does not report that the arbiter is down")
    }
}
