import CLIShared
import EdgeAdmin
import EdgeCluster
import EdgeTypes

/// Warnings of loops and nodes that a plan leaves without work.
extension TopologyReport {
    /// An open pool, and the new nodes that would lead none of its slices.
    struct UnservedPool: Encodable {
        let name: String
        let family: String
        let nodes: [String]
    }

    /// A node is new if the plan gives it its first shards to lead.
    var unservedPools: [UnservedPool] {
        let new = rows.indices.filter {
            rows[$0].before.primaries == 0 && rows[$0].after.primaries > 0
        }
        return pools.compactMap { pool in
            let serving = Set(pool.shards.map { plan.target.owners[$0].primary })
            let nodes = new.filter { !serving.contains($0) }.map { rows[$0].name }
            return nodes.isEmpty
                ? nil : UnservedPool(name: pool.name, family: pool.family, nodes: nodes)
        }
    }

    /// The groups whose layouts serve a user on another node, or leave out an event loop.
    var outdatedGroups: [String] {
        let nodeOfShard = plan.target.owners.map(\.primary)
        func loopCount(_ shards: some Sequence<Int>) -> Int {
            let loops = shards.map { shard -> [Int] in
                [nodeOfShard[shard], shard % (rows[nodeOfShard[shard]].cores ?? 1)]
            }
            return Set(loops).count
        }
        let loops = loopCount(nodeOfShard.indices)
        return groupLayouts.filter { layout in
            layout.servingShards.map { nodeOfShard[$0] } != nodeOfShard
                || (loops <= SliceLayout.mostSlices && loopCount(layout.servingShards) < loops)
        }.flatMap(\.groups).sorted()
    }

    var unusedNotes: [String] {
        idleLoopNotes + weightNotes + peakNotes + unservedPoolNotes + layoutNotes + groupNotes
    }

    /// Of each region in which nodes of the same weight have different numbers of cores.
    private var weightNotes: [String] {
        plan.topology.regions.compactMap { region in
            let nodes = rows.filter {
                $0.region == region.name && $0.cores != nil && !$0.loops.isEmpty
            }
            let sizes = Dictionary(grouping: nodes, by: \.loops.count).sorted { $0.key < $1.key }
            let isUneven = Dictionary(grouping: nodes, by: \.weightMilli).values.contains {
                Set($0.map(\.cores)).count > 1
            }
            guard isUneven, let fewest = sizes.first?.key else { return nil }
            let weights = sizes.map { cores, nodes in
                "weight: \(Self.weight(1_000 * cores / fewest)) for cores: \(cores) (\(Figures.listed(nodes.map(\.name))))"
            }
            return "in \(region.name), nodes with more cores get no more shards. Set "
                + weights.joined(separator: "; ")
        }
    }

    private var peakNotes: [String] {
        let loops = rows.reduce(0) { $0 + $1.loops.count }
        guard let peakCores, loops > peakCores else { return [] }
        return [
            "the nodes have \(loops) event loops, but the shards were chosen for peak-cores: \(peakCores)"
        ]
    }

    private var groupNotes: [String] {
        let groups = outdatedGroups
        guard !groups.isEmpty else { return [] }
        return [
            "the layouts of these groups are out of date: \(Figures.listed(groups)). Their new pools "
                + "get the old layout too, so create new groups once the shards have moved"
        ]
    }

    private var layoutNotes: [String] {
        guard plan.handOvers > 0, !pools.isEmpty else { return [] }
        return [
            "open pools (\(Figures.listed(pools.map(\.name)))) keep their slices, "
                + "so their load may be uneven, and more of their grabs forwarded"
        ]
    }

    private var idleLoopNotes: [String] {
        let idle = rows.filter { $0.idleLoops > 0 }
        let short = idle.filter { $0.after.primaries < $0.loops.count }
        let uneven = idle.filter { $0.after.primaries >= $0.loops.count }
        func note(_ rows: [Row], _ advice: String) -> [String] {
            guard !rows.isEmpty else { return [] }
            let count = rows.reduce(0) { $0 + $1.idleLoops }
            let subject = count == 1 ? "1 event loop leads" : "\(count) event loops lead"
            let nodes = Figures.listed(
                rows.map { "\($0.name) (\($0.idleLoops) of \($0.loops.count))" })
            return ["\(subject) no shard, on \(nodes): \(advice)"]
        }
        let (shards, loops) = (plan.topology.shards, rows.reduce(0) { $0 + $1.loops.count })
        let roomy =
            peakCores == nil
            ? Topology.shardsToGrow(loops: loops) : Topology.shards(peakCores: loops)
        let ifNew =
            plan.start == nil && roomy > shards
            ? "; if the cluster has never run, write shards: \(roomy) instead" : ""
        let advice =
            shards < loops
            ? "\(shards) shards are too few for \(loops) loops, and a cluster cannot change their number. Use fewer nodes or lower cores"
            : "these nodes lead fewer shards than they have loops. Raise their weight or their region's, or lower their cores"
        return note(short, advice + ifNew)
            + note(
                uneven,
                "a shard runs on loop shard % cores, and no shard for these loops can move there. "
                    + "Try another value of cores, such as an odd one" + ifNew)
    }

    private var unservedPoolNotes: [String] {
        let unserved = unservedPools
        guard !unserved.isEmpty else { return [] }
        return unserved.map {
            "\($0.family) \($0.name) would have no slice on \(Figures.listed($0.nodes))"
        } + [
            "an open pool keeps its slices, so new nodes without one forward its requests; "
                + "add nodes before you create a large pool, or set peak-cores and put it in a new group"
        ]
    }
}
