import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Where a new pool's slices are, and whom they serve: users of a region those on its shards. So a
/// region that is cut off takes no other one's users with it.
///
/// Slices are spread over all shards. Of a pool that is for some of the cluster's regions, those in
/// the others serve nobody. What is decided here is frozen: the shards may change regions later.
extension PoolMachine {
    /// Why a pool cannot be made just now.
    struct RegionUnserved: Error {
        var text: String
    }

    /// A pool's regions are the cluster's, or all of them names of its creator's own. One that stands beside
    /// the cluster's and is none of those is misspelt: the users meant would be nobody's.
    func unknownRegion(_ definition: PoolDefinition, _ log: borrowing ShardLog) -> String? {
        guard let regions = log.regions,
            let unknown = definition.regions.first(where: { !regions.names.contains($0.name) }),
            definition.regions.contains(where: { regions.names.contains($0.name) })
        else { return nil }
        return "the topology has no region \(unknown.name): only "
            + regions.names.map { "\($0)" }.joined(separator: ", ")
    }

    /// Gives a pool of several regions the cluster's, where its creator named none, and each of them
    /// the slices on its shards: as many more as it takes for all to have some.
    func shareAmongRegions(
        _ wanted: PoolDefinition, _ pool: PoolKey, _ log: inout ShardLog
    ) throws(RegionUnserved) -> PoolDefinition {
        guard let regions = log.regions, log.spoken >= ProtocolVersion.sliceRegions else {
            return wanted
        }
        // What is small has one counter: first come, first served.
        if wanted.regions.isEmpty, wanted.slices == 1 || regions.names.count == 1 { return wanted }
        // Names of the creator's own: no shard knows them.
        guard wanted.regions.allSatisfy({ regions.names.contains($0.name) }) else { return wanted }
        let shares = try shares(of: regions, &log)
        var definition = wanted
        if definition.regions.isEmpty {
            guard (2...min(Limits.regions, Int(wanted.slices))).contains(shares.count) else {
                return wanted
            }
            definition.regions = shares
            definition.hasDefaultRegions = true
        }
        let served = Set(shares.map(\.name))
        // Regions without shards.
        guard definition.regions.allSatisfy({ served.contains($0.name) }) else { return wanted }
        // By the cluster's region: its number among the pool's.
        let numbers = regions.names.map { name in
            UInt8(definition.regions.firstIndex { $0.name == name } ?? definition.regions.count)
        }
        var coverage = Self.coverage(
            definition.regions, wanted: wanted.slices, shards: placement.shards)
        while !coverage.isWhole {
            let slice = UInt32(definition.sliceRegions.count)
            let owner = log.owners[Int(placement.shard(of: pool, slice: slice))]
            let region = numbers[Int(regions.ofNode[Int(owner)])]
            definition.sliceRegions.append(region)
            coverage.add(region)
        }
        definition.slices = UInt32(definition.sliceRegions.count)
        definition.hasBranches = log.spoken >= ProtocolVersion.branches && regions.names.count > 1
        return definition
    }

    /// The regions that have shards, by how many.
    private func shares(of regions: ClusterRegions, _ log: inout ShardLog) throws(RegionUnserved)
        -> [RegionShare]
    {
        var counts = [UInt32](repeating: 0, count: regions.names.count)
        for shard in 0..<placement.shards {
            // What is frozen now would be wrong for good.
            guard Int(log.owners[shard]) < regions.ofNode.count else {
                throw RegionUnserved(text: "not every shard of the cluster is served now")
            }
            counts[Int(regions.ofNode[Int(log.owners[shard])])] += 1
        }
        return zip(regions.names, counts).filter { $0.1 > 0 }
            .map { RegionShare(name: $0.0, weight: $0.1) }
    }

    /// Whether a pool gets the slices that there are if its creator asks for `wanted`.
    static func isSame(_ made: PoolDefinition, slices wanted: UInt32, shards: Int) -> Bool {
        if made.sliceRegions.isEmpty { return wanted == made.slices }
        var coverage = coverage(made.regions, wanted: wanted, shards: shards)
        for region in made.sliceRegions {
            if coverage.isWhole { return false }
            coverage.add(region)
        }
        return coverage.isWhole
    }

    private static func coverage(_ regions: [RegionShare], wanted: UInt32, shards: Int)
        -> SliceCoverage
    {
        // A second one on a shard serves nobody better: only who asks for so many has them.
        let most = min(max(Int(wanted), shards), Self.mostRegionSlices)
        return SliceCoverage(wanted: Int(wanted), most: most, regions: regions.count)
    }

    /// Each slice is told the regions of all.
    private static let mostRegionSlices = 4_096
}

/// Whether a pool has as many slices as its creator wants, and every region one.
private struct SliceCoverage {
    private var missing: Int
    /// How many more there may be, once every region has one.
    private var room: Int
    private var isCovered: [Bool]
    private var uncovered: Int

    init(wanted: Int, most: Int, regions: Int) {
        missing = wanted
        room = most
        isCovered = Array(repeating: false, count: regions)
        uncovered = regions
    }

    var isWhole: Bool { uncovered == 0 && (missing <= 0 || room <= 0) }

    mutating func add(_ region: UInt8) {
        room -= 1
        guard Int(region) < isCovered.count else { return }
        missing -= 1
        if isCovered[Int(region)] { return }
        isCovered[Int(region)] = true
        uncovered -= 1
    }
}
