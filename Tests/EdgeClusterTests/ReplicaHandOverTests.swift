import EdgeTypes
import Testing

@testable import EdgeCluster

/// A shard's lead passes from one member to another while clients go on.
@Suite struct ReplicaHandOverTests {
    /// Three replicas, and what is on its way between them.
    private struct Trio {
        var replicas: [ShardReplica]
        /// What they asked the arbiter for, and what else they want, in order.
        var proposals: [ConfigurationChange] = []
        var effects: [(of: Int, ReplicaEffect)] = []
        private var sent: [(message: ReplicaMessage, from: Int, to: Int)] = []
        /// Processes that hear nothing.
        var silent: Set<Int> = []

        init() {
            let ids = (0..<3).map { ReplicaID(node: UInt64($0), boot: 1) }
            replicas = ids.map { ShardReplica(shard: 0, me: $0) }
            let first = ShardConfiguration(shard: 0, epoch: 1, primary: ids[0], members: ids)
            for index in replicas.indices {
                var wanted: [ReplicaEffect] = []
                replicas[index].found(first, into: &wanted)
                take(wanted, of: index)
            }
            deliver()
        }

        /// Tells one something; all that follows from that happens.
        mutating func on(
            _ index: Int, _ body: (inout ShardReplica, inout [ReplicaEffect]) -> Void
        ) {
            var wanted: [ReplicaEffect] = []
            body(&replicas[index], &wanted)
            take(wanted, of: index)
            deliver()
        }

        private mutating func deliver() {
            while !sent.isEmpty {
                let next = sent.removeFirst()
                guard !silent.contains(next.to), !silent.contains(next.from) else { continue }
                var wanted: [ReplicaEffect] = []
                replicas[next.to].receive(next.message, from: id(next.from), into: &wanted)
                take(wanted, of: next.to)
            }
        }

        /// An entry is applied, and sent to whoever follows.
        mutating func append(_ index: Int) {
            on(index) { replica, effects in
                let sequence = replica.append(into: &effects)
                for follower in replica.streaming {
                    let epoch = replica.configuration?.epoch ?? 0
                    effects.append(
                        .send(.entries(epoch: epoch, first: sequence, count: 1), to: follower))
                }
            }
        }

        func id(_ index: Int) -> ReplicaID { replicas[index].me }

        private mutating func take(_ wanted: [ReplicaEffect], of index: Int) {
            for effect in wanted {
                switch effect {
                case .send(let message, let to): sent.append((message, index, Int(to.node)))
                case .propose(let change): proposals.append(change)
                case .copy(let to):
                    let epoch = replicas[index].configuration?.epoch ?? 0
                    let copy = ReplicaMessage.copy(epoch: epoch, last: replicas[index].last)
                    sent.append((copy, index, Int(to.node)))
                // Its disk takes it at once.
                case .flush:
                    var more: [ReplicaEffect] = []
                    let incarnation = replicas[index].incarnation
                    replicas[index].flushed(
                        replicas[index].last, incarnation: incarnation, into: &more)
                    take(more, of: index)
                default: effects.append((index, effect))
                }
            }
        }
    }

    @Test("the old primary serves until the arbiter has decided, whoever hears of that first")
    func serves() throws {
        var trio = Trio()
        trio.append(0)
        trio.on(0) { $0.handOver(to: ReplicaID(node: 1, boot: 1), restsFirst: false, into: &$1) }
        let change = try #require(trio.proposals.last)
        trio.append(0)
        #expect(trio.replicas[0].committed == 2 && trio.replicas[0].mayAnswer)
        // A third one reads it: the others go on with what they have.
        trio.silent = [0]
        trio.on(2) { $0.adopt(change.next, into: &$1) }
        trio.on(1) { $0.adopt(change.next, into: &$1) }
        #expect(trio.replicas[1].role == .backup && trio.replicas[1].configuration?.epoch == 1)
        trio.silent = []
        trio.append(0)
        #expect(trio.replicas[0].committed == 3)
        trio.on(0) { $0.decided(change, .applied, into: &$1) }
        #expect(trio.replicas.map(\.role) == [.backup, .primary, .backup])
        #expect(trio.replicas[1].committed == 3)
        trio.append(1)
        #expect(trio.replicas.map(\.last) == [4, 4, 4] && trio.replicas[1].committed == 4)
    }

