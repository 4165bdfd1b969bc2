import Backups
import CLIShared
import EdgeAdmin
import EdgeJournal
import EdgeStores
import Foundation
import NodeRuntime

/// One attempt at a backup: a consistent cut through all nodes and stores, and its download.
struct BackupAttempt {
    /// The state that the nodes hold ready.
    struct Cut {
        /// Without files.
        var manifest: BackupManifest
        /// The node that delivers each of the manifest's stores.
        var storePeers: [BackupPeer]
        var pause: Duration
    }

    /// Where to get one of the ledger's export files.
    private struct Export {
        let endpoint: Endpoint<Never, RawReply>
        let peer: BackupPeer
        let bytes: UInt64
    }

    private let peers: BackupPeers
    private let compresses: Bool
    private let withoutStore: Bool
    private let id = RestoreFile.text(ofBackup: .random(in: (1 << 60)...Int64.max))

    /// Nodes end a backup that they have not heard of for this long.
    private static let leaseSeconds = 30
    /// For the steps of the pause. Nodes resume by themselves much earlier.
    private static let stepSeconds = 5.0

    init(_ peers: BackupPeers, compresses: Bool, withoutStore: Bool) {
        self.peers = peers
        self.compresses = compresses
        self.withoutStore = withoutStore
    }

    /// Keeps the nodes' leases alive during `body`, and ends the backup on all of them afterwards.
    func holdingLeases<Value>(_ body: () async throws -> Value) async throws -> Value {
        let (present, id) = (peers.present, id)
        let renewals = present.map { peer in
            Task {
                while true {
                    try await Task.sleep(for: .seconds(Self.leaseSeconds / 6))
                    _ = try? await peer.call(
                        AdminAPI.renewBackup.at(id), timeoutSeconds: Self.stepSeconds)
                }
            }
        }
        let result: Result<Value, any Error>
        do { result = .success(try await body()) } catch { result = .failure(error) }
        for renewal in renewals { renewal.cancel() }
        _ = try? await BackupPeer.all(present) {
            try await $0.call(AdminAPI.endBackup.at(id), timeoutSeconds: Self.stepSeconds)
        }
        return try result.get()
    }

    // MARK: The cut

    func cut() async throws -> Cut {
        let sources = try await begin()
        let (stores, storePeers) = stores(of: sources)
        let (time, start) = (Date(), ContinuousClock.now)
        // After a failure, `holdingLeases` ends the pause.
        try await step(AdminAPI.pauseForBackup, on: peers.present)
        let frozen = try await step(AdminAPI.freezeStore, on: storePeers)
        try await step(AdminAPI.resumeAfterBackup, on: peers.present)
        let pause = ContinuousClock.now - start
        let members = try zip(storePeers, frozen).flatMap {
            try $0.decode(BackupMembers.self, $1).members
        }
        try requireNodes(Set(members).subtracting(sources.map(\.node)).sorted())
        let nodes = sources.map {
            BackupManifest.Node(
                name: $0.node, folder: "node-" + AdminAPI.escaped($0.node), release: $0.release)
        }
        let manifest = BackupManifest(
            version: stores.contains { $0.isCompressed || $0.isLeftOut == true } ? 2 : 1,
            id: id, time: time.formatted(Date.ISO8601FormatStyle(includingFractionalSeconds: true)),
            cluster: sources[0].cluster, shards: sources[0].shards, nodes: nodes,
            absentNodes: peers.absent, stores: stores)
        return Cut(manifest: manifest, storePeers: storePeers, pause: pause)
    }

    private func begin() async throws -> [BackupSource] {
        let order = BackupOrder(id: id, leaseSeconds: Self.leaseSeconds)
        let endpoint = AdminAPI.beginBackup.with("store", withoutStore ? "without" : nil)
        let sources = try await BackupPeer.all(peers.present) { peer in
            try peer.decode(BackupSource.self, await peer.call(endpoint, order))
        }
        for (peer, source) in zip(peers.present, sources) {
            let isNamed = peer.name.map { $0 == source.node } ?? (source.cluster == nil)
            guard isNamed, source.cluster == sources[0].cluster,
                !source.hasArbiter || source.store?.identity == sources[0].store?.identity
            else {
                throw BackupFailure(
                    "expected \(peer.label), but found node \(source.node) of "
                        + "\(source.cluster ?? "no cluster"), or one with another store; "
                        + "correct its address with --peer", Exit.configuration)
            }
        }
        // Without an arbiter, no other node takes over the shards of one that is down.
        if !sources[0].hasArbiter { try requireNodes(peers.absent) }
        return sources
    }

    private func requireNodes(_ missing: [String]) throws {
        guard !missing.isEmpty else { return }
        throw BackupFailure(
            "no reply from \(missing.joined(separator: ", ")), whose shards the backup needs; "
                + "start the node, or give its admin URL with --peer", Exit.unreachable,
            isTransient: true)
    }

