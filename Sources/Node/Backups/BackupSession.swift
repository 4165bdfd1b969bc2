import Arbiters
import EdgeJournal
import EdgeReconciler
import EdgeRecovery
import EdgeServer
import EdgeStores
import EdgeTypes
import Foundation
import Logging
import NodeRuntime
import StoreDumps
import StoreRetention
import Synchronization

/// A node's part in one backup.
///
/// `downpour backup` takes each step on all nodes before the next: `begin`, `pause`, `freezeStore`
/// (on one node for each store) and `resume`. If every `resume` succeeds, all nodes were paused at the
/// moment that the store's rows show. The files and rows are downloaded afterwards.
package final class BackupSession: RunningBackup {
    /// The data directory during the pause.
    private struct Cut {
        let positions: [UInt64]
        let smallFiles: [PinnedFile]
        let snapshots: [BackupPart]
    }

    private struct Files {
        let data: [PinnedFile]
        let exports: [PinnedFile]

        var listing: BackupListing {
            BackupListing(files: data.map(\.listed), exports: exports.map(\.listed))
        }

        subscript(index: Int) -> PinnedFile? {
            if data.indices.contains(index) { return data[index] }
            return exports.indices.contains(index - data.count) ? exports[index - data.count] : nil
        }
    }

    private struct State {
        var dump: StoreDump?
        /// Nil unless the arbiter is in etcd.
        var etcd: EtcdArbiter?
        /// Its keys during the pause, if this node delivers the store.
        var etcdContent: EtcdContent?
        var isStoreLeftOut = false
        var pause: LoopPause?
        var cut: Cut?
        var isResumed = false
        var files: Files?
        var hasRows = false
    }

    package let id: String
    package let lease: Duration
    package let log: Logger
    private let runner: NodeRunner
    private let state = Mutex(State())
    private let rows = ChunkPipe()

    private static let smallFiles = ["boot", "lives", "sole", "dropped", LossFile.name]

    private init(_ runner: NodeRunner, id: String, lease: Duration) {
        self.runner = runner
        self.id = id
        self.lease = lease
        log = runner.log
    }

    /// Pins the node's files, and connects to its store.
    package static func begin(
        _ runner: NodeRunner, id: String, lease: Duration, withoutStore: Bool
    ) async throws -> BackupSource {
        guard runner.shared.isReadyNow else {
            throw BackupError(
                .tryAgain, "the node is not ready: it is starting or stopping, or a shard waits")
        }
        let session = BackupSession(runner, id: id, lease: lease)
        let options = runner.options
        let hasArbiter = runner.replicas != nil
        let generation = runner.replicas?.arbiterGeneration
        do {
            try await runner.backups.claim(for: session)
            // This reads all keys, so that only changes are left to read during the pause.
            let etcd = try await onThread {
                try options.etcd.map(EtcdArbiter.init).flatMap { try $0.exists() ? $0 : nil }
            }
            let dump = try await onThread {
                try NodeRunner.storeURL(options).map {
                    try StoreDump($0, hasArbiter: hasArbiter && etcd == nil, generation: generation)
                }
            }
            session.state.withLock { ($0.dump, $0.etcd) = (dump, etcd) }
            // No other tool looks after a store in the data directory.
            let isLeftOut = withoutStore && options.storeURL != nil
            session.state.withLock { $0.isStoreLeftOut = isLeftOut }
            runner.log.info("backup began", metadata: ["backup": "\(id)"])
            return BackupSource(
                node: options.cluster.map { $0.nodes[$0.own].name } ?? options.name,
                cluster: options.cluster?.name, shards: options.shards,
                release: Program.version, hasArbiter: hasArbiter,
                store: dump.map {
                    BackupSource.Store(
                        engine: $0.engine, identity: $0.identity, schema: $0.schema,
                        isInDataDirectory: options.storeURL == nil, isLeftOut: isLeftOut)
                })
        } catch {
            runner.backups.end(id)
            guard let problem = error as? StoreError else { throw error }
            throw BackupError(.tryAgain, "\(problem)")
        }
    }

    // MARK: The cut

    /// Stops the event loops until `resume`, and for `LoopPause.limitMs` at most.
    package func pause() async throws {
        let pause = try state.withLock { state in
            guard state.pause == nil else { throw Self.outOfOrder("a backup pauses only once") }
            let pause = LoopPause(runner.loops)
            state.pause = pause
            return pause
        }
        do {
            let cut = try await Self.onThread { try self.cut(pause) }
            state.withLock { $0.cut = cut }
        } catch {
            pause.release()
            throw error
        }
    }

    private func cut(_ pause: LoopPause) throws -> Cut {
        guard let positions = pause.positions() else { throw Self.tooSlow }
        // The disk's thread may still be writing `sole` and snapshots, in an order that matters.
        let before = try readSmallFiles()
        let snapshots = try runner.directory.snapshotParts()
        guard try readSmallFiles() == before else {
            throw BackupError(.tryAgain, "shards were changing hands during the pause")
        }
        let small = before.keys.sorted().map { PinnedFile(path: $0, Array(before[$0] ?? Data())) }
        return Cut(positions: positions, smallFiles: small, snapshots: snapshots)
    }

    private func readSmallFiles() throws -> [String: Data] {
        var files: [String: Data] = [:]
        for name in Self.smallFiles {
            let path = runner.directory.path + "/" + name
            guard FileManager.default.fileExists(atPath: path) else { continue }
            files[name] = try Data(contentsOf: URL(fileURLWithPath: path))
        }
        return files
    }

    /// Fixes the state of the store that `readRows` delivers. Only during the pause.
    package func freezeStore() async throws -> BackupMembers {
        let dump = state.withLock { $0.cut != nil && !$0.isResumed ? $0.dump.take() : nil }
        guard let dump else {
            throw Self.outOfOrder("the store is frozen once, during the pause, if there is one")
        }
        let members: [String]
        do { members = try await Self.onThread { try dump.freeze() + self.freezeEtcd() } } catch {
            throw BackupError(.tryAgain, "\(error)")
        }
        state.withLock { $0.hasRows = true }
        let isLeftOut = state.withLock { $0.isStoreLeftOut }
        Thread { [rows] in
            BackgroundPriority.take(as: "backup")
            do {
                try dump.write(withoutStore: isLeftOut) { try rows.write($0) }
                rows.end(.success(()))
            } catch {
                rows.end(.failure(BackupError(.failed, "\(error)")))
            }
        }.start()
        return BackupMembers(members: members)
    }

    /// - Returns: the nodes that etcd lists as members of a shard.
    private func freezeEtcd() throws -> [String] {
        guard let content = try state.withLock({ $0.etcd })?.content() else { return [] }
        state.withLock { $0.etcdContent = content }
        return try content.members()
    }

    /// Lets the loops continue. Throws if they had resumed by themselves, which voids the cut.
    package func resume() throws {
        let (pause, hasCut) = state.withLock { ($0.pause, $0.cut != nil) }
        guard let pause else { throw Self.outOfOrder("the node was not paused") }
        guard pause.release(), hasCut else { throw Self.tooSlow }
        // A connection to a store that another node delivers is closed outside the lock.
        _ = state.withLock { state in
            state.isResumed = true
            return state.dump.take()
        }
    }

    // MARK: Downloads

    /// The files of the data directory as of the pause. Waits until the journal has them on the disk.
    ///
    /// The export files are those of now. They only grow, so they have all rows that had left the store.
    package func listing() async throws -> BackupListing {
        let (cut, known) = state.withLock { ($0.isResumed ? $0.cut : nil, $0.files) }
        if let known { return known.listing }
        guard let cut else { throw Self.outOfOrder("files are listed after a successful resume") }
        for (core, position) in cut.positions.enumerated() {
            try await runner.waitForCommit(of: position, core)
        }
        let ends = Dictionary(uniqueKeysWithValues: zip(runner.writers.map(\.lane), cut.positions))
        let (directory, exports) = (runner.directory, runner.options.exportDirectory)
        let arbiter = try state.withLock { $0.etcdContent }.map {
            [PinnedFile(path: EtcdContent.fileName, Array(try JSONEncoder().encode($0)))]
        }
        let smallFiles = cut.smallFiles + (arbiter ?? [])
        let files = try await BackgroundThread.run {
            let parts = try directory.segmentParts(upTo: ends) + cut.snapshots
            return Files(
                data: try smallFiles + parts.map { try PinnedFile($0, in: directory.path) },
                exports: try Self.exportFiles(in: exports))
        }
        let kept = state.withLock { state in
            if state.files == nil { state.files = files }
            return state.files ?? files
        }
        return kept.listing
    }

    private static func exportFiles(in directory: String) throws -> [PinnedFile] {
        let paths: [String]
        do { paths = try LedgerExports.paths(in: directory) } catch {
            throw BackupError(.failed, "cannot list \(directory): \(error.localizedDescription)")
        }
        // The command reports those that the store lists, and that no node has sent.
        return paths.compactMap { try? PinnedFile(export: $0, in: directory) }
    }

    /// A chunk of the listing's file number `index`; empty at its end.
    package func readFile(_ index: Int, from start: UInt64) async throws -> [UInt8] {
        guard index >= 0, let file = state.withLock({ $0.files?[index] }) else {
            throw Self.outOfOrder("the listing has no file \(index)")
        }
        return try await BackgroundThread.run { try file.read(from: start) }
    }

    /// The next chunk of the store's rows, or the last one again; empty at their end.
    package func readRows(from start: UInt64) async throws -> [UInt8] {
        guard state.withLock({ $0.hasRows && $0.isResumed }) else {
            throw Self.outOfOrder("rows are read after the store was frozen and the node resumed")
        }
        return try await BackgroundThread.run { [rows] in try rows.read(from: start) }
    }

    package func close() {
        state.withLock { $0.pause }?.release()
        rows.end(.failure(BackupError(.gone, "the backup has ended")))
    }

    private static var tooSlow: BackupError {
        BackupError(.tryAgain, "the pause reached its limit of \(LoopPause.limitMs) ms")
    }

    private static func outOfOrder(_ text: String) -> BackupError { BackupError(.outOfOrder, text) }

    /// Unlike `BackgroundThread`, this keeps the normal priority: clients wait during the pause.
    private static func onThread<Answer: Sendable>(
        _ body: @escaping @Sendable () throws -> Answer
    ) async throws -> Answer {
        try await withCheckedThrowingContinuation { continuation in
            Thread { continuation.resume(with: Result { try body() }) }.start()
        }
    }
}
