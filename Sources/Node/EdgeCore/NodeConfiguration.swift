import EdgeMachine
public import EdgeTypes
import Pools
public import Timers

/// What a core is told when it is made.
public struct NodeConfiguration: Sendable {
    /// Shards of the cluster: a power of two, for good.
    public var shards: Int
    /// Event loops of this node, and which of them this core is.
    public var cores: Int
    public var core: Int
    /// This node's number in the cluster, and how many there are.
    public var node: Int
    public var nodes: Int
    /// Of a cluster with replicas: the life of this process. Which shards it serves is told it
    /// then (`ReplicaInput`), and pools may be `replicated`.
    public var replica: ReplicaID?
    /// Whether what is committed goes to a store: whoever becomes a replica must be able to ship it.
    public var hasStore = true
    /// How long after its end a rain's slice stays in memory, ms; `Int64.max`: for good. Nothing
    /// leaves without a store.
    public var archiveAfterMs = Int64.max
    /// Likewise how long after the last thing that happened to its orders a closed SKU's slice does.
    public var archiveOrdersAfterMs = Int64.max
    public var smallRains = SmallRainSettings()
    /// Most pools that the core knows and that are not closed.
    public var livePools = Limits.pools
    /// Archived orders of a shard with late payments and refunds that are told apart.
    public var touchedOrders = Limits.touchedOrders
    /// The cluster's protocol when this node's logs were written; 0 if it was not recorded.
    public var rememberedProtocol = ProtocolVersion.newest
    /// How long after an outage the orders expire that fell due during it. Simulations shorten it.
    public var outageGraceMs: Int64 = 30_000
    /// How long a new rain stays open once it is sold out; `.max` if new rains stay open.
    public var closeSoldOutAfterMs = Int64.max
    /// Random bits from which a shard's first order number is drawn.
    public var orderSalt: UInt64 = 0
    /// Random bits from which a new group's key for text users is drawn.
    public var groupSecret = Bits256.zero
    /// True if small pools take the layout too, as those of a simulation must.
    public var takesLayoutAtAnySize = false
    /// Tests and simulations turn it off, to get the orders that releases up to 0.8.0 have stored.
    /// It has no effect on a shard that has an order with its own books.
    public var givesOrdersOwnBooks = true
    /// Logs that an operator's command has done less than it asked for. It must not block.
    public var warn: @Sendable (String) -> Void = { _ in }
    /// The zones in which groups count their days.
    public var timeZones: any TimeZoneRules = OnlyUTC()
    /// Orders and payments that a compaction reads in a step, of which there is at most one a millisecond.
    public var compactedRecords = Limits.compactedRecords
    /// Bytes of entries that are kept for followers whose connection broke. Whoever misses more is sent
    /// a copy.
    public var recentBytes = 4 << 20
    /// The state machines beside the pools. A shell that has time zone rules passes them in here.
    public var domains = Domain.all()
    /// A faulty wrapper around the pools; only simulators set one.
    package var poolWrapper: (any PoolWrapper)?

    public init(
        shards: Int = 64, cores: Int = 1, core: Int = 0, node: Int = 0, nodes: Int = 1,
        replica: ReplicaID? = nil
    ) {
        precondition(core >= 0 && core < cores)
        precondition(node >= 0 && node < nodes && nodes <= Limits.nodes)
        self.shards = shards
        self.cores = cores
        self.core = core
        self.node = node
        self.nodes = nodes
        self.replica = replica
    }

    var poolSettings: PoolSettings {
        var settings = PoolSettings()
        settings.isReplicated = replica != nil
        (settings.cores, settings.core, settings.node) = (cores, core, node)
        settings.archiveAfterMs = archiveAfterMs
        settings.archiveOrdersAfterMs = archiveOrdersAfterMs
        settings.smallRains = smallRains
        settings.livePools = livePools
        settings.takesLayoutAtAnySize = takesLayoutAtAnySize
        settings.givesOrdersOwnBooks = givesOrdersOwnBooks
        settings.warn = warn
        settings.touchedOrders = touchedOrders
        settings.rememberedProtocol = rememberedProtocol
        settings.closeSoldOutAfterMs = closeSoldOutAfterMs
        settings.outageGraceMs = outageGraceMs
        settings.orderSalt = orderSalt
        settings.groupSecret = groupSecret
        settings.zoneOffsetSeconds = { [timeZones] in timeZones.offsetSeconds(in: $0, atMs: $1) }
        settings.compactedRecords = compactedRecords
        return settings
    }
}
