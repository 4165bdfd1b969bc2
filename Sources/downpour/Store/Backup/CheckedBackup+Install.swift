import Arbiters
import ArgumentParser
import EdgeStores
import StoreDumps

/// The parts of `downpour restore`, as `install restore` takes them.
extension CheckedBackup {
    package var summary: String { manifest.summary }
    package var hasExports: Bool { manifest.hasExports }
    package var nodes: [String] { manifest.nodes.map(\.name) }
    package var hasSharedStore: Bool { sharedStore != nil }

    private var sharedStore: BackupManifest.Store? {
        manifest.stores.first { !$0.isInDataDirectory }
    }

    package func isOf(cluster: String, shards: Int) -> Bool {
        manifest.cluster == cluster && manifest.shards == shards
    }

    /// Checks that the store and etcd are empty.
    ///
    /// - Returns: the step that fills them.
    package func prepareStore(_ url: String, etcd: String?) throws -> () throws -> Void {
        let urls = etcdFile == nil ? nil : etcd
        let words = ["--store=" + url] + (urls.map { ["--etcd=" + $0] } ?? [])
        return try RestoreCommand.parse(words + ["--", path]).prepare(self).restore
    }

    /// Cleans up after that step was killed.
    ///
    /// - Returns: true if the step need not be repeated.
    package func resumeStore(_ url: String, etcd: String?) throws -> Bool {
        guard let store = sharedStore else { return true }
        let url = try StoreURL(url)
        guard
            try StoreRestore.resume(
                url, backup: id, node: store.nodes[0], isSeparate: store.isLeftOut == true)
        else { return false }
        if let etcd, let content = try etcdContent() {
            try ArbiterMove(from: url, to: EtcdAddress(etcd)).restore(content)
        }
        return true
    }

    package func restore(node: String, to directory: String) throws {
        try RestoreCommand.parse(["--node=" + node, "--data=" + directory, "--", path])
            .prepare(self).restore()
    }
}
