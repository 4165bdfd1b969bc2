import EdgeCluster
import EdgeTypes

/// The logs that a node with replicas found on its disk, without those that are shorter than the disk's
/// own records say.
package struct HeldAtStart: Sendable {
    /// By shard; nil if the log cannot be used.
    package let logs: [ReplicaAgent.Held?]
    /// The disk's small records, without those of shards that are lost.
    package let records: [SoleRecord]
    /// By shard: the epoch at which its log began.
    package let born: [ShardID: UInt32]
    /// Shards that are not as the last process left them, and why.
    package let lost: [ShardID: String]
    package let acceptsLoss: Bool

    /// - Parameter unreadable: the shards that recovery has dropped, and why.
    package init(
        _ held: [ReplicaAgent.Held?], records all: [SoleRecord], unreadable: [ShardID: String],
        acceptsLoss: Bool
    ) {
        self.acceptsLoss = acceptsLoss
        var lost = unreadable
        let records = all.filter { unreadable[$0.shard] == nil }
        born = Dictionary(uniqueKeysWithValues: records.map { ($0.shard, $0.born) })
        for record in records {
            let last = held[Int(record.shard)]?.last ?? 0
            guard last < record.least else { continue }
            lost[record.shard] = "it has \(last) entries of at least \(record.least)"
        }
        self.lost = lost
        logs = held.enumerated().map { lost[ShardID($0)] == nil ? $1 : nil }
        // Without its record, a shard whose loss is accepted is opened sealed.
        self.records = acceptsLoss ? records.filter { lost[$0.shard] == nil } : records
    }
}
