import EdgeCluster
import EdgeTypes

/// Nodes, their links and clocks, and the arbiter.
extension Judge {
    mutating func judgeMembers(rejecting: Set<String>) {
        guard let cluster else { return }
        let members = cluster.nodes.sorted { $0.name < $1.name }
        let needed = max(cluster.protocolFloor, Int(ProtocolVersion.oldestPeer))
        var (down, old) = ([String](), [UInt16: [String]]())
        for member in members {
            if let version = member.protocol, version < needed {
                old[version, default: []].append(member.name)
            } else if member.state != "alive" {
                down.append(member.name)
            }
        }
        for (version, names) in old.sorted(by: { $0.key < $1.key }) {
            add(
                .nodeRejected, of: names,
                remedy: "start it with the other nodes' release, and without --protocol"
            ) {
                "\($0) is rejected: it speaks protocol \(version), and the cluster needs \(needed)"
            }
        }
        add(
            .nodeDown, of: down,
            remedy: "start or reconnect \(down.listed); if a node is gone for good, run "
                + "`downpour recover`"
        ) { "not running, or cut off: \($0)" }
        let running = members.filter { $0.state == "alive" }
        let replied = Set(nodes.map(\.name))
        let unknown = running.map(\.name).filter { !replied.contains($0) }
        add(
            .tokenRejected, of: unknown.filter(rejecting.contains),
            remedy:
                "if secrets are being replaced, let `live/install rotate` finish; otherwise give "
                + "all nodes the same secrets with `live/install`"
        ) { "the token is rejected by \($0), whose health is therefore unknown" }
        add(
            .nodeUnasked, of: unknown.filter { !rejecting.contains($0) },
            remedy:
                "check the node, its certificate, and the firewalls and routes to its admin port"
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

    /// Compares what is applied with what runs.
    mutating func judgeTopology() {
        let running = (cluster?.nodes ?? []).filter { $0.state == "alive" }.sorted {
            $0.name < $1.name
        }
        let apply = "run `live/install`, or `downpour topology apply` with "
        add(
            .nodeUnplaced, of: running.filter { $0.unplaced == true }.map(\.name),
            remedy: apply + "a file that lists them. One that leaves them out removes them"
        ) { "running without a place in the applied topology: \($0)" }
        let moved = running.filter { $0.appliedHost != nil }
        add(
            .hostDiffers, of: moved.map(\.name),
            details: moved.prefix(16).map {
                "\($0.name) is at \($0.admin), and listed at \($0.appliedHost ?? "")"
            },
            remedy: apply + "the right hosts; then restart any node that has another, and export "
                + "the balancers' lists again"
        ) { "running on another host than the applied topology says: \($0)" }
    }

    mutating func judgeNodes() {
        for (cause, group) in groups(by: { $0.unfit?.cause }) {
            guard let unfit = group[0].unfit else { continue }
            add(.nodeUnfit, of: group.map(\.name), reason: unfit.reason, remedy: unfit.remedy) {
                "\(group.count == 1 ? "" : "each of ")\($0) is unfit: \(cause)"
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
        let suspended = readings.filter { name, state in
            // The problem of the certificate says this.
            state.state == "suspended"
                && !(Self.isUntrusted(state.lastError) && nodes.contains { $0.name == name })
        }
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
