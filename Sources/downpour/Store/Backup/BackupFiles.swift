import CLIShared
import COpenSSL
import Foundation

/// The size and SHA-256 of a file, computed as its bytes pass.
struct FileDigest {
    private var context = SHA256_CTX()
    private(set) var bytes: UInt64 = 0

    init() { SHA256_Init(&context) }

    mutating func add(_ chunk: UnsafeRawBufferPointer) {
        SHA256_Update(&context, chunk.baseAddress, chunk.count)
        bytes += UInt64(chunk.count)
    }

    /// In hexadecimal.
    var sha256: String {
        var (copy, digest) = (context, [UInt8](repeating: 0, count: 32))
        SHA256_Final(&digest, &copy)
        return digest.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
    }

    /// Reads a file to its end.
    ///
    /// - Parameter each: is given every chunk.
    static func of(
        file path: String, each: (UnsafeRawBufferPointer) throws -> Void = { _ in }
    ) throws -> FileDigest {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw BackupFailure.system("read", path) }
        defer { close(descriptor) }
        var digest = FileDigest()
        var buffer = [UInt8](repeating: 0, count: 256 << 10)
        try buffer.withUnsafeMutableBytes { space in
            while true {
                let count = read(descriptor, space.baseAddress, space.count)
                guard count >= 0 else { throw BackupFailure.system("read", path) }
                if count == 0 { return }
                let chunk = UnsafeRawBufferPointer(rebasing: space[..<count])
                digest.add(chunk)
                try each(chunk)
            }
        }
        return digest
    }
}

/// A new file that only its owner can read.
final class PrivateFile {
    private let path: String
    private let descriptor: Int32

    /// Fails if the file exists.
    init(_ path: String) throws {
        let opened = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard opened >= 0 else { throw BackupFailure.system("create", path) }
        self.path = path
        descriptor = opened
    }

    deinit { close(descriptor) }

    func append(_ chunk: UnsafeRawBufferPointer) throws {
        var rest = chunk
        while !rest.isEmpty {
            let count = write(descriptor, rest.baseAddress, rest.count)
            guard count > 0 else { throw BackupFailure.system("write", path) }
            rest = UnsafeRawBufferPointer(rebasing: rest[count...])
        }
    }

    func sync() throws {
        guard fsync(descriptor) == 0 else { throw BackupFailure.system("write", path) }
    }
}

/// A directory that a backup or restore fills. It was empty or absent, so all that is written to it
/// can be removed after a failure.
final class TargetFolder {
    let path: String
    private let wasCreated: Bool
    /// The entries that were created directly in the directory, oldest first.
    private var entries: [String] = []
    private var subfolders: [String] = []

    /// The root of a file system has this entry even when it is empty.
    static let lostAndFound = "lost+found"

    static func requireEmpty(_ path: String) throws {
        guard FileManager.default.fileExists(atPath: path) else { return }
        guard let names = try? FileManager.default.contentsOfDirectory(atPath: path) else {
            throw BackupFailure("\(path) is not a directory that can be read", Exit.configuration)
        }
        guard let name = names.sorted().first(where: { $0 != lostAndFound }) else { return }
        throw BackupFailure(
            "\(path) is not empty (it has \(name)), and nothing is overwritten; "
                + "name an empty or new directory", Exit.configuration)
    }

    init(_ path: String) throws {
        try Self.requireEmpty(path)
        self.path = path
        wasCreated = mkdir(path, 0o700) == 0
        guard wasCreated || errno == EEXIST else { throw BackupFailure.system("create", path) }
        // This fails for a mount point of another owner. The files in it are private anyway.
        chmod(path, 0o700)
    }

    func makeFolder(_ name: String) throws {
        guard mkdir(path + "/" + name, 0o700) == 0 else {
            throw BackupFailure.system("create", path + "/" + name)
        }
        subfolders.append(name)
        own(name)
    }

    func makeFile(_ name: String) throws -> PrivateFile {
        let file = try PrivateFile(path + "/" + name)
        own(name)
        return file
    }

    /// Has `discard` remove an entry.
    func own(_ name: String) {
        if !name.contains("/") { entries.append(name) }
    }

    /// Creates a small file, durably.
    func write(_ name: String, _ data: Data) throws {
        let file = try makeFile(name)
        try data.withUnsafeBytes { try file.append($0) }
        try file.sync()
    }

    /// Makes all files durable under their names, and then writes or replaces one file atomically.
    func commit(_ name: String, _ data: Data) throws {
        try write(name + ".tmp", data)
        try sync()
        guard rename(path + "/" + name + ".tmp", path + "/" + name) == 0 else {
            throw BackupFailure.system("write", path + "/" + name)
        }
        if !entries.contains(name) { own(name) }
        try sync()
    }

    func sync() throws {
        let folders =
            subfolders.map { path + "/" + $0 } + [path] + (wasCreated ? [path + "/.."] : [])
        for folder in folders {
            let descriptor = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
            // The parent need not be readable.
            if descriptor < 0, errno == EACCES { continue }
            defer { if descriptor >= 0 { close(descriptor) } }
            guard descriptor >= 0, fsync(descriptor) == 0 else {
                throw BackupFailure.system("write", folder)
            }
        }
    }

    /// Removes what was written, the oldest entry last.
    func discard() {
        for name in entries.reversed() {
            try? FileManager.default.removeItem(atPath: path + "/" + name)
        }
        if wasCreated { rmdir(path) }
    }
}
