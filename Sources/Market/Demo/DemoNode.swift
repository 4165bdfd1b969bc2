import Foundation
import Glibc

/// The demo's node: a process that ends with this one, however this one ends.
struct DemoNode: Sendable {
    /// The addresses in the node's ready file.
    struct Listeners: Decodable {
        let http: String
        let resp: String
    }

    /// A shell runs the node, and stops it when the pipe on its input closes. The kernel closes the
    /// pipe also if the demo is killed. `$0` is a directory to remove afterwards, or empty.
    private static let supervisor = """
        exec 3<&0
        "$@" & node=$!
        { read -r line <&3; kill "$node"; } & watcher=$!
        wait "$node"
        kill "$watcher" 2>/dev/null
        [ -z "$0" ] || rm -rf -- "$0"
        """

    private let pid: pid_t
    /// The pipe's end that this process holds.
    private let lifeline: Int32
    private let readyFile: URL

    /// Starts a node whose HTTP listener is on `host`. Its other listeners are on loopback.
    ///
    /// - Parameter isTemporary: removes the directory when the node has ended.
    init(
        executable: String, directory: URL, isTemporary: Bool, host: String, _ secrets: DemoSecrets
    ) throws {
        // The name is this run's own, because a killed node leaves its file behind.
        readyFile = directory.appending(path: "node-\(UUID().uuidString).json")
        var environment = ProcessInfo.processInfo.environment.filter {
            !$0.key.hasPrefix("DOWNPOUR_") && !$0.key.hasPrefix("OTEL_")
        }
        environment["DOWNPOUR_TOKEN_KEY"] = secrets.tokenKey
        environment["DOWNPOUR_RESP_USERS"] = "default:\(secrets.edgePassword):operator"
        environment["DOWNPOUR_ADMIN_TOKEN"] = secrets.adminToken
        let arguments = [
            "sh", "-c", Self.supervisor, isTemporary ? directory.path : "",
            executable, "node", "--data", directory.appending(path: "node").path,
            "--http", host.contains(":") ? "[\(host)]:0" : "\(host):0",
            "--resp", "127.0.0.1:0", "--admin", "127.0.0.1:0",
            // The page may be opened under any name of this machine. Other pages gain nothing,
            // because users sign in with a token and not with a cookie.
            "--cors-origins", "*",
            "--ready-file", readyFile.path, "--drain", "0s", "--log-level", "error",
        ]
        (pid, lifeline) = try Self.spawnShell(arguments, environment.map { "\($0)=\($1)" })
    }

    /// This program if it is `downpour`, or else the first of the usual places that has one.
    static func findExecutable() throws -> String {
        let own = URL(fileURLWithPath: "/proc/self/exe").resolvingSymlinksInPath()
        // Whatever the file's name, only `downpour` has the market as a subcommand.
        if CommandLine.arguments.dropFirst().first == "market" { return own.path }
        let environment = ProcessInfo.processInfo.environment
        if let named = environment["DOWNPOUR_BINARY"], !named.isEmpty {
            guard FileManager.default.isExecutableFile(atPath: named) else {
                throw SettingError(
                    variable: "DOWNPOUR_BINARY", "is \(named), which is not a program")
            }
            return URL(fileURLWithPath: named).path
        }
        let directories =
            [own.deletingLastPathComponent().path]
            + (environment["PATH"] ?? "").split(separator: ":").map(String.init)
        guard
            let found = directories.map({ $0 + "/downpour" }).first(
                where: FileManager.default.isExecutableFile)
        else {
            throw Unavailable(
                "the program downpour",
                "put it beside this program or on the PATH, or name it in DOWNPOUR_BINARY")
        }
        return found
    }

    func waitUntilReady() async throws -> Listeners {
        let deadline = ContinuousClock.now + .seconds(60)
        while isRunning, ContinuousClock.now < deadline {
            if let data = try? Data(contentsOf: readyFile) {
                try? FileManager.default.removeItem(at: readyFile)
                return try JSONDecoder().decode(Listeners.self, from: data)
            }
            try await Task.sleep(for: .milliseconds(20))
        }
        throw Unavailable("the demo's node", "it did not start")
    }

    /// Returns when the node has ended.
    func waitForEnd() async throws {
        while isRunning { try await Task.sleep(for: .milliseconds(50)) }
    }

    /// Call it once.
    func stop() async {
        close(lifeline)
        try? await waitForEnd()
    }

    private var isRunning: Bool { waitpid(pid, nil, WNOHANG) == 0 }

    /// Foundation's `Process` would pass on this thread's blocked signals, which a shell's `wait` needs.
    private static func spawnShell(_ arguments: [String], _ environment: [String]) throws -> (
        pid_t, Int32
    ) {
        func failure(_ code: Int32) -> Unavailable {
            Unavailable("the demo's node", "cannot run /bin/sh: \(String(cString: strerror(code)))")
        }
        var ends: [Int32] = [0, 0]
        guard pipe(&ends) == 0 else { throw failure(errno) }
        defer { close(ends[0]) }

        var actions = posix_spawn_file_actions_t()
        posix_spawn_file_actions_init(&actions)
        defer { posix_spawn_file_actions_destroy(&actions) }
        posix_spawn_file_actions_addclose(&actions, ends[1])
        posix_spawn_file_actions_adddup2(&actions, ends[0], STDIN_FILENO)

        var attributes = posix_spawnattr_t()
        posix_spawnattr_init(&attributes)
        defer { posix_spawnattr_destroy(&attributes) }
        var signals = sigset_t()
        sigemptyset(&signals)
        posix_spawnattr_setsigmask(&attributes, &signals)
        // In a process group of its own, the node outlasts a Ctrl-C until the market has stopped.
        posix_spawnattr_setflags(&attributes, Int16(POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETPGROUP))

        let argv = arguments.map { strdup($0) } + [nil]
        let envp = environment.map { strdup($0) } + [nil]
        defer { for text in argv + envp { free(text) } }
        var pid: pid_t = 0
        let code = posix_spawn(&pid, "/bin/sh", &actions, &attributes, argv, envp)
        guard code == 0 else {
            close(ends[1])
            throw failure(code)
        }
        return (pid, ends[1])
    }
}
