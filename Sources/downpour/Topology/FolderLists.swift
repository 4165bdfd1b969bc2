import CLIShared
import EdgeCluster
import TopologyFiles

/// The lists of nodes in the folder of `downpour init`.
package enum FolderLists {
    /// The path of the list for an nginx in this region, or else for one that serves all.
    package static func nginx(region: String?, among paths: some Collection<String>) -> String {
        let own = "nginx/\(region ?? "")/nginx-nodes.conf"
        return paths.contains(own) ? own : "nginx/nginx-nodes.conf"
    }

    /// By path. With several regions, the balancers' folders have a subfolder for each. A region
    /// whose nodes are all drained gets the list of all others.
    ///
    /// - Parameters:
    ///   - survey: nil for a cluster that has not started.
    ///   - resolves: false leaves names in nginx's lists.
    package static func texts(
        _ source: TopologyFile, _ survey: ClusterSurvey?, viewersPerNode: UInt32,
        resolves: Bool = true
    ) throws -> [String: String] {
        let topology = source.topology
        let placement =
            try survey?.applied.map {
                try TopologyExport.Placement(topology, $0.placement.read(), $0.document)
            } ?? .init(new: topology)
        let all = source.addresses.map(TopologyExport.Node.init)
        let drained = Set(topology.drainedNodes)
        let serving = all.filter { !drained.contains($0.name) }.map(placement.fitted)
        let resolved = resolves ? TopologyExport.resolved(serving) : serving
        var texts: [String: String] = [:]
        func add(_ folder: String, _ files: [TopologyExport.File]) {
            for file in files { texts[folder + "/" + file.name] = file.text }
        }
        func addBalancers(_ subfolder: String, names: Set<String>) {
            func export(_ nodes: [TopologyExport.Node]) -> TopologyExport {
                let own = nodes.filter { names.contains($0.name) }
                return TopologyExport(topology, nodes: own.isEmpty ? nodes : own, placement)
            }
            add("nginx" + subfolder, export(resolved).nginxFiles(viewersPerNode: viewersPerNode))
            add("haproxy" + subfolder, export(serving).haproxyFiles)
        }
        add("prometheus", TopologyExport(topology, nodes: all, nil).prometheusFiles)
        addBalancers("", names: [])
        for region in topology.regions where topology.regions.count > 1 {
            addBalancers("/" + region.name, names: Set(region.nodes.map(\.name)))
        }
        return texts
    }
}
