import Pools

extension EdgeNode {
    /// The highest number that any shard of this core would give its next order.
    public var highestOrderNumber: UInt64 { pools.highestOrderNumber }

    /// Makes each shard whose next order number is below the range continue at the range's upper end,
    /// which must be below 2^40. Call it before `finishRecovery`.
    public mutating func skipOrderNumbers(_ range: ClosedRange<UInt64>) { pools.orderSkip = range }

    /// True until `recover` has settled a data directory that is a copy. No pool resumes meanwhile.
    public var isCopy: Bool {
        get { pools.isCopy }
        set { pools.isCopy = newValue }
    }

    /// The open pools that such shards have a part of.
    public var restoredPools: [RestoredPool] { pools.restoredPools }
}
