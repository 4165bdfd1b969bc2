import MySQLClient

extension SQLEngine {
    /// Waits for the batches that are being written, and keeps new ones out until the transaction ends.
    package func lockAllShards() throws {
        try queueLockOfNewShards()
        _ = try integers("SELECT shard FROM watermarks ORDER BY shard" + forUpdate, [])
    }

    /// A shard's first batch has no committed watermark to lock, and a distributed engine locks no
    /// gaps. There, such a batch and `lockAllShards` both begin with the row of the store's identity.
    package func queueLockOfNewShards() throws {
        guard (self as? MySQLEngine)?.flavor.isDistributed == true else { return }
        try queueRead(
            "SELECT segment FROM cursors WHERE lane = ?" + forUpdate, [.text(StoreIdentity.lane)]
        ) { _ in }
    }
}
