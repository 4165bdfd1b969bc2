import ArgumentParser
import CLIShared
import Foundation

/// A file that `downpour init` writes.
struct NewFile {
    /// Relative to the folder.
    let path: String
    private let bytes: [UInt8]
    private let mode: mode_t

    init(_ path: String, _ bytes: [UInt8], mode: mode_t = 0o644) {
        (self.path, self.bytes, self.mode) = (path, bytes, mode)
    }

    init(_ path: String, _ text: String, mode: mode_t = 0o644) {
        self.init(path, Array(text.utf8), mode: mode)
    }

    /// Creates all files or none, because a deployment's files must agree with each other.
    static func createAll(_ files: [NewFile], in folder: URL) throws {
        for (index, file) in files.enumerated() {
            do {
                if try file.create(in: folder) { continue }
                Console.note(
                    "downpour init: \(folder.path) has \(file.path) already, and no file was written; name a new directory"
                )
                throw Exit.configuration
            } catch {
                remove(Array(files[..<index]), from: folder)
                throw error
            }
        }
    }

    /// Also removes the subfolders that this leaves empty.
    static func remove(_ files: [NewFile], from folder: URL) {
        for file in files {
            let url = folder.appendingPathComponent(file.path)
            unlink(url.path)
            var parent = url
            for _ in file.path.filter({ $0 == "/" }) {
                parent.deleteLastPathComponent()
                rmdir(parent.path)
            }
        }
    }

    /// Creates the file, with its mode set before it has any content.
    ///
    /// - Returns: false if the name exists, even as a symbolic link; nothing is changed then.
    func create(in folder: URL) throws -> Bool {
        let file = folder.appendingPathComponent(path)
        func failure(_ reason: String) -> ExitCode {
            Console.note("downpour init: cannot write \(file.path): \(reason)")
            return Exit.configuration
        }
        do {
            try FileManager.default.createDirectory(
                at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
        } catch {
            throw failure(error.localizedDescription)
        }
        let descriptor = open(file.path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode)
        guard descriptor >= 0 else {
            let code = errno
            if code == EEXIST { return false }
            throw failure(String(cString: strerror(code)))
        }
        do {
            let handle = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
            try handle.write(contentsOf: bytes)
            try handle.synchronize()
        } catch {
            // A partial file would be kept by the next run.
            unlink(file.path)
            throw failure(error.localizedDescription)
        }
        return true
    }
}
