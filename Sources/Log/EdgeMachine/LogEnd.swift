/// Where a shard's log stands on one core.
package struct LogEnd: Sendable {
    package let sequence: UInt64
    /// On a primary: the last entry that every member holds.
    package let committed: UInt64
    package let epoch: UInt32
    /// As in `ShardState`.
    package let incarnation: UInt32
    package let isServing: Bool

    package init(
        sequence: UInt64, committed: UInt64, epoch: UInt32, incarnation: UInt32, isServing: Bool
    ) {
        self.sequence = sequence
        self.committed = committed
        self.epoch = epoch
        self.incarnation = incarnation
        self.isServing = isServing
    }
}
