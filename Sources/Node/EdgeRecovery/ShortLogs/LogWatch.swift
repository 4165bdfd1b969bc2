import EdgeLedger
import EdgeReconciler
import EdgeTypes

/// The cores of a running node, as a `LogWatch` uses them.
package protocol ServedLogs {
    /// The last entry of each shard that is served here.
    func served() -> [(shard: ShardID, sequence: UInt64)]
    /// The epoch of a shard's log.
    func epoch(of shard: ShardID) -> UInt32
    /// Gives a shard's core `ReplicaInput.fence`.
    ///
    /// - Returns: the log's last sequence and the shard's pools; nil if the shard was not served.
    func fence(_ shard: ShardID) -> (sequence: UInt64, pools: [String])?
}

/// Fences the shards that the store contradicts while the node runs. The reconciler calls it.
package final class LogWatch {
    private let logs: any ServedLogs
    private let losses: any LossKeeper
    private let isReplicated: Bool
    /// What the store said last.
    private var marks = WatermarkTable()

    package init(_ logs: any ServedLogs, _ losses: any LossKeeper, isReplicated: Bool) {
        self.logs = logs
        self.losses = losses
        self.isReplicated = isReplicated
    }

    package func witness() -> StoreWitness {
        StoreWitness(
            inspect: { self.inspect($0) }, fence: { !self.hasSuccessor($0) && self.fence([$0]) })
    }

    func inspect(_ found: WatermarkTable) {
        marks = found
        var (opened, short) = losses.update { (Set($0.unverified.keys), $0.verify(found)) }
        for (shard, last) in logs.served() where found[shard].sequence > last {
            if opened.contains(shard) || !hasSuccessor(shard) { short.insert(shard) }
        }
        _ = fence(short.sorted())
    }

    /// True if a later primary has written to the store. A machine whose clocks stood still while it
    /// was suspended still believes in its lease. Its disk is sound, and it can commit nothing.
    private func hasSuccessor(_ shard: ShardID) -> Bool {
        isReplicated && marks[shard].epoch > logs.epoch(of: shard)
    }

    /// - Returns: true if any of the shards was being served.
    private func fence(_ shards: [ShardID]) -> Bool {
        guard stop(shards, haveDiverged: true) else { return false }
        // Without replicas, one short log puts all shards in doubt.
        if !isReplicated { _ = stop(logs.served().map(\.shard), haveDiverged: false) }
        return true
    }

    private func stop(_ shards: [ShardID], haveDiverged: Bool) -> Bool {
        let fenced = shards.compactMap { shard -> ShortShard? in
            guard let end = logs.fence(shard) else { return nil }
            var short = ShortShard(
                shard: shard, reason: haveDiverged ? .storeAhead : .otherDirectory,
                entries: end.sequence, stored: marks[shard].sequence, sinceMs: marks[shard].timeMs)
            short.add(pools: end.pools)
            return short
        }
        losses.update { $0.fence(fenced, haveDiverged: haveDiverged) }
        do { try losses.save() } catch { losses.note(.notSaved("\(error)")) }
        return !fenced.isEmpty
    }
}
