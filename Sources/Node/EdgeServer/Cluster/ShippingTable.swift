import EdgeReconciler
import EdgeReplica
import EdgeTypes
import NodeBasics
import Synchronization

/// The node's `ShippingRules` for all threads: the loops write them, and the reconciler asks for
/// every entry.
package final class ShippingTable: Sendable {
    private let rules: Mutex<ShippingRules>

    package init(shards: Int) { rules = Mutex(ShippingRules(shards: shards)) }

    func set(_ shard: ShardID, isServing: Bool, born: UInt32, committed: UInt64) {
        rules.withLock { $0.set(shard, isServing: isServing, born: born, committed: committed) }
    }

    package var committed: [(shard: ShardID, sequence: UInt64)] { rules.withLock { $0.committed } }

    package func expectedInStore(nowNs: UInt64) -> [(shard: ShardID, sequence: UInt64)] {
        rules.withLock { $0.expectedInStore(nowNs: nowNs) }
    }

    /// The verdicts for one reading of the journal.
    package func verdicts() -> (EntryHeader) -> ShippingVerdict {
        let terms = rules.withLock { $0.terms }
        return { [self] header in
            rules.withLock { $0.verdict(header, terms: terms) { SystemClock.monotonicNs() } }
        }
    }
}
