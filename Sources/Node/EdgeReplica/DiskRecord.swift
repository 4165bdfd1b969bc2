import EdgeJournal
import EdgeTypes

/// A shard's record on its way to the disk.
package struct DiskRecord: Sendable {
    package var record: SoleRecord
    /// Of two records of one shard, the later one has the greater number.
    var order: UInt64

    init(_ record: SoleRecord, order: UInt64) {
        self.record = record
        self.order = order
    }
}

/// A data directory's records. A write that failed and is repeated never replaces a later one.
package struct DiskRecords {
    package var sole: SoleRecords
    private var orders: [ShardID: UInt64] = [:]

    package init(_ sole: SoleRecords) { self.sole = sole }

    /// Blocks until the records are on the disk.
    package mutating func persist(_ records: [DiskRecord]) throws(JournalError) {
        let news = records.filter { $0.order >= orders[$0.record.shard] ?? 0 }
        try sole.note(news.map(\.record))
        for one in news { orders[one.record.shard] = one.order }
    }
}
