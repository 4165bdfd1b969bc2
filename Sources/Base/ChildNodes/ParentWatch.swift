import Foundation
import Glibc

/// Ends a child `downpour` when its parent has ended, even by SIGKILL.
///
/// Linux's parent death signal does not fit: it is sent when the thread that started the child ends.
public enum ParentWatch {
    private static let variable = "DOWNPOUR_PARENT_PID"

    /// The environment for a direct child that must not outlive this process.
    public static func adding(to environment: [String: String]) -> [String: String] {
        environment.merging([variable: "\(getpid())"]) { $1 }
    }

    /// Starts to watch if the parent asked for it. Call this before other threads read the environment.
    public static func start() {
        guard let parent = getenv(variable).flatMap({ pid_t(String(cString: $0)) }) else { return }
        unsetenv(variable)
        let thread = Thread {
            while getppid() == parent { usleep(250_000) }
            _exit(1)
        }
        thread.name = "parent-watch"
        thread.start()
    }
}
