import EdgeCluster
import EdgeRecovery
import EdgeTypes

/// What a node keeps between its calls of the arbiter.
struct ArbiterSession {
    /// False until the agent has had the arbiter's first reply.
    var hasBegun = false
    var isSilent = false
    var readyNs: UInt64?
    /// The facts as the arbiter gave them last; nil before its first reply.
    var recorded: ClusterFacts?
    /// The homes and forgotten nodes that this process has ever known of.
    var known = ClusterFacts()
    /// The protocol that this process has recorded last.
    var recordedProtocol: UInt16?
    var isRecording = false
    var recordAgainNs: UInt64 = 0
    /// `ReplicaAgent.rowChanges` when another server was last given the rows, and the time of that.
    var raised: (rowChanges: Int, atNs: UInt64)?
}

/// The node's calls of the arbiter.
extension ReplicaNode {
    private static let recordPauseNs: UInt64 = 1_000_000_000
    private static let raisePauseNs: UInt64 = 10_000_000_000
    /// By then the agent has said which shards wait, and that keeps the node from being ready.
    private static let waitingShardsNs: UInt64 = 500_000_000

    func ask(_ query: ArbiterQuery) {
        guard isRunning else { return }
        probe.began(nowNs: nowNs)
        host.ask(query)
    }

    /// Asks for a recent proof that the arbiter can decide.
    package func requestProof() { probe.request(nowNs: nowNs) }

    /// Builds the record that the data directory should keep, in O(shards) on any thread. Nil until
    /// the disk has been checked against the arbiter.
    package var keptRecord: (@Sendable () -> ArbiterRecord)? {
        guard arbiter.hasBegun else { return nil }
        return { [nodes, target, rows = agent.rows, forgotten = arbiter.known.forgotten] in
            ArbiterRecord(
                nodes: nodes, target: target, configurations: rows.compactMap(\.self),
                forgotten: forgotten)
        }
    }

    func probeIfDue() {
        let now = host.machineTime
        let isDue = probe.startsProbe(
            nowNs: now.monotonicNs, wallMs: now.wallMs, isUrgent: agent.wantsTestWrite
        ) { [host] in host.turn }
        if isDue { ask(.probe) }
    }

    func tickArbiter() {
        if let dueNs = arbiter.readyNs, nowNs >= dueNs {
            arbiter.readyNs = nil
            if !departure.isStopping { host.report(.ready) }
        }
    }

    package func receive(_ reply: ArbiterReply) {
        // First, so that the agent sends nothing further to an arbiter that has just failed.
        probe.ended(FailoverProbe.Result(reply), nowNs: nowNs)
        guard isRunning else { return }
        switch reply {
        // Proposals may have waited for this call.
        case .probed, .raised: run { $0.propose([], nowNs: $1, into: &$2) }
        case .decided(let changes, let outcomes): decided(changes, outcomes)
        case .inserted(let failure): inserted(failure)
        case .polled(let news, let target):
            note(nil)
            arbiter.raised = nil
            polled(news, target)
        case .pollFailed(let failure):
            note(failure)
            if failure.reason == .otherServer || failure.reason == .switchover { raiseNewRows() }
            run { $0.read(nil, revision: 0, nowNs: $1, into: &$2) }
        case .recorded(let change, let facts):
            arbiter.isRecording = false
            guard let facts else { return arbiter.recordAgainNs = nowNs + Self.recordPauseNs }
            if case .agree(let version) = change { arbiter.recordedProtocol = version }
            take(facts)
            recordFacts()
        case .registered(let failure): note(failure)
        }
    }

    private func note(_ failure: ArbiterFailure?) {
        guard arbiter.isSilent != (failure != nil) else { return }
        arbiter.isSilent.toggle()
        host.report(.arbiterSilent(failure?.error))
    }

    // MARK: Configurations

    private func decided(_ changes: [ConfigurationChange], _ outcomes: [ConfigurationOutcome]) {
        precondition(changes.count == outcomes.count)
        for (change, outcome) in zip(changes, outcomes)
        where outcome == .applied && agent.rows[Int(change.next.shard)] != change.next {
            host.report(.replicasChanged(change.next))
        }
        run { $0.answered(changes, outcomes, nowNs: $1, into: &$2) }
    }

    /// The disk must show that this process is a new shard's only member before the arbiter does.
    func insert(_ rows: [ShardConfiguration]) {
        precondition(rows.allSatisfy { $0.epoch == 1 && $0.members == [me] })
        let records = rows.map {
            DiskRecord(SoleRecord(shard: $0.shard, epoch: 1, boot: me.boot, born: 0), order: 0)
        }
        host.persist(records) { [weak self] isPersisted in
            if isPersisted { self?.ask(.insert(rows)) } else { self?.agent.inserted() }
        }
    }

    private func inserted(_ failure: ArbiterFailure?) {
        note(failure)
        agent.inserted()
        if failure == nil { found() }
    }

    private func found() {
        host.withVersions { $0.found() }
        foundedNs = nowNs
        followTarget()
        agreeOnProtocol()
        recordFacts()
    }

