import EdgeCore
import EdgeTypes

/// No node writes an entry under a protocol that another node's executable does not know.
final class UpgradeOracle: Oracle {
    let name = "upgrade"

    func wrote(_ world: World, _ node: Int, _ header: EntryHeader, _ entry: Entry) {
        guard world.scenario.isUpgraded, world.scenario.isCluster,
            let said = world.nodes[node].cores.map({ $0.node.spoken }).max(),
            case let spoken = max(said, Self.protocolVersion(of: entry)),
            let old = world.nodes.first(where: { $0.newestVersion < spoken })
        else { return }
        world.fail(
            name, "node \(old.index) lacks protocol \(spoken), under which \(entry) is written")
    }

    private static func protocolVersion(of entry: Entry) -> UInt16 {
        switch entry {
        case .orderReserved(let order, _) where order.dueFen != nil:
            ProtocolVersion.tagsAndCartTerms
        case .poolCreated(let pool, _) where pool.needsTags || !pool.product.isEmpty:
            ProtocolVersion.tagsAndCartTerms
        default: ProtocolVersion.oldestPeer
        }
    }
}
