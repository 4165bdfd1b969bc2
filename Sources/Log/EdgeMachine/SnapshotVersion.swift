public import EdgeTypes
import EdgeWire

/// The formats of a shard's snapshot. The oldest one that can hold a shard is written, so that an
/// earlier release can read it for as long as possible.
public enum SnapshotVersion {
    public static let plain: UInt32 = 5
    /// Says which orders are archived, and since when slices have been closed.
    public static let archivedOrders: UInt32 = 6
    /// Adds a rain's `userSecret` and the orders of text users.
    public static let textUsers: UInt32 = 7
    /// Adds the filter of retired rains after the header, and settled payments.
    public static let retiredRains: UInt32 = 8
    /// Adds the sections of domains (`DomainSnapshot`) between the header and the pools.
    public static let domains: UInt32 = 9
    /// Adds corrections of sales: altered prices and holds, extended orders, and SKUs that have
    /// fewer units than they were created with.
    public static let corrections: UInt32 = 10
    /// Adds the losses that an outbox and the wallets have recorded, and the receipts of transfers.
    public static let repairs: UInt32 = 11
    /// Adds the state of cluster protocol 18: retired sales, erased users and regional names.
    public static let lifecycle: UInt32 = 12
    /// Adds the state of cluster protocol 19: revocations, prizes, pins, payments and reversals.
    public static let liveShop: UInt32 = 13
    /// Adds the state of cluster protocol 20: the shields of rooms, the terms of their pools, and
    /// charges that their payer's shard remembers.
    public static let shields: UInt32 = 14
    /// Draws, groups, excluded tags and named prizes.
    public static let draws: UInt32 = 14
    /// Draws that keep every entry.
    public static let sealedDraws: UInt32 = 15

    /// Pools and groups with a layout.
    public static let layouts: UInt32 = 15
    /// Rains whose wins are booked by the shards of their slices.
    public static let localWins: UInt32 = 16
    /// Pools and groups with a `RegionRule`.
    public static let regionRules: UInt32 = 16
    /// An outbox with a named loss, or with the runs of a peer.
    public static let repeatedLosses: UInt32 = 16
    /// Pools and groups with the peak layout.
    public static let peakLayouts: UInt32 = 17
    /// Rooms whose pools say when they have opened, and whether they are paused.
    public static let runningOrder: UInt32 = 17
    /// Rooms that remember the pools that have left them.
    public static let departedPools: UInt32 = 18
    /// Rooms whose show is paused.
    public static let showPauses: UInt32 = 19
    /// Wallets with the approved terms of rains, or the values of prizes.
    public static let boundApprovals: UInt32 = 19
    /// Rooms whose rains have a title, a limit and a wallet to show.
    public static let rainDisplays: UInt32 = 18
    /// Pools that owe their totals, what buyers were charged, and pending withdrawals of stock.
    public static let ownBooks: UInt32 = 18
    /// Closing sales that take withdrawals.
    public static let saleEndings: UInt32 = 19
    /// Pools with an `OptionBlock`.
    public static let optionBlock: UInt32 = 19
    public static let newest = optionBlock

    /// The oldest format that can hold a pool's definition.
    public static func oldest(for pool: PoolDefinition) -> UInt32 {
        if pool.hasOptionBlock { return optionBlock }
        if pool.needsPoolRecords { return ownBooks }
        if pool.layout?.isPeak == true { return peakLayouts }
        if pool.hasLocalWins { return localWins }
        if pool.needsRegionRules { return regionRules }
        if pool.keepsEveryEntry { return sealedDraws }
        if pool.layout != nil { return layouts }
        if pool.needsDraws { return draws }
        if pool.needsLiveShop { return liveShop }
        return pool.userSecret == nil ? plain : textUsers
    }
}

/// A snapshot's bytes do not hold a shard.
public struct SnapshotError: Error, Sendable, CustomStringConvertible {
    public let shard: ShardID
    public let reason: String
    /// True if it is not damaged, but was written by another release.
    public let isOfOtherRelease: Bool

    public init(shard: ShardID, reason: String, isOfOtherRelease: Bool = false) {
        self.shard = shard
        self.reason = reason
        self.isOfOtherRelease = isOfOtherRelease
    }

    public var description: String { "the snapshot of shard \(shard): \(reason)" }
}
