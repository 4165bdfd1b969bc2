import EdgeMachine
import EdgeMemory
import EdgeTypes
import Testing

@testable import EdgeCore

/// Requests for a shard that nobody serves wait a moment: not too many, and not for long.
@Suite struct MovingTests {
    private static let beganNs: UInt64 = 7_000_000_000

    /// One step with so many grabs of a rain whose home nobody serves.
    ///
    /// - Returns: the answers.
    private func step(_ node: inout EdgeNode, grabs: Range<UInt32>, afterNs: UInt64) -> [Reply] {
        var batch = RequestBatch()
        for position in grabs {
            let ticket = Ticket(core: 0, generation: 0, connection: 0, position: position)
            batch.requests.append(
                Request(ticket: ticket, operation: .grab, pool: .of(.rain, "r"), user: 1))
        }
        var effects = EffectBuffer()
        let now = Instant(wallMs: 1_000, monotonicNs: Self.beganNs + afterNs)
        node.step(batch, now: now, into: &effects)
        return (0..<effects.replies.count).map { effects.replies[$0] }
    }

    @Test("whoever finds the queue full, or has waited for too long, is told to try again")
    func limits() {
        let me = ReplicaID(node: 0, boot: 1)
        var node = EdgeNode(NodeConfiguration(shards: 1, nodes: 2, replica: me))
        let limit = UInt32(ShardLog.movingLimit)

        let refused = step(&node, grabs: 0..<limit + 1, afterNs: 0)
        #expect(refused.map(\.ticket.position) == [limit])
        let early = step(&node, grabs: 0..<0, afterNs: ShardLog.movingNs - 1)
        #expect(early.isEmpty)
        let late = step(&node, grabs: 0..<0, afterNs: ShardLog.movingNs)
        #expect(late.map(\.ticket.position) == Array(0..<limit))
        #expect((refused + late).allSatisfy { $0.shape == .error && $0.error == .tryAgain })
        // There is room again.
        let next = step(&node, grabs: 0..<1, afterNs: ShardLog.movingNs)
        #expect(next.isEmpty)
    }
}
