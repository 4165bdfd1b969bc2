import CLIShared
import EdgeAdmin
import EdgeCluster

extension TopologyReport {
    /// Asks the nodes for their memory, and warns of those for which the plan's copies are too much.
    mutating func checkMemory(of cluster: RunningCluster) async {
        guard plan.copies > 0,
            let members = try? await cluster.client.glance(AdminAPI.cluster)?.read()
        else { return }
        let statuses = await cluster.client.statuses(of: members)
        let nodes = rows.compactMap { row -> MemoryForecast.Node? in
            guard let status = statuses[row.name]?.status, let used = status.memoryBytes else {
                return nil
            }
            return MemoryForecast.Node(
                name: row.name, usedBytes: used, limitBytes: status.memoryLimitBytes,
                copies: (row.before.replicas, row.after.replicas))
        }
        let shortages = MemoryForecast.shortages(nodes)
        guard let first = shortages.first else { return }
        let needed = Self.size(UInt64(clamping: first.neededBytes))
        let limit = Self.size(UInt64(clamping: first.limitBytes))
        let names = Figures.listed(shortages.map(\.name))
        warnings.append(
            "memory may run out on \(names): \(first.name) would use about \(needed), and its --max-memory is \(limit). "
                + "Wait until the crowd has left and closed pools are archived, or keep more nodes")
    }
}
