/// Adds up the reports of several slices of one node, so that the home of a large pool handles few
/// messages. It goes from core to core, and then to the home.
///
/// A slice that the message misses is queried on its own later.
public struct Subtotal: Hashable, Sendable {
    public var pool: PoolKey
    public var inquiry: UInt64
    /// The message is for the shard of the first of these slices, or for the home if none is left.
    public var unvisited: [UInt32]
    /// The slices that the fields below include. None of them has anything in quarantine.
    public var counted: [UInt32] = []
    public var totals = SliceTotals()
    public var archivedSlices: UInt32 = 0
    public var draw: DrawStanding?

    public init(pool: PoolKey, inquiry: UInt64, unvisited: [UInt32]) {
        self.pool = pool
        self.inquiry = inquiry
        self.unvisited = unvisited
    }
}
