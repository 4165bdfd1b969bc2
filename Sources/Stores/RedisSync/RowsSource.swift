public import EdgeLedger
import EdgeReconciler
public import EdgeTypes

/// A pool's row with what never changes in it.
public struct MirroredPool: Hashable, Sendable {
    public var row: PoolRow
    /// Packets, or units of stock, as created; refills come on top.
    public var units: Int64
    /// A rain's total; the price of one unit of stock.
    public var amountFen: Fen
    public var slices: UInt32

    public init(row: PoolRow, units: Int64, amountFen: Fen, slices: UInt32) {
        self.row = row
        self.units = units
        self.amountFen = amountFen
        self.slices = slices
    }
}

/// The slices of some shards, and how far these shards had been applied at that moment.
public struct ShardSlices: Sendable {
    public var rows: [SliceRow]
    public var watermarks: WatermarkTable

    public init(rows: [SliceRow], watermarks: WatermarkTable) {
        self.rows = rows
        self.watermarks = watermarks
    }
}

/// What a follower reads of a store, on a connection of its own. Used from one thread.
///
/// Every answer is of committed rows only.
public protocol RowsSource: AnyObject {
    /// Names this store and no other, for good; backups of it bear the same name.
    func identity() throws(StoreError) -> String

    /// How far each shard has been applied.
    func watermarks() throws(StoreError) -> WatermarkTable

    /// The pools of these keys; those that are not there are left out.
    func pools(_ keys: [PoolKey]) throws(StoreError) -> [MirroredPool]

    /// The next pools in the order of their keys, whichever fixed order that is.
    ///
    /// - Parameter after: the last one of the page before; nil: from the first.
    func pools(after: PoolKey?, limit: Int) throws(StoreError) -> [MirroredPool]

    /// All slices of these shards with their watermarks, as of one moment. O(slices of the store)
    /// where there is no index over shards: ask for many shards at once.
    func slices(ofShards shards: [ShardID]) throws(StoreError) -> ShardSlices

    /// For each `EntryID`, the next events of its shard, in order and at most `limit`.
    func events(after entries: [Int64], limit: Int) throws(StoreError) -> [[EventRow]]

    /// Deletes events of the outbox.
    ///
    /// - Parameters:
    ///   - ranges: of `EntryID`s, each within one shard.
    ///   - olderThanMs: those of this time or later stay.
    /// - Returns: how many were deleted.
    func deleteEvents(in ranges: [ClosedRange<Int64>], olderThanMs: UnixMs) throws(StoreError)
        -> Int

    /// Groups that read the events, as far as they are kept here.
    func eventGroups() throws(StoreError) -> [String]

    /// Idempotent. Names of more than 150 bytes are not kept.
    func keep(eventGroup name: String) throws(StoreError)

    /// Idempotent.
    func forget(eventGroup name: String) throws(StoreError)

    /// Gives the connection back. Idempotent.
    func close()
}
