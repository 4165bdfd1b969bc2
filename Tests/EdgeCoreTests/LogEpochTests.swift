import EdgeCore
import EdgeMemory
import EdgeTypes
import Testing

@Suite("The epoch of a log")
struct LogEpochTests {
    /// Entries of the earlier epoch may still come, and must follow from a snapshot that is made now.
    @Test("a copy keeps its epoch when it learns of a later configuration")
    func keptEpoch() {
        let (me, other) = (ReplicaID(node: 0, boot: 1), ReplicaID(node: 1, boot: 1))
        var node = EdgeNode(NodeConfiguration(shards: 1, nodes: 2, replica: me))
        var batch = RequestBatch(capacity: 1)
        var effects = EffectBuffer(capacity: 1)
        batch.replicas = [
            .configuration(ShardConfiguration(shard: 0, epoch: 5, primary: other, members: [other]))
        ]
        node.step(batch, now: Instant(wallMs: 1), into: &effects)
        let epoch = node.epoch(of: 0)
        #expect(epoch == 1)
    }
}
