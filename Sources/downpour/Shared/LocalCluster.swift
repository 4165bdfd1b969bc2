import ChildNodes
import Foundation
import Glibc

/// The plan of a cluster whose nodes are children of this process, each in a zone of its own.
package struct LocalCluster {
    /// The listeners of one node.
    package struct Ports {
        package let http: Int
        package let resp: Int
        let bus: Int
        package let admin: Int
    }

    /// The name in the topology file, which a single node does not get.
    package let name: String
    /// Holds the topology file, and a directory for each node. It must exist.
    package let directory: URL
    let nodeNames: [String]
    package let ports: [Ports]
    package var replicas = 1
    /// The event loops of each node, for the planner. Nil leaves the key out of the topology.
    package var cores: Int?
    /// The `DOWNPOUR_…` variables of all nodes.
    package var settings: [String: String] = [:]
    package var inheritsTelemetry = false
    /// The host of the HTTP listeners. Nil is loopback, and lets a single node pick its own ports.
    package var httpHost: String?

    /// Returns nil if loopback has too few free ports.
    package init?(name: String, in directory: URL, nodeNames: [String]) {
        let free = ChildNode.freePorts(nodeNames.count * 4)
        guard free.count == nodeNames.count * 4 else { return nil }
        self.name = name
        self.directory = directory
        self.nodeNames = nodeNames
        ports = stride(from: 0, to: free.count, by: 4).map {
            Ports(http: free[$0], resp: free[$0 + 1], bus: free[$0 + 2], admin: free[$0 + 3])
        }
    }

    /// Writes the topology file and starts the nodes, without waiting for them.
    package func launch(_ children: ChildProcesses) throws -> [ChildNode] {
        var common = settings
        if nodeNames.count > 1 {
            let path = directory.appendingPathComponent("topology.yaml").path
            try topology.write(toFile: path, atomically: true, encoding: .utf8)
            common["DOWNPOUR_TOPOLOGY"] = path
            common["DOWNPOUR_CLUSTER_KEY"] = (0..<32).map { _ in
                String(format: "%02x", UInt8.random(in: .min ... .max))
            }.joined()
        }
        let nodes = zip(nodeNames, ports).map { name, ports -> ChildNode in
            let own = directory.appendingPathComponent(name)
            return ChildNode(
                name: name, data: own.appendingPathComponent("data"),
                readyFile: own.appendingPathComponent("ready.json"),
                logFile: own.appendingPathComponent("node.log"),
                settings: common.merging(listeners(ports)) { $1 },
                inheritsTelemetry: inheritsTelemetry, lifetime: .listed(in: children))
        }
        do {
            for node in nodes { try node.launch() }
        } catch {
            for node in nodes { node.kill() }
            throw error
        }
        return nodes
    }

    /// The settings of the listeners that the topology does not give.
    private func listeners(_ ports: Ports) -> [String: String] {
        guard let httpHost else {
            guard nodeNames.count == 1 else { return [:] }
            let free = "127.0.0.1:0"
            return ["DOWNPOUR_HTTP": free, "DOWNPOUR_RESP": free, "DOWNPOUR_ADMIN": free]
        }
        // Fixed ports: a node that is restarted keeps its addresses.
        return [
            "DOWNPOUR_HTTP": DemoAddress.authority(httpHost, ports.http),
            "DOWNPOUR_RESP": "127.0.0.1:\(ports.resp)",
            "DOWNPOUR_ADMIN": "127.0.0.1:\(ports.admin)",
        ]
    }

    private var topology: String {
        var text = """
            version: 1
            cluster: \(name)
            shards: 64
            replicas: \(replicas)
            arbiter: \(replicas > 1 ? "store" : "none")
            regions:
              - name: here
                nodes:

            """
        for (name, own) in zip(nodeNames, ports) {
            text += "      - {name: \(name), zone: \(name), host: 127.0.0.1, http: \(own.http), "
            // A listener on all addresses has no single public one.
            if let httpHost, DemoAddress.local(httpHost) == httpHost {
                text += "public: \"http://\(DemoAddress.authority(httpHost, own.http))\", "
            }
            if let cores { text += "cores: \(cores), " }
            text += "resp: \(own.resp), bus: \(own.bus), admin: \(own.admin)}\n"
        }
        return text
    }
}
