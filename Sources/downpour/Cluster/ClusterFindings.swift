import EdgeAdmin
import EdgeTypes
import Foundation

// What the command line makes of the parts of a status.

extension ClusterReply {
    func isRemoved(_ member: Member) -> Bool { removed.contains { $0.name == member.name } }

    /// The running nodes whose own status this command has not got.
    func unaskedMembers(replied: Set<String>) -> [Member] {
        nodes.filter { $0.state == "alive" && !replied.contains($0.name) }
    }

    /// The removed nodes that still run or hold shards. The count of healthy nodes leaves them out.
    var removalLines: [String] {
        let leaving = nodes.filter(isRemoved)
        return [
            ("being removed, and still with shards", leaving.filter { $0.copies > 0 }),
            ("removed, and without shards", leaving.filter { $0.copies == 0 }),
        ].filter { !$0.1.isEmpty }.map { "\($0): \($1.map(\.name).joined(separator: ", "))" }
    }

    /// A line for each node that is below the protocol's floor, or too old for this release.
    var outdatedLines: [String] {
        let needed = max(protocolFloor, Int(ProtocolVersion.oldestPeer))
        return nodes.compactMap { node in
            guard let version = node.protocol, version < needed else { return nil }
            return "\(node.name) is rejected: it speaks protocol \(version), and the cluster "
                + "needs \(needed)\n"
                + "  remedy: start it with the other nodes' release, and without --protocol"
        }
    }
}

extension ClusterReply.Stopped {
    private static let listedShards = 16

    var lines: [String] {
        var list = shards.prefix(Self.listedShards).map(String.init).joined(separator: ", ")
        if shards.count > Self.listedShards {
            list += " and \(shards.count - Self.listedShards) more"
        }
        return ["  shards \(list): \(cause)", "    remedy: \(remedy)"]
    }
}

extension FailoverStatus {
    var isSuspended: Bool { state == "suspended" }

    /// The lines of `cluster status`: each reason once, with the nodes that give it.
    static func lines(_ readings: [String: FailoverStatus]) -> [String] {
        let suspended = readings.filter(\.value.isSuspended).sorted { $0.key < $1.key }
        guard !suspended.isEmpty else {
            guard let ageMs = readings.values.compactMap(\.probeAgeMs).min() else {
                return readings.isEmpty
                    ? [] : ["failover is not confirmed yet: no probe of the arbiter has finished"]
            }
            return ["failover works: the arbiter took a write \(Double(ageMs / 100) / 10) s ago"]
        }
        let byReason = Dictionary(grouping: suspended) { $0.value.reason ?? "" }
        return byReason.sorted { $0.key < $1.key }.flatMap { reason, nodes in
            [
                "failover is suspended (\(reason)), as seen by "
                    + nodes.map(\.key).joined(separator: ", ") + ": stop no node",
                "  error: \(nodes[0].value.lastError ?? "")",
                "  remedy: \(nodes[0].value.remedy ?? "")",
            ]
        }
    }
}

extension NodeStatus {
    var hasShortLogs: Bool { shardsWaiting + shardsPossiblyLost > 0 }
    var blockage: Blockage? { storeBlocked ?? nil }

    /// Nil unless the cluster has wallets, and a loss that was not repaired.
    static func repairLine(_ nodes: [NodeStatus]) -> String? {
        let shards = nodes.compactMap(\.shardsUnrepaired).reduce(0, +)
        guard shards > 0, nodes.contains(where: { $0.hasWallets == true }) else { return nil }
        return "wallets may be wrong, because a loss on \(shards) shards was not repaired: "
            + "run `downpour loss repair`"
    }

    /// Why this node writes no rows; nil if it does, or if the store is down for all nodes.
    func writeError(among nodes: [NodeStatus]) -> String? {
        if let error = blockage?.error { return error }
        // Nine failures take over 5 s, after which idle nodes have noticed an outage too.
        guard let breaker = breakers.first(where: { $0.target == "store" }), breaker.failures >= 9,
            nodes.contains(where: { $0.store == "running" })
        else { return nil }
        return "\(breaker.error ?? "the store fails")\n  remedy: other nodes reach the store, so "
            + "check the database's max_connections, and this node's route to it"
    }

    /// Empty while less than 1 % of the viewers are on other nodes than their own.
    static func hopLines(_ nodes: [NodeStatus]) -> [String] {
        let viewers = nodes.compactMap(\.viewers).reduce(0, +)
        let percent = 100 * nodes.compactMap(\.viewersHopping).reduce(0, +) / max(1, viewers)
        guard percent > 0 else { return [] }
        return [
            "\(percent) % of about \(viewers) viewers are not on their own nodes, so their grabs take a hop",
            "  remedy: run `downpour cluster balance`; if they return, renew the balancers' "
                + "map with `downpour topology export --admin`. A layer-4 balancer cannot avoid the hop",
        ]
    }

    /// Nil if no unit is quarantined.
    static func quarantineLine(_ nodes: [NodeStatus]) -> String? {
        let found = nodes.compactMap(\.quarantined)
        guard !found.isEmpty else { return nil }
        let units = found.reduce(0) { $0 + $1.units }
        let pools = Set(found.flatMap(\.pools)).sorted().prefix(10).joined(separator: ", ")
        return "\(units) units are quarantined, in pools such as \(pools): "
            + "run `downpour pool resolve` for each"
    }

    var replacementAdvice: String? {
        diskReplacedMs.map {
            let time = Date(timeIntervalSince1970: Double($0 / 1_000)).ISO8601Format()
            return
                "the disk of \(name) was replaced at \(time): back up the database again, unless "
                + "you have since. The old journal can no longer refill an earlier backup"
        }
    }

    static func blockageLines(_ nodes: [NodeStatus]) -> [String] {
        var (lines, shards, removed) = ([String](), Set<UInt16>(), Set<String>())
        for node in nodes {
            if let error = node.writeError(among: nodes) {
                lines.append("\(node.name) writes no rows: \(error)")
            }
            guard let found = node.blockage else { continue }
            shards.formUnion(found.shards)
            removed.formUnion(found.removedNodes)
        }
        guard !shards.isEmpty else { return lines }
        lines.append(
            "\(shards.count) shards write no rows, because the store lacks entries that their "
                + "nodes do not have: run `downpour store feed`")
        if !removed.isEmpty {
            lines.append(
                "  the disks of the removed nodes \(removed.sorted().joined(separator: ", ")) may "
                    + "have them: add --data with each data directory")
        }
        return lines
    }
}
