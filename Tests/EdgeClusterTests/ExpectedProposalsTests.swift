import EdgeCluster
import EdgeTypes
import Testing

@Suite("The proposals of one tick")
struct ExpectedProposalsTests {
    private var agent: ReplicaAgent
    private let changes: [ConfigurationChange]
    private var outputs: [AgentOutput] = []
    private let nowNs: UInt64 = 3_000_000_000

    /// The only peer has just been found silent, and a poll is due. The peer leads two of three shards.
    init() {
        let (me, peer) = (ReplicaID(node: 0, boot: 1), ReplicaID(node: 1, boot: 1))
        changes = (0..<3).map { (shard: ShardID) in
            let row = ShardConfiguration(
                shard: shard, epoch: 2, primary: shard == 0 ? me : peer, members: [me, peer])
            return ConfigurationChange(expected: row, next: row.next(primary: me, members: [me]))
        }
        let plan = ReplicaPlan(replicas: 2, candidates: [[0, 1], [1, 0], [1, 0]])
        agent = ReplicaAgent(me, plan: plan, nodes: 2, nowNs: 1)
        agent.read(changes.map(\.expected), revision: 1, nowNs: 1, into: &outputs)
        agent.beacon(1, from: peer, nowNs: 1, into: &outputs)
        agent.tick(nowNs: 1, into: &outputs)
        agent.tick(nowNs: nowNs, into: &outputs)
    }

    private var calls: [AgentOutput] {
        outputs.filter {
            if case .compareAndSet = $0 { true } else { $0 == .read(after: 1) }
        }
    }

    @Test("go to the arbiter in one call as soon as the last core has proposed")
    mutating func together() {
        for change in changes { agent.propose([change], nowNs: nowNs, into: &outputs) }
        #expect(calls == [.compareAndSet(changes)])
    }

    @Test("wait for a slow core only until the next tick")
    mutating func slowCore() {
        agent.propose([changes[0]], nowNs: nowNs, into: &outputs)
        #expect(calls.isEmpty)
        agent.tick(nowNs: nowNs + 50_000_000, into: &outputs)
        #expect(calls == [.compareAndSet([changes[0]])])
    }

    @Test("delay a poll by one tick at most")
    mutating func poll() {
        #expect(calls.isEmpty)
        agent.tick(nowNs: nowNs + 50_000_000, into: &outputs)
        #expect(calls == [.read(after: 1)])
    }
}
