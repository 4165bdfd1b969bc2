import ArgumentParser
import CLIShared
import EdgeCluster
import Foundation
import TopologyFiles

/// One of the Jobs that fill a new release's database and volumes before its nodes start.
struct RestoreJob: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore", abstract: "Restore the store, or one node, from a backup.")

    @Argument(help: "The volume.") var directory: String
    @Argument(help: "A backup's name, or `latest`.") var name: String
    @Option(help: "Restore this node's data directory, and not the store.") var node: String?
    @Option(help: "That directory.") var data = "/var/lib/downpour/data"
    @OptionGroup var topology: TopologyOption

    private struct Manifest: Decodable {
        struct Node: Decodable {
            let name: String
        }

        let cluster: String?
        let shards: Int
        let nodes: [Node]
    }

    func run() async throws {
        let (path, manifest) = try backup()
        let (wanted, saved) = (try topology.read(), manifest.nodes.map(\.name))
        guard manifest.cluster == wanted.topology.cluster,
            manifest.shards == wanted.topology.shards,
            Set(saved).isSubset(of: wanted.nodeNames)
        else {
            throw JobFailure(
                "\(path) is of the cluster \(manifest.cluster ?? "of a single node"), with "
                    + "\(manifest.shards) shards and the nodes \(saved.joined(separator: ", ")). "
                    + "Use that release's name, `cluster`, `shards` and `zones`, and no fewer `nodes`"
            )
        }
        guard let node else { return try await OwnCommand.run(["restore", path]) }
        guard saved.contains(node) else {
            // Otherwise the node would start with data from another time.
            guard (try? FileManager.default.contentsOfDirectory(atPath: data))?.isEmpty != false
            else { throw JobFailure("the volume data-\(node) is not empty; use a new one") }
            return Console.say("the backup has no node \(node), which therefore starts empty")
        }
        try await OwnCommand.run(["restore", path, "--node=" + node, "--data=" + data])
    }

    private func backup() throws -> (path: String, Manifest) {
        let verified = try BackupShelf(directory: directory).verified
        let path = directory + "/" + (name == "latest" ? verified.last ?? name : name)
        guard let bytes = FileManager.default.contents(atPath: path + "/manifest.json"),
            let manifest = try? JSONDecoder().decode(Manifest.self, from: bytes)
        else {
            let others = verified.isEmpty ? "none" : verified.joined(separator: ", ")
            throw JobFailure("\(path) is not a complete backup; the volume has \(others)")
        }
        return (path, manifest)
    }
}
