import EdgeCluster
import EdgeMemory
import EdgeTypes
import Simulator

/// Regions are zones that keep their users' slices, and the copies of their shards.
extension CapacityRun {
    @inline(__always)
    func zone(of flight: InFlight) -> Int {
        if !scenario.pools.isEmpty, let region = scenario.pools[Int(flight.pool)].region {
            return region
        }
        let entity = CapacityScenario.entity(Int(flight.pool), flight.user)
        return zones.zone(ofUser: random.word(.clients, ~entity))
    }

    /// Gives the definition the pool's `REGIONS`, as the command that creates it does.
    func nameRegions(_ definition: inout PoolDefinition, pool index: Int) {
        let pool = scenario.pools[index]
        let own = pool.region.map { [RegionShare(name: Text64(scenario.regions[$0]), weight: 1)] }
        guard scenario.regions.count > 1, let shares = own ?? pool.regionShares,
            !shares.isEmpty || definition.slices != 1
        else { return }
        (definition.regions, definition.regionRule) = (shares, .required)
    }

    /// Gives each region the pool's slices on its shards, as a cluster does at the pool's creation.
    /// The cores cannot do so here, because they take themselves for the cores of one node.
    func shareAmongRegions(_ definition: inout PoolDefinition, pool index: Int) {
        guard scenario.regions.count > 1 else { return }
        if definition.regions.isEmpty {
            guard Int(definition.slices) >= scenario.regions.count else { return }
            definition.regions = scenario.regions.enumerated().map {
                RegionShare(name: Text64($1), weight: UInt32(zones.nodes(in: $0).count))
            }
            definition.hasDefaultRegions = true
        }
        let served = definition.regions.compactMap {
            scenario.regions.firstIndex(of: $0.name.description)
        }
        definition.hasBranches = true
        let placement = Placement(shards: scenario.shards, cores: scenario.loops)
        var (missing, uncovered) = (Int(definition.slices), Set(served))
        let most = min(max(missing, scenario.shards), 4_096)
        while !uncovered.isEmpty || (missing > 0 && definition.sliceRegions.count < most) {
            let slice = UInt32(definition.sliceRegions.count)
            let region = zone(
                ofLoop: placement.core(of: placement.shard(of: pools[index].key, slice: slice)))
            let place = served.firstIndex(of: region)
            definition.sliceRegions.append(UInt8(place ?? served.count))
            if place != nil { missing -= 1 }
            uncovered.remove(region)
        }
        definition.slices = UInt32(definition.sliceRegions.count)
    }

    @inline(__always)
    func crossesRegions(_ loop: Int, _ other: Int) -> Bool {
        regionKeys.count > 1 && zone(ofLoop: loop) != zone(ofLoop: other)
    }
}
