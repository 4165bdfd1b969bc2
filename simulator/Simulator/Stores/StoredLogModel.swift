import EdgeLedger
import EdgeTypes

/// The entries that a store has applied, as a real store gives them back: a claim has lost its slice
/// and its epoch.
struct StoredLogModel {
    /// By shard, in order.
    private(set) var shards: [[StoredEntry]]

    init(shards: Int) { self.shards = Array(repeating: [], count: shards) }

    mutating func add(_ batch: EntryBatch) {
        var entries = batch.others.map { StoredEntry($0.header, $0.entry) }
        for row in batch.claims {
            let header = EntryHeader(
                shard: EntryID.shard(of: row.grantID), epoch: 0,
                sequence: EntryID.sequence(of: row.grantID), timeMs: row.timeMs)
            let claim = Claim(
                pool: row.pool, slice: 0, user: row.user, packet: row.packet,
                amountFen: row.amountFen, requestHash: row.requestHash)
            entries.append(StoredEntry(header, .claim(claim)))
        }
        for entry in entries.sorted(by: { $0.header.sequence < $1.header.sequence }) {
            shards[Int(entry.header.shard)].append(entry)
        }
    }

    /// The entries after `sequence`. A claim gets the epoch of the next entry that has one, or else
    /// that of the shard's watermark, `end`.
    func read(_ shard: ShardID, after sequence: UInt64, end: Watermark) -> [StoredEntry] {
        var entries = shards[Int(shard)].filter { $0.header.sequence > sequence }
        var epoch = end.epoch
        for index in entries.indices.reversed() {
            if case .claim = entries[index].entry { entries[index].header.epoch = epoch }
            epoch = entries[index].header.epoch
        }
        return entries
    }

    /// The time of an entry; nil if the store lacks it.
    func timeMs(of shard: ShardID, at sequence: UInt64) -> UnixMs? {
        shards[Int(shard)].first { $0.header.sequence == sequence }?.header.timeMs
    }
}
