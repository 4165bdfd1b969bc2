import EdgeCore
public import EdgeJournal
import EdgeMemory
public import EdgeTypes

/// What a start does with a recovery whose logs may be short or damaged.
extension NodeRecovery {
    /// Where the log of a shard ends, while the cores are here.
    public func end(of shard: ShardID) -> EntryHeader {
        cores[Int(shard) % cores.count].standing(of: shard)
    }

    /// As `EdgeNode.poolNames`, while the cores are here.
    public func poolNames(on shard: ShardID) -> [String] {
        cores[Int(shard) % cores.count].poolNames(on: shard)
    }

    /// After `run` has stopped at damage: saves what was read before it as snapshots, so that the
    /// journal can be set aside without losing that part.
    public func saveWhatWasRead(to directory: JournalDirectory) throws(JournalError) {
        _ = applyWaiting()
        for core in 0..<cores.count {
            for shard in cores[core].shardIDs where cores[core].sequence(of: shard) > 0 {
                var content = ByteSink()
                cores[core].writeSnapshot(shard, into: &content)
                let end = end(of: shard)
                let header = SnapshotHeader(
                    shard: shard, epoch: end.epoch, sequence: end.sequence,
                    lane: JournalLane(boot: 0, core: 0), position: 0)
                try directory.snapshots.save(header, committed: 0, content: content.bytes)
            }
        }
    }
}
