import EdgeCluster
import EdgeTypes

/// Nodes, their links and clocks, and the arbiter.
extension Judge {
    mutating func judgeMembers() {
        guard let cluster else { return }
        let members = cluster.nodes.sorted { $0.name < $1.name }
        let needed = max(cluster.protocolFloor, Int(ProtocolVersion.oldestPeer))
        var down: [String] = []
        for member in members {
            if let version = member.protocol, version < needed {
                add(
                    .nodeRejected, of: [member.name],
                    remedy: "start it with the other nodes' release, and without --protocol"
                ) {
                    "\($0) is rejected: it speaks protocol \(version), and the cluster needs \(needed)"
                }
            } else if member.state != "alive" {
                down.append(member.name)
            }
        }
        add(
            .nodeDown, of: down,
            remedy: "start or reconnect \(down.listed); if a node is gone for good, run "
                + "`downpour recover`"
        ) { "not running, or cut off: \($0)" }
        let running = members.filter { $0.state == "alive" }
        let replied = Set(nodes.map(\.name))
        add(
            .nodeUnasked, of: running.map(\.name).filter { !replied.contains($0) },
            remedy: "check the node, and the firewalls and routes to its admin port"
        ) { "no reply from the admin API of \($0), whose health is therefore unknown" }
        for ends in cluster.brokenLinks.map({ $0.sorted() }).sorted(by: { $0.listed < $1.listed }) {
            add(.linkBroken, of: ends, remedy: Unfitness.linkBroken.remedy) { _ in
                "the link between \(ends.joined(separator: " and ")) is broken although both are running"
            }
        }
        let explained = Set(cluster.brokenLinks.joined()).union(names { $0.unfit != nil })
        let rest = running.filter { !explained.contains($0.name) }
        add(
            .nodeUnfit, of: rest.filter(\.sidelined).map(\.name), reason: "sidelined",
            remedy: "wait up to 160 s"
        ) { "sidelined until they have been fit for a while: \($0)" }
        let unlinked = Set(nodes.flatMap { $0.firstHand?.unlinked ?? [] })
        add(
            .linkBroken, of: rest.filter { !$0.linked || unlinked.contains($0.name) }.map(\.name),
            reason: "unlinked", remedy: "wait some seconds; then " + Unfitness.linkBroken.remedy
        ) { "some nodes have no link to \($0)" }
        if cluster.stopPrepared {
            add(
                .stopPrepared, "the cluster is prepared to stop",
                remedy: "stop the nodes, or run `downpour cluster stop --cancel`")
        }
    }

    mutating func judgeNodes() {
        for node in nodes {
            guard let unfit = node.unfit else { continue }
            add(.nodeUnfit, of: [node.name], reason: unfit.reason, remedy: unfit.remedy) {
                "\($0) is unfit: \(unfit.cause)"
            }
        }
        let removed = Set(cluster?.removed.map(\.name) ?? [])
        add(
            .nodeNotReady,
            of: names {
                !$0.ready && $0.unfit == nil && $0.shardsWaiting == 0 && !removed.contains($0.name)
            }, remedy: "wait some seconds; then see the reason at /readyz on the node's admin port"
        ) { "not ready for traffic: \($0)" }
        add(
            .revocationsStale, of: names { $0.revocationsStale == true },
            remedy: "bring back shard 0, the link to it, or a node that is missing"
        ) { "revocations and bans cannot be read by \($0)" }
        let clocks = ClockReply.findings(nodes.map(\.clock))
        if let first = clocks.first {
            add(
                .clockWrong, first, details: Array(clocks.dropFirst()),
                remedy: "compare the clocks with `downpour clock show`")
        }
    }

    mutating func judgeArbiter() {
        var readings = nodes.compactMap { node in node.failover.map { (name: node.name, state: $0) }
        }
        if let cluster, let own = cluster.failover,
            !readings.contains(where: { $0.name == cluster.node })
        {
            readings.append((cluster.node, own))
        }
        let suspended = readings.filter { $0.state.state == "suspended" }
        let byReason = Dictionary(grouping: suspended) { $0.state.reason ?? "" }
        for (reason, group) in byReason.sorted(by: { $0.key < $1.key }) {
            add(
                .failoverSuspended, of: group.map(\.name), reason: reason,
                details: ["error: " + (group[0].state.lastError ?? "")],
                remedy: group[0].state.remedy ?? ""
            ) { "failover is suspended (\(reason)), as seen by \($0): stop no node" }
        }
    }
}
