import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// A pool of several slices that is not closed.
public struct SpreadPool: Sendable {
    public let name: Text64
    public let family: PoolFamily
    /// The shards of the slices that serve users.
    public let shards: [ShardID]
}

/// Which new pools take the cluster's layout.
extension PoolMachine {
    /// A smaller pool has one slice, or one for each region.
    private static let leastLayoutUnits: Int64 = 20_000
    /// With fewer, most grabs would wait for the treasury.
    private static let leastUnitsPerSlice: Int64 = 50

    /// The definition with the current layout, if the pool is large enough for it.
    ///
    /// - Parameter hashed: the pool with the number of slices that it gets without a layout.
    func withLayoutIfLarge(_ hashed: PoolDefinition, _ log: borrowing ShardLog) -> PoolDefinition? {
        let anySize = configuration.takesLayoutAtAnySize
        guard log.spoken >= ProtocolVersion.layouts,
            anySize || hashed.units >= Self.leastLayoutUnits,
            let placed = withLayout(hashed, log), PoolRules.drawSlicesProblem(placed) == nil
        else { return nil }
        let count = Int64(placed.servingSlices.count)
        guard count > 1, anySize || placed.units / count >= Self.leastUnitsPerSlice else {
            return nil
        }
        // A slice holds a limited number of grants, so a huge pool needs many, whatever the loops.
        let fits = Self.largestShare(of: placed) <= Limits.ordersPerShard / 2
        return fits || count >= hashed.slices ? placed : nil
    }

    /// A draw's load comes from its entrants, so it takes the layout however few its units are. One that
    /// would have a single slice stays in its home's region, where one treasury keeps chances equal.
    ///
    /// - Returns: nil for any other pool, and if the creator chose the seed: that alone decides the winners.
    func withLayoutForCrowd(_ hashed: PoolDefinition, _ log: borrowing ShardLog) -> PoolDefinition?
    {
        guard hashed.keepsEveryEntry, !hashed.seedWasGiven, hashed.homeRegion == nil,
            hashed.slices <= max(1, hashed.regions.count), let current = log.layout
        else { return nil }
        var placed = hashed
        if hashed.regions.isEmpty {
            let home = UInt32(current.slices.table[Int(placement.home(of: hashed.placementKey))])
            let region = current.regions.first { $0.slices.contains(home) }
            let layout = region.map { current.slices.narrowed(to: $0.slices) } ?? current.slices
            (placed.layout, placed.slices) = (layout, layout.sliceCount)
        } else {
            placed = withLayout(hashed, log) ?? hashed
        }
        return placed.servingSlices.count > hashed.slices ? placed : nil
    }

    private static func largestShare(of definition: PoolDefinition) -> Int64 {
        let map = SliceMap(definition, pool: definition.placementKey)
        let shares = zip(map.shares(of: definition.units), map.parts).flatMap {
            map.split($0, among: $1)
        }
        return shares.map(\.count).max() ?? 0
    }

    /// Returns nil if the name has a region, or the pool has regions that the cluster lacks.
    func withLayout(_ wanted: PoolDefinition, _ log: borrowing ShardLog) -> PoolDefinition? {
        guard let current = log.layout, wanted.homeRegion == nil else { return nil }
        let (layout, shares) = (current.slices, current.regions.map(\.share))
        guard shares.count <= Limits.regions,
            wanted.regions.allSatisfy({ region in shares.contains { $0.name == region.name } })
        else { return nil }
        var definition = wanted
        (definition.layout, definition.slices) = (layout, layout.sliceCount)
        if wanted.regions.isEmpty {
            guard shares.count > 1 else { return definition }
            (definition.regions, definition.hasDefaultRegions) = (shares, true)
        }
        var numbers = [UInt8](repeating: 0, count: Int(layout.sliceCount))
        for region in current.regions {
            let number = definition.regions.firstIndex { $0.name == region.share.name }
            for slice in region.slices {
                numbers[Int(slice)] = UInt8(number ?? definition.regions.count)
            }
        }
        numbers[0] = numbers[Int(layout.table[Int(placement.home(of: wanted.placementKey))])]
        (definition.sliceRegions, definition.hasBranches) = (numbers, shares.count > 1)
        return definition
    }

    /// The hundred largest that this core knows. O(pools).
    public func spreadPools() -> [SpreadPool] {
        (0..<pools.places)
            .filter { !pools[$0].isFree && !pools[$0].isClosed && pools[$0].slots.count > 1 }
            .sorted { pools[$0].definition.units > pools[$1].definition.units }
            .prefix(100).map { pool in
                let definition = pools[pool].definition
                return SpreadPool(
                    name: definition.name, family: definition.kind.family,
                    shards: definition.servingSlices.map {
                        pools[pool].shard(ofSlice: $0, placement)
                    })
            }
    }
}
