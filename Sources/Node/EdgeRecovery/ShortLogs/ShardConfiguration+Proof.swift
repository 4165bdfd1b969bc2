import EdgeTypes

extension ShardConfiguration {
    /// True if only the store can show that a starting node's log of this shard is complete.
    ///
    /// A node that is no member copies the shard from a live replica. A member's log is complete if
    /// the very process that the arbiter names has shut down cleanly on this directory. After a crash,
    /// the directory cannot be told from a copy that was taken while that process ran.
    package func needsStore(toStart node: UInt64, cleanBoot: UInt64?) -> Bool {
        members.contains { $0.node == node && $0.boot != cleanBoot }
    }
}
