import EdgeJournal
import EdgeLedger
import EdgeTypes

extension JournalDirectory {
    /// Removes the journal files that are past their retention, as far as the store and two
    /// snapshot files have their entries. It blocks.
    ///
    /// - Parameters:
    ///   - stored: how far the store has each shard; nil if there is no store.
    ///   - unreadable: shards that have left this node, and whose log here cannot be replayed.
    /// - Returns: the shards that keep such a file until they get a new snapshot, in order.
    package func removeExpired(
        sealedBeforeMs: UnixMs, nowMs: UnixMs, stored: WatermarkTable?,
        unreadable: Set<ShardID> = []
    ) throws(JournalError) -> [ShardID] {
        var covered = try snapshots.coveredSequences(keeping: 2)
        if let stored {
            var ends = ShardSequences()
            for shard in stored.shards { ends[shard] = stored[shard].sequence }
            covered = covered.lowered(to: ends)
        }
        var unsaved: Set<ShardID> = []
        try removeSegments(coveredBy: covered, sealedBeforeMs: sealedBeforeMs, nowMs: nowMs) {
            shard, epoch, sequence throws(JournalError) in
            // What the store lacks of an earlier epoch was never committed.
            if let mark = stored?[shard], mark.sequence < sequence, mark.epoch <= epoch {
                return false
            }
            if unreadable.contains(shard) { return true }
            if try snapshots.holdTwice(shard, epoch: epoch, sequence: sequence) { return true }
            unsaved.insert(shard)
            return false
        }
        return unsaved.sorted()
    }
}
