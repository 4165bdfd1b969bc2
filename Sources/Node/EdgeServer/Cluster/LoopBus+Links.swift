import EdgeBus
import EdgeCluster
import EdgeMemory
import EdgeReplica
import EdgeTypes
import EdgeWire
import NIOCore
import Synchronization

/// One event loop's part in checking links. It probes them, reports their traffic to `LinkHealth`,
/// and closes those that are stuck. The first loop also exchanges reports with the other nodes, and
/// applies the verdict.
extension LoopBus {
    /// Runs every `LinkHealth.tickNs`, on the loop.
    func checkLinks() {
        linkTicks += 1
        for connection in connections { connection.sweep() }
        suspendRemovedLinks()
        if dialsOnDemand { fitDataLinks() }
        let data = connections.compactMap { connection -> (node: Int, link: BusConnection)? in
            let node = connection.peerNumber
            return connection.purpose == .work && node >= 0 ? (node, connection) : nil
        }
        let boots = monitor.linkedNodes.withLock { $0 }
        let isReading = !data.contains { $0.link.isReadingPaused }
        let (stuck, missing, heardNs) = monitor.withHealth {
            health, nowNs -> ([Int], [Int], [UInt64]) in
            let times = data.map { nowNs - min(nowNs, $0.link.silenceNs) }
            var heardNs = links.indices.map {
                links[$0]?.connection == nil && !demand.isClosed($0) ? 0 : nowNs
            }
            for (place, item) in data.enumerated() {
                // A link that an earlier process of the node has left behind does not count.
                guard item.link.peer?.boot == boots[item.node] else {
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
        for node in missing { dialNow(node) }
        if loop.index == 0, opensOnDemand { fitHeartbeatLinks(heardNs: heardNs) }
        let hasNews = loop.index == 0 && judgeLinks()
        let isCalm = monitor.withHealth { health, nowNs in
            links.indices.map { health.isCalm($0, nowNs: nowNs) }
        }
        let isDue = hasNews || linkTicks % 2 == 0
        for node in beaconLinks.indices where isDue || !isCalm[node] {
            sendNews(to: node, isCalm: isCalm[node])
        }
        // All loops' links take the same path, so large probes on the first loop's are enough.
        for item in data where isDue || !isCalm[item.node] {
            item.link.probe(padding: loop.index == 0 ? LinkHealth.probeBytes : 0)
        }
    }

    /// A removed node is dialed again only when it shows that it runs.
    func suspendRemovedLinks() {
        var gone = view.goneNodes
        if !gone.isEmpty { gone.subtract(connections.lazy.map(\.peerNumber)) }
        for list in [links, beaconLinks] {
            for (node, link) in list.enumerated() { link?.isSuspended = gone.contains(node) }
        }
    }

    func dialNow(_ node: Int) {
        if node < links.count { links[node]?.dialNow() }
        if node < beaconLinks.count { beaconLinks[node]?.dialNow() }
    }

    /// Renews the leases and shows the peers that the data links work. A loop calls it during a
    /// long poll of its sockets, because this work cannot wait for the poll's end. It steps no core
    /// and writes to no client.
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

    /// Sends this node's reports and card to a peer. While the link is calm, they go out with the
    /// data link's probe.
    private func sendNews(to node: Int, isCalm: Bool) {
        let (data, own) = (links[node]?.connection, beaconLinks[node]?.connection)
        guard let (report, pace, card) = lastNews,
            let connection = isCalm && data?.outputBytes ?? .max < LinkHealth.probeBytes
                ? data : own ?? (opensOnDemand ? data : nil)
        else { return }
        connection.append { BusCodec.encode(report, into: &$0) }
        connection.append { card.encode(into: &$0) }
        if let pace {
            connection.append { sink in
                BusCodec.encodeRooms(key: Self.paceKey, into: &sink) { body in
                    for byte in pace.bytes { body.append(integer: byte) }
                }
            }
        }
        if connection === own { connection.flush() }
    }

    /// - Returns: true if this node's report or card has changed.
    private func judgeLinks() -> Bool {
        let service = view.replicas.withLock { $0 }
        let symptoms = loop.symptoms + (service?.node.symptoms ?? [])
        let (report, pace) = monitor.tick(
            symptoms: symptoms, node: service?.node,
            memoryPercent: loop.shared.memoryPercent.load(ordering: .relaxed))
        let news = (report, pace, renewDirectory())
        let hasChanged = lastNews.map { $0 != news } ?? true
        lastNews = news
        renewLayout()
        let verdict = monitor.verdict
        service?.node.heed(verdict)
        if let partners = service?.node.agent.heartbeatPeers {
            monitor.partners.withLock { $0 = partners }
        }
        var isReady = true
        if !verdict.broken.isEmpty {
            let primaries = service?.primaries ?? plan.owners.map { Int($0) }
            isReady = monitor.withHealth { health, _ in health.isReady(primaries: primaries) }
        }
        loop.shared.setBadlyLinked(!isReady)
        return hasChanged
    }

    func received(_ report: LinkReport, on connection: BusConnection) {
        let node = connection.peerNumber
        monitor.withHealth { $0.receive(report, from: node, nowNs: $1) }
        guard opensOnDemand, report.reaches(plan.own) else { return }
        onFirstLoop { $0.heartbeats.confirm(node, nowNs: SystemClock.monotonicNs()) }
    }

    /// The key of a message for rooms that holds a `PaceReport`.
    static let paceKey = UInt16.max - 3

    func received(pace bytes: UnsafeRawBufferPointer, on connection: BusConnection) {
        guard let report = PaceReport(bytes) else { return statistics.unknown &+= 1 }
        let node = connection.peerNumber
        monitor.withHealth { health, _ in health.receive(report, from: node) }
    }

    // MARK: The directory

    /// - Returns: this node's card.
    private func renewDirectory() -> NodeCard {
        let lacksKeys = loop.lacksIssuerKeys
        let card = NodeCard(
            isServing: !lacksKeys && loop.notServingText == nil, lacksIssuerKeys: lacksKeys,
            publicURL: plan.publicURL,
            overridden: plan.overridden,
            retentions: loop.shared.settings.storeRetentions)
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

    // MARK: Revocations

    /// The key of an empty message for rooms, which says that the list of revocations has changed.
    static let accessNewsKey = UInt16.max - 2

    /// The node that announces changes of that list, which is shard 0's; nil if none does.
    package var accessAnnouncer: Int? { view.ownerNumber(of: Topology.globalShard) }

    /// True if this loop can rely on announcements from the node. A link that is down or in doubt
    /// may lose them.
    package func hearsAccessNews(from node: Int) -> Bool {
        node < links.count && links[node]?.connection != nil
            && monitor.withHealth { $0.isCalm(node, nowNs: $1) }
    }

    /// Announces a change of the revocations to all linked nodes, if this node is the announcer.
    /// Call it on the first loop.
    package func sendAccessNews() {
        guard accessAnnouncer == plan.own else { return }
        for connection in links.compactMap({ $0?.connection }) {
            connection.append { BusCodec.encodeRooms(key: Self.accessNewsKey, into: &$0) { _ in } }
            mark(connection)
        }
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

    /// Opens a heartbeat link to a node, or keeps it open. Call it on the first loop.
    func openHeartbeatLink(to node: Int) {
        guard beaconLinks.indices.contains(node), !isClosing else { return }
        heartbeats.need(node, nowNs: SystemClock.monotonicNs())
        beaconLinks[node]?.start()
    }

    /// A peer that opens a heartbeat link may be missing this node's reports.
    func returnHeartbeatLink(to node: Int) {
        if opensOnDemand { onFirstLoop { $0.openHeartbeatLink(to: node) } }
    }

    func onFirstLoop(_ body: @escaping @Sendable (LoopBus) -> Void) {
        guard loop.index != 0, let first = loop.peers.first else { return body(self) }
        first.eventLoop.execute { if let bus = first.bus { body(bus) } }
    }
}
