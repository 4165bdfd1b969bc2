import EdgeAdmin

/// The consumer groups in the output of `cluster status` and `outbox groups`.
package enum GroupTable {
    /// Each group as the node that finds it furthest behind reports it; nothing if there is none.
    package static func lines(nodes: [NodeStatus]) -> [String] {
        var groups: [String: NodeStatus.Group] = [:]
        for group in nodes.flatMap({ $0.consumerGroups ?? [] })
        where group.lagMs >= groups[group.name]?.lagMs ?? 0 { groups[group.name] = group }
        return groups.isEmpty ? [] : lines(groups.values.sorted { $0.name < $1.name })
    }

    package static func lines(_ groups: [NodeStatus.Group]) -> [String] {
        var table = [
            ["group", "types", "oldest event", "waiting", "leased", "retrying", "dead letters"]
        ]
        for group in groups {
            let age = "\(Double(group.lagMs / 100) / 10) s"
            let counts = [group.waiting, group.leased, group.retrying, group.deadLetters]
            table.append([group.name, group.types, age] + counts.map { String($0) })
        }
        return Figures.aligned(table)
    }
}
