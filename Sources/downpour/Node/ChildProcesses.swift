import Dispatch
import Foundation
import Glibc
import Synchronization

/// Signals that ask this process to end.
enum EndSignals {
    static let all = [SIGINT, SIGTERM, SIGHUP]

    /// Calls `body` for each of them that comes, in a thread of Dispatch, as long as the sources are held.
    static func handle(_ body: @escaping @Sendable (Int32) -> Void) -> [any DispatchSourceSignal] {
        all.map { number in
            signal(number, SIG_IGN)
            let source = DispatchSource.makeSignalSource(signal: number, queue: .global())
            source.setEventHandler { body(number) }
            source.resume()
            return source
        }
    }
}

/// Processes that must not outlive this one.
final class ChildProcesses: Sendable {
    private struct State {
        var running: Set<pid_t> = []
        var isOver = false
    }

    private let state = Mutex(State())

    /// Errors: those of `Process.run`, and `CancellationError` once all were killed.
    func run(_ process: Process) throws {
        try state.withLock { state in
            guard !state.isOver else { throw CancellationError() }
            try process.run()
            state.running.insert(process.processIdentifier)
        }
    }

    /// It has ended: its number may be another's by now.
    func forget(_ process: Process) {
        _ = state.withLock { $0.running.remove(process.processIdentifier) }
    }

    /// Waits for this process's end where they were killed for it: what fails then is no news.
    func standStillIfOver() async {
        while state.withLock({ $0.isOver }) { try? await Task.sleep(for: .seconds(1)) }
    }

    /// kill -9. None is started any more.
    func killAll() {
        state.withLock { state in
            state.isOver = true
            for child in state.running { kill(child, SIGKILL) }
        }
    }
}
