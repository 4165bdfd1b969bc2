import EdgeCluster
import TopologyFiles

// nginx's lists for nodes that get another address at each start.
extension TopologyExport {
    /// The applied topology, with the addresses at which its nodes run.
    package init(running document: TopologyDocument, admin: String) async throws {
        let source = try TopologyFile.read(document.text(), file: "the applied topology")
        let placement = try await Placement(running: source.topology, admin: admin)
        let hosts = Dictionary(document.nodes.map { ($0.name, $0.running["host"]) }) { $1 }
        let nodes = source.addresses.map { address in
            var node = placement.fitted(Node(address))
            if case let host?? = hosts[node.name] { node.host = host }
            return node
        }
        self.init(Self.resolved(nodes), of: source, placement)
    }

    /// The file's nodes at their HTTP ports, as in a new cluster. Nil while a name has no address.
    package init?(ifAllResolve source: TopologyFile) throws {
        var nodes = source.addresses.map(Node.init)
        for place in nodes.indices {
            guard let address = Self.address(of: nodes[place].host) else { return nil }
            (nodes[place].host, nodes[place].loopPorts) = (address, 0..<0)
        }
        self.init(nodes, of: source, try Placement(new: source.topology))
    }

    private init(_ nodes: [Node], of source: TopologyFile, _ placement: Placement) {
        self.init(
            cluster: source.topology.cluster, nodes: nodes, routes: placement.routes(to: nodes),
            zones: Self.zones(of: source.topology))
    }
}
