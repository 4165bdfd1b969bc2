import CDispatch  // The compiler finds the members of `stat` there.
import CLIShared
import EdgeJournal
import Foundation
import StoreDumps
import TextFiles

/// A backup whose files are exactly those that its manifest describes.
package struct CheckedBackup {
    let path: String
    let manifest: BackupManifest
    let id: Int64

    private struct Version: Decodable { let version: Int }

    /// Reads every file once.
    package init(_ path: String) throws {
        let manifest = try Self.readManifest(in: path)
        let names = manifest.nodes.map(\.name)
        let listed = Set(manifest.files.map(\.path))
        let needed = manifest.nodes.map { $0.folder + "/boot" } + manifest.stores.map(\.file)
        guard let id = Int64(manifest.id, radix: 16), !names.isEmpty,
            listed.allSatisfy(BackupManifest.isPlain), listed.isSuperset(of: needed),
            manifest.stores.allSatisfy({ !$0.nodes.isEmpty && Set($0.nodes).isSubset(of: names) })
        else { throw BackupFailure.damaged("\(path)/\(BackupManifest.name) is inconsistent") }
        self.path = path
        self.manifest = manifest
        self.id = id
        try rejectUnlisted(listed)
        for file in manifest.files { try read(file) { _ in } }
    }

    private static func readManifest(in path: String) throws -> BackupManifest {
        let file = path + "/" + BackupManifest.name
        guard access(file, R_OK) == 0 else {
            guard errno == ENOENT || errno == ENOTDIR else {
                throw BackupFailure.system("read", file)
            }
            throw BackupFailure.damaged(
                "\(path) has no \(BackupManifest.name): it is not a backup, or the backup did not finish"
            )
        }
        guard let data = FileManager.default.contents(atPath: file),
            FileManager.default.contents(atPath: path + "/" + BackupManifest.checksumName)
                == BackupManifest.checksum(of: data),
            let version = try? JSONDecoder().decode(Version.self, from: data).version
        else {
            throw BackupFailure.damaged(
                "\(file) is damaged: it does not match \(BackupManifest.checksumName)")
        }
        guard (1...BackupManifest.currentVersion).contains(version) else {
            throw BackupFailure(
                "the backup has format \(version), and this release reads formats up to "
                    + "\(BackupManifest.currentVersion); use a newer release", Exit.configuration)
        }
        guard let manifest = try? JSONDecoder().decode(BackupManifest.self, from: data) else {
            throw BackupFailure.damaged("\(file) lacks fields of a manifest")
        }
        if let newer = manifest.stores.first(where: { $0.schema > StoreDump.schema }) {
            throw BackupFailure(
                "the backup's store has schema \(newer.schema), and this release knows "
                    + "\(StoreDump.schema); use a newer release", Exit.configuration)
        }
        return manifest
    }

    /// Such files come from another backup that was copied over this one, or from a node that was
    /// started on it.
    private func rejectUnlisted(_ listed: Set<String>) throws {
        for node in manifest.nodes {
            let folders = BackupManifest.nodeFolders.map { node.folder + "/" + $0 }
            for folder in [node.folder] + folders {
                let names = try? FileManager.default.contentsOfDirectory(
                    atPath: path + "/" + folder)
                for name in (names ?? []).map({ folder + "/" + $0 })
                where !listed.contains(name) && !folders.contains(name)
                    && !DesktopFiles.includes(name)
                {
                    throw BackupFailure.damaged(
                        "\(path)/\(name) does not belong to backup \(manifest.id)")
                }
            }
        }
    }

    /// Reads a file, and compares it with the manifest.
    package func read(_ file: BackupManifest.File, each: (UnsafeRawBufferPointer) throws -> Void)
        throws
    {
        let place = path + "/" + file.path
        var status = stat()
        guard stat(place, &status) == 0 else {
            guard errno == ENOENT || errno == ENOTDIR else {
                throw BackupFailure.system("read", place)
            }
            throw BackupFailure.damaged("\(place) is missing")
        }
        guard status.st_mode & S_IFMT == S_IFREG, UInt64(status.st_size) == file.bytes else {
            throw BackupFailure.damaged(
                "\(place) has \(status.st_size) bytes, not \(file.bytes): it is damaged or from "
                    + "another backup")
        }
        guard try FileDigest.of(file: place, each: each).sha256 == file.sha256 else {
            throw BackupFailure.damaged(
                "\(place) does not match its checksum: it is damaged or from another backup")
        }
    }

    /// Decodes all entries, snapshots and rows. A checksum of the manifest cannot show damage that
    /// a file had before it was copied.
    ///
    /// - Returns: the export files that the store lists, and that the backup does not have intact.
    static func checkContent(of manifest: BackupManifest, in path: String) throws -> [String] {
        for node in manifest.nodes {
            let folder = path + "/" + node.folder
            // Object stores do not keep empty folders.
            for name in BackupManifest.nodeFolders { mkdir(folder + "/" + name, 0o700) }
            try JournalDirectory(reading: folder).checkReadable()
        }
        let held = Dictionary(manifest.files.map { ($0.path, $0) }) { first, _ in first }
        return try manifest.stores.flatMap { try StoreRestore.check(file: path + "/" + $0.file) }
            .filter { export in
                let name = BackupManifest.exportsFolder + "/" + export.name
                if let file = held[name], file.sha256 == export.sha256 { return false }
                // A file that was growing may have grown further, and may have been finished.
                let grown = held[name + ".part"] ?? (export.sha256.isEmpty ? held[name] : nil)
                return grown.map { $0.bytes < export.bytes } ?? true
            }.map(\.name)
    }

    static func note(missingExports names: [String], _ command: String) {
        guard let first = names.first else { return }
        Console.note(
            "downpour \(command): not included: \(names.count) of the ledger's export files, such as "
                + "\(first). No node had them intact in --ledger-exports; if you keep them elsewhere, back up with --moved-exports"
        )
    }
}
