import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// The units that a crash or a loss has quarantined, and that wait for an operator's decision.
public struct QuarantinedUnits: Sendable {
    private static let mostNames = 10

    public private(set) var count: Int64 = 0
    /// Up to ten of their pools.
    public private(set) var pools: [String] = []

    public init() {}

    public mutating func add(_ other: QuarantinedUnits) {
        count += other.count
        for name in other.pools { note(name) }
    }

    fileprivate mutating func add(_ units: Int64, of name: String) {
        count += units
        if units > 0 { note(name) }
    }

    private mutating func note(_ name: String) {
        if pools.count < Self.mostNames, !pools.contains(name) { pools.append(name) }
    }
}

extension PoolMachine {
    /// Counts them on the shards that this core serves. O(slices of the core).
    package func quarantinedUnits(_ log: borrowing ShardLog) -> QuarantinedUnits {
        var found = QuarantinedUnits()
        for slot in 0..<slices.count
        where slices[slot].localShard >= 0 && slices[slot].isQuarantined
            && log.isLocal(slices[slot].shard)
        {
            let name = pools[slices[slot].poolIndex].definition.name
            found.add(slices[slot].books.quarantined, of: name.description)
        }
        for local in stockShards where log.isLocal(log.shards[local].id) {
            for slot in 0..<books[local].sliceCount where books[local].isQuarantined(slot: slot) {
                guard let pool = pools.find(stock: slot, local, books) else { continue }
                found.add(
                    books[local].totals(slot: slot).quarantined,
                    of: pools[pool].definition.name.description)
            }
        }
        guard small.packed.quarantinedCount > 0 else { return found }
        for rain in small.packed.items
        where rain.hasQuarantined && !rain.isFree && log.isLocal(placement.home(of: rain.key)) {
            found.add(Int64(rain.quarantined), of: String(decoding: rain.name, as: UTF8.self))
        }
        return found
    }
}