    /// A primary with one entry, which rests and has proposed the next replica.
    private static func resting() throws -> (Trio, ConfigurationChange) {
        var trio = Trio()
        trio.append(0)
        trio.on(0) { $0.handOver(to: ReplicaID(node: 1, boot: 1), restsFirst: true, into: &$1) }
        try #require(!trio.replicas[0].takesRequests)
        trio.effects = []
        return (trio, try #require(trio.proposals.last))
    }

    @Test("a resting primary serves again if its one attempt did not commit")
    func calledOff() throws {
        var (trio, change) = try Self.resting()
        trio.on(0) { $0.remind(into: &$1) }
        #expect(trio.proposals == [change], "a second attempt could commit after the call-off")
        trio.on(0) { $0.decided(change, .notCommitted, into: &$1) }
        #expect(trio.effects.map(\.1) == [.serve] && trio.replicas[0].proposal == nil)
        trio.append(0)
        #expect(trio.replicas[0].committed == 2 && trio.replicas[0].mayAnswer)
        trio.on(0) { $0.handOver(to: change.next.primary, restsFirst: true, into: &$1) }
        trio.on(0) { $0.decided(change, .applied, into: &$1) }
        #expect(trio.replicas.map(\.role) == [.backup, .primary, .backup])
    }

    @Test("one unknown attempt keeps the shard resting, whatever later ones reply")
    func inDoubt() throws {
        var (trio, change) = try Self.resting()
        #expect(!trio.replicas[0].restsInDoubt)
        trio.on(0) { $0.decided(change, .unknown, into: &$1) }
        for attempts in 2...3 {
            trio.on(0) { $0.remind(into: &$1) }
            #expect(trio.proposals.count == attempts)
            trio.on(0) { $0.decided(change, .notCommitted, into: &$1) }
            #expect(trio.replicas[0].restsInDoubt && !trio.replicas[0].takesRequests)
        }
        trio.on(0) { $0.decided(change, .applied, into: &$1) }
        #expect(trio.replicas[1].role == .primary && !trio.replicas[0].restsInDoubt)
    }

    @Test("a primary that has seen a later epoch does not serve again after a failed attempt")
    func deposedMeanwhile() throws {
        var (trio, change) = try Self.resting()
        let later = change.expected.next(primary: trio.id(2), members: [trio.id(1), trio.id(2)])
        trio.on(0) { $0.adopt(later, into: &$1) }
        trio.on(0) { $0.decided(change, .notCommitted, into: &$1) }
        #expect(trio.replicas[0].role == .absent && !trio.effects.contains { $0.1 == .serve })
    }

    @Test("whoever hears of it tells the old primary, which may wait for the arbiter in vain")
    func told() throws {
        var trio = Trio()
        trio.on(0) { $0.handOver(to: ReplicaID(node: 1, boot: 1), restsFirst: false, into: &$1) }
        let change = try #require(trio.proposals.last)
        trio.on(2) { $0.adopt(change.next, into: &$1) }
        #expect(trio.replicas.map(\.role) == [.backup, .primary, .backup])
    }

    @Test("where the old primary dies first, another takes over from what was decided")
    func dies() throws {
        var trio = Trio()
        trio.append(0)
        trio.on(0) { $0.handOver(to: ReplicaID(node: 1, boot: 1), restsFirst: false, into: &$1) }
        let handOver = try #require(trio.proposals.last)
        trio.silent = [0]
        let dead = trio.id(0)
        trio.on(1) { $0.graceIsOver(of: dead, into: &$1) }
        var change = try #require(trio.proposals.last)
        trio.on(1) { $0.decided(change, .refused(handOver.next), into: &$1) }
        change = try #require(trio.proposals.last)
        #expect(change.expected == handOver.next)
        #expect(change.next.primary == trio.id(1) && !change.next.has(dead))
        trio.on(1) { $0.decided(change, .applied, into: &$1) }
        #expect(trio.replicas[1].role == .primary && trio.replicas[2].role == .backup)
        // Its lease may not be over: it gets no other before it knows.
        #expect(trio.effects.contains { $0.of == 1 && $0.1 == .depose(dead) })
    }

    @Test("a hand-over that does not come to an end is taken back")
    func takenBack() throws {
        var trio = Trio()
        trio.on(0) { $0.handOver(to: ReplicaID(node: 1, boot: 1), restsFirst: false, into: &$1) }
        let handOver = try #require(trio.proposals.last)
        trio.silent = [1]
        trio.append(0)
        trio.on(0) { $0.decided(handOver, .applied, into: &$1) }
        let dead = trio.id(1)
        #expect(trio.replicas[0].role == .handingOver(to: dead))
        trio.on(0) { $0.lost(dead, into: &$1) }
        let change = try #require(trio.proposals.last)
        #expect(change.expected == handOver.next && change.next.primary == trio.id(0))
        trio.on(0) { $0.decided(change, .applied, into: &$1) }
        #expect(trio.replicas[0].role == .primary && trio.replicas[0].committed == 1)
    }

    /// Node 1 has proposed twice to take over, and has ignored the primary's entry since.
    private static func takingOver() throws -> (Trio, ConfigurationChange) {
        var trio = Trio()
        let primary = trio.id(0)
        trio.on(1) { $0.graceIsOver(of: primary, into: &$1) }
        trio.on(1) { $0.remind(into: &$1) }
        trio.append(0)
        try #require(trio.proposals.count == 2 && trio.replicas[0].committed == 0)
        trio.on(1) { $0.withdraw(against: primary, into: &$1) }
        return (trio, trio.proposals[0])
    }

    @Test("a takeover is withdrawn when its last attempt has failed, and asks for what it ignored")
    func withdrawn() throws {
        var (trio, change) = try Self.takingOver()
        trio.on(1) { $0.decided(change, .notCommitted, into: &$1) }
        trio.on(1) { $0.remind(into: &$1) }
        #expect(trio.replicas[1].proposal == change && trio.proposals.count == 2)
        trio.effects = []
        trio.silent = [0]
        trio.on(1) { $0.decided(change, .notCommitted, into: &$1) }
        #expect(trio.replicas[1].proposal == nil && trio.effects.isEmpty)
        trio.silent = []
        trio.on(1) { $0.remind(into: &$1) }
        #expect(trio.effects.map(\.1) == [.stream(to: trio.id(1), after: 0)])
        #expect(!trio.replicas[1].needsReminder)
    }

    @Test("one unknown attempt keeps a takeover open, and it is repeated")
    func notWithdrawn() throws {
        var (trio, change) = try Self.takingOver()
        trio.on(1) { $0.decided(change, .unknown, into: &$1) }
        for attempts in 3...8 {
            trio.on(1) { $0.decided(change, .notCommitted, into: &$1) }
            trio.on(1) { $0.remind(into: &$1) }
            #expect(trio.replicas[1].proposal == change && trio.proposals.count == attempts)
        }
        #expect(trio.replicas[1].awaitsArbiter)
    }

    @Test("a drop that leaves one member is withdrawn only after its write, whose record is voided")
    func withdrawnDrop() throws {
        var trio = Trio()
        let (second, third) = (trio.id(1), trio.id(2))
        trio.on(0) { $0.lost(third, into: &$1) }
        let first = try #require(trio.proposals.last)
        trio.on(0) { $0.decided(first, .applied, into: &$1) }
        trio.on(0) { $0.lost(second, into: &$1) }
        trio.on(0) { $0.withdraw(against: second, into: &$1) }
        let change = try #require(trio.replicas[0].proposal)
        trio.append(0)
        trio.on(0) { $0.secured(epoch: 3, 0, incarnation: 0, into: &$1) }
        #expect(trio.replicas[0].committed == 0)
        trio.on(0) { $0.decided(change, .notCommitted, into: &$1) }
        #expect(trio.replicas[0].committed == 1 && trio.replicas[0].mayAnswer)
        #expect(trio.effects.contains { $0.1 == .secure(epoch: 1) })
    }

    @Test("commits stop waiting for a silent learner whose admission has failed")
    func withdrawnAdmission() throws {
        var trio = Trio()
        let third = trio.id(2)
        trio.on(0) { $0.lost(third, into: &$1) }
        let drop = try #require(trio.proposals.last)
        trio.on(0) { $0.decided(drop, .applied, into: &$1) }
        trio.on(0) { $0.invite(third, into: &$1) }
        let change = try #require(trio.replicas[0].proposal)
        trio.silent = [2]
        trio.append(0)
        trio.on(0) { $0.withdraw(admitting: third, into: &$1) }
        #expect(trio.replicas[0].committed == 0)
        trio.on(0) { $0.decided(change, .notCommitted, into: &$1) }
        #expect(trio.replicas[0].committed == 1 && trio.replicas[0].learners == 0)
    }

    @Test("while somebody is being admitted or dropped, both sides must hold what is acknowledged")
    func bothSides() throws {
        var trio = Trio()
        let third = trio.id(2)
        trio.on(0) { $0.lost(third, into: &$1) }
        var change = try #require(trio.proposals.last)
        trio.append(0)
        #expect(trio.replicas[0].committed == 1)
        trio.on(0) { $0.decided(change, .applied, into: &$1) }
        trio.on(0) { $0.invite(third, into: &$1) }
        change = try #require(trio.proposals.last)
        #expect(change.next.has(third))
        trio.silent = [2]
        trio.append(0)
        #expect(trio.replicas[0].committed == 1)
    }
}