    /// Each store once, with the first node that uses it.
    private func stores(of sources: [BackupSource]) -> ([BackupManifest.Store], [BackupPeer]) {
        var stores: [BackupManifest.Store] = []
        var storePeers: [BackupPeer] = []
        var places: [String: Int] = [:]
        for (peer, source) in zip(peers.present, sources) {
            guard let store = source.store else { continue }
            if let place = places[store.identity], !store.isInDataDirectory {
                stores[place].nodes.append(source.node)
                continue
            }
            places[store.identity] = stores.count
            let file = "store-\(stores.count + 1).rows" + (compresses ? ZstdFile.suffix : "")
            stores.append(
                BackupManifest.Store(
                    file: file, engine: store.engine,
                    schema: store.schema, isInDataDirectory: store.isInDataDirectory,
                    nodes: [source.node], isLeftOut: store.isLeftOut == true ? true : nil))
            storePeers.append(peer)
        }
        return (stores, storePeers)
    }

    @discardableResult
    private func step<Reply>(_ step: Endpoint<Never, Reply>, on nodes: [BackupPeer]) async throws
        -> [Data]
    {
        let endpoint = step.at(id)
        return try await BackupPeer.all(nodes) {
            try await $0.call(endpoint, timeoutSeconds: Self.stepSeconds)
        }
    }

    // MARK: The download

    /// Copies everything but the manifest, which it returns.
    func download(_ cut: Cut, to folder: TargetFolder) async throws -> BackupManifest {
        var manifest = cut.manifest
        // Stores come first, since each keeps a transaction open until it has been read.
        for (store, peer) in zip(manifest.stores, cut.storePeers) {
            manifest.files.append(
                try await copy(
                    AdminAPI.backupRows.at(id), of: peer, to: store.file, bytes: nil, folder,
                    compresses: store.isCompressed))
        }
        var exports: [String: Export] = [:]
        for (node, peer) in zip(manifest.nodes, peers.present) {
            try folder.makeFolder(node.folder)
            for name in BackupManifest.nodeFolders {
                try folder.makeFolder(node.folder + "/" + name)
            }
            let listing = try peer.decode(
                BackupListing.self, try await peer.download(AdminAPI.backupFiles.at(id)))
            for (index, file) in (listing.files + (listing.exports ?? [])).enumerated() {
                guard BackupManifest.isPlain(file.path) else {
                    throw BackupFailure(
                        "\(peer.label) lists the path \(file.path)", Exit.unreachable)
                }
                let endpoint = AdminAPI.backupFile.at(id).at("\(index)")
                if index < listing.files.count {
                    manifest.files.append(
                        try await copy(
                            endpoint, of: peer, to: node.folder + "/" + file.path,
                            bytes: file.bytes, folder))
                } else if exports[file.path].map({ $0.bytes < file.bytes }) ?? true {
                    // Nodes may share the directory. If not, the longest manifest is the latest.
                    exports[file.path] = Export(endpoint: endpoint, peer: peer, bytes: file.bytes)
                }
            }
        }
        manifest.files += try await copy(exports, folder)
        return manifest
    }

    private func copy(_ exports: [String: Export], _ folder: TargetFolder) async throws
        -> [BackupManifest.File]
    {
        guard !exports.isEmpty else { return [] }
        let root = BackupManifest.exportsFolder
        try folder.makeFolder(root)
        for period in Set(exports.keys.map { $0.prefix { $0 != "/" } }) {
            try folder.makeFolder("\(root)/\(period)")
        }
        var files: [BackupManifest.File] = []
        for (path, export) in exports.sorted(by: { $0.key < $1.key }) {
            files.append(
                try await copy(
                    export.endpoint, of: export.peer, to: "\(root)/\(path)", bytes: export.bytes,
                    folder))
        }
        return files
    }

    /// - Parameter bytes: nil if the size is not known before an empty chunk arrives.
    private func copy(
        _ endpoint: Endpoint<Never, RawReply>, of peer: BackupPeer, to path: String, bytes: UInt64?,
        _ folder: TargetFolder, compresses: Bool = false
    ) async throws -> BackupManifest.File {
        let file = try folder.makeFile(path)
        var digest = FileDigest()
        var received: UInt64 = 0
        while received < bytes ?? .max {
            var chunk = try await peer.download(endpoint.with("from", received))
            if chunk.isEmpty { break }
            received += UInt64(chunk.count)
            if compresses { chunk = Data(try chunk.withUnsafeBytes { try ZstdFile.frame(of: $0) }) }
            try chunk.withUnsafeBytes { (content: UnsafeRawBufferPointer) in
                try file.append(content)
                digest.add(content)
            }
        }
        if let bytes, bytes != received {
            throw BackupFailure(
                "\(peer.label) sent \(received) of the \(bytes) bytes of \(path)",
                Exit.unreachable)
        }
        try file.sync()
        return BackupManifest.File(path: path, bytes: digest.bytes, sha256: digest.sha256)
    }
}
