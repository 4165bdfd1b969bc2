import Arbiters
import ArgumentParser
import CLIShared
import EdgeStores
import Foundation

/// The arbiter of a cluster with `arbiter: etcd`. It is among the files of the node that delivered
/// the store.
extension CheckedBackup {
    var etcdFile: BackupManifest.File? {
        manifest.files.first { $0.path.hasSuffix("/" + EtcdContent.fileName) }
    }

    package func etcdContent() throws -> EtcdContent? {
        guard let etcdFile else { return nil }
        var data = Data()
        try read(etcdFile) { data.append(contentsOf: $0) }
        guard let content = try? JSONDecoder().decode(EtcdContent.self, from: data) else {
            throw BackupFailure.damaged("\(path)/\(etcdFile.path) is not a copy of an arbiter")
        }
        _ = try content.members()
        return content
    }

    /// Checks `--etcd` before anything is written.
    ///
    /// - Parameter store: the store that the same command restores, if any.
    /// - Returns: the step that restores the arbiter once the store is restored.
    func prepareEtcd(_ urls: String?, store: StoreURL?) throws -> () throws -> Void {
        guard let store, let content = try etcdContent() else {
            guard urls != nil else { return {} }
            throw BackupFailure(
                "--etcd goes with --store, for a backup of a cluster with `arbiter: etcd`",
                ExitCode(64))
        }
        guard let urls else {
            throw BackupFailure(
                "this cluster's arbiter was in etcd; name an etcd without an arbiter with --etcd",
                ExitCode(64))
        }
        let address = try EtcdAddress(urls)
        try EtcdArbiter(address).requireEmpty()
        return {
            do { try ArbiterMove(from: store, to: address).restore(content) } catch {
                throw BackupFailure(
                    "the store was restored, but etcd was not (\(error)); empty the store, and "
                        + "restore again", Exit.unreachable)
            }
        }
    }
}
