import EdgeCluster
import EdgeTypes

/// In a run with gossip, the cluster comes to rest after its faults. Every node then sees exactly the
/// running processes, takes none of them for leaving, and knows the applied topology. The arbiter
/// holds that topology too, and every shard is where it says.
///
/// The run waits for this, so a violation shows as a failure of liveness.
enum RosterOracle {
    /// What is not at rest yet; nil if everything is.
    static func unsettled(_ world: World) -> String? {
        guard world.scenario.hasGossip == true else { return nil }
        let nodes = world.presentNodes
        let applied = world.arbiter.lastDecided
        guard world.arbiter.target == applied else {
            return "the arbiter has lost topology \(applied.version)"
        }
        let running = Set(nodes.compactMap { $0.gossip?.liveBoots.first })
        for node in nodes {
            guard let gossip = node.gossip, let agent = node.replicas?.agent else {
                return "node \(node.index) does not run: \(node.state)"
            }
            guard Set(gossip.liveBoots) == running else {
                return "gossip does not show node \(node.index) the running processes"
            }
            if let peer = nodes.first(where: { !node.knows($0.index) || agent.leaving[$0.index] }) {
                return "node \(node.index) takes node \(peer.index) for absent"
            }
            for shard in (0..<ShardID(world.scenario.shards))
            where !agent.isSettled(shard)
                || Array(agent.plan.wanted(shard)) != applied.members[Int(shard)]
            {
                return "node \(node.index) does not see shard \(shard) on nodes "
                    + "\(applied.members[Int(shard)]), but \(agent.rows[Int(shard)].map { "\($0)" } ?? "nowhere")"
            }
        }
        return nil
    }
}
