import EdgeCluster
import EdgeTypes
import Testing

/// One node's part in keeping shards alive, told by hand what others say.
@Suite("A node's agent")
struct ReplicaAgentTests {
    private static let secondNs: UInt64 = 1_000_000_000

    private func id(_ node: UInt64, _ boot: UInt64 = 1) -> ReplicaID {
        ReplicaID(node: node, boot: boot)
    }

    private func agent(
        _ me: ReplicaID, shards: Int = 1, sole: [SoleRecord] = [],
        held: [ReplicaAgent.Held?] = [], cleanBoot: UInt64? = nil
    ) -> ReplicaAgent {
        let plan = ReplicaPlan(
            replicas: 2, candidates: Array(repeating: [0, 1, 2], count: shards))
        return ReplicaAgent(
            me, plan: plan, nodes: 3, sole: sole, held: held, cleanBoot: cleanBoot,
            nowNs: Self.secondNs)
    }

    private func row(
        _ epoch: UInt32, _ primary: ReplicaID, _ members: [ReplicaID]
    ) -> ShardConfiguration {
        ShardConfiguration(shard: 0, epoch: epoch, primary: primary, members: members)
    }

    @Test("a shard that never was is founded by whoever should lead it, once the arbiter was read")
    func founding() {
        var first = agent(id(0))
        var second = agent(id(1))
        first.linked(id(1), nowNs: Self.secondNs)
        second.linked(id(0), nowNs: Self.secondNs)
        for place in 0..<2 {
            var outputs: [AgentOutput] = []
            if place == 0 {
                first.tick(nowNs: Self.secondNs, into: &outputs)
            } else {
                second.tick(nowNs: Self.secondNs, into: &outputs)
            }
            #expect(outputs.contains(.read(after: 0)))
            #expect(!outputs.contains { if case .insert = $0 { true } else { false } })
        }
        let founded = AgentOutput.insert([row(1, id(0), [id(0)])])
        var outputs: [AgentOutput] = []
        first.read([], revision: 1, nowNs: Self.secondNs, into: &outputs)
        second.read([], revision: 1, nowNs: Self.secondNs, into: &outputs)
        outputs = []
        first.tick(nowNs: 2 * Self.secondNs, into: &outputs)
        #expect(outputs.contains(founded))
        outputs = []
        second.tick(nowNs: 2 * Self.secondNs, into: &outputs)
        #expect(!outputs.contains { if case .insert = $0 { true } else { false } })
    }

    @Test("what is proposed while the arbiter is read goes to it right after that")
    func proposedMeanwhile() {
        var primary = agent(id(0))
        var outputs: [AgentOutput] = []
        let held = row(2, id(0), [id(0), id(1)])
        primary.tick(nowNs: Self.secondNs, into: &outputs)
        let change = ConfigurationChange(expected: held, next: row(3, id(1), held.members))
        outputs = []
        primary.propose([change], nowNs: Self.secondNs, into: &outputs)
        #expect(outputs.isEmpty)
        primary.read([held], revision: 1, nowNs: Self.secondNs, into: &outputs)
        #expect(outputs.contains(.compareAndSet([change])))
    }

    @Test(
        "a hand-over or a drop waits for a successful probe",
        arguments: [ArbiterHealth.unproved, .overdue, .away], [false, true])
    func needsProof(health: ArbiterHealth, isDrop: Bool) {
        var primary = agent(id(1))
        var outputs: [AgentOutput] = []
        primary.read(
            [row(2, id(1), [id(1), id(0)])], revision: 1, nowNs: Self.secondNs, into: &outputs)
        if isDrop { primary.setLeaving(0, true) }
        let step: AgentOutput = isDrop ? .drop(0, id(0)) : .handOver(0, to: id(0))
        for (tick, health) in zip(UInt64(3)..., [health, .proved]) {
            outputs = []
            primary.arbiterHealth = health
            primary.beacon(tick, from: id(0), nowNs: tick * Self.secondNs, into: &outputs)
            primary.tick(nowNs: tick * Self.secondNs, into: &outputs)
            #expect(outputs.contains(step) == (health == .proved))
            #expect(primary.wantsProof == (health != .proved))
        }
    }

