import Rooms

/// `GET /v1/cluster`: the cluster as one node sees it.
package struct ClusterReply: ReplyRecord, Decodable {
    package struct Member: ReplyRecord, Decodable {
        package var name = ""
        @OrNull package var `protocol`: UInt16?
        package var state = ""
        package var region = ""
        package var zone = ""
        package var http = ""
        package var resp = ""
        package var bus = ""
        package var admin = ""
        package var shards = 0
        package var copies = 0
        /// The newest of the shards that it serves. A recent one was taken over or moved.
        @OrNull package var epoch: UInt32?
        package var linked = false
        package var sidelined = false
        /// True if it has joined, and the applied topology gives it no place.
        package var unplaced: Bool?
        /// Its host in the applied topology, if it runs on another.
        package var appliedHost: String?
    }

    /// The shards whose copies are all on nodes that are down. They can neither serve nor move.
    package struct Stranded: ReplyRecord, Decodable {
        package var shards = 0
        package var nodes: [String] = []
    }

    /// The shards that do not serve for one reason.
    package struct Stopped: ReplyRecord, Decodable {
        package var reason = ""
        package var cause = ""
        package var remedy = ""
        package var nodes: [String] = []
        package var shards: [Int] = []
    }

    package struct Removed: ReplyRecord, Decodable {
        package var name = ""
        package var host = ""
    }

    package struct Place: ReplyRecord, Decodable {
        @OrNull package var region: String?
        package var nodes: [String] = []
    }

    package var cluster = ""
    package var node = ""
    package var shards = 0
    package var replicas = 0
    /// The shards that have fewer copies than they should.
    package var short = 0
    /// By region: those of them that stay so until the region has another node.
    package var shardsLackingNodes: [Tally] = []
    package var unserved = 0
    package var stopped: [Stopped] = []
    package var stranded = Stranded()
    package var `protocol` = 0
    package var protocolKnown = true
    /// Nodes below this protocol are rejected.
    package var protocolFloor = 0
    package var nodes: [Member] = []
    package var removed: [Removed] = []
    /// When a node was last removed, unless a dump of the database has been recorded since.
    package var undumpedRemovalMs: Int64?
    package var globalShard: Place?
    /// The names of the two ends of each link.
    package var brokenLinks: [[String]] = []
    package var stopPrepared = false
    @OrNull package var failover: FailoverStatus?
}

/// `GET /v1/shards`. A shard's primary comes first.
package struct ShardHolders: ReplyRecord, Decodable {
    package struct Shard: ReplyRecord, Decodable {
        package var shard = 0
        package var nodes: [String] = []
    }

    package var shards: [Shard] = []
}

/// `/v1/topology`.
package struct TopologyReply: ReplyRecord, Decodable {
    package struct Node: ReplyRecord, Decodable {
        package var name = ""
        package var region = ""
        package var zone = ""
        package var state = ""
    }

    /// The primary comes first in both lists.
    package struct Shard: ReplyRecord, Decodable {
        package var epoch: UInt32 = 0
        package var nodes: [String] = []
        package var wanted: [String] = []
    }

    /// An open pool of several slices, with the shards of those that serve users.
    package struct Pool: ReplyRecord, Decodable {
        package var name = ""
        package var family = ""
        package var shards: [Int] = []
    }

    /// Groups of pools that have the same layout.
    package struct GroupLayout: ReplyRecord, Decodable {
        package var groups: [String] = []
        /// By user's shard: the shard of the slice that serves the user.
        package var servingShards: [Int] = []
    }

    package var cluster = ""
    package var version: Int64 = 0
    package var state = ""
    package var paused = false
    package var frozen = false
    package var shardBytes: Int64 = 0
    package var settled = 0
    package var shardsAtOnce = 0
    package var bytesPerSecond: Int64 = 0
    package var nodes: [Node] = []
    package var shards: [Shard] = []
    package var pools: [Pool]?
    package var groupLayouts: [GroupLayout]?
    /// The database's `max_connections` and `max_user_connections`; 0 for no limit.
    package var maxConnections: Int?
    package var maxUserConnections: Int?
}

/// `POST /v1/cluster/stop`: the nodes that have agreed, and for how long their shards stay.
package struct StopReply: ReplyRecord, Decodable {
    package var nodes: [String] = []
    package var holdMs: Int64 = 0
}

/// `POST /v1/cluster/balance`.
package struct BalanceReply: CodableReply {
    package var nodes: [String: ViewerBalance.Census] = [:]
}
