public import EdgeTypes

/// Who should hold each shard: what the topology file comes to.
public struct ReplicaPlan: Hashable, Sendable {
    /// Copies of each shard.
    public let replicas: Int
    /// By shard: node numbers, whoever should lead first. Those after the first `replicas` stand in
    /// for others that are not there.
    public let candidates: [[UInt16]]
    /// By node number: its zone's number; empty: no two nodes fail together.
    let zones: [Int]

    public init(replicas: Int, candidates: [[UInt16]], zones: [Int] = []) {
        precondition(replicas >= 1 && replicas <= Limits.replicas)
        precondition(candidates.allSatisfy { !$0.isEmpty })
        self.replicas = replicas
        self.candidates = candidates
        self.zones = zones
    }

    public var shards: Int { candidates.count }

    /// Who should hold the shard, whoever should lead first.
    public func wanted(_ shard: ShardID) -> ArraySlice<UInt16> {
        candidates[Int(shard)].prefix(replicas)
    }
}

extension ReplicaPlan {
    /// Finds out who stands in: the other nodes of a shard's region, those first in whose zones it
    /// should have no copy, unless they are very few. Who should hold nothing at all stands in for nobody: it waits for a
    /// decision, is being emptied, or is to go.
    ///
    /// - Parameters:
    ///   - members: by shard: who should hold it, whoever should lead first; as many for each.
    ///   - places: by node number. While a shard's nodes are not known yet, nobody stands in.
    /// - Complexity: O(shards · nodes of a region).
    public init(members: [[UInt16]], places: [(region: String, zone: String)]) {
        let working = Set(members.joined())
        var numbers: [[String]: Int] = [:]
        let zones = places.map { place in
            let zone = numbers[[place.region, place.zone]] ?? numbers.count
            numbers[[place.region, place.zone]] = zone
            return zone
        }
        var peers: [String: [UInt16]] = [:]
        for (node, place) in places.enumerated() where working.contains(UInt16(node)) {
            peers[place.region, default: []].append(UInt16(node))
        }
        let candidates = members.enumerated().map { shard, holders in
            let known = holders.map { Int($0) }.filter { places.indices.contains($0) }
            guard let first = known.first else { return holders }
            let taken = known.map { zones[$0] }
            var apart: [UInt16] = []
            var beside: [UInt16] = []
            for node in peers[places[first].region] ?? [] where !holders.contains(node) {
                if taken.contains(zones[Int(node)]) {
                    beside.append(node)
                } else {
                    apart.append(node)
                }
            }
            // The few nodes of a small zone could not bear what a dead one leaves.
            if apart.count * Topology.widestPartnerLimit < beside.count {
                (apart, beside) = ([], (apart + beside).sorted())
            }
            // From another one on for each shard: a dead node's shards go to many.
            return holders + apart.indices.map { apart[(shard + $0) % apart.count] }
                + beside.indices.map { beside[(shard + $0) % beside.count] }
        }
        self.init(replicas: members[0].count, candidates: candidates, zones: zones)
    }
}
