import CLIShared
import EdgeAdmin
import Foundation
import Pools

/// Warnings about the layout of a pool or a group that a command has just created.
package enum LayoutWarnings {
    /// Call it after a creation. Only the cluster knows how many slices a group gives its pools.
    static func warnOfSlices(created body: CommandBody, isRain: Bool, _ client: AdminClient)
        async
    {
        guard let id = (body["id"] ?? body["sku"]) as? String, let group = body["group"] as? String,
            let info = await client.glance(AdminAPI.pool(isRain ? .rainInfo : .stockInfo).at(id)),
            info.string("layout") != nil, let slices = info.integer("slices"),
            let units = info.integer("units") ?? info.integer("count"),
            let text = SliceCost.warning(
                pool: id, group: group, units: Int64(units), slices: Int64(slices))
        else { return }
        Console.note("warning: " + text)
    }

    /// `GROUP.SET … LAYOUT current` replies `OK` for an existing group, whose layout cannot change.
    package static func warnIfOutdated(group name: String, _ client: AdminClient) async {
        guard let cluster = try? await client.glance(AdminAPI.cluster)?.read()
        else { return }
        let nodes = await client.statuses(of: cluster).values
        if nodes.contains(where: { $0.status.outdatedGroups?.contains(name) == true }) {
            Console.note("warning: " + OutdatedLayouts.warning(group: name))
        }
    }
}
