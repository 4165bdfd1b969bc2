import CZlib
import Foundation

/// A gzip file that grows by whole members, so that it is valid when it is cut after any of them.
struct GzipFile {
    struct Failure: Error, CustomStringConvertible {
        let description: String
    }

    let path: String

    /// Creates the file, and its folder and that folder's parent if they are missing.
    func create() throws {
        let folder = Self.parent(of: path)
        for path in [Self.parent(of: folder), folder] {
            if mkdir(path, 0o750) == 0 {
                try Self.syncParent(of: path)
            } else if errno != EEXIST {
                throw Self.failure("create", path)
            }
        }
        try Self.change(path, O_WRONLY | O_CREAT | O_EXCL) { _ in true }
        try Self.syncParent(of: path)
    }

    /// Replaces all that follows `offset` with one member, and syncs the file.
    ///
    /// - Returns: the file's new length.
    func write(_ bytes: [UInt8], at offset: Int64) throws -> Int64 {
        var length: Int64 = 0
        try Self.change(path, O_WRONLY | O_APPEND) { descriptor in
            guard try cut(descriptor, to: offset), let stream = gzdopen(dup(descriptor), "ab")
            else { return false }
            let written = gzwrite(stream, bytes, UInt32(bytes.count))
            guard gzclose(stream) == Z_OK, written == bytes.count else { return false }
            length = Int64(lseek(descriptor, 0, SEEK_END))
            return length > offset
        }
        return length
    }

    /// Removes what follows the first `length` bytes.
    func trim(to length: Int64) throws {
        try Self.change(path, O_WRONLY) { try cut($0, to: length) }
    }

    func rename(to final: String) throws {
        guard Foundation.rename(path, final) == 0 else { throw Self.failure("rename", path) }
        try Self.syncParent(of: final)
    }

    /// Writes or replaces an uncompressed file beside the others, atomically and durably.
    static func replace(_ path: String, through temporary: String, with data: Data) throws {
        defer { unlink(temporary) }
        try change(temporary, O_WRONLY | O_CREAT | O_EXCL) { descriptor in
            data.withUnsafeBytes { Foundation.write(descriptor, $0.baseAddress, $0.count) }
                == data.count
        }
        try GzipFile(path: temporary).rename(to: path)
    }

    /// Calls `body` with the uncompressed bytes, in pieces, until it returns false.
    ///
    /// - Parameter mustBeComplete: true to throw for a file that is not gzip or ends inside a member.
    func read(mustBeComplete: Bool = false, _ body: (ArraySlice<UInt8>) -> Bool) throws {
        guard let stream = gzopen(path, "rbe") else { throw Self.failure("read", path) }
        defer { gzclose(stream) }
        let size = 1 << 16
        var buffer = [UInt8](repeating: 0, count: size)
        while true {
            let count = Int(gzread(stream, &buffer, UInt32(size)))
            guard count >= 0 else { throw Failure(description: "\(path) is damaged") }
            if count == 0, mustBeComplete {
                var code = Z_OK
                gzerror(stream, &code)
                guard code == Z_OK, gzdirect(stream) == 0 else {
                    throw Failure(description: "\(path) is cut off, or is not gzip")
                }
            }
            guard count > 0, body(buffer[..<count]) else { return }
        }
    }

    private func cut(_ descriptor: Int32, to length: Int64) throws -> Bool {
        guard lseek(descriptor, 0, SEEK_END) >= length else {
            throw Failure(description: "\(path) has lost some of its \(length) bytes; restore it")
        }
        return ftruncate(descriptor, off_t(length)) == 0
    }

    /// Opens a file, calls `body`, and syncs. `body` returns false if a system call has failed.
    private static func change(
        _ path: String, _ flags: Int32, _ body: (Int32) throws -> Bool
    ) throws {
        let descriptor = open(path, flags | O_CLOEXEC, 0o640)
        guard descriptor >= 0 else { throw failure("open", path) }
        defer { close(descriptor) }
        guard try body(descriptor), fsync(descriptor) == 0 else { throw failure("write", path) }
    }

    private static func syncParent(of path: String) throws {
        try change(parent(of: path), O_RDONLY) { _ in true }
    }

    private static func parent(of path: String) -> String {
        URL(fileURLWithPath: path).deletingLastPathComponent().path
    }

    static func failure(_ verb: String, _ path: String) -> Failure {
        let reason = String(cString: strerror(errno))
        return Failure(description: "cannot \(verb) \(path): \(reason)")
    }
}
