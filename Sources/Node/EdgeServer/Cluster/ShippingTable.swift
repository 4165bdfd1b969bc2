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
    }

    private let rows: Mutex<[Row]>

    init(shards: Int) { rows = Mutex(Array(repeating: Row(), count: shards)) }

    func set(_ shard: ShardID, isServing: Bool, born: UInt32, committed: UInt64) {
        rows.withLock {
            let before = $0[Int(shard)]
            $0[Int(shard)] = Row(
                isServing: isServing, born: born, committed: committed,
                terms: before.terms + (isServing && !before.isServing ? 1 : 0))
        }
    }

    /// How far the shards that are served here are committed.
    var committed: [(shard: ShardID, sequence: UInt64)] {
        rows.withLock { rows in
            rows.indices.filter { rows[$0].isServing }.map { (ShardID($0), rows[$0].committed) }
        }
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
        return header.sequence <= row.committed ? .ship : .wait
    }
}
