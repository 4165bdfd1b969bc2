import EdgeJournal
import Foundation
import NodeRuntime

/// One file of a node's part in a backup, read in chunks.
struct PinnedFile: Sendable {
    private enum Content {
        case copied([UInt8])
        /// The first `bytes` of a file on the disk. Zeros follow them.
        case onDisk(path: String, inode: UInt64, bytes: UInt64)
        /// An export file. Its name is never used again, but loses `.part` when it is finished.
        case export(path: String)
    }

    static let chunkBytes: UInt64 = 4 << 20

    let listed: BackupListing.File
    private let content: Content

    /// A small file that was read during the pause.
    init(path: String, _ bytes: [UInt8]) {
        listed = BackupListing.File(path: path, bytes: UInt64(bytes.count))
        content = .copied(bytes)
    }

    init(_ part: BackupPart, in directory: String) throws {
        let path = directory + "/" + part.path
        var status = stat()
        guard stat(path, &status) == 0 else { throw Self.failure(path) }
        let bytes = part.endOffset ?? UInt64(status.st_size)
        let reserve = part.endOffset == nil ? 0 : BackupPart.reserveBytes
        listed = BackupListing.File(path: part.path, bytes: bytes + reserve)
        content = .onDisk(path: path, inode: UInt64(status.st_ino), bytes: bytes)
    }

    /// A file in the directory of exports. A manifest is replaced whenever a file is finished.
    init(export name: String, in directory: String) throws {
        let path = directory + "/" + name
        let file = FileHandle(fileDescriptor: try Self.openExport(path), closeOnDealloc: true)
        if name.hasSuffix(".json") {
            self.init(path: name, Array(try file.readToEnd() ?? Data()))
        } else {
            self.init(.init(path: name, bytes: try file.seekToEnd()), .export(path: path))
        }
    }

    private init(_ listed: BackupListing.File, _ content: Content) {
        (self.listed, self.content) = (listed, content)
    }

    private static func openExport(_ path: String) throws -> Int32 {
        var descriptor = open(path, O_RDONLY | O_CLOEXEC)
        if descriptor < 0, errno == ENOENT, path.hasSuffix(".part") {
            descriptor = open(String(path.dropLast(".part".count)), O_RDONLY | O_CLOEXEC)
        }
        guard descriptor >= 0 else { throw failure(path) }
        return descriptor
    }

    /// Up to `chunkBytes` from `start`; empty at the end. Blocks.
    func read(from start: UInt64) throws -> [UInt8] {
        guard start < listed.bytes else { return [] }
        let count = Int(min(Self.chunkBytes, listed.bytes - start))
        switch content {
        case .copied(let bytes): return Array(bytes[Int(start)...].prefix(count))
        case .onDisk(let path, let inode, let bytes):
            let descriptor = open(path, O_RDONLY | O_CLOEXEC)
            guard descriptor >= 0 else { throw Self.failure(path) }
            defer { close(descriptor) }
            var status = stat()
            guard fstat(descriptor, &status) == 0, UInt64(status.st_ino) == inode else {
                throw BackupError(.failed, "\(path) was replaced during the backup; try again")
            }
            let wanted = start < bytes ? Int(min(UInt64(count), bytes - start)) : 0
            return try Self.read(descriptor, path, from: start, wanted, paddedTo: count)
        case .export(let path):
            let descriptor = try Self.openExport(path)
            defer { close(descriptor) }
            return try Self.read(descriptor, path, from: start, count, paddedTo: count)
        }
    }

    private static func read(
        _ descriptor: Int32, _ path: String, from start: UInt64, _ wanted: Int, paddedTo count: Int
    ) throws -> [UInt8] {
        var chunk = [UInt8](repeating: 0, count: count)
        var done = 0
        while done < wanted {
            let got = chunk.withUnsafeMutableBytes { all in
                let rest = UnsafeMutableRawBufferPointer(rebasing: all[done..<wanted])
                return pread(descriptor, rest.baseAddress, rest.count, Int(start) + done)
            }
            guard got >= 0 else { throw failure(path) }
            // A sealed segment has given back its reserved space, which was zeros. An unfinished
            // export has dropped rows that never left the store.
            if got == 0 { break }
            done += got
        }
        return chunk
    }

    private static func failure(_ path: String) -> BackupError {
        BackupError(.failed, "cannot read \(path): \(String(cString: strerror(errno)))")
    }
}
