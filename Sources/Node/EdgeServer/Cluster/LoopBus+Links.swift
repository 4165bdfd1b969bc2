import EdgeCluster
import EdgeTypes
import EdgeWire
import NIOCore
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
        let (stuck, missing) = monitor.withHealth { health, nowNs -> ([Int], [Int]) in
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
                links.indices.filter { health.isWorthDialing($0) }
            )
        }
        for place in stuck { data[place].link.closeAsStuck() }
        for node in missing {
            links[node]?.dialNow()
            if node < beaconLinks.count { beaconLinks[node]?.dialNow() }
        }
        // All loops' links take the same path, so large probes on the first loop's are enough.
        for item in data { item.link.probe(padding: loop.index == 0 ? LinkHealth.probeBytes : 0) }
        if loop.index == 0 { judgeLinks() }
    }

    private func judgeLinks() {
        let report = monitor.tick()
        if view.spoken >= ProtocolVersion.progress {
            for link in beaconLinks {
                guard let connection = link?.connection,
                    connection.version >= ProtocolVersion.progress
                else { continue }
                connection.append { BusCodec.encode(report, into: &$0) }
                connection.flush()
            }
        }
        let verdict = monitor.verdict
        let service = view.replicas.withLock { $0 }
        service?.heed(verdict)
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
    }
}
