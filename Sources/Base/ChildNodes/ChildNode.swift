import Foundation
import Glibc
import Synchronization

/// A `downpour node` that runs as a child of this process. It can be launched again after its end.
public final class ChildNode: Sendable {
    /// The addresses in the node's ready file, each as `HOST:PORT`.
    public struct Listeners: Decodable, Sendable {
        public let http: String
        public let resp: String
        public let admin: String
    }

    /// How the node is kept from outliving this process.
    public enum Lifetime: Sendable {
        /// It is a direct child, which the list's owner kills before it ends. If the owner is
        /// killed, the node ends by itself.
        case listed(in: ChildProcesses)
        /// A shell stops it when this process ends, even by SIGKILL, and then removes the directory if
        /// one is given. `pid` and the status are the shell's.
        case supervised(removing: URL?)
    }

    private struct State {
        var process: ChildProcess?
        var listeners: Listeners?
        /// This process's end of the supervisor's pipe.
        var lifeline: FileHandle?
    }

    /// The shell runs the node, and stops it when the pipe on its input closes. The kernel closes the
    /// pipe also if this process is killed. `$0` is a directory to remove afterwards, or empty.
    private static let supervisor = """
        exec 3<&0
        "$@" & node=$!
        { read -r line <&3; kill "$node"; } & watcher=$!
        wait "$node"
        kill "$watcher" 2>/dev/null
        [ -z "$0" ] || rm -rf -- "$0"
        """

    /// The name that it was given, or `the node`.
    public let name: String
    /// The path of its data directory.
    public let data: String
    private let command: [String]
    private let environment: [String: String]
    private let readyFile: URL
    private let logFile: URL?
    private let lifetime: Lifetime
    private let state = Mutex(State())

    /// - Parameters:
    ///   - name: nil leaves the choice to the node.
    ///   - logFile: the node's standard error is appended to it; nil shares that of this process.
    ///   - settings: the node's `DOWNPOUR_…` variables. It inherits none from this process.
    ///   - inheritsTelemetry: true passes on the `OTEL_…` variables of this process.
    public init(
        executable: String = ChildProcess.ownExecutable, name: String? = nil, data: URL,
        readyFile: URL, logFile: URL? = nil, arguments: [String] = [],
        settings: [String: String] = [:], inheritsTelemetry: Bool = false, lifetime: Lifetime
    ) {
        self.name = name ?? "the node"
        self.data = data.path
        self.readyFile = readyFile
        self.logFile = logFile
        self.lifetime = lifetime
        let naming: [String] = name.map { ["--name", $0] } ?? []
        let files = ["--data", data.path, "--ready-file", readyFile.path, "--drain", "0s"]
        command = [[executable, "node"], naming, files, arguments].flatMap { $0 }
        let inherited = ProcessInfo.processInfo.environment.filter {
            !$0.key.hasPrefix("DOWNPOUR_") && (inheritsTelemetry || !$0.key.hasPrefix("OTEL_"))
        }
        environment = inherited.merging(settings) { $1 }
    }

    private var process: ChildProcess? { state.withLock { $0.process } }

    public var isRunning: Bool { process?.isRunning ?? false }
    /// The id of the last process; 0 before the first launch.
    public var pid: Int { Int(process?.pid ?? 0) }
    /// Nil until `waitUntilReady` has succeeded.
    public var listeners: Listeners? { state.withLock { $0.listeners } }

    /// The content of the log file, and the node's status if it has failed.
    public var log: String {
        let text = logFile.flatMap { try? String(contentsOf: $0, encoding: .utf8) } ?? ""
        guard let status = process?.status, status != 0 else { return text }
        return text + "\(name) ended with \(status)\n"
    }

    /// Starts the node, and creates the directory of its ready file if that is missing.
    ///
    /// - Precondition: the node is not running.
    public func launch() throws {
        precondition(!isRunning)
        try FileManager.default.createDirectory(
            at: readyFile.deletingLastPathComponent(), withIntermediateDirectories: true)
        try? FileManager.default.removeItem(at: readyFile)
        var files: [Int32: FileHandle] = [:]
        if let logFile {
            let descriptor = open(logFile.path, O_WRONLY | O_CREAT | O_APPEND, 0o666)
            guard descriptor >= 0 else {
                let reason = String(cString: strerror(errno))
                throw SpawnError(description: "cannot write \(logFile.path): \(reason)")
            }
            files[STDERR_FILENO] = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
        }
        let process: ChildProcess
        let lifeline: FileHandle?
        switch lifetime {
        case .listed(let children):
            lifeline = nil
            process = try children.add {
                try ChildProcess(
                    command, environment: ParentWatch.adding(to: environment), files: files)
            }
        case .supervised(let directory):
            let pipe = Pipe()
            lifeline = pipe.fileHandleForWriting
            files[STDIN_FILENO] = pipe.fileHandleForReading
            let shell = ["/bin/sh", "-c", Self.supervisor, directory?.path ?? ""]
            process = try ChildProcess(shell + command, environment: environment, files: files)
        }
        state.withLock { ($0.process, $0.lifeline) = (process, lifeline) }
    }

    /// Waits for the ready file.
    ///
    /// - Returns: nil if the node has ended, or is not ready after a minute.
    public func waitUntilReady() async throws -> Listeners? {
        let deadline = ContinuousClock.now + .seconds(60)
        while isRunning {
            // Read before the file: this task may have been suspended for longer than the minute.
            let isLate = ContinuousClock.now >= deadline
            if let data = try? Data(contentsOf: readyFile) {
                let listeners = try JSONDecoder().decode(Listeners.self, from: data)
                state.withLock { $0.listeners = listeners }
                return listeners
            }
            if isLate { break }
            try await Task.sleep(for: .milliseconds(10))
        }
        return nil
    }

    /// Asks the node to stop, with SIGTERM.
    public func terminate() {
        guard case .supervised = lifetime else {
            process?.terminate()
            return
        }
        try? state.withLock { $0.lifeline.take() }?.close()
    }

    /// Ends the node with SIGKILL, as a crash would, and waits for that.
    public func kill() { process?.kill() }

    /// - Returns: the exit code, or the number of the signal that ended the node.
    @discardableResult
    public func waitForEnd() async throws -> Int32 { try await process?.waitForEnd() ?? 0 }
}
