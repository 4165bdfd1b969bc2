import ArgumentParser
import Audit
import CLIShared
import EdgeAdmin
import EdgeLedger
import EdgeTypes
import Foundation
import NodeRuntime
import StoreDumps

/// `downpour backup`.
package struct BackupCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "backup", abstract: "Back up a running node or cluster, or verify a backup.",
        discussion: "`downpour backup DIR` is short for `downpour backup create DIR`.",
        subcommands: [Create.self, Verify.self], defaultSubcommand: Create.self)

    package init() {}

    struct Create: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract:
                "Copy a running node, or all nodes of its cluster, with the store and the ledger's exports.",
            discussion: """
                The backup is consistent as of one moment. To choose that moment, all nodes pause \
                together for at most 500 ms. The command needs DOWNPOUR_ADMIN_TOKEN if the nodes \
                have one. It exits with 1, and keeps the backup, if export files are missing.
                """)

        @Argument(help: "A new or empty directory.", completion: .directory) var directory: String
        @Option(
            help: ArgumentHelp(
                "A node's admin API, if the topology's address does not reach it. May be repeated.",
                valueName: "name=url"))
        var peer: [String] = []
        @Flag(
            help: "Leave the store's rows to the database's own backup, which must be made first.")
        var withoutStore = false
        @Flag(help: "You have moved export files out of --ledger-exports, and keep them yourself.")
        var movedExports = false
        @Flag(help: "Write the store's rows as plain text.") var uncompressed = false
        @OptionGroup var options: AdminOptions

        private static let attempts = 5

        func run() async throws {
            var overrides: [String: String] = [:]
            for text in peer {
                let parts = text.split(separator: "=", maxSplits: 1).map(String.init)
                guard parts.count == 2 else { throw ValidationError("--peer takes NAME=URL") }
                overrides[parts[0]] = parts[1]
            }
            var version: Int64?
            var missing: [String] = []
            try await BackupFailure.reporting("backup") {
                let folder = try TargetFolder(directory)
                do {
                    if !withoutStore { version = try await versionAwaitingDump() }
                    missing = try await fill(folder, overrides)
                } catch {
                    folder.discard()
                    throw error
                }
            }
            if let version { await noteDump(version) }
            guard missing.isEmpty || movedExports else { throw Exit.failed }
        }

        private func noteDump(_ version: Int64) async {
            if (try? await options.client.send(AdminAPI.noteDump.with("version", version)))?
                .status != 200
            {
                Console.note(
                    "downpour backup: the backup is complete, but the cluster did not record it, "
                        + "so `cluster status` still asks for a dump")
            }
        }

        /// The topology's version, if removed nodes have given up their shards and no dump has followed.
        private func versionAwaitingDump() async throws -> Int64? {
            let cluster = try await options.client.send(AdminAPI.cluster)
            guard cluster.integer("undumpedRemovalMs") != nil,
                let topology = try? await options.client.send(AdminAPI.topology, timeoutSeconds: 5),
                topology.string("state") == "settled"
            else { return nil }
            return topology.integer("version")
        }

        /// - Returns: the export files that the backup lacks.
        private func fill(_ folder: TargetFolder, _ overrides: [String: String]) async throws
            -> [String]
        {
            var attempt = 0
            while true {
                attempt += 1
                let run = BackupAttempt(
                    try await BackupPeers(options.client, overrides: overrides),
                    compresses: !uncompressed, withoutStore: withoutStore)
                let copied = try await run.holdingLeases { () -> (BackupManifest, Duration)? in
                    let cut: BackupAttempt.Cut
                    do {
                        cut = try await run.cut()
                    } catch let failure as BackupFailure
                        where failure.isTransient && attempt < Self.attempts
                    {
                        Console.note("downpour backup: trying again: \(failure.message)")
                        return nil
                    }
                    return (try await run.download(cut, to: folder), cut.pause)
                }
                if let (manifest, pause) = copied { return try finish(manifest, pause, folder) }
                try await Task.sleep(for: .seconds(1))
            }
        }

        private func finish(
            _ manifest: BackupManifest, _ pause: Duration, _ folder: TargetFolder
        ) throws -> [String] {
            let missing = try CheckedBackup.checkContent(of: manifest, in: folder.path)
            try manifest.write(to: folder)
            CheckedBackup.note(missingExports: missing, "backup")
            for name in manifest.absentNodes {
                Console.note(
                    "downpour backup: node \(name) did not reply; it holds no shard and is left out"
                )
            }
            if withoutStore, manifest.stores.contains(where: \.isInDataDirectory) {
                Console.note("downpour backup: a store in a data directory is always copied")
            }
            let pauseMs = Int((pause / .milliseconds(1)).rounded(.up))
            try manifest.show(
                json: options.json,
                ["written to \(directory); the pause took at most \(pauseMs) ms"],
                ["pauseMs": pauseMs, "missingExports": missing])
            return missing
        }
    }

    struct Verify: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Check a backup's files, and audit its journals against its store.",
            discussion: """
                It needs no node and no database. The store is loaded into a SQLite file in TMPDIR.

                Exit code 0: the backup is good; 1: the audit found a difference; 65: the backup is \
                damaged or partial.
                """)

        @Argument(help: "The backup.", completion: .directory) var directory: String
        @Flag(help: "Print one JSON document.") var json = false

        func run() async throws {
            try await BackupFailure.reporting("backup verify") {
                let manifest = try CheckedBackup(directory).manifest
                let missing = try CheckedBackup.checkContent(of: manifest, in: directory)
                CheckedBackup.note(missingExports: missing, "backup verify")
                let reports = try manifest.stores.filter { $0.isLeftOut != true }.map {
                    try audit($0, of: manifest)
                }
                let isClean = reports.allSatisfy(\.isClean)
                let audits = try reports.map {
                    try JSONSerialization.jsonObject(with: Data(JSONText.of(AuditJSON.of($0)).utf8))
                }
                let lines = reports.isEmpty ? ["no store to audit"] : reports.map(\.description)
                try manifest.show(
                    json: json, ["all files match the manifest"] + lines,
                    ["clean": isClean, "audits": audits, "missingExports": missing])
                if !isClean { throw Exit.failed }
            }
        }

        private func audit(
            _ store: BackupManifest.Store, of manifest: BackupManifest
        ) throws -> AuditReport {
            let scratch = try TargetFolder(
                FileManager.default.temporaryDirectory
                    .appendingPathComponent("downpour-verify-\(UUID().uuidString)").path)
            defer { try? FileManager.default.removeItem(atPath: scratch.path) }
            let copy = scratch.path + "/store.sqlite"
            try StoreRestore.loadForAudit(file: directory + "/" + store.file, path: copy)
            let folders = manifest.nodes.filter { store.nodes.contains($0.name) }
                .map { directory + "/" + $0.folder }
            // A backup is kept for all of its rows, also those before the last closing.
            var options = AuditOptions(isFull: true, isOfOneNode: manifest.stores.count > 1)
            options.progressPath = scratch.path + "/audit.json"
            return try AuditCommand.audit(
                folders[0], folders.dropFirst(), store: "sqlite:" + copy, options: options)
        }
    }
}
