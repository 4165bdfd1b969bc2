import ArgumentParser
import CLIShared
import Foundation
import Rollout

/// The folder of `downpour init --hosts`, locked for this run.
final class Folder {
    let path: String
    /// For this run's temporary files. They have secrets, so they stay in the private folder.
    let work: String

    init(_ given: String) throws {
        path = URL(fileURLWithPath: given).standardizedFileURL.path
        work = path + "/.work"
        guard FileManager.default.fileExists(atPath: path + "/topology.yaml") else {
            throw stop(
                "\(path) has no topology.yaml; name a folder of `downpour init`", Exit.badInput)
        }
        // Never closed. The scripts inherit it, so a run also waits for those of one that was killed.
        let lock = open(path, O_RDONLY)
        if flock(lock, LOCK_EX | LOCK_NB) != 0, errno == EWOULDBLOCK {
            Console.note("waiting for another install of this folder to end")
            flock(lock, LOCK_EX)
        }
        try remove(".work")
        try attempt("create \(work)") {
            try FileManager.default.createDirectory(
                atPath: work, withIntermediateDirectories: false,
                attributes: [.posixPermissions: 0o700])
        }
    }

    deinit { try? remove(".work") }

    func has(_ name: String) -> Bool { FileManager.default.fileExists(atPath: path + "/" + name) }

    func read(_ name: String) throws -> Data { try Self.read(file: path + "/" + name) }

    static func read(file: String) throws -> Data {
        try attempt("read \(file)") { try Data(contentsOf: URL(fileURLWithPath: file)) }
    }

    func text(_ name: String) throws -> String { String(decoding: try read(name), as: UTF8.self) }

    /// Ends the command at a line that systemd would pass over, since its setting would be lost.
    func variables(in name: String) throws -> EnvironmentFile {
        let file = EnvironmentFile(try text(name))
        guard let line = file.firstStrayLine else { return file }
        throw stop(
            "\(path)/\(name):\(line): expected NAME=value, without `export`, or a comment, in UTF-8",
            Exit.badInput)
    }

    /// The paths of a subfolder's files, without hidden ones.
    func files(in subfolder: String) -> [String] {
        let names = try? FileManager.default.contentsOfDirectory(atPath: path + "/" + subfolder)
        return (names ?? []).filter { !$0.hasPrefix(".") }.map { subfolder + "/" + $0 }.filter {
            var isDirectory: ObjCBool = false
            return FileManager.default.fileExists(
                atPath: path + "/" + $0, isDirectory: &isDirectory)
                && !isDirectory.boolValue
        }
    }

    /// Replaces the file at once, and durably. A symbolic link keeps its place.
    func write(_ name: String, _ content: Data, mode: Int = 0o600) throws {
        let target = URL(fileURLWithPath: path + "/" + name).resolvingSymlinksInPath()
        let new = target.deletingLastPathComponent().appendingPathComponent(".new")
        try attempt("write \(target.path)") {
            try FileManager.default.createDirectory(
                at: target.deletingLastPathComponent(), withIntermediateDirectories: true)
            unlink(new.path)
            let descriptor = open(new.path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode_t(mode))
            guard descriptor >= 0 else { throw Self.systemError }
            let handle = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
            try handle.write(contentsOf: content)
            try handle.synchronize()
            guard rename(new.path, target.path) == 0 else { throw Self.systemError }
        }
    }

    func remove(_ name: String) throws {
        guard has(name) else { return }
        try attempt("remove \(path)/\(name)") {
            try FileManager.default.removeItem(atPath: path + "/" + name)
        }
    }

    func move(_ name: String, to other: String) throws {
        try attempt("rename \(path)/\(name)") {
            guard rename(path + "/" + name, path + "/" + other) == 0 else { throw Self.systemError }
        }
    }

    private static var systemError: POSIXError {
        POSIXError(POSIXErrorCode(rawValue: errno) ?? .EIO)
    }
}

/// Ends the command if the action fails.
func attempt<Result>(_ action: String, _ body: () throws -> Result) throws -> Result {
    do { return try body() } catch {
        throw stop("cannot \(action): \(error.localizedDescription)", Exit.configuration)
    }
}