    private func polled(_ news: ArbiterNews, _ target: PlacementTarget?) {
        // The rest may name new nodes.
        learn(news.nodes)
        if let facts = news.facts { take(facts) }
        guard isRunning else { return }
        if let target { follow(target) }
        let rows = news.configurations
        // The reply to the insert was lost.
        if spoken == nil, rows.contains(where: { $0.epoch == 1 && $0.primary == me }) { found() }
        if !arbiter.hasBegun {
            agreeOnProtocol()
            // An arbiter without rows belongs to a new cluster, whose founders decide its protocol.
            if spoken == nil, !rows.isEmpty {
                host.withVersions { $0.adopt(recorded: ProtocolVersion.oldestPeer) }
                agreeOnProtocol()
            }
            do { try begin(rows) } catch { return end(error) }
        }
        let isBehind = rows.contains { row in
            Int(row.shard) < agent.rows.count && agent.rows[Int(row.shard)]?.epoch ?? 0 > row.epoch
        }
        if isBehind { raiseRows() }
        run { $0.read(rows, revision: news.revision, nowNs: $1, into: &$2) }
        recordFacts()
    }

    private func begin(_ rows: [ShardConfiguration]) throws(ReplicaEvent.Reason) {
        arbiter.hasBegun = true
        for (shard, error) in try start.held.check(rows, me: me, arbiter.known) {
            host.report(.opensWithoutLog(shard, error: error))
        }
        if start.mustRegister { ask(.register) }
        if logs.expectsWaiting(rows, start.lives, node: me.node) {
            arbiter.readyNs = nowNs + Self.waitingShardsNs
        } else {
            host.report(.ready)
        }
    }

    /// Another server may have replaced the arbiter's, and lack rows that this node has heard of.
    /// The arbiter keeps them until an operator accepts that server.
    private func raiseRows() { ask(.raise(agent.rows.compactMap(\.self))) }

    private func raiseNewRows() {
        if let (rowChanges, atNs) = arbiter.raised, rowChanges == agent.rowChanges,
            nowNs < atNs + Self.raisePauseNs
        {
            return
        }
        arbiter.raised = (agent.rowChanges, nowNs)
        raiseRows()
    }

    private func learn(_ changed: [UInt16: ClusterNode]) {
        guard !changed.isEmpty, let all = host.learn(nodes: changed, homes: []) else { return }
        precondition(all.count >= nodes.count, "a node keeps its number for good")
        nodes = all
        agent.grow(nodes: all.count)
        followTarget()
        host.tellAll(.nodes(all.count))
    }

    // MARK: The cluster's facts

    private func take(_ facts: ClusterFacts) {
        let before = arbiter.recorded
        guard facts != before else { return }
        arbiter.recorded = facts
        if let before { rollCall.noteReplies(from: before, to: facts, nowNs: nowNs) }
        if facts.isForgotten(me) || facts.fences(start.lives, of: me.node) {
            return end(.forgotten)
        }
        if !facts.homes.isSubset(of: arbiter.known.homes) {
            _ = host.learn(nodes: [:], homes: facts.homes)
        }
        arbiter.known.apply(.add(homes: facts.homes, forgotten: facts.forgotten))
        agent.forgotten = arbiter.known.forgotten
        guard host.withVersions({ $0.adopt(floor: facts.protocolFloor) }) else {
            return end(.belowFloor(facts.protocolFloor))
        }
        if let version = facts.agreedProtocol, version != before?.agreedProtocol {
            host.withVersions { $0.adopt(recorded: version) }
        }
        agreeOnProtocol()
    }

    /// Tells the arbiter one thing that it lacks.
    func recordFacts() {
        guard isRunning, !arbiter.isRecording, !arbiter.isSilent, nowNs >= arbiter.recordAgainNs,
            let recorded = arbiter.recorded, let change = missingFact(recorded)
        else { return }
        arbiter.isRecording = true
        ask(.record(change))
    }

    private func missingFact(_ recorded: ClusterFacts) -> ClusterFacts.Change? {
        if recorded.called[UInt16(me.node)] != nil { return .reply(UInt16(me.node)) }
        let floor = host.withVersions { $0.dueFloor }
        if floor > recorded.protocolFloor { return .raiseFloor(floor) }
        if let spoken, shouldRecord(spoken, over: recorded.agreedProtocol) { return .agree(spoken) }
        let addition = ClusterFacts.Change.add(
            homes: arbiter.known.homes, forgotten: arbiter.known.forgotten)
        var added = recorded
        added.apply(addition)
        guard added == recorded else { return addition }
        guard probe.failure(nowNs: nowNs) == nil else { return nil }
        return rollCall.call(agent.unreachedMajority(nowNs: nowNs), recorded, nowNs: nowNs)
    }

    /// A node replaces the record only on its own evidence: it has heard an older node, or all nodes.
    /// It does so once for each protocol, so two nodes that disagree do not take turns.
    private func shouldRecord(_ spoken: UInt16, over recorded: UInt16?) -> Bool {
        // No record means `oldestPeer`. Writing that guess could replace the founder's record.
        guard let recorded else { return spoken > ProtocolVersion.oldestPeer }
        guard spoken != recorded, spoken != arbiter.recordedProtocol else { return false }
        return spoken < recorded || host.withVersions { $0.hasHeardAll }
    }
}
