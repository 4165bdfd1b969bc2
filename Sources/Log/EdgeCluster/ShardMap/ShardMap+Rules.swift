import EdgeTypes

/// A hard rule that a map breaks.
public enum PlacementViolation: Sendable, Hashable {
    /// The map has another count of shards.
    case shardCount
    /// The shard's region is unknown or has no weight.
    case region(shard: Int)
    /// Too few or too many members.
    case replicas(shard: Int)
    /// A member is not in the shard's region, or has no weight.
    case member(shard: Int, node: Int)
    /// Too many members in one zone.
    case zone(shard: Int)
    /// A node shares shards with more others than it may.
    case partners(node: Int)
    /// The shard is not in the region whose `homes` have it.
    case home(shard: Int)
    /// The global shard is not in the region that the topology names for it.
    case global
}

extension Topology {
    /// How many partners a node keeps that has them already, since zones were others then or because there is
    /// no other way: half as many again as it may be given.
    static func mostPartners(kept limit: Int) -> Int { limit * 3 / 2 }

    /// `partnerLimit` of the smallest zones. While shards move, a node may have as many as it keeps twice:
    /// those of before, and those to come.
    static let widestPartnerLimit = Limits.partners / 3
}

extension Topology.Region {
    /// Most copies of a shard in one zone: 1 where there are as many zones as copies, else as evenly as it
    /// goes. More where the nodes outside the largest zones are too few to stand beside all that are in them:
    /// the first node of a new zone does not get a copy of all that a large region has.
    public func copiesInZone(of replicas: Int) -> Int {
        let serving = nodes.filter { $0.weightMilli > 0 }
        let sizes = Dictionary(grouping: serving, by: \.zone).values.map(\.count).sorted(by: >)
        let zones = max(1, sizes.count)
        for copies in (replicas + zones - 1) / zones..<replicas {
            var inside = 0
            let isPossible = sizes.enumerated().allSatisfy { place, size in
                inside += size
                // All of a shard's may be in these zones.
                if copies * (place + 1) >= replicas { return true }
                return (serving.count - inside) * Topology.widestPartnerLimit >= inside
            }
            if isPossible { return copies }
        }
        return replicas
    }
}

/// Where a topology puts the nodes of a map's table.
struct NodeStands {
    /// By node: a number in the map's regions; -1 where the topology does not know it.
    private(set) var region: [Int]
    /// By node: zones are numbered across regions; -1 where the topology does not know it.
    private(set) var zone: [Int]
    private(set) var weightMilli: [Int]
    /// By node: to how many partners it may be given new ones.
    ///
    /// `Topology.partnerLimit`; more in a zone that is smaller than the others are on average, for
    /// its nodes stand beside all of theirs.
    private(set) var partnerLimit: [Int]
    /// By region: the most members of a shard in one zone.
    private(set) var zoneCap: [Int]
    /// By region: in thousandths.
    private(set) var regionWeightMilli: [Int]
    private(set) var zoneCount = 0

    init(_ topology: Topology, in map: ShardMap) {
        self.init(topology, nodes: map.nodes, regions: map.regions)
    }

    /// - Parameters: the tables that numbers refer to.
    init(_ topology: Topology, nodes: [String], regions: [String]) {
        region = Array(repeating: -1, count: nodes.count)
        zone = Array(repeating: -1, count: nodes.count)
        weightMilli = Array(repeating: 0, count: nodes.count)
        partnerLimit = Array(repeating: Topology.partnerLimit, count: nodes.count)
        zoneCap = Array(repeating: topology.replicas, count: regions.count)
        regionWeightMilli = Array(repeating: 0, count: regions.count)
        for part in topology.regions {
            guard let number = ShardMap.place(of: part.name, in: regions) else { continue }
            regionWeightMilli[number] = part.weightMilli
            let zones = Self.ordered(part.nodes.map(\.zone))
            // By zone: nodes that serve.
            var sizes = Array(repeating: 0, count: zones.count)
            for node in part.nodes where node.weightMilli > 0 {
                sizes[zones.firstIndex(of: node.zone) ?? 0] += 1
            }
            let (all, serving) = (sizes.reduce(0, +), sizes.filter { $0 > 0 }.count)
            if serving > 0 {
                zoneCap[number] = part.copiesInZone(of: topology.replicas)
            }
            for node in part.nodes {
                guard let place = ShardMap.place(of: node.name, in: nodes) else { continue }
                let zone = zones.firstIndex(of: node.zone) ?? 0
                region[place] = number
                self.zone[place] = zoneCount + zone
                weightMilli[place] = node.weightMilli
                guard node.weightMilli > 0 else { continue }
                partnerLimit[place] = min(
                    max(
                        Topology.partnerLimit, Topology.partnerLimit * all / (sizes[zone] * serving)
                    ),
                    Topology.widestPartnerLimit)
            }
            zoneCount += zones.count
        }
    }

    /// The different ones, ascending.
    private static func ordered(_ names: [String]) -> [String] {
        var ordered: [String] = []
        for name in names.sorted() where ordered.last != name { ordered.append(name) }
        return ordered
    }
}

extension ShardMap {
    /// Checks every hard rule anew, by itself: planner and tests both ask it.
    ///
    /// - Returns: the first violation; nil where the map is legal under `topology`.
    /// - Complexity: O(shards + nodes).
    public func violation(of topology: Topology) -> PlacementViolation? {
        guard owners.count == topology.shards else { return .shardCount }
        let stands = NodeStands(topology, in: self)
        for shard in owners.indices {
            if let violation = violation(of: shard, stands, replicas: topology.replicas) {
                return violation
            }
        }
        for region in topology.regions {
            for shard in region.homeShards(of: topology.shards)
            where regions[owners[shard].region] != region.name {
                return .home(shard: shard)
            }
        }
        if let place = topology.globalPlace,
            regions[owners[Topology.globalShard].region] != place.region
        {
            return .global
        }
        for (node, count) in partners().enumerated()
        where count > Topology.mostPartners(kept: stands.partnerLimit[node]) {
            return .partners(node: node)
        }
        return nil
    }

    /// The same for one shard alone, without its nodes' partners.
    func violation(of shard: Int, _ stands: NodeStands, replicas: Int) -> PlacementViolation? {
        let owner = owners[shard]
        guard stands.regionWeightMilli[owner.region] > 0 else { return .region(shard: shard) }
        guard owner.members.count == replicas else { return .replicas(shard: shard) }
        for index in 0..<replicas {
            let node = owner.members[index]
            guard stands.region[node] == owner.region, stands.weightMilli[node] > 0 else {
                return .member(shard: shard, node: node)
            }
            let neighbours = (0..<replicas).filter {
                stands.zone[owner.members[$0]] == stands.zone[node]
            }
            guard neighbours.count <= stands.zoneCap[owner.region] else {
                return .zone(shard: shard)
            }
        }
        return nil
    }
}
