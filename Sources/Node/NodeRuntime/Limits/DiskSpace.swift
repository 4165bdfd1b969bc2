import CDispatch  // The compiler finds the members of `stat` there.
import Foundation

/// The space of the file system that holds a path.
package struct DiskSpace: Sendable {
    /// What a user other than root may still write.
    package let freeBytes: Int
    let usedBytes: Int

    init?(at path: String) {
        var status = statvfs()
        guard statvfs(path, &status) == 0, status.f_blocks >= status.f_bfree else { return nil }
        freeBytes = Int(clamping: status.f_bavail &* status.f_frsize)
        usedBytes = Int(clamping: (status.f_blocks - status.f_bfree) &* status.f_frsize)
    }

    /// 0 if the file does not exist.
    static func bytes(ofFile path: String) -> Int {
        var status = stat()
        return stat(path, &status) == 0 ? status.st_size : 0
    }

    static func bytes(ofFolder path: String) -> Int {
        let names = (try? FileManager.default.contentsOfDirectory(atPath: path)) ?? []
        return names.reduce(0) { $0 + bytes(ofFile: path + "/" + $1) }
    }
}