    @Test("a hand-over that waits behind a call which hangs is returned, and never sent")
    func returnedUnsent() {
        var primary = agent(id(0))
        var outputs: [AgentOutput] = []
        let held = row(2, id(0), [id(0), id(1)])
        let change = ConfigurationChange(expected: held, next: row(3, id(1), held.members))
        primary.tick(nowNs: Self.secondNs, into: &outputs)
        primary.propose([change], nowNs: Self.secondNs, into: &outputs)
        primary.arbiterHealth = .overdue
        primary.tick(nowNs: 2 * Self.secondNs, into: &outputs)
        #expect(outputs.contains(.decided(change, .notCommitted)))
        primary.arbiterHealth = .proved
        primary.read([held], revision: 1, nowNs: 2 * Self.secondNs, into: &outputs)
        #expect(!outputs.contains(.compareAndSet([change])))
    }

    @Test(
        "a failover needs no fast arbiter, but waits while the arbiter is away",
        arguments: [0, 1] as [UInt64], [ArbiterHealth.unproved, .overdue])
    func failoverWaits(own: UInt64, later: ArbiterHealth) {
        var node = agent(id(own))
        var outputs: [AgentOutput] = []
        node.read(
            [row(2, id(0), [id(0), id(1)])], revision: 1, nowNs: Self.secondNs, into: &outputs)
        node.beacon(1, from: id(1 - own), nowNs: Self.secondNs, into: &outputs)
        let verdict: AgentOutput = own == 0 ? .lost(id(1)) : .graceIsOver(id(0))
        for (tick, health) in zip(UInt64(4)..., [ArbiterHealth.away, later]) {
            outputs = []
            node.arbiterHealth = health
            node.tick(nowNs: tick * Self.secondNs, into: &outputs)
            #expect(outputs.contains(verdict) == (health != .away))
        }
    }

    /// A node that shares a shard with one peer, and has last heard it at 1 s.
    private func sharing(own: UInt64) -> ReplicaAgent {
        var node = agent(id(own))
        var outputs: [AgentOutput] = []
        node.read(
            [row(2, id(0), [id(0), id(1)])], revision: 1, nowNs: Self.secondNs, into: &outputs)
        node.beacon(1, from: id(1 - own), nowNs: Self.secondNs, into: &outputs)
        return node
    }

    @Test(
        "a failover needs a recent write that began after the peer fell silent",
        arguments: [0, 1] as [UInt64],
        [(1_100, 2_400, false), (1_300, 1_400, true), (1_300, 1_400, false)]
            as [(UInt64, UInt64, Bool)])
    func needsTestWrite(own: UInt64, write: (beganMs: UInt64, endedMs: UInt64, counts: Bool)) {
        var node = sharing(own: own)
        var outputs: [AgentOutput] = []
        node.lastWriteNs = 0...0
        node.tick(nowNs: 1_250_000_000, into: &outputs)
        #expect(!node.wantsTestWrite)
        node.tick(nowNs: 1_300_000_000, into: &outputs)
        #expect(node.wantsTestWrite, "it begins during the grace period")
        node.lastWriteNs = (write.beganMs * 1_000_000)...(write.endedMs * 1_000_000)
        node.tick(nowNs: write.counts ? 2_500_000_000 : 3_000_000_000, into: &outputs)
        let verdict: AgentOutput = own == 0 ? .lost(id(1)) : .graceIsOver(id(0))
        #expect(outputs.contains(verdict) == write.counts)
        #expect(node.wantsTestWrite != write.counts)
    }

    @Test("an arbiter that cannot decide is sent no proposal, and every attempt gets its outcome")
    func noProposalsWhileAway() {
        var backup = sharing(own: 1)
        var outputs: [AgentOutput] = []
        let change = ConfigurationChange(
            expected: row(2, id(0), [id(0), id(1)]), next: row(3, id(1), [id(1)]))
        backup.arbiterHealth = .away
        backup.propose([change, change], nowNs: Self.secondNs, into: &outputs)
        #expect(outputs == [.decided(change, .notCommitted), .decided(change, .notCommitted)])
    }

    @Test("a proposal stays with the agent while another call runs, so that it can be withdrawn")
    func behindAnotherCall() {
        var backup = sharing(own: 1)
        var outputs: [AgentOutput] = []
        let change = ConfigurationChange(
            expected: row(2, id(0), [id(0), id(1)]), next: row(3, id(1), [id(1)]))
        backup.isArbiterBusy = true
        backup.propose([change], nowNs: Self.secondNs, into: &outputs)
        #expect(outputs.isEmpty)
        backup.isArbiterBusy = false
        backup.propose([], nowNs: Self.secondNs, into: &outputs)
        #expect(outputs == [.compareAndSet([change])])
    }

