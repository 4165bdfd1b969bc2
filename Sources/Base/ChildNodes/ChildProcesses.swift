import Glibc
import Synchronization

/// The processes to kill when this one is asked to end.
public final class ChildProcesses: Sendable {
    private struct State {
        var started: [ChildProcess] = []
        var isOver = false
    }

    private let state = Mutex(State())

    public init() {}

    /// Starts a process and lists it.
    ///
    /// - Throws: the errors of `start`, and `CancellationError` after `killAll`.
    public func add(_ start: () throws -> ChildProcess) throws -> ChildProcess {
        try state.withLock { state in
            guard !state.isOver else { throw CancellationError() }
            let process = try start()
            state.started = state.started.filter(\.isRunning) + [process]
            return process
        }
    }

    /// Never returns after `killAll`, so that the failures which it causes are not reported.
    public func standStillIfOver() async {
        while state.withLock({ $0.isOver }) { try? await Task.sleep(for: .seconds(1)) }
    }

    /// Sends SIGKILL to all, and waits for their end. No process can be added afterwards.
    public func killAll() {
        let started = state.withLock { state in
            state.isOver = true
            return state.started
        }
        for process in started { process.send(SIGKILL, to: process.pid) }
        for process in started { process.kill() }
    }
}
