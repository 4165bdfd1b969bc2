import Foundation
import Synchronization

/// Progress on stderr: a bar on a terminal, a line every ten seconds elsewhere.
package final class ProgressBar: Sendable {
    private struct State {
        var done: UInt64 = 0
        var shown = Date()
    }

    private let total: UInt64
    private let state = Mutex(State())

    package init(total: UInt64) { self.total = total }

    package func advance(by count: UInt64 = 1) {
        state.withLock { state in
            state.done += count
            let now = Date()
            let isTerminal = Console.isTerminal
            guard now.timeIntervalSince(state.shown) >= (isTerminal ? 0.1 : 10) else { return }
            state.shown = now
            let share = Int(state.done * 40 / max(1, total))
            let bar =
                String(repeating: "#", count: share) + String(repeating: "-", count: 40 - share)
            let text = "\(bar) \(state.done) of \(total)"
            FileHandle.standardError.write(Data((isTerminal ? "\r\(text)" : text + "\n").utf8))
        }
    }

    package func end() {
        if Console.isTerminal {
            FileHandle.standardError.write(Data("\r\(String(repeating: " ", count: 70))\r".utf8))
        }
    }
}
