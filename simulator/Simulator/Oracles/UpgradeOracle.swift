import EdgeCore
import EdgeTypes

/// No node writes an entry under a protocol that another node's executable does not know.
final class UpgradeOracle: Oracle {
    let name = "upgrade"

    func wrote(_ world: World, _ node: Int, _ header: EntryHeader, _ entry: Entry) {
        guard world.scenario.isUpgraded, world.scenario.isCluster,
            let spoken = world.nodes[node].cores.map({ $0.node.spoken }).max(),
            let old = world.nodes.first(where: { $0.newestVersion < spoken })
        else { return }
        world.fail(
            name, "node \(old.index) lacks protocol \(spoken), under which \(entry) is written")
    }
}
