import Pools

extension EdgeNode {
    /// The highest number that any shard of this core would give its next order.
    public var highestOrderNumber: UInt64 { pools.highestOrderNumber }

    /// Makes each shard whose next order number is below the range continue at the range's upper end,
    /// which must be below 2^40. Call it before `finishRecovery`.
    public mutating func skipOrderNumbers(_ range: ClosedRange<UInt64>) { pools.orderSkip = range }

    /// The open pools that such shards have a part of.
    public var restoredPools: [RestoredPool] { pools.restoredPools }
}
