import EdgeTypes
import Testing

@testable import EdgeCluster

/// The store is down throughout, and has no entry. Node 1 is restarted, and node 0 leads meanwhile.
@Suite("A restarted node's own log")
struct KeptLogTests {
    private static let primary = ReplicaID(node: 0, boot: 1)
    private static let earlier = ReplicaID(node: 1, boot: 1)
    private static let later = ReplicaID(node: 1, boot: 2)

    /// Two replicas, whose disks and arbiter reply at once.
    private struct Pair {
        var replicas: [ShardReplica]
        var copies = 0
        /// The sequence after which the primary last began to send entries.
        var streamedAfter: UInt64?
        /// The primary no longer has the entries that a follower missed.
        var lacksTail = false
        private var pending: [(of: Int, ReplicaEffect)] = []

        /// Both hold `entries`, and then node 1 is dropped.
        init(entries: Int, handsOver: Bool = false) {
            let ids = [KeptLogTests.primary, KeptLogTests.earlier]
            replicas = ids.map { ShardReplica(shard: 0, me: $0, hasStore: true) }
            let leader = handsOver ? 1 : 0
            let first = ShardConfiguration(shard: 0, epoch: 1, primary: ids[leader], members: ids)
            on(1 - leader) { $0.found(first, into: &$1) }
            on(leader) { $0.found(first, into: &$1) }
            append(entries, at: leader)
            if handsOver {
                // It stops before it has replied to the new primary's handshake.
                let next = first.next(primary: ids[0], members: ids)
                restart(as: KeptLogTests.later, keeping: nil)
                on(0) { $0.receive(.stale(next), from: ids[1], into: &$1) }
            }
            restart(as: KeptLogTests.later, keeping: nil)
            on(0) { $0.lost(ids[1], into: &$1) }
        }

        var members: [ReplicaID] { replicas[0].configuration?.members ?? [] }

        mutating func restart(as id: ReplicaID, keeping log: KeptLog?) {
            replicas[1] = ShardReplica(shard: 0, me: id, hasStore: true)
            replicas[1].keep(log)
        }

        mutating func rejoin(as id: ReplicaID = KeptLogTests.later, keeping log: KeptLog?) {
            restart(as: id, keeping: log)
            on(0) { $0.invite(id, into: &$1) }
        }

        mutating func append(_ count: Int, at index: Int = 0) {
            for _ in 0..<count {
                on(index) { replica, effects in
                    let entry = ReplicaMessage.entries(
                        epoch: replica.configuration?.epoch ?? 0,
                        first: replica.append(into: &effects), count: 1)
                    for follower in replica.streaming { effects.append(.send(entry, to: follower)) }
                }
            }
        }

        /// Tells one replica something, and does all that follows from it.
        mutating func on(
            _ index: Int, _ body: (inout ShardReplica, inout [ReplicaEffect]) -> Void
        ) {
            tell(index, body)
            while !pending.isEmpty {
                let (index, effect) = pending.removeFirst()
                execute(effect, index)
            }
        }

        private mutating func tell(
            _ index: Int, _ body: (inout ShardReplica, inout [ReplicaEffect]) -> Void
        ) {
            var effects: [ReplicaEffect] = []
            body(&replicas[index], &effects)
            for effect in effects { pending.append((index, effect)) }
        }

        private mutating func execute(_ effect: ReplicaEffect, _ index: Int) {
            let own = replicas[index]
            let epoch = own.configuration?.epoch ?? 0
            switch effect {
            case .send(let message, let to) where replicas[Int(to.node)].me == to:
                tell(Int(to.node)) { $0.receive(message, from: own.me, into: &$1) }
            case .stream(let to, let after) where after < own.last && lacksTail:
                tell(index) { $0.outran(to, into: &$1) }
            case .stream(let to, let after) where after < own.last:
                streamedAfter = after
                let tail = ReplicaMessage.entries(
                    epoch: epoch, first: after + 1, count: own.last - after)
                pending.append((index, .send(tail, to: to)))
            case .copy(let to):
                copies += 1
                tell(Int(to.node)) { replica, effects in
                    if replica.last != 0 { replica.dropLog(into: &effects) }
                    replica.receive(
                        .copy(epoch: epoch, last: own.last), from: own.me, into: &effects)
                    replica.based(into: &effects)
                }
            case .propose(let change):
                tell(index) { $0.decided(change, .applied, into: &$1) }
            case .flush:
                tell(index) { $0.flushed(own.last, incarnation: own.incarnation, into: &$1) }
            case .secure(let next):
                tell(index) {
                    $0.secured(epoch: next, own.last, incarnation: own.incarnation, into: &$1)
                }
            default: break
            }
        }
    }

