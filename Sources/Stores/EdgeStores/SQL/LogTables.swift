import EdgeLedger

/// The tables of the store's copy of the log.
package enum LogTables {
    static let all = [batches, checkpoints, pieces, cuts, requests] + StoredGaps.tables

    /// Consecutive entries of one shard other than claims, compressed, under the id of the last.
    static let batches = StoreTable(
        "log_batches", schema: 15, integers("last_id") + [.init("entries", .blob)])

    /// The verified checkpoint of each shard. See `StoredCheckpoint`.
    package static let checkpoints = StoreTable(
        "checkpoints", schema: 15,
        integers("shard", "epoch", "sequence", "time", "attempt", "bytes", "checksum", "made_at"))

    package static let pieces = StoreTable(
        "checkpoint_pieces", schema: 15, integers("id") + [.init("content", .blob)])

    /// The store must have every entry of the shard after this one, and needs no earlier one. A shard
    /// has no row while its log may have holes that an earlier release left.
    package static let cuts = StoreTable(
        "log_cuts", schema: 15, integers("shard", "epoch", "sequence", "time"))

    /// The shard's log is to be deleted up to this entry, without waiting for the interval.
    package static let requests = StoreTable(
        "checkpoint_requests", schema: 15, integers("shard", "epoch", "sequence", "time"))

    private static func integers(_ names: String...) -> [StoreTable.Column] {
        names.map { .init($0, .integer) }
    }
}
