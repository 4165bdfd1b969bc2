import EdgeCluster

/// Shards that do not serve or lack copies, and what a loss has left behind.
extension Judge {
    private typealias Stop = (reason: ShardStoppage.Reason, shards: [Int], nodes: [String])

    private static let recover = "run `downpour recover`"

    mutating func judgeShards() {
        guard let cluster else { return }
        for (reason, shards, names) in stops(cluster) {
            let (cause, remedy) = reason.explain(nodes: names)
            let state = reason == .full ? "take no new work" : "cannot serve"
            add(
                reason == .full ? .shardsFull : .shardsUnserved,
                "\(shards.count) of \(cluster.shards) shards \(state): \(cause)",
                reason: reason.rawValue, details: ["shards " + shards.map(String.init).listed],
                remedy: remedy, subjects: names, count: shards.count)
        }
        judgeCopies(cluster)
    }

    /// Gives each shard that is stopped one reason: the most specific that a member reports, or
    /// else that of the node which was asked.
    private func stops(_ cluster: ClusterReply) -> [Stop] {
        let reported = Set(nodes.flatMap { $0.firstHand?.shards ?? [] })
        var all = nodes.flatMap { ($0.firstHand?.unserved ?? []) + ($0.stopped ?? []) }
        for var stop in cluster.stopped {
            stop.shards.removeAll(where: reported.contains)
            all.append(stop)
        }
        var explained = Set<Int>()
        var found: [Stop] = []
        for reason in ShardStoppage.Reason.allCases.reversed() {
            let stops = all.filter {
                $0.reason == reason.rawValue && !explained.isSuperset(of: $0.shards)
            }
            guard !stops.isEmpty else { continue }
            let shards = Set(stops.flatMap(\.shards)).subtracting(explained)
            explained.formUnion(shards)
            found.insert((reason, shards.sorted(), Set(stops.flatMap(\.nodes)).sorted()), at: 0)
        }
        return found
    }

    private mutating func judgeCopies(_ cluster: ClusterReply) {
        let parts = nodes.compactMap(\.firstHand)
        let isComplete = parts.count == cluster.nodes.count { $0.state == "alive" }
        let short = isComplete ? parts.reduce(0) { $0 + $1.short } : cluster.short
        let fewer =
            "of \(cluster.shards) shards have fewer copies than the \(cluster.replicas) asked"
        for lack in cluster.shardsLackingNodes {
            let (region, count) = (lack.name, lack.count)
            add(
                .shardsShort, "\(count) \(fewer), because the region \(region) has too few nodes",
                reason: "region",
                remedy: "start another node in \(region), and run `downpour topology apply`",
                subjects: [region], count: count)
        }
        let count = short - cluster.shardsLackingNodes.reduce(0) { $0 + $1.count }
        guard count > 0 else { return }
        let awaiting = min(count, nodes.reduce(0) { $0 + ($1.shardsAwaitingStore ?? 0) })
        guard awaiting > 0 else {
            return add(
                .shardsShort, "\(count) \(fewer)",
                remedy: "stop no node; start those that are down, and wait for the copies",
                count: count)
        }
        let isUntrusted = nodes.contains { $0.untrustedStore != nil }
        let repair = isUntrusted ? "repair the database's certificate" : "bring the database back"
        add(
            .shardsShort, "\(count) \(fewer)", reason: "store",
            details: ["\(awaiting) of them wait for the store, which needs a new copy's entries"],
            remedy: accountRemedy ?? "stop no node, and " + repair, count: count)
    }

    mutating func judgeLosses() {
        let waiting = nodes.reduce(0) { $0 + $1.shardsWaiting }
        add(
            .shardsWaiting, of: names { $0.shardsWaiting > 0 },
            remedy: "restart the node with its own data directory; if that is gone, "
                + Self.recover,
            count: waiting
        ) { "\(waiting) shards are waiting on \($0), because their log is short" }
        let lost = nodes.reduce(0) { $0 + $1.shardsPossiblyLost }
        add(
            .entriesLost, of: names { $0.shardsPossiblyLost > 0 }, remedy: Self.recover, count: lost
        ) { "\(lost) shards may have lost acknowledged entries, on \($0)" }
        add(.directoryCopied, of: names { $0.isCopy == true }, remedy: Self.recover) {
            "the data directory is a copy on \($0)"
        }
        let unrepaired = nodes.reduce(0) { $0 + ($1.shardsUnrepaired ?? 0) }
        if unrepaired > 0, nodes.contains(where: { $0.hasWallets == true }) {
            add(
                .walletsUnrepaired,
                "wallets may be wrong, because a loss on \(unrepaired) shards was not repaired",
                remedy: Self.recover, count: unrepaired)
        }
        let quarantined = nodes.compactMap(\.quarantined)
        let units = Int(quarantined.reduce(0) { $0 + $1.units })
        add(
            .unitsQuarantined, of: Set(quarantined.flatMap(\.pools)).sorted(), remedy: Self.recover,
            count: units
        ) { "\(units) units are quarantined, in pools such as \($0)" }
        var millionths: [String: Int] = [:]
        for part in nodes.flatMap({ $0.leftOut ?? [] }) {
            millionths[part.name, default: 0] += part.count
        }
        let percents = millionths.mapValues { min(100, max(1, ($0 + 5_000) / 10_000)) }
        let pools = Tally.list(percents).sorted { $0.count > $1.count }
        guard let worst = pools.first else { return }
        let others = pools.dropFirst().map { "\($0.name) (\($0.count) %)" }
        add(
            .usersLeftOut, "about \(worst.count) % of the users are left out of \(worst.name)",
            details: others.isEmpty ? [] : ["also of " + others.listed], remedy: Self.recover,
            subjects: pools.map(\.name), count: worst.count)
    }
}
