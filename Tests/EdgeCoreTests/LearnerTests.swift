import EdgeCluster
import EdgeMemory
import EdgeTypes
import Testing

@testable import CoreTestSupport
@testable import EdgeCore
@testable import Pools

/// A node that was started again, and learns a shard before it has read what became of it.
@Suite struct LearnerTests {
    private static let me = ReplicaID(node: 0, boot: 2)
    private static let primary = ReplicaID(node: 1, boot: 1)

    private func step(_ node: inout EdgeNode, _ inputs: [ReplicaInput]) -> [ReplicaOutput] {
        var batch = RequestBatch()
        batch.replicas = inputs
        var effects = EffectBuffer()
        node.step(batch, now: Instant(wallMs: 1_000, monotonicNs: 7_000_000_000), into: &effects)
        return effects.replicas
    }

    @Test("a copy that holds nothing yet is not forgotten: its learner says when the disk has it")
    func emptyCopy() throws {
        var node = EdgeNode(NodeConfiguration(shards: 1, nodes: 2, replica: Self.me))
        let row = ShardConfiguration(
            shard: 0, epoch: 3, primary: Self.primary, members: [Self.primary])
        var empty = ByteSink()
        node.writeSnapshot(0, into: &empty)
        let learned = step(
            &node,
            [
                .message(
                    0, .begin(row, last: 0, asLearner: true, greeting: 1), from: Self.primary),
                .copy(
                    0, epoch: 3, last: 0,
                    try ShardImage(of: 0, node.configuration, empty.bytes), from: Self.primary),
            ])
        let incarnation = try #require(node.replica(of: 0)?.incarnation)
        guard case .learned(0, incarnation) = learned.last else {
            Issue.record("it did not learn: \(learned)")
            return
        }

        #expect(step(&node, [.forget(0)]).isEmpty)
        let based = step(&node, [.based(0, incarnation: incarnation)])
        guard case .send(0, .position(epoch: 3, last: 0, _), Self.primary) = based.first else {
            Issue.record("its primary waits: \(based)")
            return
        }
    }

    @Test("a greeting that another one has overtaken is not answered")
    func overtakenGreeting() throws {
        var learner = ShardReplica(shard: 0, me: Self.me)
        let row = ShardConfiguration(
            shard: 0, epoch: 3, primary: Self.primary, members: [Self.primary])
        var effects: [ReplicaEffect] = []
        for greeting in [6, 5] as [UInt32] {
            learner.receive(
                .begin(row, last: 0, asLearner: true, greeting: greeting), from: Self.primary,
                into: &effects)
        }
        learner.receive(.copy(epoch: 3, last: 9), from: Self.primary, into: &effects)
        #expect(
            effects == [
                .send(.position(epoch: 3, last: 0, greeting: 6), to: Self.primary),
                .send(.position(epoch: 3, last: 9, greeting: 6), to: Self.primary),
            ])
    }

    /// One from before the last greeting may come late, and one that it was too far behind for does.
    @Test("a longer copy takes the place of a shorter one, and not the other way round")
    func longerCopy() throws {
        let rain = TestNode(shards: 1)
        #expect(rain.send(.rain("r", fen: 1_000, count: 10)).isOK)
        var copies: [(last: UInt64, bytes: [UInt8])] = []
        for user in 1...2 as ClosedRange<UserID> {
            #expect(rain.send(.grab("r", user)).result == .granted)
            var copy = ByteSink()
            rain.nodes[0].writeSnapshot(0, into: &copy)
            copies.append((rain.sequence(of: 0), Array(copy.bytes)))
        }

        var node = EdgeNode(NodeConfiguration(shards: 1, nodes: 2, replica: Self.me))
        let row = ShardConfiguration(
            shard: 0, epoch: 3, primary: Self.primary, members: [Self.primary])
        _ = step(
            &node,
            [.message(0, .begin(row, last: 9, asLearner: true, greeting: 1), from: Self.primary)])
        var incarnations: [UInt32] = []
        for copy in [copies[0], copies[1], copies[0]] {
            let image = try copy.bytes.withUnsafeBytes {
                try ShardImage(of: 0, node.configuration, $0)
            }
            let outputs = step(
                &node, [.copy(0, epoch: 3, last: copy.last, image, from: Self.primary)])
            if case .learned(0, let incarnation) = outputs.last { incarnations.append(incarnation) }
        }
        #expect(incarnations.count == 2 && Set(incarnations).count == 2)
        #expect(node.replica(of: 0)?.last == copies[1].last)
        // What the disk has of the first copy says nothing of the second.
        #expect(step(&node, [.based(0, incarnation: incarnations[0])]).isEmpty)
        #expect(!step(&node, [.based(0, incarnation: incarnations[1])]).isEmpty)
    }

    @Test("the orders of a shard that is dropped leave memory over several steps")
    func droppedOrders() throws {
        let sale = TestNode(shards: 1)
        sale.send([.stock("goods", units: 30_000, limit: 1, slices: 1)])
        sale.send((1...30_000).map { .reserve("goods", UserID($0), 1, "q") })
        var copy = ByteSink()
        sale.nodes[0].writeSnapshot(0, into: &copy)
        var node = EdgeNode(NodeConfiguration(shards: 1, nodes: 2, replica: Self.me))
        try node.loadSnapshot(0, copy.bytes)

        var effects = EffectBuffer()
        node.discard(0, into: &effects)
        var steps: UInt64 = 0
        while node.pools.archive.hasRemains, steps < 100 {
            steps += 1
            let now = Instant(wallMs: UnixMs(steps), monotonicNs: steps * 1_000_000)
            node.step(RequestBatch(), now: now, into: &effects)
        }
        #expect((4..<100).contains(steps))
    }
}
