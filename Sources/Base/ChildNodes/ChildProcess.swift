import Foundation
import Glibc
import Synchronization

/// A program cannot be started.
public struct SpawnError: Error, CustomStringConvertible {
    public let description: String
}

/// A process that this one started, in a process group of its own, so that a Ctrl-C reaches only the
/// parent.
///
/// It is not Foundation's `Process`, which passes on the calling thread's blocked signals, and whose
/// id may belong to another process by the time that it is signalled.
public final class ChildProcess: Sendable {
    public let pid: Int32
    /// Nil until the process has been reaped. Its id is its own until then.
    private let ending = Mutex<Int32?>(nil)

    /// The path that starts the running program again.
    public static var ownExecutable: String {
        launcher ?? URL(fileURLWithPath: "/proc/self/exe").resolvingSymlinksInPath().path
    }

    /// The tarball's `bin/downpour`, or nil in other installations. That script runs the program
    /// through the tarball's loader, so `/proc/self/exe` is the loader.
    public static var launcher: String? {
        let folder = "/lib/downpour/glibc/"
        guard
            let path = try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe"),
            let found = path.range(of: folder, options: .backwards)
        else { return nil }
        return "\(path[..<found.lowerBound])/bin/downpour"
    }

    /// Starts a program. It inherits no open files but the three standard ones.
    ///
    /// - Parameters:
    ///   - command: the program's path, and its arguments.
    ///   - files: open files of this process, by the standard descriptor that each replaces.
    public init(
        _ command: [String], environment: [String: String] = ProcessInfo.processInfo.environment,
        files: [Int32: FileHandle] = [:]
    ) throws {
        var actions = posix_spawn_file_actions_t()
        posix_spawn_file_actions_init(&actions)
        defer { posix_spawn_file_actions_destroy(&actions) }
        for (standard, file) in files {
            posix_spawn_file_actions_adddup2(&actions, file.fileDescriptor, standard)
        }
        for name in try FileManager.default.contentsOfDirectory(atPath: "/proc/self/fd") {
            guard let descriptor = Int32(name), descriptor > STDERR_FILENO else { continue }
            posix_spawn_file_actions_addclose(&actions, descriptor)
        }

        var attributes = posix_spawnattr_t()
        posix_spawnattr_init(&attributes)
        defer { posix_spawnattr_destroy(&attributes) }
        var signals = sigset_t()
        sigemptyset(&signals)
        posix_spawnattr_setsigmask(&attributes, &signals)
        posix_spawnattr_setflags(&attributes, Int16(POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETPGROUP))

        let argv = command.map { strdup($0) } + [nil]
        let envp = environment.map { strdup("\($0.key)=\($0.value)") } + [nil]
        defer { for text in argv + envp { free(text) } }
        var pid: pid_t = 0
        let code = withExtendedLifetime(files) {
            posix_spawn(&pid, command[0], &actions, &attributes, argv, envp)
        }
        guard code == 0 else {
            throw SpawnError(
                description: "cannot run \(command[0]): \(String(cString: strerror(code)))")
        }
        self.pid = pid
    }

    /// The exit code, or the number of the signal that ended the process; nil while it runs.
    public var status: Int32? {
        ending.withLock { ending in
            var raw: Int32 = 0
            if ending == nil, waitpid(pid, &raw, WNOHANG) != 0 {
                ending = raw & 0x7f == 0 ? (raw >> 8) & 0xff : raw & 0x7f
            }
            return ending
        }
    }

    public var isRunning: Bool { status == nil }

    /// Sends SIGTERM.
    public func terminate() { send(SIGTERM, to: pid) }

    /// Sends SIGKILL to the process and those that it started, and waits for its end.
    public func kill() {
        send(SIGKILL, to: -pid)
        while isRunning { usleep(1_000) }
    }

    /// - Returns: its `status`.
    public func waitForEnd() async throws -> Int32 {
        while true {
            if let status { return status }
            try await Task.sleep(for: .milliseconds(20))
        }
    }

    func send(_ signal: Int32, to target: pid_t) {
        ending.withLock { if $0 == nil { _ = Glibc.kill(target, signal) } }
    }
}
