import Foundation
import Logging

/// The file `reserve`, which holds space so that the node can start on a full disk.
///
/// Only a running node archives, feeds the store and deletes old journal files. A start takes just
/// what it needs, so the reserve lasts for several. The caller holds the data directory's lock.
struct StartReserve {
    private let folder: String
    private let cores: Int
    private var path: String { folder + "/reserve" }

    /// For the directory's small files, and for opening a SQLite store.
    private static let smallFilesBytes = 512 << 10

    init(_ options: NodeOptions) { (folder, cores) = (options.dataDirectory, options.cores) }

    /// Frees what the disk lacks for two journal files on each event loop.
    func release(segmentBytes: Int, _ log: Logger) {
        guard let free = DiskSpace(at: folder)?.freeBytes else { return }
        let lacking = 2 * cores * segmentBytes + Self.smallFilesBytes - free
        let left = max(0, DiskSpace.bytes(ofFile: path) - lacking)
        guard lacking > 0, truncate(path, left) == 0 else { return }
        // Some file systems hand out freed blocks only after their next commit.
        withFile { _ = fsync($0) }
        log.warning(
            "the disk is full; starting with reserved space and small journal files",
            metadata: ["reserve_left": "\(left)"])
    }

    /// Brings the reserve up to its size, but to no more than an eighth of the free space.
    func refill() {
        let wanted = min((4 + cores) << 20, (DiskSpace(at: folder)?.freeBytes ?? 0) / 8)
        guard wanted > DiskSpace.bytes(ofFile: path) else { return }
        // After a failure, the next call tries again.
        withFile { _ = posix_fallocate($0, 0, wanted) }
    }

    private func withFile(_ body: (Int32) -> Void) {
        let descriptor = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { return }
        body(descriptor)
        close(descriptor)
    }
}
