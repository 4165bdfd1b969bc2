import EdgeLedger
import EdgeTypes

/// `losses.json` in a data directory. Each shard has at most one record of each kind but `jumps`.
package struct LossFile: Codable, Hashable, Sendable {
    package var version = 1
    /// Shards that are not served.
    package var waiting: [ShortShard] = []
    /// Shards whose log grew although it was short, so that it contradicts the store.
    package var diverged: [ShortShard] = []
    /// Shards that are served and may have lost entries, until an operator dismisses the report.
    package var reports: [ShortShard] = []

    /// Logs that a node with replicas has continued while the store was down; nil if there are none.
    var unconfirmed: [Opening]?
    /// Logs that were continued after all their copies had crashed, and so skip sequences; nil if
    /// there are none.
    var jumps: [Opening]?

    /// True from the start at which a node with replicas has found a journal cut off, until its
    /// shards have their reports or wait; nil otherwise.
    var isCutUnreported: Bool?

    /// Recovery seals a file that was cut off, so later starts know of the cut only from here.
    var hasCut: Bool { isCutUnreported == true || waiting.contains { $0.reason == .journalCut } }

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

    package static let name = "losses.json"

    package init() {}
}
