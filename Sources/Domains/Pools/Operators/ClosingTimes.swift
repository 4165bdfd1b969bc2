import EdgeCluster
import EdgeMemory
import EdgeTypes

/// The times at which pools close by themselves, for the homes that one core serves. A time stays
/// here after its pool was altered or closed early, so the caller checks it when it is due.
struct ClosingTimes: ~Copyable {
    typealias Closing = (timeMs: UnixMs, pool: PoolKey)

    /// Soonest first.
    private var closings: [Closing] = []

    var count: Int { closings.count }
    /// The earliest time; `UnixMs.max` if there is none.
    var nextMs: UnixMs { closings.first?.timeMs ?? .max }

    mutating func insert(_ pool: PoolKey, atMs timeMs: UnixMs) {
        var (low, high) = (0, closings.count)
        while low < high {
            let middle = (low + high) >> 1
            if closings[middle].timeMs > timeMs { high = middle } else { low = middle + 1 }
        }
        closings.insert((timeMs: timeMs, pool: pool), at: low)
    }

    /// Adds the times of a shard's packed rains, when this core starts to serve the shard.
    mutating func insertAll(of packed: borrowing PackedRains, _ local: Int) {
        let before = closings.count
        for index in packed.sorted[local] {
            let control = packed.items[Int(index)].control
            guard control.terms.closesMs != 0, !control.closing else { continue }
            closings.append((control.terms.closesMs, packed.items[Int(index)].key))
        }
        if closings.count > before { closings.sort { $0.timeMs < $1.timeMs } }
    }

    mutating func takeDue(nowMs: UnixMs, atMost most: Int) -> [Closing] {
        let due = Array(closings.prefix(most).prefix { $0.timeMs <= nowMs })
        closings.removeFirst(due.count)
        return due
    }

    mutating func removeAll(homedOn shard: ShardID, _ placement: Placement) {
        closings.removeAll { placement.home(of: $0.pool) == shard }
    }

    /// Drops the times of pools that were closed early or altered. O(count).
    mutating func dropStale(
        _ pools: borrowing PoolTable, _ treasuries: borrowing Treasuries,
        _ packed: borrowing PackedRains
    ) {
        var seen: Set<PoolKey> = []
        closings = closings.filter { closing in
            let control =
                pools.home(closing.pool).map { treasuries[pools[$0].treasury].control }
                ?? packed.find(closing.pool).map { packed.items[$0].control }
            guard let control, !control.closing else { return false }
            return control.terms.closesMs == closing.timeMs && seen.insert(closing.pool).inserted
        }
    }
}
