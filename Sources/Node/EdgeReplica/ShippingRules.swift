import EdgeReconciler
import EdgeTypes

/// Decides which journal entries go to the store: the committed ones of shards that are served here.
///
/// It goes by what the cores have published last, which is never ahead of the truth.
package struct ShippingRules: Sendable {
    private struct Row {
        var isServing = false
        var born: UInt32 = 0
        var committed: UInt64 = 0
        /// How often this process has begun to serve the shard.
        var terms: UInt64 = 0
        /// The uncommitted entry at which the reconciler stopped last, and since when.
        var awaited: (sequence: UInt64, sinceNs: UInt64)?
    }

    /// A commit that takes this long is stalled, as when a backup has died and cannot be dropped.
    static let stallNs: UInt64 = 1_000_000_000

    private var rows: [Row]

    package init(shards: Int) { rows = Array(repeating: Row(), count: shards) }

    package mutating func set(_ shard: ShardID, isServing: Bool, born: UInt32, committed: UInt64) {
        let before = rows[Int(shard)]
        rows[Int(shard)] = Row(
            isServing: isServing, born: born, committed: committed,
            terms: before.terms + (isServing && !before.isServing ? 1 : 0),
            awaited: isServing ? before.awaited : nil)
    }

    /// How far the shards that are served here are committed.
    package var committed: [(shard: ShardID, sequence: UInt64)] {
        rows.indices.filter { rows[$0].isServing }.map { (ShardID($0), rows[$0].committed) }
    }

    /// `committed`, for finding entries that the store lacks and no journal here has.
    ///
    /// It is empty while a commit is stalled. The reconciler cannot read past that entry, so the store
    /// then lacks later entries of other shards although the journal has them.
    package func expectedInStore(nowNs: UInt64) -> [(shard: ShardID, sequence: UInt64)] {
        let isStalled = rows.contains { row in
            guard row.isServing, let awaited = row.awaited else { return false }
            return awaited.sequence > row.committed && nowNs >= awaited.sinceNs + Self.stallNs
        }
        return isStalled ? [] : committed
    }

    /// What the reconciler notes when it begins to read the journal.
    package var terms: [UInt64] { rows.map(\.terms) }

    /// A shard that begins to be served later is skipped until the reconciler reads the journal again.
    /// Its earlier entries were skipped already, and the store would take the jump in sequence that
    /// follows a crash of all replicas without them.
    ///
    /// - Parameter terms: as they were when this reading began.
    package mutating func verdict(
        _ header: EntryHeader, terms: [UInt64], nowNs: () -> UInt64
    ) -> ShippingVerdict {
        let place = Int(header.shard)
        let row = rows[place]
        guard row.isServing, row.terms == terms[place], header.epoch >= row.born else {
            return .skip
        }
        guard header.sequence > row.committed else { return .ship }
        if row.awaited?.sequence != header.sequence {
            rows[place].awaited = (header.sequence, nowNs())
        }
        return .wait
    }
}
