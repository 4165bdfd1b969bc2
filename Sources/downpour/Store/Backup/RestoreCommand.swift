import ArgumentParser
import CLIShared
import EdgeStores
import Foundation
import NodeRuntime
import StoreDumps

/// `downpour restore`.
package struct RestoreCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "restore", abstract: "Restore data directories and the store from a backup.",
        discussion: """
            Stop all old nodes first. Everything that was written after the backup is lost.

            A single node:  downpour restore DIR --data PATH [--store URL]
            A cluster:      downpour restore DIR --store URL              once
                            downpour restore DIR --node NAME --data PATH  for each node

            Nothing is overwritten: directories and stores must be empty. Exit code 65: the \
            backup is damaged or partial, and nothing was written.
            """)

    @Argument(help: "The backup.", completion: .directory) var directory: String
    @Option(help: "A node of the backup. Repeat it together with --data for several nodes.")
    var node: [String] = []
    @Option(help: "The node's new or empty data directory.", completion: .directory)
    var data: [String] = []
    @Option(
        help: """
            An empty database, or a new SQLite file. For a single node, and without --data, the \
            default is DOWNPOUR_STORE_URL. After `backup --without-store`, name the database that \
            you have restored with its own tools; the variable is then ignored.
            """)
    var store: String?
    @Option(help: "With --store, if the arbiter was in etcd: URLs as in DOWNPOUR_ETCD_URLS.")
    var etcd: String?
    @Flag(help: "Print one JSON document.") var json = false

    package init() {}

    struct NodeTarget {
        let node: BackupManifest.Node
        let path: String
    }

    struct StoreTarget {
        let store: BackupManifest.Store
        let url: StoreURL
        /// Nil if the backup has the store's rows.
        let separate: SeparateStore?
    }

    package func run() async throws {
        try await BackupFailure.reporting("restore") {
            let backup = try CheckedBackup(directory)
            let (nodes, external, restore) = try prepare(backup)
            try restore()
            try report(backup.manifest, nodes, external)
        }
    }

    /// Checks that all targets are empty, and writes nothing until `restore` is called.
    func prepare(_ backup: CheckedBackup) throws -> (
        nodes: [NodeTarget], external: StoreTarget?, restore: () throws -> Void
    ) {
        let nodes = try nodeTargets(backup.manifest)
        let external = try storeTarget(backup.manifest, nodes)
        for target in nodes { try TargetFolder.requireEmpty(target.path) }
        if let external, external.separate == nil { try StoreRestore.requireEmpty(external.url) }
        let restoreEtcd = try backup.prepareEtcd(etcd, store: external?.url)
        func restore() throws {
            try write(backup, nodes, external)
            try restoreEtcd()
        }
        return (nodes, external, restore)
    }

    // MARK: What goes where

    private static func usage(_ message: String) -> BackupFailure {
        BackupFailure(message, ExitCode(64))
    }

    private func nodeTargets(_ manifest: BackupManifest) throws -> [NodeTarget] {
        let known = manifest.nodes.map(\.name)
        let names = node.isEmpty && manifest.cluster == nil && data.count == 1 ? known : node
        guard names.count == data.count else {
            throw Self.usage(
                "give one --node for each --data; the backup has \(known.joined(separator: ", "))")
        }
        let paths = data.map { URL(fileURLWithPath: $0).standardizedFileURL.path }
        guard Set(names).count == names.count, Set(paths).count == paths.count else {
            throw Self.usage("a node or a data directory is named twice")
        }
        return try zip(names, data).map { name, path in
            guard let found = manifest.nodes.first(where: { $0.name == name }) else {
                throw Self.usage(
                    manifest.absentNodes.contains(name)
                        ? "node \(name) was down during the backup and held no shard; start it "
                            + "with an empty data directory"
                        : "the backup has no node \(name), only \(known.joined(separator: ", "))")
            }
            return NodeTarget(node: found, path: path)
        }
    }

    /// The store outside the data directories that this command restores, if any.
    private func storeTarget(_ manifest: BackupManifest, _ nodes: [NodeTarget]) throws
        -> StoreTarget?
    {
        // The machines of a cluster all have the variable, but its store is restored only once.
        guard store != nil || nodes.isEmpty || manifest.cluster == nil else { return nil }
        let candidates = manifest.stores.filter { store in
            !store.isInDataDirectory
                && (nodes.isEmpty || nodes.contains { store.nodes.contains($0.node.name) })
        }
        guard let found = candidates.first else {
            guard store == nil, !nodes.isEmpty else {
                throw Self.usage(
                    "the backup has no store outside the data directories; use --data without --store"
                )
            }
            return nil
        }
        guard candidates.count == 1 else {
            throw Self.usage("the nodes have different stores; restore one node with each --store")
        }
        guard manifest.cluster != nil || !nodes.isEmpty else {
            throw Self.usage("a single node is restored with one command; add --data DIRECTORY")
        }
        let kind = found.engine == .mysql ? "mysql://" : "sqlite:"
        // The variable usually names the live store, and this restore takes one that is not empty.
        guard store != nil || found.isLeftOut != true else {
            throw Self.usage(
                "the backup leaves its store to the database's own tools; restore a copy with "
                    + "those, and name it with --store")
        }
        guard let text = try store ?? Secret.read("STORE_URL") else {
            throw Self.usage("name the new store with --store or DOWNPOUR_STORE_URL (\(kind)…)")
        }
        let url = try StoreURL(text)
        guard url.engine == found.engine else {
            throw BackupFailure(
                "the backup's store needs a \(kind) URL; a restore does not convert it",
                Exit.configuration)
        }
        let separate =
            found.isLeftOut == true
            ? try SeparateStore(url, file: directory + "/" + found.file) : nil
        return StoreTarget(store: found, url: url, separate: separate)
    }

    // MARK: Writing

    /// Each directory is marked as unfinished until everything has been written.
    private func write(_ backup: CheckedBackup, _ nodes: [NodeTarget], _ external: StoreTarget?)
        throws
    {
        var folders: [TargetFolder] = []
        do {
            var marks: [RestoreFile] = []
            for target in nodes {
                let folder = try TargetFolder(target.path)
                folders.append(folder)
                marks.append(try fill(folder, target.node, backup))
            }
            if let external, let separate = external.separate {
                try separate.adopt(
                    backup: backup.id, nodes: external.store.nodes + backup.manifest.absentNodes)
            } else if let external {
                try load(external.store, into: external.url, backup)
            }
            for (folder, var mark) in zip(folders, marks) {
                mark.isComplete = true
                try folder.commit(RestoreFile.name, try JSONEncoder().encode(mark))
            }
        } catch {
            for folder in folders { folder.discard() }
            throw error
        }
    }

    private func fill(
        _ folder: TargetFolder, _ node: BackupManifest.Node, _ backup: CheckedBackup
    ) throws -> RestoreFile {
        let store = backup.manifest.stores.first { $0.nodes.contains(node.name) }
        let mark = RestoreFile(backup: backup.id, node: node.name, hasStore: store != nil)
        try folder.write(RestoreFile.name, try JSONEncoder().encode(mark))
        try folder.sync()
        for name in BackupManifest.nodeFolders { try folder.makeFolder(name) }
        let prefix = node.folder + "/"
        let arbiter = backup.etcdFile?.path
        let files = backup.manifest.files.filter { $0.path.hasPrefix(prefix) && $0.path != arbiter }
        // `boot` comes last: releases that do not know the mark reject a journal without it.
        let boot = prefix + "boot"
        for file in files.filter({ $0.path != boot }) + files.filter({ $0.path == boot }) {
            let copy = try folder.makeFile(String(file.path.dropFirst(prefix.count)))
            try backup.read(file) { try copy.append($0) }
            try copy.sync()
        }
        if let store, store.isInDataDirectory {
            try load(store, into: .sqlite(path: folder.path + "/store.sqlite"), backup)
            folder.own("store.sqlite")
            folder.own("store.sqlite.arbiter")
        }
        return mark
    }

    private func load(
        _ store: BackupManifest.Store, into url: StoreURL, _ backup: CheckedBackup
    ) throws {
        try StoreRestore.load(
            file: backup.path + "/" + store.file, into: url, backup: backup.id,
            nodes: store.nodes + backup.manifest.absentNodes)
    }

    private func report(_ manifest: BackupManifest, _ nodes: [NodeTarget], _ external: StoreTarget?)
        throws
    {
        let names = nodes.map(\.node.name)
        var lines = nodes.map { "restored node \($0.node.name) to \($0.path)" }
        if external != nil { lines.append("restored the store") }
        var rest = manifest.nodes.map(\.name).filter { !names.contains($0) }.map { "node " + $0 }
        if manifest.stores.contains(where: {
            !$0.isInDataDirectory && $0.file != external?.store.file
        }) {
            rest.append("the store")
        }
        if !rest.isEmpty {
            lines.append("also needed from this backup: " + rest.joined(separator: ", "))
        }
        if manifest.hasExports {
            lines.append(
                "if the directory of --ledger-exports is lost too, fill a new one from "
                    + "\(directory)/\(BackupManifest.exportsFolder)")
        }
        try manifest.show(
            json: json, lines, ["restoredNodes": names, "restoredStore": external != nil])
        Console.note(
            "downpour restore: writes after \(manifest.time) are gone, and their event ids and "
                + "grant ids may be used again. Before the nodes start, stop all old nodes, and "
                + "empty the Redis mirror if there is one")
        guard !nodes.isEmpty else { return }
        func forAll(_ verb: String) -> String {
            "for k in rain stock; do downpour $k list --admin $NODE --state paused "
                + "| xargs -r -d '\\n' -n 1 downpour $k \(verb) --admin $NODE; done"
        }
        Console.note(
            """
            Open rains and sales start paused, because what they granted after the backup is free again.
            Start the nodes, and set NODE to an admin address, such as 127.0.0.1:7603.
            To close all paused ones:  \(forAll("close"))
            To resume them instead:    \(forAll("resume"))
            """)
    }
}
