import EdgeCore
import EdgeJournal
import EdgeMemory
import EdgeRecovery
import EdgeTypes

/// Checkpoints in the store. A simulated primary offers every snapshot that it saves, which is far
/// more often than a server does.
extension SimulatedNode {
    func draftCheckpoint(_ copy: ShardCopy) {
        let core = cores[Int(copy.shard) % coreCount]
        guard world.scenario.hasCheckpoints, core.node.isServing(copy.shard) else { return }
        let draft = Checkpoint(
            header: copy.snapshot.header, content: Array(copy.snapshot.content.bytes))
        losses?.drafts.removeAll { $0.checkpoint.header.shard == copy.shard }
        losses?.drafts.append((draft, core.node.incarnation(of: copy.shard)))
    }

    /// Publishes the drafts that the store has reached, and cuts its log.
    func publishCheckpoints() throws {
        guard let drafts = losses?.drafts, !drafts.isEmpty, let history = try? store.openHistory()
        else { return }
        let served = Set(servedShards.map(\.shard))
        losses?.drafts = try drafts.filter { draft, incarnation in
            guard let isConfirmed = try history.confirms(draft.header) else { return true }
            let shard = draft.header.shard
            if isConfirmed, served.contains(shard),
                cores[Int(shard) % coreCount].node.incarnation(of: shard) == incarnation
            {
                store.log.publish(draft)
            }
            return false
        }
        if store.log.cut(shardCount: world.scenario.shards) { world.probe(.storeLogCut) }
    }

    /// Replaces a replica's short log, if the store has a checkpoint beyond it.
    func takeCheckpoint(of shard: ShardID) throws {
        let core = cores[Int(shard) % coreCount]
        guard core.node.takesCheckpoint(shard), let directory,
            let checkpoint = try store.openHistory().checkpoint(
                after: core.node.standing(of: shard))
        else { return }
        try checkpoint.save(to: directory)
        let image = try checkpoint.content.withUnsafeBytes {
            try ShardImage(of: shard, core.node.configuration, $0)
        }
        try core.node.restore(checkpoint: image)
        world.probe(.checkpointRestored)
    }
}
