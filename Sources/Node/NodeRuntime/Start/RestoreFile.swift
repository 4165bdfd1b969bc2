import EdgeJournal
import EdgeReconciler
import EdgeServer
import EdgeTypes
import Foundation
import Logging
import StoreDumps

/// `restore.json`, which `downpour restore` leaves in a data directory until the node's first start.
///
/// Nodes and their store are restored by separate commands. This file and the store's `RestoreMarks`
/// keep a node from starting if the two are not from the same backup.
package struct RestoreFile: Codable, Sendable {
    package var version = 1
    package let backup: Int64
    package let node: String
    package let hasStore: Bool
    /// False while the directory is being filled.
    package var isComplete = false

    package static let name = "restore.json"

    package init(backup: Int64, node: String, hasStore: Bool) {
        self.backup = backup
        self.node = node
        self.hasStore = hasStore
    }

    /// A backup's id as operators see it.
    package static func text(ofBackup id: Int64) -> String { String(id, radix: 16) }

    private static func read(in directory: String) throws -> RestoreFile? {
        let path = directory + "/" + name
        guard FileManager.default.fileExists(atPath: path) else { return nil }
        let data = try Data(contentsOf: URL(fileURLWithPath: path))
        guard let file = try? JSONDecoder().decode(Self.self, from: data), file.version == 1,
            file.isComplete
        else {
            throw ClusterError(
                description: "\(directory) holds an unfinished restore; wait for it, or empty the "
                    + "directory and run `downpour restore` again")
        }
        return file
    }

    /// Rejects a restored directory that is unfinished, or whose store is not from its backup.
    /// Call it before anything is written.
    static func check(_ options: NodeOptions) throws {
        guard let file = try read(in: options.dataDirectory), file.hasStore else { return }
        var mark: RestoreMarks.Mark?
        var reason = ""
        do {
            mark = try NodeRunner.storeURL(options).flatMap {
                try RestoreMarks($0).mark(of: file.node)
            }
        } catch let error as StoreError where !error.isOutage {
            // A store that could not be asked may yet be the right one.
            if case .denied = error { throw error }
            if case .untrusted = error { throw error }
            reason = " (\(error))"
        }
        guard mark?.backup != file.backup else { return }
        throw ClusterError(
            description: "\(options.dataDirectory) was restored from backup "
                + "\(text(ofBackup: file.backup)), but the store was not\(reason); restore it with "
                + "`downpour restore DIR --store URL`, or correct DOWNPOUR_STORE_URL")
    }

    /// Rejects a restored directory while a node of the original cluster runs and accepts its key,
    /// as in a drill with the live settings. The two would join.
    ///
    /// - Parameter nodes: with the addresses that the restored arbiter has.
    static func rejectOriginals(_ options: NodeOptions, among nodes: [ClusterNode]) async throws {
        guard try read(in: options.dataDirectory) != nil,
            let store = try NodeRunner.storeURL(options)
        else { return }
        // A restored node is marked as started before it answers.
        for node in try await NameCheck.running(among: nodes, options)
        where try RestoreMarks(store).mark(of: node.name)?.hasStarted == false {
            throw ClusterError(
                description: "node \(node.name) is running at \(node.host):\(node.bus), and is not "
                    + "from this restore. Stop all old nodes first, or give a drill another "
                    + "DOWNPOUR_CLUSTER_KEY")
        }
    }

    /// After a successful recovery, replaces the file by an `OrderFloor`. Does nothing without it.
    static func finish(
        _ options: NodeOptions, _ directory: JournalDirectory, highestOrderNumber: UInt64,
        _ log: Logger
    ) throws {
        guard let file = try read(in: options.dataDirectory) else { return }
        try OrderFloor(above: highestOrderNumber).write(to: directory)
        try RestoredPayments(
            backup: text(ofBackup: file.backup), atMs: UnixMs(Date().timeIntervalSince1970 * 1_000)
        ).write(to: directory)
        if file.hasStore, let store = try NodeRunner.storeURL(options) {
            try RestoreMarks(store).noteStart(of: file.node)
        }
        try FileManager.default.removeItem(atPath: options.dataDirectory + "/" + name)
        log.info("starting from a backup", metadata: ["backup": "\(text(ofBackup: file.backup))"])
    }

    /// With an arbiter, rejects a directory that was left as it was when the store was restored. Its
    /// longer logs would win over the restored ones, and contradict the other shards.
    static func rejectUnrestored(_ options: NodeOptions, _ directory: JournalDirectory) throws {
        guard try read(in: directory.path) == nil else { return }
        let store = try NodeRunner.storeURL(options)
        guard let cluster = options.cluster, cluster.replicas != nil, let store else { return }
        let node = cluster.nodes[cluster.own].name
        // The arbiter has just replied. The store of a new cluster has no tables yet.
        guard let marks = try? RestoreMarks(store), let mark = try? marks.mark(of: node),
            !mark.hasStarted
        else { return }
        guard try directory.lanes().isEmpty else {
            throw ClusterError(
                description: "the store was restored from backup \(text(ofBackup: mark.backup)), "
                    + "but \(directory.path) was not; move its content away, and run "
                    + "`downpour restore DIR --node \(node) --data \(directory.path)`")
        }
        try marks.noteStart(of: node)
    }
}
