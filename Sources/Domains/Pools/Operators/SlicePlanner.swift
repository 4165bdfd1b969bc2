import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire

/// Decides the slices of a new pool or group: how many there are, on which shards they lie, and
/// which regions they serve. It reads only the definition and the cluster's topology.
struct SlicePlanner {
    private let isReplicated: Bool
    private let takesLayoutAtAnySize: Bool

    /// A smaller pool has one slice, or one for each region.
    private static let leastLayoutUnits: Int64 = 20_000
    /// With fewer, most grabs would wait for the treasury.
    private static let leastUnitsPerSlice: Int64 = 50
    /// An open pool that closes within this time is unlikely to see the cluster grow.
    private static let briefMs: Int64 = 3_600_000
    static let startingText = "the node is starting"

    init(_ settings: PoolSettings) {
        isReplicated = settings.isReplicated
        takesLayoutAtAnySize = settings.takesLayoutAtAnySize
    }

    /// Validates a new pool's definition, and fills in its slices, layout and regions.
    func plan(_ wanted: PoolDefinition, _ key: PoolKey, _ log: inout ShardLog) throws(CommandError)
        -> PoolDefinition
    {
        var definition = try withAllRegions(wanted, &log)
        if definition.slices == 0 { definition.slices = automaticSlices(definition, log) }
        if let problem = problem(definition, log) { throw CommandError(text: problem) }
        if wanted.slices == 0, log.layout == nil, suitsPeakLayout(definition, log) {
            throw CommandError(code: .tryAgain, text: Self.startingText)
        }
        if wanted.slices == 0,
            let placed = withPeakLayoutIfLasting(definition, log) ?? withLayoutForCrowd(
                definition, log) ?? withLayoutIfLarge(definition, log)
        {
            definition = placed
        } else if definition.group == nil {
            definition = try shareAmongRegions(definition, key, &log)
        }
        if definition.group == nil { definition.regionRule = regionRule(of: definition) }
        return definition
    }

    /// The reason why a definition is invalid; nil if it is valid.
    private func problem(_ definition: PoolDefinition, _ log: borrowing ShardLog) -> String? {
        PoolRules.problem(definition, hasReplicas: isReplicated)
            ?? unknownRegion(definition, log) ?? PoolRules.drawSlicesProblem(definition)
    }

    private func automaticSlices(_ definition: PoolDefinition, _ log: borrowing ShardLog) -> UInt32
    {
        // Only the first slice lies on the home shard, and so in the name's region.
        if definition.homeRegion != nil { return 1 }
        return PoolDefinition.automaticSlices(
            units: definition.units, draw: definition.draw, nodes: log.nodes,
            regions: definition.regions.count)
    }

    /// The rule of a new pool or group whose slices have been placed. One with regions never takes
    /// requests both with and without a region, because a user could then win twice.
    func regionRule(of placed: PoolDefinition) -> RegionRule {
        guard placed.regionRule == .optional, !placed.regions.isEmpty else {
            return placed.regionRule
        }
        return placed.hasDefaultRegions ? .ignored : .required
    }

    // MARK: Layouts

    /// True if the topology names a peak, and the pool is large enough and may see the cluster change.
    private func suitsPeakLayout(_ hashed: PoolDefinition, _ log: borrowing ShardLog) -> Bool {
        let (terms, nowMs) = (hashed.initial, log.now.wallMs)
        let leastUnits =
            takesLayoutAtAnySize ? 0 : Self.leastUnitsPerSlice * Int64(log.placement.shards)
        guard log.hasPeak, hashed.units >= leastUnits else { return false }
        return terms.opensMs > nowMs || terms.closesMs == 0 || terms.closesMs > nowMs + Self.briefMs
    }

    /// The definition with the peak layout, if that suits the pool.
    private func withPeakLayoutIfLasting(_ hashed: PoolDefinition, _ log: borrowing ShardLog)
        -> PoolDefinition?
    {
        guard suitsPeakLayout(hashed, log),
            let placed = withPeakLayout(hashed, log), PoolRules.drawSlicesProblem(placed) == nil,
            Self.largestShare(of: placed) <= Limits.ordersPerShard / 2
                || placed.slices > hashed.slices
        else { return nil }
        return placed
    }

    /// Returns nil if the topology names no peak, and where `withLayout` does.
    func withPeakLayout(_ wanted: PoolDefinition, _ log: borrowing ShardLog) -> PoolDefinition? {
        guard log.hasPeak else { return nil }
        return with(log.layout?.peak, wanted, log)
    }

    /// The definition with the current layout, if the pool is large enough for it.
    ///
    /// - Parameter hashed: the pool with the number of slices that it gets without a layout.
    private func withLayoutIfLarge(_ hashed: PoolDefinition, _ log: borrowing ShardLog)
        -> PoolDefinition?
    {
        let anySize = takesLayoutAtAnySize
        guard anySize || hashed.units >= Self.leastLayoutUnits,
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
    private func withLayoutForCrowd(_ hashed: PoolDefinition, _ log: borrowing ShardLog)
        -> PoolDefinition?
    {
        guard hashed.keepsEveryEntry, !hashed.seedWasGiven, hashed.homeRegion == nil,
            hashed.slices <= max(1, hashed.regions.count), let current = log.layout
        else { return nil }
        var placed = hashed
        if hashed.regions.isEmpty {
            let home = UInt32(
                current.slices.table[Int(log.placement.home(of: hashed.placementKey))])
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
        with(log.layout, wanted, log)
    }

    private func with(
        _ current: ClusterLayout?, _ wanted: PoolDefinition, _ log: borrowing ShardLog
    ) -> PoolDefinition? {
        guard let current, wanted.homeRegion == nil else { return nil }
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
        numbers[0] = numbers[Int(layout.table[Int(log.placement.home(of: wanted.placementKey))])]
        (definition.sliceRegions, definition.hasBranches) = (numbers, shares.count > 1)
        return definition
    }
}
