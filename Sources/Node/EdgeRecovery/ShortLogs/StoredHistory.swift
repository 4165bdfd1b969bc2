import EdgeLedger
import EdgeTypes

/// The store as a copy of the shards' logs. It may have holes.
package protocol StoredHistory {
    /// The last entry of each shard.
    var ends: WatermarkTable { get }
    /// The entries that follow `sequence` without a hole, about `limit` of them. Empty at the end of
    /// the log, and at a hole.
    func read(_ shard: ShardID, after sequence: UInt64, limit: Int) throws -> [StoredEntry]
}

extension StoredHistory {
    /// True if a log that ends with this entry is provably of another history than the store's.
    func contradicts(_ end: EntryHeader) throws -> Bool {
        let mark = ends[end.shard]
        // The tail of a log of an earlier epoch was never committed.
        if end.sequence > mark.sequence { return end.epoch < mark.epoch }
        guard end.sequence > 0 else { return false }
        // An entry's time tells one history from another.
        if end.sequence == mark.sequence { return end.timeMs != mark.timeMs }
        guard let stored = try read(end.shard, after: end.sequence - 1, limit: 1).first?.header
        else { return false }
        // A later sequence: after a loss, the store's history has skipped the log's last entry.
        return stored.sequence != end.sequence || stored.timeMs != end.timeMs
    }

    /// True if the store can give back a shard's first entry.
    func hasBeginning(of shard: ShardID) throws -> Bool {
        try !read(shard, after: 0, limit: 1).isEmpty
    }
}

/// Extends one short log with the store's entries, batch by batch.
package struct LogRestore {
    private static let batchEntries = 4_096

    private let store: any StoredHistory
    /// The last sequence of the batch that was handed out last.
    private var expected: UInt64?

    package init(from store: any StoredHistory) { self.store = store }

    /// The entries for the next `ReplicaInput.restored`.
    ///
    /// - Parameter end: the log's last entry, after its core has taken the previous batch.
    /// - Returns: nil once the store has no more entries that continue the log.
    package mutating func next(after end: EntryHeader) throws -> [StoredEntry]? {
        if let expected {
            guard end.sequence == expected else { return nil }
        } else if try store.contradicts(end) {
            return nil
        }
        let entries = try store.read(end.shard, after: end.sequence, limit: Self.batchEntries)
        guard let last = entries.last else { return nil }
        expected = last.header.sequence
        return entries
    }
}
