import EdgeTypes

package struct Done: ReplyRecord {
    var ok = true
}

/// An error, as in RFC 9457.
struct Problem: ReplyRecord {
    var type = ""
    var title = ""
    var status: UInt16 = 0
    var detail = ""
    /// What is wrong with a pool's creation or replacement: see `PoolProblem`.
    var field: String?
    var reason: String?
    var least: Int64?
    var most: Int64?
}

/// A number that belongs to a pool or a region.
package struct Tally: ReplyRecord, Decodable {
    package var name = ""
    package var count = 0

    static func list(_ counts: [String: Int]) -> [Tally] {
        counts.sorted { $0.key < $1.key }.map { Tally(name: $0, count: $1) }
    }
}

/// `GET /v1/status`. The fields of a store, of Redis or of an arbiter are left out without one.
package struct NodeStatus: ReplyRecord, Decodable {
    /// What keeps the node's rows from the store until an operator acts.
    package struct Blockage: ReplyRecord, Decodable {
        @OrNull package var error: String?
        package var shards: [ShardID] = []
        package var removedNodes: [String] = []
    }

    /// Whether new connections to the store's address find the node's rows.
    package struct StoreProof: ReplyRecord, Decodable {
        package var ageMs: Int64 = 0
        /// True if the node's own connection works, and yet no proof has come for a long time.
        package var old = false
        /// The nodes whose new connections lack entries that this node has written.
        package var dissenters: [String] = []
        /// Why this node's last proof has failed.
        package var error: String?
        /// Why the arbiter stays on a server to which the address no longer leads.
        package var arbiterProblem: String?
    }

    /// What a node of a cluster knows by itself, and other nodes only from the arbiter and gossip.
    package struct FirstHand: ReplyRecord, Decodable {
        /// The shards of which it is a member, and those of them that do not serve.
        package var shards: [Int] = []
        package var unserved: [ClusterReply.Stopped] = []
        /// How many of the shards that it leads have too few copies.
        package var short = 0
        /// The running nodes to which it has no link.
        package var unlinked: [String] = []
    }

    /// Why a node should lead no shard.
    package struct Unfit: ReplyRecord, Decodable {
        package var reason = ""
        package var cause = ""
        package var remedy = ""
        /// Why a slow or unsteady node keeps its shards: `no_spare`, `no_room` or `too_many`.
        package var obstacle: String?
    }

    /// The quarantined units of the shards that the node leads, and up to ten of their pools.
    package struct Quarantined: ReplyRecord, Decodable {
        package var units: Int64 = 0
        package var pools: [String] = []
    }

    /// The last four fields are those of a sink.
    package struct Breaker: ReplyRecord, Decodable {
        package var target = ""
        package var state = ""
        package var failures = 0
        @OrNull package var error: String?
        package var lagMs: Int64 = 0
        package var sender: String??
        package var senders: [String]?
        package var retrying: Int64?
        package var deadLetters: Int64?
    }

    package struct Group: ReplyRecord, Decodable {
        package var name = ""
        package var waiting = 0
        package var leased = 0
        package var retrying = 0
        package var deadLetters = 0
        package var lagMs: Int64 = 0
        package var types = ""
        package var attempts = 0
        /// `store` or `commit`.
        package var after: String?
    }

    /// An account's payouts that wait on the shards that the node leads.
    package struct Payouts: ReplyRecord, Decodable {
        package var provider = ""
        package var waiting = 0
        package var fen: Int64 = 0
        /// Null while they are paused.
        @OrNull package var doneInMs: Int64?
    }

    /// A certificate that the node depends on.
    package struct Certificate: ReplyRecord, Decodable {
        /// `cluster`, `authority`, `clients`, `database`, or `login` for `cert=` in the store's URL.
        package var use = ""
        /// The file, or the database server's address.
        package var name = ""
        package var endsMs: Int64?
        /// Why the node rejects it.
        package var error: String?
    }

    package struct SharedSetting: ReplyRecord, Decodable {
        package var variable = ""
        package var value = ""
    }

    /// The random id of the node or its cluster, and the `source` of its events.
    package struct Installation: ReplyRecord, Decodable {
        package var id = ""
        package var source = ""
        package var drawnMs: Int64 = 0
    }

    package var name = ""
    package var ready = false
    /// The settings that must be equal on all nodes.
    package var sharedSettings: [SharedSetting] = []
    /// Absent until the node has reached its store once.
    package var installation: Installation?
    /// Such as groups that wait for events which this node does not write.
    package var warnings: [String]?
    package var unfit: Unfit?
    package var certificates: [Certificate]?
    /// The shards that this node's disk or memory keeps from taking new work.
    package var stopped: [ClusterReply.Stopped]?
    package var firstHand: FirstHand?
    /// Present while the node's copy of revocations and bans is missing, or too old for spending.
    package var revocationsStale: Bool?
    /// When this process started on a replacement disk. It is shown for a day.
    package var diskReplacedMs: Int64?
    package var cores = 0
    package var connections = 0
    /// Resident memory, and `--max-memory` unless that is off.
    package var memoryBytes: Int?
    package var memoryLimitBytes: Int?
    /// In a cluster, estimates of the node's viewers, and of those whose grabs hop to another node.
    package var viewers: Int?
    package var viewersHopping: Int?
    package var granted: UInt64 = 0
    package var entries: UInt64 = 0
    package var archivedSlices: UInt64 = 0
    package var archivedClaims: UInt64 = 0
    package var archivedOrders: UInt64 = 0
    package var replayedEntries: Int64 = 0
    package var shardsWaiting = 0
    package var shardsPossiblyLost = 0
    /// True while `downpour recover` has not asked about a data directory that is a copy.
    package var isCopy: Bool?
    /// The shards that it leads which have had a loss, and no repair since. That matters only if
    /// some node `hasWallets`.
    package var shardsUnrepaired: Int?
    package var hasWallets: Bool?
    package var quarantined: Quarantined?
    /// By open pool: the millionths of its users whose slices on this node are closed.
    package var leftOut: [Tally]?
    /// The open pools and the groups with their homes on this node whose layouts are out of date.
    package var outdatedPools: [String]?
    package var outdatedGroups: [String]?
    /// The shards that it leads whose missing copy is made, and waits for the store.
    package var shardsAwaitingStore: Int?
    package var store: String?
    package var lagEntries: Int64?
    package var lagMs: Int64?
    package var applied: Int64?
    package var storeError: String??
    package var storeBlocked: Blockage??
    package var storeWarning: String??
    package var storeProof: StoreProof?
    package var readsByStore: Int64?
    package var readsByReplicas: Int64?
    package var readsTooStale: Int64?
    package var failover: FailoverStatus?
    /// A line for each kind of trade that a provider rejects for the whole account.
    package var providerRejections: [String]?
    package var payouts: [Payouts]?
    package var redis: String?
    package var redisConnected: Bool?
    package var redisLagEntries: Int64?
    package var redisLagMs: Int64?
    package var deadLetters: Int64?
    package var redisError: String??
    package var breakers: [Breaker] = []
    @OrNull package var consumerGroups: [Group]?
    package var clock = ClockReply()
}

