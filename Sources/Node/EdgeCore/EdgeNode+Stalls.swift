import EdgeMachine
import EdgeMemory
import EdgeTypes

/// A shard that cannot commit gives up its lease, so that every path rejects its requests without
/// a further check.
extension EdgeNode {
    mutating func noteStalled(_ streams: UInt64) {
        log.stalledStreams = streams
        for local in 0..<log.shards.count where log.shards[local].isServing { renewLease(local) }
    }

    /// True if the disk, or the stream on which the shard's replies wait, commits nothing.
    func isStalled(_ local: Int) -> Bool {
        let disk: UInt64 = 1 << UInt64(CommitStream.disk)
        let own: UInt64 = 1 << UInt64(CommitStream.number(log.shards[local].stream))
        return log.stalledStreams & (disk | own) != 0
    }
}
