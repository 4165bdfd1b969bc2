import ArgumentParser
import CLICluster
import CLIInit
import CLIShared
import CLIStore
import CLITopology
import EdgeCluster
import Foundation
import Rollout
import TopologyFiles

/// `install restore`.
extension Installation {
    func beginRestore(of given: String) throws {
        let path = URL(fileURLWithPath: given).standardizedFileURL.path
        if let restore = memo.restore, restore.backup == path {
            // Machines that were emptied since it ended ask for another restore.
            if try !restore.hasRecovered
                || readMachines().machines.contains(where: { $0.data == .restored })
            {
                return
            }
        }
        memo.restore = .init(backup: path, id: StarterFiles.randomHex(bytes: 8))
        // Those were the nodes of the cluster that is being replaced.
        memo.admins = []
    }

    func openBackup(_ path: String) throws -> CheckedBackup {
        if try Memo(folder).restore == memo.restore {
            Console.note("going on with the restore of \(path); to abandon it, delete \(Memo.name)")
        }
        let (backup, topology) = (try CheckedBackup(path), wanted.source.topology)
        Console.say(backup.summary)
        guard backup.isOf(cluster: topology.cluster, shards: topology.shards),
            wanted.nodes.contains(where: { backup.nodes.contains($0.name) })
        else {
            throw stop(
                "topology.yaml must keep the backup's cluster, shards and names of nodes",
                Exit.badInput)
        }
        return backup
    }

    private func storeURL() throws -> String {
        guard let url = try Secret.read("STORE_URL") else {
            throw stop("secrets.env has no DOWNPOUR_STORE_URL to restore to", Exit.configuration)
        }
        return url
    }

    /// Tells databases apart, whatever their logins and options.
    func storeDigest() throws -> String {
        let place = try storeURL().replacing(#/://[^/]*@/#, with: "://").prefix { $0 != "?" }
        return WantedFiles.digest(["store": Data(place.utf8)])
    }

    /// Ends the command, before anything is written, unless the servers are empty.
    func checkStores() throws {
        try EmptyStores.require(store: nil, redis: Secret.read("REDIS_URL"), command: "install")
        guard try memo.restore?.begunStore != storeDigest() else { return }
        _ = try backup?.prepareStore(storeURL(), etcd: Secret.read("ETCD_URLS"))
    }

    func restoreStore() throws {
        guard let backup else { preconditionFailure("no restore is under way") }
        let (url, etcd, digest) = (try storeURL(), try Secret.read("ETCD_URLS"), try storeDigest())
        if try memo.restore?.begunStore != digest || !backup.resumeStore(url, etcd: etcd) {
            let fill = try backup.prepareStore(url, etcd: etcd)
            try remember { $0.restore?.begunStore = digest }
            try fill()
        }
        try remember {
            $0.restore?.begunStore = nil
            $0.restore?.restoredStore = digest
        }
    }

    /// One after the other, so that this machine needs room for only one node's data.
    func restoreData(of names: [String]) throws {
        guard let backup, let id = memo.restore?.id else {
            preconditionFailure("no restore is under way")
        }
        for node in names.map({ wanted[node: $0] }) {
            var call = node.call(.fillNode, login: login(node.host))
            (call.variables["restore"], call.stream) = (id, folder.work + "/data")
            try backup.restore(node: node.name, to: folder.work + "/data")
            try RemoteCall.require([call], in: folder)
            try folder.remove(".work/data")
        }
    }

    func recover(gone: [String]) async throws {
        guard let survey else { preconditionFailure("only a running cluster recovers") }
        var words = ["--admin", survey.client.base, "--timeout", "\(command.timeout)"]
        if command.yes { words.append("--yes") }
        if !gone.isEmpty { words += ["--gone", gone.joined(separator: ",")] }
        do { try await RecoverCommand.parse(words).run() } catch let code as ExitCode {
            // It would find the same again, and must not keep the balancers from their lists.
            if code == Exit.failed { try remember { $0.restore?.hasRecovered = true } }
            throw stop(
                "`downpour recover` has not finished; see above, and run `install` again", code)
        }
        try advise(
            "open pools are paused: close or resume them, as the manual's Backup page says")
        if backup?.hasExports == true {
            try advise(
                "if the directory of --ledger-exports is lost too, fill it from the backup")
        }
        try remember { $0.restore?.hasRecovered = true }
    }
}
