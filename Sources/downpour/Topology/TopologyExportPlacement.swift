import EdgeAdmin
import EdgeCluster
import EdgeMemory
import EdgeTypes

extension TopologyExport {
    /// The planned nodes of each shard, from which the node of each user follows.
    struct Placement {
        /// In the order of their numbers.
        private let nodes: [(name: String, region: String)]
        /// By shard: node numbers, the primary first.
        private let members: [[UInt16]]

        /// The placement of a cluster that is started with this topology.
        init(new topology: Topology) throws {
            let map = try TopologyCommand.plan(from: nil, to: topology).target
            var regions: [String: String] = [:]
            for region in topology.regions {
                for node in region.nodes { regions[node.name] = region.name }
            }
            nodes = map.nodes.map { ($0, regions[$0] ?? "") }
            members = map.owners.map { owner in ([owner.primary] + owner.backups).map { UInt16($0) }
            }
        }

        /// The placement that a running cluster has, or is moving to.
        init(running topology: Topology, admin: String) async throws {
            let client = AdminClient(base: admin)
            let reply = try await client.require("GET", "/v1/topology")
            let cluster = try RunningCluster(client, reply)
            try cluster.compare(with: topology, isStrict: false)
            let known = try reply.read(TopologyReply.self).nodes.map {
                (name: $0.name, region: $0.region)
            }
            var numbers: [String: UInt16] = [:]
            for (number, node) in known.enumerated() { numbers[node.name] = UInt16(number) }
            let listed = Set(topology.regions.flatMap(\.nodes).map(\.name))
            for (shard, names) in cluster.wanted.enumerated() {
                guard let primary = names.first, numbers[primary] != nil else {
                    Console.note(
                        "downpour topology: shard \(shard) has no known node yet; try again later")
                    throw Exit.tryLater
                }
                guard listed.contains(primary) else {
                    Console.note(
                        "downpour topology: shard \(shard) is planned on \(primary), which the file "
                            + "lacks; export the file that was applied last")
                    throw Exit.badInput
                }
            }
            nodes = known
            members = cluster.wanted.map { names in names.compactMap { numbers[$0] } }
        }

        /// The routes of hints without a region and, if there are several regions, of each.
        func routes(to listed: [Node]) -> [Routes] {
            var regions: [String] = []
            var regionOfNode: [UInt16] = []
            for node in nodes {
                let number = regions.firstIndex(of: node.region) ?? regions.count
                if number == regions.count { regions.append(node.region) }
                regionOfNode.append(UInt16(number))
            }
            // A user's node does not depend on the number of loops.
            let layout = ClusterLayout(
                members: members, loops: nodes.map { _ in 1 },
                regions: ClusterRegions(names: regions.map { Text64($0) }, ofNode: regionOfNode))
            let places = nodes.map { node in listed.firstIndex { $0.name == node.name } }
            func table(_ region: String?) -> Routes {
                let key: UInt32 = region.map { RegionKey.of(Text64($0)) } ?? 0
                let nodeOfShard = members.indices.map { shard -> Int? in
                    let serving = layout.servingShard(ofUserShard: ShardID(shard), region: key)
                    return places[Int(members[Int(serving)][0])]
                }
                return Routes(region: region, nodeOfShard: nodeOfShard)
            }
            return [table(nil)] + (regions.count > 1 ? regions.sorted().map(table) : [])
        }
    }
}
