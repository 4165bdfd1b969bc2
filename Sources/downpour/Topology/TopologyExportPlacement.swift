import CLIShared
import EdgeAdmin
import EdgeCluster
import EdgeMemory
import EdgeTypes
import TopologyFiles

extension TopologyExport {
    /// The planned nodes of each shard, from which the node of each user follows.
    package struct Placement {
        /// In the order of their numbers.
        private let nodes: [(name: String, region: String)]
        /// By shard: node numbers, the primary first.
        private let members: [[UInt16]]
        /// By name: the event loops of the nodes for which their number is known.
        private var loops: [String: Int] = [:]
        /// By name: the first loop port that a running node has, as text; empty if it has none.
        private var firstLoopPorts: [String: String] = [:]

        /// The placement of a cluster that is started with this topology.
        package init(new topology: Topology) throws {
            let map = try TopologyCommand.plan(from: nil, to: topology).target
            var regions: [String: String] = [:]
            for region in topology.regions {
                for node in region.nodes { regions[node.name] = region.name }
            }
            nodes = map.nodes.map { ($0, regions[$0] ?? "") }
            for node in topology.regions.flatMap(\.nodes) { loops[node.name] = node.cores }
            members = map.owners.map { owner in ([owner.primary] + owner.backups).map { UInt16($0) }
            }
        }

        /// The placement that a running cluster has, or is moving to.
        init(running topology: Topology, admin: String) async throws {
            let client = AdminClient(base: admin)
            let reply = try await client.require(AdminAPI.topology)
            let cluster = try RunningCluster(client, reply)
            try cluster.compare(with: topology, isStrict: false)
            try self.init(topology, reply.read(), await TopologyDocument(client))
            let listed = Set(topology.regions.flatMap(\.nodes).map(\.name))
            let unlisted = Set(cluster.wanted.compactMap(\.first)).subtracting(listed).sorted()
            if !unlisted.isEmpty {
                Console.note(
                    "downpour topology: warning: shards are planned on \(Figures.listed(unlisted)), which the "
                        + "file lacks, so their users take a hop; export again after `topology apply`"
                )
            }
        }

        init(_ topology: Topology, _ reply: TopologyReply, _ document: TopologyDocument?) throws {
            nodes = reply.nodes.map { (name: $0.name, region: $0.region) }
            var numbers: [String: UInt16] = [:]
            for (number, node) in nodes.enumerated() { numbers[node.name] = UInt16(number) }
            members = try reply.shards.enumerated().map { shard, row in
                guard let primary = row.wanted.first, numbers[primary] != nil else {
                    Console.note(
                        "downpour topology: shard \(shard) has no known node yet; try again later")
                    throw Exit.tryLater
                }
                return row.wanted.compactMap { numbers[$0] }
            }
            for node in topology.regions.flatMap(\.nodes) { loops[node.name] = node.cores }
            for node in document?.nodes ?? [] {
                guard let count = node.running["cores"].flatMap({ Int($0) }), count > 0 else {
                    continue
                }
                loops[node.name] = count
                firstLoopPorts[node.name] = node.running["loop-ports"] ?? ""
            }
        }

        /// The node with only those loop ports that it serves, and needs.
        func fitted(_ listed: Node) -> Node {
            guard let first = listed.loopPorts.first, let count = loops[listed.name] else {
                return listed
            }
            var node = listed
            node.loopPorts = listed.loopPorts.prefix(count)
            if count > listed.loopPorts.count
                || firstLoopPorts[node.name] ?? "\(first)" != "\(first)"
            {
                node.loopPorts = 0..<0
            }
            return node
        }

        /// The routes of hints without a region and, if there are several regions, of each.
        package func routes(to listed: [Node]) -> [Routes] {
            var regions: [String] = []
            var regionOfNode: [UInt16] = []
            for node in nodes {
                let number = regions.firstIndex(of: node.region) ?? regions.count
                if number == regions.count { regions.append(node.region) }
                regionOfNode.append(UInt16(number))
            }
            let counts = nodes.map { loops[$0.name] ?? 1 }
            let layout = ClusterLayout(
                members: members, loops: counts,
                regions: ClusterRegions(names: regions.map { Text64($0) }, ofNode: regionOfNode))
            let places = nodes.map { node in listed.firstIndex { $0.name == node.name } }
            func table(_ region: String?) -> Routes {
                let key: UInt32 = region.map { RegionKey.of(Text64($0)) } ?? 0
                let serving = members.indices.map {
                    Int(layout.servingShard(ofUserShard: ShardID($0), region: key))
                }
                return Routes(
                    region: region, nodeOfShard: serving.map { places[Int(members[$0][0])] },
                    loopOfShard: serving.map { $0 % counts[Int(members[$0][0])] })
            }
            return [table(nil)] + (regions.count > 1 ? regions.sorted().map(table) : [])
        }
    }
}
