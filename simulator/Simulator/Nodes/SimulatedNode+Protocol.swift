import EdgeJournal
import EdgeMemory
import EdgeTypes

/// The cluster's protocol and its floor.
extension SimulatedNode {
    /// What this node's executable knows.
    var newestVersion: UInt16 {
        isUpgraded ? ProtocolVersion.newest : world.scenario.firstProtocol
    }

    /// The protocol that its cores speak.
    var spoken: UInt16 { cores.first?.spoken ?? ProtocolVersion.oldestPeer }

    /// After an upgrade has finished, every second start has a leftover `--protocol`.
    func startProtocol() {
        let nodes = world.scenario.isCluster ? knownNodes.count : 1
        let recorded = replicas == nil ? 0 : world.arbiter.facts.protocolFloor
        let floor = max(directory?.protocolFloor ?? 0, recorded)
        let cap =
            floor == newestVersion && boot % 2 == 0 ? ProtocolVersion.oldestPeer : newestVersion
        guard floor <= newestVersion, let own = SpokenVersions.ownProtocol(cap: cap, floor: floor)
        else { return world.fail("protocol", "node \(index) never spoke the floor \(floor)") }
        versions = SpokenVersions(
            own: nodes == 1 ? 0 : index, newest: own, nodes: nodes,
            remembered: directory?.spoken ?? 0)
        versions.adopt(floor: floor)
        speak()
    }

    func shakeHands(with other: SimulatedNode) {
        let agreed = other.versions.agree()
        let newest = other.versions.version(of: other.index) ?? other.newestVersion
        versions.hear(other.index, newest: newest, agreed: agreed)
        if !versions.adopt(floor: other.versions.floor) {
            world.fail("protocol", "node \(index) is below the floor of node \(other.index)")
        }
        if replicas == nil { persistFloor() }
        speak()
    }

    /// As the server's `FloorWriter` does in a cluster without an arbiter.
    private func persistFloor() {
        let floor = versions.dueFloor
        guard let directory, floor > max(directory.protocolFloor, ProtocolVersion.oldest) else {
            return
        }
        disk.now = now
        do { try directory.remember(floor: floor) } catch {
            after(ns: 1_000_000_000) { [unowned self] in persistFloor() }
            return
        }
        versions.adopt(floor: floor)
        speak()
    }

    /// Cores write what all nodes of the cluster know, from their next step on.
    func speak() {
        let spoken = versions.agree() ?? ProtocolVersion.oldestPeer
        if let floor = directory?.protocolFloor, spoken < floor {
            world.fail(
                "protocol", "node \(index) speaks \(spoken), below its disk's floor \(floor)")
        }
        for core in cores.indices where cores[core].spoken != spoken {
            cores[core].spoken = spoken
            cores[core].batch.spoken = spoken
        }
    }
}