    @Test("a primary gets leases again once all cores have withdrawn since the last grace period")
    func leaseAfterWithdrawal() throws {
        var backup = sharing(own: 1)
        func heartbeat(at second: UInt64) -> (round: UInt64?, isAcknowledged: Bool) {
            var outputs: [AgentOutput] = []
            backup.beacon(second, from: id(0), nowNs: second * Self.secondNs, into: &outputs)
            var round: UInt64?
            for case .withdraw(id(0), let asked) in outputs { round = asked }
            return (round, outputs.contains(.beaconAnswer(number: second, to: id(0))))
        }
        func takesOver(at second: UInt64) -> Bool {
            var outputs: [AgentOutput] = []
            backup.tick(nowNs: second * Self.secondNs, into: &outputs)
            return outputs.contains(.graceIsOver(id(0)))
        }
        #expect(takesOver(at: 2))
        let first = try #require(heartbeat(at: 3).round)
        #expect(!takesOver(at: 3))
        backup.withdrawn(id(0), round: first, core: 0, of: 2)
        #expect(!heartbeat(at: 3).isAcknowledged)
        #expect(takesOver(at: 4))
        let second = try #require(heartbeat(at: 5).round)
        for core in 0..<2 { backup.withdrawn(id(0), round: first, core: core, of: 2) }
        backup.withdrawn(id(0), round: second, core: 1, of: 2)
        #expect(!heartbeat(at: 5).isAcknowledged)
        backup.withdrawn(id(0), round: second, core: 0, of: 2)
        #expect(heartbeat(at: 5) == (nil, true))
    }

    @Test("whoever takes a shard over gives its primary no lease before that knows of it")
    func leases() {
        var backup = agent(id(1))
        var outputs: [AgentOutput] = []
        let members = [id(0), id(1)]
        backup.read([row(2, id(0), members)], revision: 1, nowNs: Self.secondNs, into: &outputs)
        backup.beacon(1, from: id(0), nowNs: Self.secondNs, into: &outputs)
        #expect(outputs.contains(.beaconAnswer(number: 1, to: id(0))))
        // Silence for longer than the grace.
        var nowNs = 2 * Self.secondNs
        outputs = []
        backup.tick(nowNs: nowNs, into: &outputs)
        #expect(outputs.contains(.graceIsOver(id(0))))
        // It was only slow. It gets no lease until every core has withdrawn its takeover.
        outputs = []
        nowNs += 50_000_000
        backup.beacon(2, from: id(0), nowNs: nowNs, into: &outputs)
        backup.tick(nowNs: nowNs, into: &outputs)
        #expect(!outputs.contains(.beaconAnswer(number: 2, to: id(0))))
        #expect(outputs.contains(.withdraw(id(0), round: 1)))
        let taken = row(3, id(1), [id(1)])
        let change = ConfigurationChange(expected: row(2, id(0), members), next: taken)
        backup.answered([change], [.applied], nowNs: nowNs, into: &outputs)
        backup.deposed(id(0), 0)
        outputs = []
        backup.beacon(3, from: id(0), nowNs: nowNs, into: &outputs)
        #expect(outputs == [.send(0, .stale(taken), to: id(0))])
        // What it answers to an earlier word.
        backup.noted(0, epoch: 2, by: id(0))
        outputs = []
        backup.beacon(4, from: id(0), nowNs: nowNs, into: &outputs)
        #expect(outputs == [.send(0, .stale(taken), to: id(0))])
        backup.noted(0, epoch: 3, by: id(0))
        outputs = []
        backup.beacon(4, from: id(0), nowNs: nowNs, into: &outputs)
        #expect(outputs == [.beaconAnswer(number: 4, to: id(0))])
    }

    @Test("after a restart a node goes on from its disk only where its process was alone")
    func restart() {
        let alone = SoleRecord(shard: 0, epoch: 4, boot: 7, born: 2)
        var outputs: [AgentOutput] = []
        var resumed = agent(id(0, 9), sole: [alone])
        let last = row(4, id(0, 7), [id(0, 7)])
        resumed.read([last], revision: 1, nowNs: Self.secondNs, into: &outputs)
        #expect(outputs.contains(.resume(last, alone, isWhole: false)))
        // The same record, and somebody was a member after it.
        outputs = []
        var late = agent(id(0, 9), sole: [alone])
        late.read(
            [row(6, id(1), [id(1)])], revision: 1, nowNs: Self.secondNs, into: &outputs)
        #expect(outputs.contains(.forget(0)))
        #expect(!outputs.contains { if case .resume = $0 { true } else { false } })
    }

