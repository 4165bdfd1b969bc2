import EdgeCore
import EdgeMemory
import EdgeReplica
import EdgeTypes
import Testing

@Suite("A follower's acknowledgements")
struct AcknowledgementTests {
    private static let me = ReplicaID(node: 0, boot: 1)
    private static let first = ReplicaID(node: 1, boot: 1)
    private static let second = ReplicaID(node: 2, boot: 1)

    private enum Sent: Equatable {
        case one(ShardID, ReplicaMessage, to: ReplicaID)
        case positions([ShardPosition], to: ReplicaID)
    }

    /// Records what a core sends, and what it tells the node's cores.
    private final class Host: CoreHost {
        var node = EdgeNode(
            NodeConfiguration(shards: 4, nodes: 3, replica: AcknowledgementTests.me))
        var sent: [Sent] = []
        var told: [(input: ReplicaInput, core: Int)] = []
        let stepNs: UInt64 = 0
        let pacer = CopyPacer(nowNs: { 0 }, after: { _, _ in })
        let lanePositions: (submitted: UInt64, committed: UInt64) = (0, 0)

        init(spoken: UInt16) {
            var batch = RequestBatch()
            var effects = EffectBuffer()
            batch.spoken = spoken
            node.step(batch, now: Instant(wallMs: 1_000), into: &effects)
        }

        func withCore<Result>(_ body: (borrowing EdgeNode) -> Result) -> Result { body(node) }
        func tell(_ input: ReplicaInput, core: Int) { told.append((input, core)) }

        func send(_ message: ReplicaMessage, _ shard: ShardID, to peer: ReplicaID) {
            sent.append(.one(shard, message, to: peer))
        }

        func send(positions: [ShardPosition], to peer: ReplicaID) {
            sent.append(.positions(positions, to: peer))
        }

        func after(ns: UInt64, _ action: @escaping () -> Void) {}
        func report(_ report: CoreReport) {}
        func publish(_ shard: ShardID, isServing: Bool, born: UInt32, committed: UInt64) {}
        func link(to peer: ReplicaID) -> LinkID? { nil }
        func backlogBytes(to peer: ReplicaID) -> Int { 0 }
        func send(entries: [UInt8], of shard: ShardID, epoch: UInt32, to peer: ReplicaID) {}
        func send(
            piece: BusCopy, _ bytes: UnsafeRawBufferPointer, of shard: ShardID, to peer: ReplicaID
        ) {}
        func flush() {}
        func snapshot(_ shard: ShardID, _ done: @escaping (ShardCopy) -> Void) {}
        func decode(_ bytes: [UInt8], of shard: ShardID, _ done: @escaping (ShardImage?) -> Void) {}
        func release(_ copy: ShardCopy) {}
        func wantDisk() {}
        func persist(
            _ records: [DiskRecord], then snapshot: ShardCopy?, _ done: @escaping (Bool) -> Void
        ) {}
        func noteSnapshot(of shard: ShardID, sequence: UInt64) {}
    }

    private func positions(_ count: Int) -> [ShardPosition] {
        (0..<count).map {
            ShardPosition(shard: ShardID($0 % 4), epoch: 2, last: UInt64(10 + $0), greeting: 3)
        }
    }

    private func outputs(_ positions: [ShardPosition], to peer: ReplicaID) -> [ReplicaOutput] {
        positions.map { .send($0.shard, $0.message, to: peer) }
    }

    private func sent(_ outputs: [ReplicaOutput], spoken: UInt16 = 27) -> [Sent] {
        let host = Host(spoken: spoken)
        CoreReplicas(Self.me, core: 0, of: 1, host: host).execute(outputs)
        return host.sent
    }

    @Test("a step sends each primary one message for all its shards")
    func oneForEachLink() {
        let (four, two) = (positions(4), positions(2))
        #expect(
            sent(outputs(four, to: Self.first) + outputs(two, to: Self.second))
                == [.positions(four, to: Self.first), .positions(two, to: Self.second)])
    }

    @Test("no other message overtakes a position, and none is overtaken")
    func order() {
        let (one, peer) = (positions(1), Self.first)
        let diverged = ReplicaMessage.diverged(epoch: 2)
        let list = Sent.positions(one, to: peer)
        let report = outputs(one, to: peer)
        #expect(
            sent(report + [.send(0, diverged, to: peer)] + report)
                == [list, .one(0, diverged, to: peer), list])
    }

    @Test("more positions than a message holds continue in a second one")
    func limit() {
        let all = positions(BusLimits.positions + 1)
        let parts = [Array(all.dropLast()), Array(all.suffix(1))]
        #expect(sent(outputs(all, to: Self.first)) == parts.map { .positions($0, to: Self.first) })
    }

    @Test("beside the previous release, each shard has its own message")
    func protocol26() {
        let two = positions(2)
        #expect(
            sent(outputs(two, to: Self.first), spoken: 26)
                == two.map { .one($0.shard, $0.message, to: Self.first) })
    }

    @Test("the primary gives each position to the core of its shard")
    func routing() {
        let (host, all) = (Host(spoken: 27), positions(4))
        let core = CoreReplicas(Self.me, core: 0, of: 2, host: host)
        let nothing = UnsafeRawBufferPointer(start: nil, count: 0)
        #expect(core.receive(.positions(all), nothing, from: Self.first, on: 1))
        #expect(host.told.map(\.core) == [0, 1, 0, 1])
        for (told, position) in zip(host.told, all) {
            guard case .message(position.shard, position.message, Self.first) = told.input else {
                Issue.record("\(told.input) is not \(position)")
                continue
            }
        }
    }
}
