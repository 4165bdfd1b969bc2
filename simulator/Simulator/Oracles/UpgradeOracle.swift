import EdgeTypes

/// No domain writes a record while a node runs a release that could not read it.
final class UpgradeOracle: Oracle {
    let name = "upgrade"

    func wrote(_ world: World, _ node: Int, _ header: EntryHeader, _ entry: Entry) {
        guard case .record = entry,
            let old = world.nodes.first(where: { $0.newestVersion < ProtocolVersion.envelopes })
        else { return }
        world.fail(name, "node \(node) writes a record that node \(old.index) cannot read")
    }
}
