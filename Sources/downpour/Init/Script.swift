import CLIShared
import Foundation

/// A running `sh`.
///
/// Unlike a `Process`, it stays in this process group, so that Ctrl-C ends it and `ssh` can ask at
/// the terminal. It also inherits the folder's lock.
package struct Script {
    private let process: pid_t

    /// - Parameters:
    ///   - variables: additions to the environment.
    ///   - output: a path to which `.out` and `.err` are added; nil for this process's own.
    package init(_ arguments: [String], variables: [String: String] = [:], output: String? = nil)
        throws
    {
        var actions = posix_spawn_file_actions_t()
        var attributes = posix_spawnattr_t()
        posix_spawn_file_actions_init(&actions)
        posix_spawnattr_init(&attributes)
        let environment = ProcessInfo.processInfo.environment.merging(variables) { $1 }
        let words = (["sh"] + arguments).map { strdup($0) }
        let pairs = environment.map { strdup("\($0.key)=\($0.value)") }
        // SAFETY: posix_spawn has copied all of these when it returns.
        defer {
            posix_spawn_file_actions_destroy(&actions)
            posix_spawnattr_destroy(&attributes)
            for text in words + pairs { free(text) }
        }
        // The threads of Swift's tasks block all signals, which a child would inherit.
        var (none, defaults) = (sigset_t(), sigset_t())
        sigemptyset(&none)
        sigemptyset(&defaults)
        sigaddset(&defaults, SIGPIPE)
        posix_spawnattr_setsigmask(&attributes, &none)
        posix_spawnattr_setsigdefault(&attributes, &defaults)
        posix_spawnattr_setflags(&attributes, Int16(POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF))
        posix_spawn_file_actions_addopen(&actions, 0, "/dev/null", O_RDONLY, 0)
        if let output {
            let flags = O_WRONLY | O_CREAT | O_TRUNC
            posix_spawn_file_actions_addopen(&actions, 1, output + ".out", flags, 0o600)
            posix_spawn_file_actions_addopen(&actions, 2, output + ".err", flags, 0o600)
        }
        var process: pid_t = 0
        let code = posix_spawn(
            &process, "/bin/sh", &actions, &attributes, words + [nil], pairs + [nil])
        guard code == 0 else {
            Console.note("downpour: cannot run /bin/sh: \(String(cString: strerror(code)))")
            throw Exit.configuration
        }
        self.process = process
    }

    /// - Returns: the exit code, or 128 plus the signal that has ended it.
    package func wait() -> Int32 {
        var status: Int32 = 0
        while waitpid(process, &status, 0) < 0 { if errno != EINTR { return 70 } }
        return status & 0x7f == 0 ? (status >> 8) & 0xff : 128 + (status & 0x7f)
    }
}
