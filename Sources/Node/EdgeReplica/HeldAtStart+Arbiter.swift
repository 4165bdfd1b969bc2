import EdgeCluster
import EdgeRecovery
import EdgeTypes

/// A node ends itself if its disk and the arbiter contradict each other.
extension HeldAtStart {
    /// - Parameter rows: what the arbiter knows of all shards.
    /// - Returns: the shards that are opened without their log, and why it cannot be read.
    func check(
        _ rows: [ShardConfiguration], me: ReplicaID, _ facts: ClusterFacts
    ) throws(ReplicaEvent.Reason) -> [(shard: ShardID, error: String)] {
        if rows.contains(where: { $0.members.contains { $0.node == me.node && $0.boot > me.boot } })
        {
            throw .laterStart
        }
        try checkEpochs(rows, facts)
        var given: [(shard: ShardID, error: String)] = []
        // No other node has such a shard, so going on without it would drop it for good.
        for row in rows where row.members.allSatisfy({ $0.node == me.node }) {
            guard let error = lost[row.shard] else { continue }
            guard acceptsLoss else { throw .onlyCopyUnreadable(row.shard, error: error) }
            given.append((row.shard, error))
        }
        return given
    }

    /// Entries come after the first configuration, so an arbiter without it is another one.
    private func checkEpochs(_ rows: [ShardConfiguration], _ facts: ClusterFacts)
        throws(ReplicaEvent.Reason)
    {
        var epochs = Array(repeating: UInt32(0), count: logs.count)
        for row in rows where Int(row.shard) < epochs.count {
            // A log that is rebuilt from the store has its epoch before the arbiter does.
            let isRebuilt = row.members.allSatisfy(facts.isForgotten)
            epochs[Int(row.shard)] = row.epoch + (isRebuilt ? 1 : 0)
        }
        for (shard, log) in logs.enumerated() {
            guard let log, log.last > 0 else { continue }
            guard epochs[shard] > 0 else { throw .arbiterLacksShard(ShardID(shard)) }
            // The row's primary may lack what was acknowledged at the later epoch.
            guard epochs[shard] >= log.logEpoch else {
                throw .arbiterOlder(ShardID(shard), epoch: epochs[shard], diskEpoch: log.logEpoch)
            }
        }
    }
}
