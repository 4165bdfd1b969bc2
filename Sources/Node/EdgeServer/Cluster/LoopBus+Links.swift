import EdgeBus
import EdgeCluster
import EdgeReplica
import EdgeTypes
import EdgeWire
import NIOCore
import NodeBasics
import Synchronization

/// One event loop's part in checking links: it probes them, tells `LinkHealth` what they deliver,
/// and closes those that are stuck. The first loop also exchanges reports and applies the verdict.
extension LoopBus {
    /// Runs every `LinkHealth.tickNs`, on the loop.
    func checkLinks() {
        let data = connections.compactMap { connection -> (node: Int, link: BusConnection)? in
            let node = connection.peerNumber
            return connection.purpose == .work && node >= 0 ? (node, connection) : nil
        }
        let isReading = !data.contains { $0.link.isReadingPaused }
        let (stuck, missing, heardNs) = monitor.withHealth {
            health, nowNs -> ([Int], [Int], [UInt64]) in
            let times = data.map { nowNs - min(nowNs, $0.link.silenceNs) }
            var heardNs = links.map { $0?.connection == nil ? 0 : nowNs }
            for (place, item) in data.enumerated() {
                // A link that an earlier process of the node has left behind does not count.
                guard item.link.peer?.boot == links[item.node]?.connection?.peer?.boot else {
                    continue
                }
                heardNs[item.node] = min(heardNs[item.node], times[place])
            }
            health.observe(
                lane: Int(loop.index), heardNs: heardNs, isReading: isReading, nowNs: nowNs)
            return (
                data.indices.filter {
                    health.isStuck(data[$0].node, heardNs: times[$0], nowNs: nowNs)
                },
                links.indices.filter { health.isWorthDialing($0) }, heardNs
            )
        }
        for place in stuck { data[place].link.closeAsStuck() }
        for node in missing {
            links[node]?.dialNow()
            if node < beaconLinks.count { beaconLinks[node]?.dialNow() }
        }
        // All loops' links take the same path, so large probes on the first loop's are enough.
        for item in data { item.link.probe(padding: loop.index == 0 ? LinkHealth.probeBytes : 0) }
        guard loop.index == 0 else { return }
        if opensOnDemand { fitHeartbeatLinks(heardNs: heardNs) }
        judgeLinks()
    }

    /// Does within a long poll what cannot wait for its end: it renews the leases, and shows the
    /// peers that the data links work. It steps no core and writes to no client.
    func exchangeHeartbeats() {
        for connection in connections {
            if connection.purpose == .beacons {
                connection.readAhead()
            } else {
                connection.probe(padding: 0)
            }
        }
        if loop.index == 0 { view.replicas.withLock { $0 }?.tickIfRunning() }
        flush()
    }

    private func judgeLinks() {
        let report = monitor.tick()
        let card = renewDirectory()
        if view.spoken >= ProtocolVersion.progress {
            for (node, link) in beaconLinks.enumerated() {
                guard
                    let connection = link?.connection
                        ?? (opensOnDemand ? links[node]?.connection : nil),
                    connection.version >= ProtocolVersion.progress
                else { continue }
                connection.append { BusCodec.encode(report, into: &$0) }
                if connection.version >= ProtocolVersion.regionalNames {
                    connection.append { card.encode(into: &$0) }
                }
                connection.flush()
            }
        }
        let verdict = monitor.verdict
        let service = view.replicas.withLock { $0 }
        service?.node.heed(verdict)
        var isReady = true
        if !verdict.broken.isEmpty {
            let primaries = service?.primaries ?? plan.owners.map { Int($0) }
            isReady = monitor.withHealth { health, _ in health.isReady(primaries: primaries) }
        }
        loop.shared.setBadlyLinked(!isReady)
    }

    func received(_ report: LinkReport, on connection: BusConnection) {
        let node = connection.peerNumber
        monitor.withHealth { $0.receive(report, from: node, nowNs: $1) }
        guard opensOnDemand, report.reaches(plan.own) else { return }
        onFirstLoop { $0.heartbeats.confirm(node, nowNs: SystemClock.monotonicNs()) }
    }

    // MARK: The directory

    /// - Returns: this node's card.
    private func renewDirectory() -> NodeCard {
        let card = NodeCard(isServing: loop.notServingText == nil, publicURL: plan.publicURL)
        let nowNs = SystemClock.monotonicNs()
        view.directory.withLock {
            $0.receive(card, from: plan.own, nowNs: nowNs)
            $0.renew(nodes: plan.nodes, own: plan.own, nowNs: nowNs)
        }
        return card
    }

    func received(card bytes: UnsafeRawBufferPointer, on connection: BusConnection) {
        guard let card = NodeCard(bytes) else { return statistics.unknown &+= 1 }
        let nowNs = SystemClock.monotonicNs()
        view.directory.withLock { $0.receive(card, from: connection.peerNumber, nowNs: nowNs) }
    }

    // MARK: Heartbeat links on demand

    var opensOnDemand: Bool { HeartbeatDemand.applies(toNodes: plan.nodes.count) }

    private func fitHeartbeatLinks(heardNs: [UInt64]) {
        let nowNs = SystemClock.monotonicNs()
        for case (let node, let link?) in beaconLinks.enumerated() {
            if heartbeats.wantsLink(to: node, heardNs: heardNs[node], nowNs: nowNs) {
                link.start()
            } else {
                link.close()
            }
        }
    }

    /// On the first loop.
    func openHeartbeatLink(to node: Int) {
        guard beaconLinks.indices.contains(node), !isClosing else { return }
        heartbeats.need(node, nowNs: SystemClock.monotonicNs())
        beaconLinks[node]?.start()
    }

    /// A peer that opens a heartbeat link may be missing this node's reports.
    func returnHeartbeatLink(to node: Int) {
        if opensOnDemand { onFirstLoop { $0.openHeartbeatLink(to: node) } }
    }

    private func onFirstLoop(_ body: @escaping @Sendable (LoopBus) -> Void) {
        guard loop.index != 0, let first = loop.peers.first else { return body(self) }
        first.eventLoop.execute { if let bus = first.bus { body(bus) } }
    }
}
