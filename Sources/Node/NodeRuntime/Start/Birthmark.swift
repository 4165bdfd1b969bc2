import CFileBirth
import EdgeJournal
import EdgeServer
import EdgeStores
import Foundation
import Logging

/// The file `birthmark`, by which a node notices that its data directory is a copy. The file holds its
/// own identity, which no copy of it has.
///
/// Each start and each stop makes a new file, so that a copy is also noticed if it is written over the
/// original's files.
struct Birthmark: Codable, Sendable {
    private let path: String
    private let inode: UInt64
    /// 0 if the file system does not say.
    private let bornNs: UInt64

    private static let name = "birthmark"

    private init?(of path: String) {
        let attributes = try? FileManager.default.attributesOfItem(atPath: path)
        guard let number = attributes?[.systemFileNumber] as? NSNumber else { return nil }
        (inode, bornNs) = (number.uint64Value, downpour_file_birth_ns(path))
        let folder = URL(fileURLWithPath: path).deletingLastPathComponent()
        self.path = folder.resolvingSymlinksInPath().path + "/" + Self.name
    }

    /// The time decides, because a copy may get the number of a deleted inode, and some file systems
    /// number their files anew at each mount.
    private func isSameFile(as other: Self) -> Bool {
        bornNs != 0 && other.bornNs != 0 ? bornNs == other.bornNs : inode == other.inode
    }

    /// True if neither replicas nor a store outside the directory can show that it is an older copy.
    static func isNeeded(_ options: NodeOptions) -> Bool {
        guard options.cluster?.replicas == nil else { return false }
        guard let store = try? NodeRunner.storeURL(options) else { return true }
        guard case .sqlite(let path) = store else { return false }
        let folder = URL(fileURLWithPath: options.dataDirectory).resolvingSymlinksInPath()
        return URL(fileURLWithPath: path).resolvingSymlinksInPath().pathComponents
            .starts(with: folder.pathComponents)
    }

    /// False for a directory without the file.
    static func showsCopy(_ directory: JournalDirectory) -> Bool {
        let path = directory.path + "/" + name
        guard let actual = Self(of: path) else { return false }
        return recorded(in: directory)?.isSameFile(as: actual) != true
    }

    /// In a copy, this is the mark of the original.
    static func recorded(in directory: JournalDirectory) -> Self? {
        FileManager.default.contents(atPath: directory.path + "/" + name)
            .flatMap { try? JSONDecoder().decode(Self.self, from: $0) }
    }

    /// Empties the file, so that a start on its directory finds a copy. It does nothing unless this
    /// very file is still at its place, and may be written.
    func invalidate(for copy: JournalDirectory) {
        guard path != Self.recorded(in: copy)?.path, let actual = Self(of: path),
            isSameFile(as: actual)
        else { return }
        let descriptor = open(path, O_WRONLY | O_TRUNC | O_CLOEXEC)
        guard descriptor >= 0 else { return }
        fsync(descriptor)
        close(descriptor)
    }

    /// A node starts on a full disk, so a failure only leaves the earlier file.
    static func renew(_ directory: JournalDirectory, _ log: Logger) {
        let path = directory.path + "/" + name
        // `replace` fills this file, and renames it.
        let temporary = path + ".tmp"
        unlink(temporary)
        let descriptor = open(temporary, O_WRONLY | O_CREAT | O_CLOEXEC, 0o640)
        if descriptor >= 0 { close(descriptor) }
        guard let mark = Self(of: temporary),
            (try? directory.replace(name, with: Array(JSONEncoder().encode(mark)))) != nil
        else { return log.warning("cannot write the file \(name)") }
        guard showsCopy(directory) else { return }
        unlink(path)
        log.warning("files have no lasting identity here, so an older copy would not be noticed")
    }
}