    private static func log(_ last: UInt64, boot: UInt64 = 1, epoch: UInt32 = 1) -> KeptLog {
        KeptLog(boot: boot, logEpoch: epoch, last: last, born: 1)
    }

    @Test(
        "it gets only the entries that it missed, and is admitted", arguments: [0, 3],
        [false, true])
    func admitted(entries: Int, handsOver: Bool) {
        var pair = Pair(entries: entries, handsOver: handsOver)
        pair.append(4)
        pair.rejoin(keeping: Self.log(UInt64(entries)))
        #expect(pair.members == [Self.primary, Self.later])
        #expect(pair.copies == 0 && pair.streamedAfter == UInt64(entries))
        pair.append(1)
        #expect(pair.replicas[1].role == .backup && pair.replicas[1].last == UInt64(entries + 5))
        #expect(pair.replicas[0].committed == UInt64(entries + 5))
    }

    enum Doubt: CaseIterable {
        case crashed, otherProcess, shorter, longer, longerThanHandedOver, laterEpoch
        case tailGone, copySent, primaryChanged
    }

    @Test("in any doubt it gets a copy, and waits for the store", arguments: Doubt.allCases)
    func copied(doubt: Doubt) {
        var pair = Pair(entries: 3, handsOver: doubt == .longerThanHandedOver)
        pair.append(4)
        var log: KeptLog? = Self.log(3)
        switch doubt {
        case .crashed: log = nil
        case .otherProcess: log = Self.log(3, boot: 2)
        case .shorter: log = Self.log(2)
        case .longer: log = Self.log(8)
        case .longerThanHandedOver: log = Self.log(4)
        case .laterEpoch: log = Self.log(3, epoch: 9)
        case .tailGone: pair.lacksTail = true
        case .copySent: pair.rejoin(keeping: nil)
        case .primaryChanged:
            let other = ReplicaID(node: 2, boot: 1)
            let away = ShardConfiguration(
                shard: 0, epoch: 5, primary: other, members: [Self.primary, other])
            // Only the configurations matter here.
            var effects: [ReplicaEffect] = []
            pair.replicas[0].adopt(away, into: &effects)
            pair.on(0) {
                $0.adopt(away.next(primary: Self.primary, members: [Self.primary]), into: &$1)
            }
        }
        let last = ReplicaID(node: 1, boot: 3)
        let copies = pair.copies
        pair.rejoin(as: last, keeping: log)
        #expect(pair.copies == copies + 1 && pair.members == [Self.primary])
        #expect(pair.replicas[0].awaitsStore(toAdmit: last))
        pair.on(0) { $0.stored(upTo: 6, into: &$1) }
        #expect(pair.members == [Self.primary])
        pair.on(0) { $0.stored(upTo: 7, into: &$1) }
        #expect(pair.members == [Self.primary, last])
    }

    @Test("a claim to the own log counts for nothing once a copy is on its way")
    func lateClaim() throws {
        var pair = Pair(entries: 3)
        pair.append(4)
        var effects: [ReplicaEffect] = []
        pair.replicas[0].invite(Self.later, into: &effects)
        let greeting = try #require(pair.replicas[0].followers.last?.greeting)
        pair.replicas[0].outran(Self.later, into: &effects)
        pair.on(0) {
            $0.receive(.kept(epoch: 2, last: 7, greeting: greeting), from: Self.later, into: &$1)
        }
        #expect(pair.members == [Self.primary])
    }

