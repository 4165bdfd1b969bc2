import EdgeMemory
import EdgeTypes

/// A shard whose log is short, or was short when it was opened.
package struct ShortShard: Codable, Hashable, Sendable {
    package var shard: ShardID
    package var reason: ShortLogReason
    /// The last sequence of this node's log when that was noticed.
    package var entries: UInt64
    /// The last sequence of the store then; 0 if it had none or did not reply.
    package var stored: UInt64
    /// The time of the last entry that is known to survive; later ones may be lost. 0: none is.
    package var sinceMs: UnixMs
    /// The pools with a slice on the shard: the first `mostPools` by name.
    package var pools: [String] = []
    /// True if an operator accepted the loss, so that the pools were quarantined.
    package var isAccepted = false
    /// True until that quarantine is durable.
    package var isPending = false
    /// The shard's epoch when that was noticed.
    package var epoch: UInt32 = 0

    package static let mostPools = 100

    package init(
        shard: ShardID, reason: ShortLogReason, entries: UInt64, stored: UInt64, sinceMs: UnixMs,
        isAccepted: Bool = false
    ) {
        self.shard = shard
        self.reason = reason
        self.entries = entries
        self.stored = stored
        self.sinceMs = sinceMs
        self.isAccepted = isAccepted
        isPending = isAccepted
    }

    package mutating func add(pools names: [String]) {
        pools = Array(Set(pools + names).sorted().prefix(Self.mostPools))
    }

    /// An id of a node's reports that changes with each further loss, but not as their details arrive.
    package static func id(of reports: [ShortShard]) -> String {
        let facts = reports.sorted { $0.shard < $1.shard }.flatMap {
            [UInt64($0.shard), UInt64($0.epoch), $0.entries, $0.stored]
        }
        return String(facts.reduce(1) { Hash64.keyed($1, salt: $0) }, radix: 16)
    }

    /// The reason, for people.
    package var cause: String {
        switch reason {
        case .otherDirectory: "the data directory is empty or an older copy"
        case .filesMissing: "files of the data directory are missing or damaged"
        case .storeAhead: "the store has entries that the journal lacks"
        case .primaryLost: "all replicas stopped, and the primary's journal did not come back"
        case .nodesForgotten: "all its nodes were forgotten"
        case .journalCut: "a journal file was cut off"
        }
    }
}
