public import EdgeLedger
public import EdgeTypes
import Foundation

/// A shard whose log is short, or was short when it was opened.
public struct ShortShard: Codable, Hashable, Sendable {
    public var shard: ShardID
    public var reason: ShortLogReason
    /// The last sequence of this node's log when that was noticed.
    public var entries: UInt64
    /// The last sequence of the store then; 0 if it had none or did not reply.
    public var stored: UInt64
    /// The time of the last entry that is known to survive; later ones may be lost. 0: none is.
    public var sinceMs: UnixMs
    /// The pools with a slice on the shard: the first `mostPools` by name.
    public var pools: [String] = []
    /// True if an operator accepted the loss, so that the pools were quarantined.
    public var isAccepted = false
    /// True until that quarantine is durable.
    public var isPending = false
    /// The shard's epoch when that was noticed.
    public var epoch: UInt32 = 0

    public static let mostPools = 100

    package mutating func add(pools names: [String]) {
        pools = Array(Set(pools + names).sorted().prefix(Self.mostPools))
    }

    /// The reason, for people.
    public var cause: String {
        switch reason {
        case .otherDirectory: "the data directory is empty or an older copy"
        case .filesMissing: "files of the data directory are missing or damaged"
        case .storeAhead: "the store has entries that the journal lacks"
        case .primaryLost: "all replicas stopped, and the primary's journal did not come back"
        case .journalCut: "a journal file was cut off"
        }
    }

    /// Since when entries may be missing, for people.
    public var since: String {
        guard sinceMs > 0 else { return "its beginning" }
        let time = Date(timeIntervalSince1970: Double(sinceMs) / 1_000)
        return time.formatted(Date.ISO8601FormatStyle(includingFractionalSeconds: true))
    }
}

/// `losses.json` in a data directory: at most one record of each kind for each shard.
public struct LossFile: Codable, Hashable, Sendable {
    public var version = 1
    /// Shards that are not served.
    public var waiting: [ShortShard] = []
    /// Shards whose log grew although it was short, so that it contradicts the store.
    public var diverged: [ShortShard] = []
    /// Shards that are served and may have lost entries, until an operator dismisses the report.
    public var reports: [ShortShard] = []

    /// Logs that a node with replicas has continued while the store was down; nil if there are none.
    var unconfirmed: [Opening]?

    /// Where a log ended when it was continued, and the last epoch before that.
    struct Opening: Codable, Hashable, Sendable {
        var shard: ShardID
        var epoch: UInt32
        var last: UInt64

        /// True if the store has later entries of those epochs, so that the log was short.
        func isContradicted(by marks: WatermarkTable) -> Bool {
            Int(shard) < Limits.shards && marks[shard].sequence > last
                && marks[shard].epoch <= epoch
        }
    }

    public static let name = "losses.json"

    public init() {}

    /// Reads a data directory's file; empty if there is none.
    public init(in directory: String) throws {
        let path = directory + "/" + Self.name
        guard let data = FileManager.default.contents(atPath: path) else { return }
        guard let file = try? JSONDecoder().decode(Self.self, from: data), file.version == 1,
            (file.waiting + file.diverged + file.reports).allSatisfy({
                Int($0.shard) < Limits.shards
            })
        else {
            throw ClusterError(
                description: "\(path) cannot be read; restore it, or remove it to forget the "
                    + "reports of possible losses that it held")
        }
        self = file
    }

    /// Adds a finding for each shard that waits or may have lost entries.
    public func add(to report: inout AuditReport) {
        for one in waiting {
            report.add(
                .shardWaiting, "shard \(one.shard)", "log", expected: "all its entries",
                found: "that \(one.cause) (see `downpour loss show`)")
        }
        for one in reports {
            report.add(
                .possibleLoss, "shard \(one.shard)", "entries since \(one.since)",
                expected: "all of them",
                found: "that \(one.cause); pools: \(one.pools.joined(separator: " ")) "
                    + "(see `downpour loss show`)")
        }
    }
}
