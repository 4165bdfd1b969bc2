import EdgeLedger
import EdgeMachine
import EdgeReconciler
import EdgeRecovery
import EdgeTypes

/// The entries that a store has applied, as a real store gives them back: a claim has lost its slice
/// and its epoch, and a domain's record is abridged.
struct StoredLogModel: StoredHistory {
    /// Few, so that a log is restored in several batches.
    private static let mostRead = 64

    /// By shard, in order. Shards without entries may be missing from the end.
    private(set) var shards: [[StoredEntry]] = []
    /// Set when the log is opened for reading.
    var ends = WatermarkTable()

    mutating func add(_ batch: EntryBatch) {
        var entries = batch.others.map { StoredEntry($0.header, $0.entry) }
        for row in batch.claims {
            let header = EntryHeader(
                shard: EntryID.shard(of: row.grantID), epoch: 0,
                sequence: EntryID.sequence(of: row.grantID), timeMs: row.timeMs)
            let claim = Claim(
                pool: row.pool, slice: 0, user: row.user, packet: row.packet,
                amountFen: row.amountFen, requestHash: row.requestHash,
                userText: batch.userText(of: row).flatMap { UserText($0) })
            entries.append(StoredEntry(header, .claim(claim)))
        }
        for entry in entries.sorted(by: { $0.header.sequence < $1.header.sequence }) {
            while shards.count <= Int(entry.header.shard) { shards.append([]) }
            shards[Int(entry.header.shard)].append(entry)
        }
    }

    /// A claim gets the epoch of the next entry that has one, or else that of the shard's end.
    func read(_ shard: ShardID, after sequence: UInt64, limit: Int) -> [StoredEntry] {
        guard Int(shard) < shards.count else { return [] }
        var entries = shards[Int(shard)].filter { $0.header.sequence > sequence }
        var epoch = ends[shard].epoch
        for index in entries.indices.reversed() {
            if case .claim = entries[index].entry { entries[index].header.epoch = epoch }
            epoch = entries[index].header.epoch
        }
        return entries.prefix(min(limit, Self.mostRead)).map {
            StoredEntry($0.header, Projection.abridged($0.entry))
        }
    }
}