    @Test("what the process before had asked for may be decided after its death")
    func lateWord() {
        let alone = SoleRecord(shard: 0, epoch: 4, boot: 7, born: 2)
        var outputs: [AgentOutput] = []
        var late = agent(
            id(0, 9), sole: [alone], held: [ReplicaAgent.Held(logEpoch: 3, last: 5)])
        late.read(
            [row(3, id(1), [id(0, 7), id(1)])], revision: 1, nowNs: Self.secondNs, into: &outputs)
        #expect(!outputs.contains(.forget(0)))
        outputs = []
        let decided = row(4, id(0, 7), [id(0, 7)])
        late.read([decided], revision: 2, nowNs: Self.secondNs, into: &outputs)
        #expect(outputs.contains(.adopt(decided)) && !outputs.contains(.forget(0)))
        outputs = []
        late.tick(nowNs: 2 * Self.secondNs, into: &outputs)
        #expect(outputs.contains(.reopen(decided, last: 5, isSealed: true)))
    }

    @Test(
        "where all members have restarted whoever holds most goes on, sealed unless it is complete",
        arguments: [(6, 9, false), (9, 6, false), (6, 9, true)] as [(UInt64, UInt64, Bool)])
    func reopening(mine: UInt64, theirs: UInt64, isClean: Bool) {
        let before = row(5, id(0, 1), [id(0, 1), id(1, 1)])
        var me = agent(
            id(0, 2), held: [ReplicaAgent.Held(logEpoch: 3, last: mine)],
            cleanBoot: isClean ? 1 : nil)
        var outputs: [AgentOutput] = []
        me.read([before], revision: 1, nowNs: Self.secondNs, into: &outputs)
        #expect(!outputs.contains(.forget(0)))
        // Nothing before the other has told.
        me.beacon(1, from: id(1, 2), nowNs: Self.secondNs, into: &outputs)
        outputs = []
        me.tick(nowNs: Self.secondNs + 1, into: &outputs)
        let told = AgentOutput.send(
            0, .holding(epoch: 5, logEpoch: 3, last: mine, isComplete: isClean), to: id(1, 2))
        #expect(outputs.contains(told))
        #expect(!outputs.contains { if case .reopen = $0 { true } else { false } })
        me.holding(
            0, epoch: 5, logEpoch: 3, last: theirs, isComplete: false, from: id(1, 2))
        outputs = []
        me.tick(nowNs: Self.secondNs + 300_000_000, into: &outputs)
        let goesOn = isClean || mine > theirs
        #expect(outputs.contains(.reopen(before, last: mine, isSealed: !isClean)) == goesOn)
        // Another process's copy has replaced it.
        me.learned(0)
        outputs = []
        me.tick(nowNs: Self.secondNs + 600_000_000, into: &outputs)
        #expect(
            outputs.contains(
                .send(
                    0, .holding(epoch: 5, logEpoch: 0, last: 0, isComplete: false), to: id(1, 2))))
        #expect(!outputs.contains { if case .reopen = $0 { true } else { false } })
    }

    @Test(
        "whoever ended in good order goes on without those who stay away; where a member lives, it does",
        arguments: [(true, false, true), (false, false, false), (true, true, false)])
    func reopeningAlone(isClean: Bool, isAlive: Bool, goesOn: Bool) {
        // The other one led, and the shard is empty.
        let before = row(5, id(1, 1), [id(0, 1), id(1, 1)])
        var me = agent(
            id(0, 2), held: [ReplicaAgent.Held(logEpoch: 0, last: 0)],
            cleanBoot: isClean ? 1 : nil)
        var outputs: [AgentOutput] = []
        me.read([before], revision: 1, nowNs: Self.secondNs, into: &outputs)
        func reopens(atSecond second: UInt64) -> Bool {
            let nowNs = second * Self.secondNs
            if isAlive { me.beacon(second, from: id(1, 1), nowNs: nowNs, into: &outputs) }
            outputs = []
            me.tick(nowNs: nowNs, into: &outputs)
            return outputs.contains(.reopen(before, last: 0, isSealed: false))
        }
        #expect(!reopens(atSecond: 5))
        #expect(reopens(atSecond: 7) == goesOn)
    }

    @Test(
        "what the disk holds counts after a try to go on with it, and not once it was replaced",
        arguments: [
            (6, 1, true), (6, 4, true), (0, 5, false), (0, 4, false),
        ] as [(UInt32, UInt32, Bool)])
    func recordsOfLaterLives(epoch: UInt32, born: UInt32, counts: Bool) {
        let before = row(5, id(0, 1), [id(0, 1), id(1, 1)])
        // Its second life told the disk that it would be alone at epoch 6, or that it has learned:
        // that at epoch 4, where the first life's admission was decided after it had died.
        let record = SoleRecord(shard: 0, epoch: epoch, boot: 2, born: born)
        var me = agent(
            id(0, 3), sole: [record], held: [ReplicaAgent.Held(logEpoch: 3, last: 9)])
        var outputs: [AgentOutput] = []
        me.read([before], revision: 1, nowNs: Self.secondNs, into: &outputs)
        me.beacon(1, from: id(1, 2), nowNs: Self.secondNs, into: &outputs)
        outputs = []
        me.tick(nowNs: Self.secondNs + 1, into: &outputs)
        let told = AgentOutput.send(
            0,
            .holding(
                epoch: 5, logEpoch: counts ? 3 : 0, last: counts ? 9 : 0, isComplete: false),
            to: id(1, 2))
        #expect(outputs.contains(told))
    }

    @Test("a learner becomes a member only once it has its copy and the store has what is in it")
    func admission() {
        var primary = ShardReplica(shard: 0, me: id(0), hasStore: true)
        var effects: [ReplicaEffect] = []
        primary.adopt(row(1, id(0), [id(0)]), into: &effects)
        #expect(primary.role == .primary)
        for _ in 0..<3 { _ = primary.append(into: &effects) }
        primary.flushed(3, incarnation: 0, into: &effects)
        primary.invite(id(1), into: &effects)
        func proposes(_ last: UInt64) -> Bool {
            effects = []
            primary.receive(
                .position(epoch: 1, last: last, greeting: 1), from: id(1), into: &effects)
            return effects.contains { if case .propose = $0 { true } else { false } }
        }
        #expect(!proposes(0))
        #expect(effects.contains(.copy(to: id(1))))
        // The copy is there, and the store has none of its three entries.
        #expect(!proposes(3))
        effects = []
        primary.stored(upTo: 2, into: &effects)
        #expect(effects.isEmpty)
        primary.stored(upTo: 3, into: &effects)
        #expect(effects.contains { if case .propose = $0 { true } else { false } })
    }

    @Test("where a copy broke, the store must have what is in the next one")
    func admissionAfterBrokenCopy() {
        var primary = ShardReplica(shard: 0, me: id(0), hasStore: true)
        var effects: [ReplicaEffect] = []
        primary.adopt(row(1, id(0), [id(0)]), into: &effects)
        primary.invite(id(1), into: &effects)
        _ = primary.append(into: &effects)
        primary.receive(.position(epoch: 1, last: 0, greeting: 1), from: id(1), into: &effects)
        _ = primary.append(into: &effects)
        primary.flushed(2, incarnation: 0, into: &effects)
        effects = []
        primary.copyBroke(epoch: 0, id(1), into: &effects)
        primary.copyBroke(epoch: 1, id(2), into: &effects)
        primary.copyBroke(epoch: 1, id(1), into: &effects)
        primary.stored(upTo: 1, into: &effects)
        primary.receive(.position(epoch: 1, last: 2, greeting: 1), from: id(1), into: &effects)
        #expect(effects == [.copy(to: id(1))])
        primary.stored(upTo: 2, into: &effects)
        #expect(effects.contains { if case .propose = $0 { true } else { false } })
        effects = []
        primary.copyBroke(epoch: 1, id(1), into: &effects)
        #expect(effects.isEmpty)
    }

    @Test("a learner of an empty shard waits for its copy, too")
    func emptyAdmission() {
        var primary = ShardReplica(shard: 0, me: id(0), hasStore: true)
        var effects: [ReplicaEffect] = []
        primary.adopt(row(1, id(0), [id(0)]), into: &effects)
        primary.invite(id(1), into: &effects)
        for hasCopy in [false, true] {
            effects = []
            primary.receive(
                .position(epoch: 1, last: 0, greeting: 1), from: id(1), into: &effects)
            #expect(
                effects.contains { if case .propose = $0 { true } else { false } } == hasCopy)
        }
    }
}
