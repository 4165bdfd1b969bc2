import EdgeCluster
import EdgeMemory
import EdgeTypes
import Testing

@testable import CoreTestSupport
@testable import EdgeCore

/// A shard that comes to another node, and what becomes of a `memory` rain on it.
@Suite struct HandOverTests {
    private static let me = ReplicaID(node: 0, boot: 1)
    private static let other = ReplicaID(node: 1, boot: 1)

    /// A node that follows a shard, with a disk that takes everything at once.
    private struct Follower: ~Copyable {
        var node = EdgeNode(NodeConfiguration(shards: 1, nodes: 2, replica: HandOverTests.me))
        var isArbiterStalled = false
        var undecided: [ConfigurationChange] = []

        mutating func step(_ batch: borrowing RequestBatch) -> EffectBuffer {
            var effects = EffectBuffer()
            let now = Instant(wallMs: TestNode.startMs + 10, monotonicNs: 7_000_000_000)
            node.step(batch, now: now, into: &effects)
            return effects
        }

        /// Tells it something, then what disk and arbiter make of what follows.
        mutating func tell(_ input: ReplicaInput) {
            var inputs = [input]
            while !inputs.isEmpty {
                var batch = RequestBatch()
                batch.replicas = inputs
                inputs = []
                let effects = step(batch)
                for output in effects.replicas {
                    switch output {
                    case .learned(let shard, let incarnation):
                        inputs.append(.based(shard, incarnation: incarnation))
                    case .secure(let shard, let epoch, _, let last, let incarnation):
                        inputs.append(
                            .secured(shard, epoch: epoch, last: last, incarnation: incarnation))
                    case .propose(let change) where isArbiterStalled: undecided.append(change)
                    case .propose(let change): inputs.append(.decided(change, .applied))
                    default: break
                    }
                }
                if effects.wantsDisk { inputs.append(.durable(position: .max)) }
            }
        }

        mutating func grab(_ user: UserID) -> Outcome? {
            var batch = RequestBatch()
            batch.requests.append(Ask.grab("r", user).request)
            let effects = step(batch)
            return effects.replies.count == 1 ? effects.replies[0].outcome : nil
        }
    }

    private func row(_ epoch: UInt32, _ primary: ReplicaID, _ members: ReplicaID...)
        -> ShardConfiguration
    {
        ShardConfiguration(shard: 0, epoch: epoch, primary: primary, members: members)
    }

    /// The backup of a shard with a `memory` rain, in which user 1 has a packet.
    private func backup() throws -> Follower {
        let before = TestNode(shards: 1)
        #expect(before.send(.rain("r", fen: 1_000, count: 10, durability: .memory)).isOK)
        #expect(before.send(.grab("r", 1)).result == .granted)
        var copy = ByteSink()
        before.nodes[0].writeSnapshot(0, into: &copy)
        let last = before.sequence(of: 0)

        var follower = Follower()
        let (me, other) = (Self.me, Self.other)
        follower.tell(
            .message(
                0, .begin(row(1, other, other), last: last, asLearner: true, greeting: 1),
                from: other))
        let image = try ShardImage(of: 0, follower.node.configuration, copy.bytes)
        follower.tell(.copy(0, epoch: 1, last: last, image, from: other))
        follower.tell(
            .message(
                0, .begin(row(2, other, other, me), last: last, asLearner: false, greeting: 2),
                from: other))
        return follower
    }

    @Test("a stop is not clean from the proposal of a takeover until the shard is served")
    func stopDuringTakeover() throws {
        var follower = try backup()
        var owed = [follower.node.owesQuarantine]
        follower.isArbiterStalled = true
        follower.tell(.graceIsOver(Self.other))
        owed.append(follower.node.owesQuarantine)
        let undecided = follower.undecided
        follower.tell(.decided(try #require(undecided.first), .applied))
        owed.append(follower.node.owesQuarantine)
        #expect(owed == [false, true, false])
    }

    /// Though who gave it has left before it is served.
    @Test(
        "what was handed over is granted on; what a dead node may have granted is not",
        arguments: [true, false])
    func memoryRain(isHandedOver: Bool) throws {
        var follower = try backup()
        let (me, other) = (Self.me, Self.other)
        if isHandedOver {
            follower.tell(.message(0, .stale(row(3, me, other, me)), from: other))
            // The other has not told what it holds.
            let isEarly = follower.node.isServing(0)
            #expect(!isEarly)
            follower.tell(.drop(0, other))
        } else {
            follower.tell(.graceIsOver(other))
        }
        let answers = [follower.grab(1), follower.grab(2)]
        #expect(answers == [.repeat, isHandedOver ? .granted : .lost])
    }
}
