import CLIShared
import EdgeAdmin
import Foundation
import Pools

/// Warnings of what a change of nodes has left for the operator to do.
enum GrowthFindings {
    static func layoutLines(_ nodes: [NodeStatus]) -> [String] {
        func lines(_ kind: String, _ names: [String], remedy: String) -> [String] {
            guard !names.isEmpty else { return [] }
            return [
                "these \(kind) have layouts that are out of date, so their load is uneven and grabs hop: "
                    + Figures.listed(names.sorted()), "  remedy: " + remedy,
            ]
        }
        let pools = lines(
            "pools", nodes.flatMap { $0.outdatedPools ?? [] },
            remedy:
                "use `downpour rain replace` or `stock replace` for unopened ones outside groups. "
                + "With peak-cores, new groups, and pools with 50 units for each shard, follow the nodes"
        )
        return pools
            + lines(
                "groups", nodes.flatMap { $0.outdatedGroups ?? [] },
                remedy: OutdatedLayouts.groupRemedy)
    }

    static func dumpLines(_ cluster: ClusterReply) -> [String] {
        guard let timeMs = cluster.undumpedRemovalMs else { return [] }
        let time = Date(timeIntervalSince1970: Double(timeMs / 1_000)).ISO8601Format()
        return [
            "warning: nodes were removed at \(time), and an older dump of the database is incomplete without their disks",
            "  remedy: keep those disks until you have run `downpour backup`, or have dumped the "
                + "database and run `downpour store dumped`",
        ]
    }
}
