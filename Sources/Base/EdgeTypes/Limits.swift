/// The limits of the system. A request that reaches one gets an error reply; it never causes a
/// crash.
public enum Limits {
    /// Longest pool name, request id, payment id or region name, in bytes.
    public static let textBytes = 64
    /// Longest user id, in bytes.
    public static let userBytes = 128
    /// Most shards of a cluster; the count is a power of two.
    public static let shards = 16_384
    /// Most nodes of a cluster.
    public static let nodes = 4_096
    /// Most times that a request is forwarded between cores or nodes. It may go to its pool's home,
    /// which has the pool's definition, then to its slice, and further if a shard has just moved.
    public static let hops: UInt8 = 6
    /// Most members of a shard's configuration.
    public static let replicas = 8
    /// Most other processes that replicate the shards of one core. Each needs its own
    /// `CommitStream`. While shards move, both the old and the new partners count.
    public static let partners = 62
    /// Most slices of a pool.
    public static let slices = 16_384
    /// Most pools that one core knows and that are not closed.
    public static let pools = 100_000
    /// Most pools in the memory of one core, closed ones included. Retired rains do not count.
    public static let heldPools = 1_000_000
    /// Most packets of a small rain, which is known only to the nodes of its home shard.
    public static let smallRainPackets: Int64 = 1_000
    /// Most packets of one rain, or units of one SKU.
    public static let unitsPerPool: Int64 = 1_000_000_000
    /// Most units ever credited to one slice, or returned by it. The same units can move many
    /// times.
    public static let unitsMoved: Int64 = 1 << 60
    /// Most packets of a `luck` rain: its amounts are held in memory.
    public static let luckPackets: Int64 = 100_000
    /// Most fen in a pool (10^15 yuan). Sums of a pool's amounts stay far from overflow.
    public static let amountFen: Int64 = 100_000_000_000_000_000
    /// Most claims in one slice: their positions share 32 bits with a hash tag.
    public static let claimsPerSlice = 20_000_000
    /// Most units of a SKU a user may hold.
    public static let perUser: UInt32 = 10_000
    /// Most packets of a rain that one user may take. A retry searches all of that user's claims.
    public static let packetsPerUser: UInt32 = 1_000
    /// Most units of one order.
    public static let unitsPerOrder: UInt32 = 10_000
    /// Most SKUs of one cart.
    public static let cartLines = 50
    /// Most orders on one shard.
    public static let ordersPerShard = 16_000_000
    /// Most payments remembered on one shard (captured and refused).
    public static let paymentsPerShard = 32_000_000
    /// Most late payments and refunds of archived orders that a shard tracks individually. Beyond
    /// it, requests wait for the store longer than necessary.
    public static let touchedOrders = 1_024
    /// The orders and payments that one step of a compaction reads, which takes a few tenths of a
    /// millisecond.
    public static let compactedRecords = 1_024
    /// Longest hold of a reservation.
    public static let holdMs: Int64 = 30 * 24 * 3_600_000
    /// Most times that one order's hold is extended.
    public static let extensionsPerOrder = 16
    /// Most open orders of one shard whose hold was extended.
    public static let extendedOrdersPerShard = 16_384
    /// Most entries of draws on one core.
    public static let drawEntries = 50_000_000
    /// How long a rain stays open once it is sold out. Only an open rain has the certificates by which
    /// every node rejects its crowd locally, and most of a crowd has left by then.
    public static let soldOutRainMs: Int64 = 30_000
    /// Most groups with a slice on one shard, and most users that a group counts there. The
    /// second also bounds its counts of a user and a product.
    public static let groupsPerShard = 10_000
    public static let groupUsersPerShard = 20_000_000
    /// Most slices that a group can ask for.
    public static let groupSlices = 256
    /// Most regions of a pool.
    public static let regions = 16
    /// Most block ranges a slice or a treasury holds of one pool.
    public static let rangesPerSlice = 256
    /// Most requests that wait for units at one slice, and at all slices of a core.
    public static let waitersPerSlice = 16_384
    public static let waitersPerCore = 131_072
    /// Most bytes of the filter of one slice's winners (about 390,000 winners), so that it fits in
    /// a message. If a slice has more winners, all requests are forwarded to it.
    public static let winnersBytes = 512 << 10
    /// Most bytes of such filters on a core, for the filters that it builds and again for those
    /// that it receives. Requests to a slice whose filter does not fit are forwarded.
    public static let winnersBytesPerCore = 64 << 20
    /// Most request ids of operators' commands (ALTER, RESOLVE) that one pool remembers. A SKU also
    /// keeps the ids of this many refills and withdrawals for good.
    public static let operatorRequestsPerPool = 4_096
    /// Most further refills and withdrawals of one SKU within a day: three a second.
    public static let correctionsPerDay = 262_144
}
