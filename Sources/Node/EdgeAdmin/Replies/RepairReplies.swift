import EdgeTypes

/// `GET /v1/losses`.
package struct LossReport: ReplyRecord, Decodable {
    package struct Shard: ReplyRecord, Decodable {
        package var shard: ShardID = 0
        package var reason = ""
        package var cause = ""
        package var journalEntries: UInt64 = 0
        package var storeEntries: UInt64 = 0
        package var sinceMs: UnixMs = 0
        package var since = ""
        package var pools: [String] = []
        package var quarantined = false
    }

    package var node = ""
    package var waiting: [Shard] = []
    /// Waiting shards of which the store has entries that it cannot give back.
    package var unrestorable: [ShardID] = []
    /// The id of the possible losses.
    package var report: String?
    package var possibleLosses: [Shard] = []
    /// Served shards whose wallets pay nothing until a repair.
    package var debitsWaiting: [Int] = []
    /// With an arbiter: the id with which the loss of the waiting shards is accepted.
    package var process: String?
    /// Shards of which its disk lacks entries, and that no other copy has continued.
    package var shortLogs: [ShardID] = []
    /// Waiting shards that go on only after `downpour recover --data` and a start.
    package var needsRestart: [ShardID] = []
    /// The open pools of the waiting shards.
    package var pools: [PoolAtRisk] = []
    /// True if the accepted losses are those of nodes that were left out of a restore.
    package var restored = false
    /// True if the data directory is a copy, and no operator has said which kind.
    package var isCopy = false
    /// The pools that the node has paused for that reason.
    package var pausedRains: [String] = []
    package var pausedSkus: [String] = []
}

/// What an operator says of a data directory that is a copy.
package enum CopyAnswer: String, CaseIterable, Sendable {
    case moved, older
}

/// What the store has of an open pool on shards that have lost their logs.
package struct PoolAtRisk: ReplyRecord, Decodable {
    package var id = ""
    package var family = ""
    package var wins: Int64 = 0
    package var winsFen: Fen = 0
    package var soldUnits: Int64 = 0
    package var unpaidUnits: Int64 = 0
    /// The units that those shards could still grant, and may have granted since.
    package var heldUnits: Int64 = 0
}

/// `POST /v1/losses/accept`.
package struct AcceptedLoss: ReplyRecord, Decodable {
    package var shards: [ShardID] = []
}

/// `POST /v1/losses/dismiss`.
package struct Dismissal: ReplyRecord, Decodable {
    package var dismissed = 0
    package var resumed = 0
}

/// `/v1/losses/repair`.
package struct RepairReply: ReplyRecord, Decodable {
    package struct Correction: ReplyRecord, Decodable {
        package var wallet = ""
        package var reason = ""
        package var fen: Fen = 0
        package var heldFen: Fen = 0
        package var lossFen: Fen = 0
        package var returnedFen: Fen = 0
        @OrNull package var order: String?
        @OrNull package var peer: String?
    }

    /// Money of an order that no correction covers. It gets a case.
    package struct Order: ReplyRecord, Decodable {
        package var order = ""
        package var payer = ""
        package var payee = ""
        package var fen: Fen = 0
    }

    package var plan = ""
    package var corrections: [Correction] = []
    /// Their orders count them, and the paying wallets have lost their debits.
    package var undebited: [Order] = []
    /// They have moved, and their orders have lost that.
    package var unrecorded: [Order]? = []
    package var lostReceipts: [Order]? = []
    package var shards: [Int] = []
    package var lossWallet = ""
    package var lossFen: Fen = 0
    package var journaled = false
}

/// `/v1/nodes/forget`.
package struct ForgetReply: ReplyRecord, Decodable {
    package struct Shard: ReplyRecord, Decodable {
        package var shard: ShardID = 0
        package var storeEntries: UInt64 = 0
        package var storedUntilMs: UnixMs = 0
        package var pools: [String] = []
        package var restorable = false
    }

    package var nodes: [String] = []
    package var heard: [String] = []
    package var forgotten = false
    package var replicas = 0
    /// The shards whose region has too few nodes left for that many copies.
    package var shardsLackingNodes = 0
    /// True if none of the nodes has run since the cluster was restored from a backup.
    package var restored = false
    package var shards: [Shard] = []
    package var pools: [PoolAtRisk] = []
}

/// `POST /v1/user-data/erase`.
package struct ErasureReply: ReplyRecord, Decodable {
    package struct Sanction: ReplyRecord, Decodable {
        package var type = ""
        package var room = ""
        @OrNull package var until: UnixMs?
    }

    package var pseudonym = ""
    package var rows: [String: Int] = [:]
    package var sanctions: [Sanction] = []
    package var pools: [String] = []
    package var journals: [String] = []
    package var exports: [String] = []
}

/// `POST /v1/audit`. The audit of a cluster adds `nodes` and `missingNodes`. If it adds up the stores
/// of several nodes, it has no `gaps` and no nulls.
struct AuditReply: ReplyRecord {
    struct Fault: ReplyRecord {
        var wallet = ""
        var kind = ""
        var fen: Fen = 0
        @OrNull var sender: ShardID?
        @OrNull var receiver: ShardID?
    }

    var clean = false
    var claims: Int64 = 0
    var claimsFen: Fen = 0
    var orders: Int64 = 0
    var payments: Int64 = 0
    var refunds: Int64 = 0
    var pools: Int64 = 0
    var slices: Int64 = 0
    var wallets: Int64 = 0
    var postings: Int64 = 0
    var transitFen: Fen = 0
    var creditsInTransit = FlagOrCount()
    var awaitedFen: Fen = 0
    var earlyFen: Fen = 0
    var awaitedShards: [ShardID] = []
    var uncheckedShards: [ShardID] = []
    var walletFaultCount: Int64 = 0
    var walletFaults: [Fault] = []
    var settledRains: Int64 = 0
    var events: Int64 = 0
    var expiredEvents: Int64 = 0
    var mirroredPools: Int64 = 0
    var mirroredSlices: Int64 = 0
    var entries: Int64 = 0
    var unstoredEntries: Int64 = 0
    var unstoredFen: Fen = 0
    var rowsBeyondJournal: Int64 = 0
    var poolsBeyondJournal: Int64 = 0
    var closing: UnixMs??
    var exportedBefore: UnixMs??
    var gaps: [String]?
    var summary = ""
    var findings: [String] = []
    var nodes: [String]?
    var missingNodes: [String]?
}

/// A boolean of one store, or the number of stores for which it is true.
struct FlagOrCount: ReplyPart {
    static let schema = Schema.oneOf([.boolean, .integer])
    var value = Value.boolean(false)
}