package struct FailoverStatus: ReplyRecord, Decodable {
    /// `works`, `suspended`, or `unknown` before the first probe.
    package var state = ""
    @OrNull package var probeAgeMs: Int64?
    @OrNull package var reason: String?
    @OrNull package var remedy: String?
    @OrNull package var lastError: String?
}

/// `GET /v1/clock`. `POST /v1/clock/accept` adds `outcome` and `stepMs`.
package struct ClockReply: ReplyRecord, Decodable {
    package struct Witness: ReplyRecord, Decodable {
        package var name = ""
        package var offsetMs: Int64 = 0
        package var roundTripMs: Int64 = 0
        package var ageMs: Int64 = 0
        package var agrees = false
    }

    package struct PendingStep: ReplyRecord, Decodable {
        package var stepMs: Int64 = 0
        @OrNull package var followsInMs: Int64?
    }

    package var outcome: String?
    package var stepMs: Int64?
    package var node = ""
    package var timeMs: UnixMs = 0
    package var wallMs: UnixMs = 0
    package var offsetMs: Int64 = 0
    package var source = ""
    package var confirmed = false
    @OrNull package var problem: String?
    package var witnesses: [Witness] = []
    @OrNull package var pendingStep: PendingStep?
    package var logAheadMs: Int64 = 0
    package var shardsAhead = 0
    package var shardsAheadMs: Int64 = 0
}

/// `GET /v1/journal`.
package struct JournalListing: ReplyRecord, Decodable {
    package struct File: ReplyRecord, Decodable {
        package var name = ""
        package var bytes: UInt64 = 0
    }

    package var files: [File] = []
    package var snapshotFiles: [File] = []
    /// Pairs of a shard that the node leads and its committed sequence.
    package var committed: [[UInt64]] = []
    /// Pairs of a shard and the sequence that its snapshots reach.
    package var snapshots: [[UInt64]] = []
    package var now: UnixMs = 0
}

/// `GET /v1/store`.
package struct StorePath: ReplyRecord, Decodable {
    @OrNull package var sqlite: String?
}
