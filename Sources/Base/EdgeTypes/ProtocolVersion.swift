/// The versions of everything that nodes exchange: gossip, messages on the bus and journal entries.
///
/// A node reads all versions that it knows. It uses a version's new formats only once every node of
/// the cluster has reported that it knows that version, because until then any node may be rolled
/// back to the previous executable. From then on, that version is the cluster's floor; see
/// `SpokenVersions`.
///
/// Snapshots, and so copies of shards, have their own format numbers. The base format is 5, and a
/// shard's content may need a later one:
/// - 6: orders that may leave memory
/// - 7: what `textUsers` added
/// - 8: what protocol 13 added
/// - 9: the state of a domain
/// - 10: corrections of sales
/// - 11: what `repairs` added
/// - 12: what protocol 18 added
/// - 13: what `liveShop` added
/// - 14: what `shields` and `draws` added
public enum ProtocolVersion {
    /// The lowest number in files and handshakes. It also stands in for a protocol that is not
    /// known.
    public static let oldest: UInt16 = 1
    /// The protocol of the first release. Every node reads it, so no feature up to this version
    /// waits for an upgrade.
    public static let oldestReleased: UInt16 = 11
    /// User ids may be text: `Payload.user`, `Claim.userText`, `OrderReserved.userText` and
    /// `PoolDefinition.userSecret`. A node of an earlier version that joins later cannot read them.
    public static let textUsers: UInt16 = 12
    /// A refund may name the payment that it settles.
    public static let namedRefunds: UInt16 = 13
    /// A shard's first order has a random number, so that order ids differ between installations.
    public static let randomOrderNumbers: UInt16 = 13
    /// Archived pools leave memory, and small pools are held only by their own shard's nodes.
    public static let retiredPools: UInt16 = 13
    /// A node that has lost the only copy of a shard asks the others for their former copies:
    /// `ReplicaMessage.seekCopy` and `takeOver`.
    public static let formerCopies: UInt16 = 13
    /// A creation or alteration may carry a `RelativeTime` to the pool's home.
    public static let relativeTimes: UInt16 = 13
    /// The envelopes of domains (`DomainCommand`, `DomainRecord`, `OutboxBatch` and snapshot 9),
    /// and with them locks, timers and rate limits.
    public static let envelopes: UInt16 = 14
    /// Live rooms and inboxes: their messages between nodes, and their records.
    public static let rooms: UInt16 = 15
    /// Wallets, gifts, rains with a funder, payments from wallets, and corrections of sales.
    public static let wallets: UInt16 = 16
    /// Nodes report their wall clocks to each other, and a record sets a shard's time back.
    public static let clocks: UInt16 = 17
    /// Replicas report more about their progress and about the copies that they hold.
    public static let progress: UInt16 = 17
    /// Records of a loss and of the repair of the wallets' books, and receipts of transfers.
    public static let repairs: UInt16 = 17
    /// Everything closed leaves memory, the store's log is cut at checkpoints, and users are
    /// erased.
    public static let lifecycle: UInt16 = 18
    /// The name of a pool, room or wallet may carry a region.
    public static let regionalNames: UInt16 = 18
    /// Names in rooms, revocations, prizes, the cashier, reversals and frozen wallets.
    public static let liveShop: UInt16 = 19
    /// The shields of rooms, and the terms of their pools.
    public static let shields: UInt16 = 20
    /// Draws, groups, excluded tags and named prizes.
    public static let draws: UInt16 = 20
    /// Draws that keep every entry, and whose rounds a treasury seals.
    public static let sealedDraws: UInt16 = 21
    /// Nodes keep `ClusterFacts` in the arbiter, and rebuild the shards of forgotten nodes.
    public static let facts: UInt16 = 20
    /// A node that restarts continues its own logs: `LogVouch` and `ReplicaMessage.kept`.
    public static let keptLogs: UInt16 = 20
    /// The correction that returns the money of a lost rain.
    public static let lostRains: UInt16 = 20
    /// A payer's shard remembers the payments and refunds of orders that it has captured, and a
    /// charge whose reply was lost is brought to an end.
    public static let rememberedCharges: UInt16 = 20
    /// A shard that continues from a disk after a crash reuses no order number or message number.
    public static let olderCopies: UInt16 = 20
    /// Closings of the books, which every writer of the store must void, and manifests of exports.
    public static let closings: UInt16 = 20
    /// A transfer can be reversed in parts, and a wallet's shard knows the wallet's debt.
    public static let debts: UInt16 = 20
    /// Shard 0 counts the money that members of staff move, and keeps their approvals.
    public static let staff: UInt16 = 20
    /// Cases, bills, fees, and the refunds and payouts that only a provider has reported.
    public static let providerFacts: UInt16 = 20
    /// Orders with a price of their own, whose money waits in escrow, and `REFUND.CREATE`.
    public static let pricedOrders: UInt16 = 20
    /// Pools and groups with a `SliceLayout` (snapshot 15), and `Retirement.appendix`.
    public static let layouts: UInt16 = 21
    /// The dismissal of a loss names the loss that it applies to.
    public static let namedDismissals: UInt16 = 21
    /// Cases that hold orders, the clearing wallet, and coupons.
    public static let heldCases: UInt16 = 21
    /// Healthy links are probed less often, and shard 0's node announces new revocations.
    public static let quietMesh: UInt16 = 21
    /// Consumer groups and sinks have partitions, and the store shows schema 18.
    public static let eventPartitions: UInt16 = 21
    /// Nodes share the reads that many clients make at once, and report to a room's home at a fixed
    /// rate.
    public static let sharedReads: UInt16 = 22
    /// A node's card names the values of its topology file that it overrides.
    public static let overriddenValues: UInt16 = 22
    /// The shard of a slice books the wins of a funded rain.
    public static let localWins: UInt16 = 22
    /// A draw records its lots, its slices report empty rounds, and `entered` has a spread.
    public static let drawLots: UInt16 = 22
    /// The applied topology may have `loop-ports`.
    public static let loopPorts: UInt16 = 22
    /// A rejected refund can stay pending, and a payout repays a debt and allows for open cases.
    public static let refundDebts: UInt16 = 22
    /// Pools and groups with a `RegionRule`.
    public static let regionRules: UInt16 = 22
    /// A slice persists an earlier opening before it acknowledges a grant.
    public static let durableOpenings: UInt16 = 22
    /// A forwarded request names the shard that it is for.
    public static let targetedForwards: UInt16 = 22
    /// A loss has an id, by which receivers recognise the records that a second loss repeats.
    public static let repeatedLosses: UInt16 = 22
    /// A room's batch carries the version of the listening node's interest, so that a batch from a
    /// former home is recognised.
    public static let orderedHomes: UInt16 = 22
    /// A room has a beat: nodes send their calls together, and bans and mutes travel as changes.
    public static let roomBeat: UInt16 = 23
    /// A topology can name its peak, and a layout can have a slice on each shard.
    public static let peakLayouts: UInt16 = 23
    /// Nodes report slow syncs and lapsed leases, and transfer their shards to other nodes when
    /// those occur.
    public static let slowNodes: UInt16 = 23
    /// An unopened pool can be replaced, and rooms show when a pool opened and whether it is
    /// paused.
    public static let runningOrder: UInt16 = 23
    /// Nodes verify the store's progress over new connections, and only such a proof frees journal
    /// files.
    public static let provedStore: UInt16 = 24
    /// An installation has an id, orders have a note and a charge, and pools end with their totals.
    public static let ownBooks: UInt16 = 24
    /// A room remembers the pools that have left it, and shards list a day's shows.
    public static let departedPools: UInt16 = 24
    /// Rooms announce a rain's title and limit, and whether it pays into wallets.
    public static let rainDisplays: UInt16 = 24
    /// A trade can wait for its account, its payment or its amount.
    public static let providerBlame: UInt16 = 24
    /// The closed pools of a group retire.
    public static let retiredGroupPools: UInt16 = 24
    /// A pool records its maker and its events, and a prize's name may have spaces.
    public static let poolRecords: UInt16 = 24
    /// A payout can wait for its payee, who then gets a case.
    public static let payeeBlame: UInt16 = 25
    /// The wallets keep a rain's approved terms and the values of prizes, and rooms a show's pause.
    public static let boundApprovals: UInt16 = 25
    public static let showPauses: UInt16 = 25
    /// The bus has tags for `Value.boolean`. A link of an earlier version carries 0 or 1 instead.
    public static let busBooleans: UInt16 = 25
    /// A closing sale takes withdrawals, a branch records doubts, and refills and resolutions are events.
    public static let saleEndings: UInt16 = 25
    /// A phone's grab, reservation or payment may have a deadline, and its chat a key.
    public static let deadlines: UInt16 = 25
    /// A proposal that certainly failed is withdrawn; see `ReplicaMessage.resumed`.
    public static let withdrawnProposals: UInt16 = 25
    /// A pool's further options travel in one tagged block.
    public static let optionBlock: UInt16 = 25
    /// Primaries deliver events from memory, and the store has schema 20.
    public static let eventsFromMemory: UInt16 = 25
    public static let newest: UInt16 = 25
}

/// The protocol versions that a member speaks, both ends included.
public struct ProtocolRange: BitwiseCopyable, Hashable, Sendable {
    public var oldest: UInt16
    public var newest: UInt16

    @inlinable
    public init(oldest: UInt16, newest: UInt16) {
        self.oldest = oldest
        self.newest = newest
    }

    /// True if the two ranges have a version in common.
    @inlinable
    public func meets(_ other: ProtocolRange) -> Bool {
        oldest <= other.newest && other.oldest <= newest
    }
}
