import ArgumentParser
import CLIShared
import EdgeCluster
import Foundation
import TopologyFiles

extension TopologyCommand {
    struct Export: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Write the lists of nodes for nginx, HAProxy or Prometheus.",
            discussion: """
                The example configurations read these files. A balancer's files also map the hint \
                in a URL (?shard=17) to the user's node. The topology file alone gives the map of \
                a new cluster, so use --admin once you have run `topology apply`. Each file is \
                replaced atomically, and its path is printed. Reload the balancer afterwards.
                """)

        enum Program: String, CaseIterable, ExpressibleByArgument {
            case nginx, haproxy, prometheus
        }

        @Argument(help: "The program that reads the files.") var program: Program
        @Argument(
            help:
                "The topology file, which gives the nodes and their addresses. With --admin, the applied one by default."
        )
        var file: String?
        @Option(help: "The directory to write to, which must exist.") var to = "."
        @Option(help: "The admin API of a node: take the map from the running cluster.")
        var admin: String?
        @Option(help: "List only the nodes of this region.") var region: String?
        @Option(help: "The most WebSockets from one nginx to one port of a node; 0 for no limit.")
        var viewersPerNode: UInt32 = TopologyExport.usualViewersPerNode

        func validate() throws {
            var isDirectory: ObjCBool = false
            guard FileManager.default.fileExists(atPath: to, isDirectory: &isDirectory),
                isDirectory.boolValue
            else { throw ValidationError("--to: '\(to)' is not a directory") }
        }

        /// An export for each program that has a directory in the folder of `downpour init`.
        static func all(in folder: String, admin: String) throws -> [Export] {
            let exports = Program.allCases.compactMap {
                try? parse([$0.rawValue, "--admin=\(admin)", "--to=\(folder)/\($0.rawValue)"])
            }
            guard !folder.isEmpty, !exports.isEmpty else {
                throw ValidationError(
                    "--export: '\(folder)' has no directory nginx, haproxy or prometheus")
            }
            return exports
        }

        func run() async throws {
            for path in try await writeFiles() { Console.say(path) }
        }

        /// Returns the files' paths.
        func writeFiles() async throws -> [String] {
            let source = try await source()
            let listed = try listedNodes(of: source)
            let placement = program == .prometheus ? nil : try await placement(of: source.topology)
            let nodes = listed.map { placement?.fitted($0) ?? $0 }
            for (wanted, node) in zip(listed, nodes)
            where node.loopPorts.isEmpty && !wanted.loopPorts.isEmpty {
                Console.note(
                    "\(node.name) does not run with the file's cores and loop-ports, so only its "
                        + "http port is used; restart it with the file, and export again")
            }
            let export = TopologyExport(
                source.topology, nodes: program == .nginx ? TopologyExport.resolved(nodes) : nodes,
                placement)
            switch program {
            case .nginx:
                if viewersPerNode == TopologyExport.usualViewersPerNode {
                    Console.note(
                        "nginx will send each \(export.mostLoopPorts > 0 ? "port" : "node") at most \(viewersPerNode) viewers; if it has "
                            + "more local ports than Linux's default, use --viewers-per-node")
                }
                return try write(export.nginxFiles(viewersPerNode: viewersPerNode))
            case .haproxy: return try write(export.haproxyFiles)
            case .prometheus: return try write(export.prometheusFiles)
            }
        }

        private func source() async throws -> TopologyFile {
            if let file { return try TopologyCommand.read(file) }
            guard let admin else { throw ValidationError("give a topology file, or --admin") }
            guard let document = try await TopologyDocument(AdminClient(base: admin)) else {
                Console.note(
                    "downpour topology: this node keeps no applied topology; name the topology file"
                )
                throw Exit.badInput
            }
            do { return try .read(document.text(), file: "the applied topology") } catch {
                Console.note("downpour topology: \(error); name a topology file")
                throw Exit.badInput
            }
        }

        private func listedNodes(of source: TopologyFile) throws -> [TopologyExport.Node] {
            let regions = source.topology.regions.filter { !$0.nodes.isEmpty }
            let chosen = regions.filter { region == nil || $0.name == region }
            if let region, chosen.isEmpty {
                let known = regions.map(\.name).joined(separator: ", ")
                Console.note(
                    "downpour topology: \(file ?? "the cluster") has no nodes in region '\(region)'; use one of: \(known)"
                )
                throw Exit.badInput
            }
            let names = Set(chosen.flatMap(\.nodes).map(\.name))
                .subtracting(program == .prometheus ? [] : source.topology.drainedNodes)
            guard !names.isEmpty else {
                Console.note("downpour topology: that region has a weight of 0; name another")
                throw Exit.badInput
            }
            return source.addresses.filter { names.contains($0.node) }.map(TopologyExport.Node.init)
        }

        private func placement(of topology: Topology) async throws -> TopologyExport.Placement {
            // Without an arbiter no shard ever moves, so the file is all there is to know.
            if topology.arbiter != .none {
                if let admin { return try await .init(running: topology, admin: admin) }
                Console.note(
                    "this is the map of a new cluster; after `topology apply`, export with --admin")
            }
            return try .init(new: topology)
        }

        private func write(_ files: [TopologyExport.File]) throws -> [String] {
            try files.map { file in
                let path = to + (to.hasSuffix("/") ? "" : "/") + file.name
                do {
                    try file.text.write(toFile: path, atomically: true, encoding: .utf8)
                } catch {
                    Console.note(
                        "downpour topology: cannot write \(path): \(error.localizedDescription)")
                    throw Exit.configuration
                }
                return path
            }
        }
    }
}

extension TopologyExport {
    /// - Parameter placement: nil for Prometheus, which needs no routes.
    init(_ topology: Topology, nodes: [Node], _ placement: Placement?) {
        self.init(
            cluster: topology.cluster, nodes: nodes, routes: placement?.routes(to: nodes) ?? [],
            zones: Self.zones(of: topology))
    }

    package static func zones(of topology: Topology) -> [String: [String]] {
        var zones: [String: [String]] = [:]
        for region in topology.regions {
            for node in region.nodes { zones[node.name] = [region.name, node.zone] }
        }
        return zones
    }
}

extension TopologyExport.Node {
    package init(_ address: NodeAddress) {
        self.init(
            name: address.node, host: address.host, http: address.http, resp: address.resp,
            admin: address.admin, loopPorts: address.loopPorts)
    }
}
