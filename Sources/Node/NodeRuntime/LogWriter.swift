import EdgeStores
import Foundation
import Synchronization

/// Writes lines to stderr apart from those who log them: a reader that stands still or has gone, or a
/// full disk, costs lines and never holds an event loop up.
final class LogWriter: Sendable {
    /// Bytes that may wait; lines beyond are dropped.
    private static let capacity = 1 << 20
    private static let flushSeconds = 2

    private struct Backlog {
        var bytes = 0
        var dropped = 0
    }

    private let backlog = Mutex(Backlog())
    private let queue = DispatchQueue(label: "downpour.log")
    private let droppedLine: @Sendable (Int) -> String

    /// - Parameter droppedLine: says that so many lines are missing, once stderr has caught up.
    init(droppedLine: @escaping @Sendable (Int) -> String) {
        self.droppedLine = droppedLine
        signal(SIGPIPE, SIG_IGN)
    }

    /// Any thread; does not wait.
    ///
    /// - Parameter isLast: it says why the process ends, and has room whatever waits.
    func write(_ line: String, isLast: Bool) {
        let size = line.utf8.count
        let fits = backlog.withLock { backlog in
            let fits = isLast || backlog.bytes + size <= Self.capacity
            if fits { backlog.bytes += size } else { backlog.dropped += 1 }
            return fits
        }
        guard fits else { return }
        queue.async { [self] in
            let isWritten = Self.put(line)
            let dropped = backlog.withLock { backlog in
                backlog.bytes -= size
                if !isWritten { backlog.dropped += 1 }
                return backlog.bytes == 0 ? backlog.dropped : 0
            }
            guard isWritten, dropped > 0, Self.put(droppedLine(dropped)) else { return }
            backlog.withLock { $0.dropped -= dropped }
        }
    }

    /// Waits until all lines so far are written, two seconds at most: for the end of the process.
    func flush() {
        let written = MonotonicSemaphore()
        queue.async { written.signal() }
        _ = written.wait(timeout: .now() + .seconds(Self.flushSeconds))
    }

    private static func put(_ line: String) -> Bool {
        (try? FileHandle.standardError.write(contentsOf: Data((line + "\n").utf8))) != nil
    }
}
