import EdgeReconciler
import EdgeTypes
import Synchronization

/// What may go to the store of each shard, as the loops have told last: the reconciler asks for
/// every entry, in its own thread.
final class ShippingTable: Sendable {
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

    private let rows: Mutex<[Row]>

    init(shards: Int) { rows = Mutex(Array(repeating: Row(), count: shards)) }

    func set(_ shard: ShardID, isServing: Bool, born: UInt32, committed: UInt64) {
        rows.withLock {
            let before = $0[Int(shard)]
            $0[Int(shard)] = Row(
                isServing: isServing, born: born, committed: committed,
                terms: before.terms + (isServing && !before.isServing ? 1 : 0),
                awaited: isServing ? before.awaited : nil)
        }
    }

    /// How far the shards that are served here are committed.
    var committed: [(shard: ShardID, sequence: UInt64)] {
        rows.withLock { rows in
            rows.indices.filter { rows[$0].isServing }.map { (ShardID($0), rows[$0].committed) }
        }
    }

    /// `committed`, for finding entries that the store lacks and no journal here has.
    ///
    /// It is empty while a commit is stalled. The reconciler cannot read past that entry, so the store
    /// then lacks later entries of other shards although the journal has them.
    func expectedInStore(nowNs: UInt64) -> [(shard: ShardID, sequence: UInt64)] {
        let isStalled = rows.withLock { rows in
            rows.contains { row in
                guard row.isServing, let awaited = row.awaited else { return false }
                return awaited.sequence > row.committed && nowNs >= awaited.sinceNs + Self.stallNs
            }
        }
        return isStalled ? [] : committed
    }

    /// The verdicts for one reading of the journal.
    ///
    /// A shard that begins to be served later is skipped until the reconciler reads the journal again.
    /// Its earlier entries were skipped already, and the store would take the jump in sequence that
    /// follows a crash of all replicas without them.
    func verdicts() -> (EntryHeader) -> ShippingVerdict {
        let terms = rows.withLock { $0.map(\.terms) }
        return { [self] in verdict($0, terms: terms[Int($0.shard)]) }
    }

    /// What was told is never ahead of what is: what is committed stays so.
    private func verdict(_ header: EntryHeader, terms: UInt64) -> ShippingVerdict {
        let row = rows.withLock { $0[Int(header.shard)] }
        guard row.isServing, row.terms == terms, header.epoch >= row.born else { return .skip }
        guard header.sequence > row.committed else { return .ship }
        if row.awaited?.sequence != header.sequence {
            let nowNs = SystemClock.monotonicNs()
            rows.withLock { $0[Int(header.shard)].awaited = (header.sequence, nowNs) }
        }
        return .wait
    }
}
