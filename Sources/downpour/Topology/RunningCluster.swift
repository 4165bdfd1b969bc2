import CLIShared
import EdgeAdmin
import EdgeCluster
import EdgeReconciler
import Foundation

/// What a node tells of its cluster's shards: `GET /v1/topology`.
struct RunningCluster {
    let client: AdminClient
    let name: String
    /// Decisions carry the version that they were made for.
    let version: Int64
    /// `settled`, `moving` or `paused`.
    let state: String
    let settled: Int
    /// Nothing is moved, also where there is something to move.
    let isPaused: Bool
    /// So many nodes are in trouble that nothing begins to move.
    let isFrozen: Bool
    /// Of a copy, on average.
    let shardBytes: UInt64
    let map: ShardMap
    /// By shard: names, whoever should lead first.
    let wanted: [[String]]
    /// By name: region and zone, as the nodes themselves say.
    private let places: [String: [String]]
    /// Nodes that do not answer, or have gone.
    private let away: Set<String>
    /// Nodes that should have shards and are not there.
    let missing: [String]
    /// Empty unless they were requested.
    let pools: [TopologyReply.Pool]
    let groupLayouts: [TopologyReply.GroupLayout]
    /// The database's limits. Nil unless pools were requested, and for SQLite.
    let connections: StoreConnections?

    init(_ client: AdminClient, withPools: Bool = false) async throws {
        let endpoint = AdminAPI.topology.with("pools", withPools ? "1" : nil)
        try self.init(client, try await client.require(endpoint))
    }

    init(_ client: AdminClient, _ answer: Answer<TopologyReply>) throws {
        self.client = client
        let reply = try answer.read()
        (name, version, state, settled) = (reply.cluster, reply.version, reply.state, reply.settled)
        (isPaused, isFrozen) = (reply.paused, reply.frozen)
        shardBytes = UInt64(clamping: reply.shardBytes)
        wanted = reply.shards.map(\.wanted)
        pools = (reply.pools ?? []).filter { $0.shards.allSatisfy(reply.shards.indices.contains) }
        groupLayouts = (reply.groupLayouts ?? []).filter {
            $0.servingShards.count == reply.shards.count
                && $0.servingShards.allSatisfy(reply.shards.indices.contains)
        }
        connections = reply.maxConnections.map {
            StoreConnections(used: 0, limit: $0, accountLimit: reply.maxUserConnections ?? 0)
        }
        map = try Self.map(reply)
        places = Dictionary(reply.nodes.map { ($0.name, [$0.region, $0.zone]) }) { $1 }
        let absent = reply.nodes.filter { $0.state != "alive" }.map(\.name)
        away = Set(absent)
        missing = absent.filter(Set(wanted.joined()).contains)
    }

    /// A shard belongs to the region of whoever leads it.
    private static func map(_ reply: TopologyReply) throws -> ShardMap {
        let names = reply.nodes.map(\.name).sorted()
        let regionOf = Dictionary(reply.nodes.map { ($0.name, $0.region) }) { $1 }
        let regions = Set(regionOf.values).sorted()
        let owners = try reply.shards.enumerated().map { shard, row in
            let held = row.nodes.compactMap { names.firstIndex(of: $0) }
            guard let primary = held.first,
                let region = regionOf[names[primary]].flatMap({ regions.firstIndex(of: $0) })
            else {
                Console.note("downpour topology: no node holds shard \(shard) yet; try again later")
                throw Exit.tryLater
            }
            return ShardMap.Owner(
                region: region, epoch: UInt64(row.epoch),
                primary: primary, members: NodeSet(held.prefix(Topology.replicaLimit)))
        }
        guard !owners.isEmpty else {
            Console.note("downpour topology: the node reports no shards")
            throw Exit.failed
        }
        return ShardMap(nodes: names, regions: regions, owners: owners)
    }

    /// The plan to a topology, whose nodes this cluster knows.
    func plan(to topology: Topology) throws -> ShardMapPlan {
        try compare(with: topology, isStrict: true)
        return try TopologyCommand.plan(from: map, to: topology)
    }

    /// Tells what keeps the cluster from getting there.
    ///
    /// - Parameter isStrict: whether nodes must have joined already, and be where the file has them.
    func compare(with topology: Topology, isStrict: Bool) throws {
        guard topology.cluster == name else {
            Console.note(
                "downpour topology: the file is for cluster \(topology.cluster), but this cluster is \(name)"
            )
            throw Exit.badInput
        }
        guard topology.arbiter != .none else {
            Console.note("downpour topology: the file says `arbiter: none`; this cluster has one")
            throw Exit.badInput
        }
        for region in topology.regions {
            for node in region.nodes {
                guard let problem = problem(node.name, [region.name, node.zone]) else { continue }
                Console.note("downpour topology: \(problem)")
                if isStrict { throw Exit.badInput }
            }
        }
        let silent = topology.regions.flatMap(\.nodes).map(\.name).filter { away.contains($0) }
        if !silent.isEmpty {
            Console.note(
                "downpour topology: unreachable: \(silent.joined(separator: ", ")); shards planned for these nodes wait until "
                    + "they are back")
        }
    }

    /// The nodes of a topology that have not joined; none if it is the topology of another cluster.
    func awaited(of topology: Topology) -> [String] {
        guard topology.cluster == name, topology.arbiter != .none else { return [] }
        return topology.regions.flatMap(\.nodes).map(\.name).filter { places[$0] == nil }
    }

    private func problem(_ node: String, _ place: [String]) -> String? {
        guard let known = places[node], map.number(ofNode: node) != nil else {
            return "\(node) has not joined: start it with this file, and it waits for shards"
        }
        guard known == place else {
            return "\(node) is in region \(known[0]), zone \(known[1]), and the file says "
                + "\(place[0]), \(place[1]): start it with this file first"
        }
        return nil
    }

    /// Whether the shards are on their way to a topology already: then what they should be stays, and
    /// `abort` leads back to what was before.
    func isHeaded(to topology: Topology) throws -> Bool {
        guard state != "settled" else { return false }
        let owners = zip(map.owners, wanted).map { owner, names in
            let members = names.compactMap { map.number(ofNode: $0) }
            return ShardMap.Owner(
                region: owner.region, epoch: owner.epoch, primary: members.first ?? owner.primary,
                members: members.isEmpty ? owner.members : NodeSet(members))
        }
        let headed = ShardMap(nodes: map.nodes, regions: map.regions, owners: owners)
        let plan = try ShardMapPlanner.plan(from: headed, to: topology)
        return plan.copies == 0 && plan.handOvers == 0
    }

    /// One line: how far it has come.
    var progress: String {
        let count = map.owners.count
        switch state {
        case "settled":
            return "all \(count) shards are where they should be"
                + (isPaused ? " (paused: run `topology resume` to allow further moves)" : "")
        default:
            let silent = missing.isEmpty ? "" : "; unreachable: \(missing.joined(separator: ", "))"
            let frozen =
                isFrozen && !isPaused
                ? "; no new move starts while so many nodes are unhealthy (see --ignore-freeze)"
                : ""
            return "\(state): \(settled) of \(count) shards are where they should be"
                + silent + frozen
        }
    }
}
