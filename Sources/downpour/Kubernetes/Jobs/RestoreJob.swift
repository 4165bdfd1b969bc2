import ArgumentParser
import CLIShared
import CLIStore
import EdgeCluster
import Foundation
import TopologyFiles

/// One of the Jobs that fill a new release's database and volumes before its nodes start. Each
/// accepts what it has restored already, so that a restore can be repeated.
struct RestoreJob: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore", abstract: "Restore the store, or one node, from a backup.")

    @Argument(help: "The volume.") var directory: String
    @Argument(help: "A backup's name, or `latest`.") var name: String
    @Option(help: "The release's name.") var release: String
    @Option(help: "Restore the store, and create each node's claim with this spec, in JSON.")
    var claim: String?
    @Option(help: "Restore this node's data directory.") var node: String?
    @Option(help: "That directory.") var data = "/var/lib/downpour/data"
    @OptionGroup var topology: TopologyOption

    func run() async throws {
        let wanted = try topology.read()
        try await BackupFailure.reporting("restore") {
            if let claim { try await begin(wanted, claim: claim) }
            if let node { try fill(node, from: backup(for: wanted)) }
        }
    }

    private func begin(_ wanted: TopologyFile, claim: String) async throws {
        let api = try KubernetesAPI()
        let pods: [PodObject] = try await api.list(.pods, app: release)
        guard pods.isEmpty else {
            throw JobFailure(
                "a restore needs all nodes gone, so run `helm uninstall` first. If these are the "
                    + "restored nodes, remove `backup.restore`, and run `downpour recover`")
        }
        let (backup, url) = (try backup(for: wanted), try Secret.read("STORE_URL") ?? "")
        if !backup.isFresh(inStore: url) { try backup.prepareStore(url, etcd: nil)() }
        Console.say("the store has \(backup.summary)")
        // Helm deletes a hook's object before it creates it, so a claim must never be a hook.
        let fields = ["spec": try JSONSerialization.jsonObject(with: Data(claim.utf8))]
        for node in wanted.nodeNames {
            let labels = ["app": release]
            try await api.create(.persistentvolumeclaims, "data-" + node, labels: labels, fields)
        }
    }

    private func fill(_ node: String, from backup: CheckedBackup) throws {
        if try backup.resume(node: node, in: data) { return }
        // A node that the backup lacks must not start with data from another time either.
        guard (try? FileManager.default.contentsOfDirectory(atPath: data))?.isEmpty != false else {
            throw JobFailure(
                "the volume data-\(node) is not empty. To give up the nodes' data, run `kubectl "
                    + "delete jobs,pvc -l app=\(release)`; then restore again")
        }
        if backup.nodes.contains(node) { try backup.restore(node: node, to: data) }
    }

    private func backup(for wanted: TopologyFile) throws -> CheckedBackup {
        let verified = try BackupShelf(directory: directory).verified
        let path = directory + "/" + (name == "latest" ? verified.last ?? name : name)
        guard FileManager.default.fileExists(atPath: path) else {
            let others = verified.isEmpty ? "none" : verified.joined(separator: ", ")
            throw JobFailure("there is no backup \(name); the volume has \(others)")
        }
        let backup = try CheckedBackup(path)
        guard backup.isOf(cluster: wanted.topology.cluster, shards: wanted.topology.shards),
            Set(backup.nodes).isSubset(of: wanted.nodeNames)
        else {
            throw JobFailure(
                "the values do not fit \(backup.summary). Use that release's name, `cluster`, "
                    + "`shards` and `zones`, and no fewer `nodes`")
        }
        return backup
    }
}
