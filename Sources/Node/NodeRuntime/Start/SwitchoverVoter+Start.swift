import Arbiters
import EdgeJournal
import EdgeLedger
import EdgeReconciler
import EdgeServer
import EdgeStores
import Foundation
import Logging

extension SwitchoverVoter {
    /// Nil if the node has never run with `--accept-switchover`. Its promises outlast the setting.
    ///
    /// - Throws: if the data directory's file cannot be read.
    static func open(
        _ options: NodeOptions, _ directory: JournalDirectory, _ log: Logger
    ) throws -> SwitchoverVoter? {
        let path = directory.path + "/" + fileName
        let exists = FileManager.default.fileExists(atPath: path)
        guard exists || options.acceptsSwitchover else { return nil }
        do {
            return try SwitchoverVoter(
                file: exists ? Array(Data(contentsOf: URL(fileURLWithPath: path))) : nil,
                // The previous server may have handed the arbiter to etcd, unknown to its copy.
                votes: options.acceptsSwitchover && options.etcd == nil,
                write: { try directory.replace(SwitchoverVoter.fileName, with: $0) },
                report: { $0.write(to: log) })
        } catch {
            throw ClusterError(
                description: "cannot read \(path): \(error). Make sure that DOWNPOUR_STORE_URL "
                    + "leads to the database's current primary, then delete the file")
        }
    }

    func watch(_ reconciler: Reconciler?) {
        watchStore { [weak reconciler] in
            guard let marks = reconciler?.status.watermarks else { return [:] }
            return Dictionary(uniqueKeysWithValues: marks.shards.map { ($0, marks[$0].sequence) })
        }
    }
}

extension SwitchoverVoter.Event {
    fileprivate func write(to log: Logger) {
        switch self {
        case .renounced(let generation, let server):
            log.info(
                "this node has renounced the database's previous server",
                metadata: ["successor": "\(server)", "generation": "\(generation)"])
        case .accepted(let generation, let server):
            log.warning(
                "the nodes have accepted the database's new server; if it was restored or has lost rows, run `downpour store feed` and `downpour audit`",
                metadata: ["server": "\(server)", "generation": "\(generation)"])
        }
    }
}
