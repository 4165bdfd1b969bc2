import EdgeCluster
import EdgeMemory
import EdgeReplica

/// A node that goes tells the others, and they take its shards over before it stops.
extension SimulatedNode {
    /// News of a node reach most others within a second.
    private static let latestNewsNs = 3e9

    /// Says goodbye, and gives its shards to whoever stays.
    func leave() {
        guard isRunning, case .none = stop else { return }
        guard replicas != nil else { return stopCleanly() }
        isLeaving = true
        if let gossip { gossip.leave() } else { spread() }
        replicas?.node.leave()
        stop = .giving(untilNs: world.nowNs + ReplicaNode.leavingNs)
        scheduleStop()
    }

    /// In a scenario without gossip, the news reaches every other node after a random delay.
    private func spread() {
        for other in world.nodes where other !== self { other.willHear(of: self) }
    }

    private func willHear(of other: SimulatedNode) {
        let unit = RandomSource.unit(
            world.random.word(
                .gossip, UInt64(index) << 8 | UInt64(other.index), news.next()))
        world.schedule(
            world.nowNs + UInt64(unit * unit * unit * Self.latestNewsNs),
            .hears(node: index, boot: boot, of: other.index))
    }

    /// What is true by now.
    func hear(of other: Int) {
        replicas?.node.setLeaving(other, world.nodes[other].isLeaving)
    }

    /// Tells the peers that this node is back, and learns which of them are leaving.
    func startGossip() {
        if world.scenario.hasGossip == true {
            isLeaving = false
            gossip = SimulatedGossip(self)
            gossip?.start()
            return
        }
        if isLeaving {
            isLeaving = false
            spread()
        }
        for other in world.nodes where other.isLeaving { willHear(of: other) }
    }
}
