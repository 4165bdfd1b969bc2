import EdgeCluster
import EdgeCore
import EdgeTypes

/// When a primary commits an entry, every backup holds it. The other oracles notice an early commit
/// only if a failover then loses the entry. A backup that is down, or has another configuration than
/// the primary, is not checked.
enum AcknowledgementOracle {
    static let name = "acknowledgement"

    static func committed(_ world: World, by primary: ShardReplica) {
        for member in primary.others {
            let node = world.nodes[Int(member.node)]
            guard !node.isDown, node.replicaID == member, !node.cores.isEmpty else { continue }
            let core = node.cores[Int(primary.shard) % node.cores.count]
            guard let backup = core.node.replica(of: primary.shard), backup.role == .backup,
                backup.configuration == primary.configuration, backup.last < primary.committed
            else { continue }
            world.fail(
                name,
                "shard \(primary.shard): node \(primary.me.node) commits \(primary.committed), "
                    + "and its backup on node \(member.node) holds \(backup.last)")
        }
    }
}