    @Test("entries that do not follow from the own log are replaced by a copy")
    func diverged() throws {
        var pair = Pair(entries: 3)
        pair.append(4)
        var effects: [ReplicaEffect] = []
        pair.replicas[0].invite(Self.later, into: &effects)
        let greeting = try #require(pair.replicas[0].followers.last?.greeting)
        for message in [
            ReplicaMessage.kept(epoch: 2, last: 3, greeting: greeting), .diverged(epoch: 2),
        ] {
            pair.replicas[0].receive(message, from: Self.later, into: &effects)
        }
        #expect(effects.suffix(2) == [.stream(to: Self.later, after: 3), .copy(to: Self.later)])
    }

    @Test("a second restart continues the log that the second process left, and no older one")
    func twice() {
        for (boot, isAdmitted) in [(UInt64(2), true), (1, false)] {
            var pair = Pair(entries: 3)
            pair.append(4)
            pair.rejoin(keeping: Self.log(3))
            pair.on(0) { $0.lost(Self.later, into: &$1) }
            pair.append(1)
            pair.rejoin(as: ReplicaID(node: 1, boot: 3), keeping: Self.log(7, boot: boot))
            #expect((pair.members.count == 2) == isAdmitted)
        }
    }

    // MARK: The agent

    private static func agent(cleanBoot: UInt64?, _ evidence: LogEvidence) -> ReplicaAgent {
        ReplicaAgent(
            later, plan: ReplicaPlan(replicas: 3, candidates: [[0, 1, 2]]), nodes: 3,
            sole: [SoleRecord(shard: 0, epoch: 0, boot: 1, born: 1)],
            held: [ReplicaAgent.Held(logEpoch: 1, last: 3)], cleanBoot: cleanBoot,
            evidence: evidence, nowNs: 1)
    }

    @Test("a log is kept after a clean stop, until its shard has another primary")
    func kept() {
        let third = ReplicaID(node: 2, boot: 1)
        let row = ShardConfiguration(
            shard: 0, epoch: 2, primary: Self.primary, members: [Self.primary, third])
        let intact = LogEvidence(lives: DirectoryLives(boots: [1]), stored: [])
        var (short, cut) = (intact, intact)
        short.short[0] = .filesMissing
        cut.isCut = true
        let cases: [(UInt64?, LogEvidence, Bool)] = [
            (1, intact, true), (nil, intact, false), (1, short, false), (1, cut, false),
        ]
        for (cleanBoot, evidence, isKept) in cases {
            var agent = Self.agent(cleanBoot: cleanBoot, evidence)
            var outputs: [AgentOutput] = []
            agent.beacon(1, from: Self.primary, nowNs: 2, into: &outputs)
            #expect((outputs.first == .keep(0, Self.log(3))) == isKept)
            agent.read([row], revision: 1, nowNs: 3, into: &outputs)
            #expect(outputs.contains(.forget(0)) != isKept)
            agent.heard(row.next(primary: third, members: [third]), nowNs: 4, into: &outputs)
            #expect(outputs.contains(.forget(0)))
        }
    }

    @Test("copies that wait for the store hold up no other shard's repair, and are counted")
    func waits() {
        let count = 2 * ReplicaAgent.usualAtOnce
        var agent = ReplicaAgent(
            Self.primary,
            plan: ReplicaPlan(replicas: 2, candidates: Array(repeating: [0, 1], count: count)),
            nodes: 2, nowNs: 1)
        var outputs: [AgentOutput] = []
        let rows = (0..<count).map {
            ShardConfiguration(
                shard: ShardID($0), epoch: 2, primary: Self.primary, members: [Self.primary])
        }
        agent.read(rows, revision: 1, nowNs: 1, into: &outputs)
        agent.linked(Self.later, nowNs: 1)
        var nowNs: UInt64 = 1
        for _ in 0..<6 {
            nowNs += 50_000_000
            var wanted: [AgentOutput] = []
            agent.beacon(1, from: Self.later, nowNs: nowNs, into: &outputs)
            agent.tick(nowNs: nowNs, into: &wanted)
            for output in wanted {
                switch output {
                case .beacon(let number, let to):
                    agent.beaconAnswered(number, from: to, nowNs: nowNs, into: &outputs)
                case .invite(let shard, let to): agent.awaitsStore(shard, to, nowNs: nowNs)
                default: break
                }
            }
        }
        #expect(agent.shardsAwaitingStore(nowNs: nowNs) == count)
        #expect(agent.shardsAwaitingStore(nowNs: nowNs + 3_000_000_000) == 0)
    }
}
