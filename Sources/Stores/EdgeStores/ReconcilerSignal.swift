import Foundation
import Synchronization

/// Wake-ups of a thread in the background, the wish to stop it, and its end.
///
/// There is no lock: the journal's writer wakes the thread, and would wait with all its commits for one that
/// has lost its core while it held it.
package final class ReconcilerSignal: Sendable {
    private let isWoken = Atomic(false)
    /// When it has tried long enough, in `monotonicMs`; `.max`: it is not to stop.
    /// Signed: in Swift 6.3.1 `Atomic<UInt64>.min` takes `.max` for -1.
    private let stopAtMs = Atomic(Int.max)
    private let woken = MonotonicSemaphore()
    private let stopped = MonotonicSemaphore()
    private let ended = MonotonicSemaphore()

    package init() {}

    static func monotonicMs() -> Int { Int(DispatchTime.now().uptimeNanoseconds / 1_000_000) }

    /// Once woken it stays so until somebody has waited for it: what comes meanwhile, thousands of
    /// commits a second, disturbs neither side.
    package func wake() {
        if !isWoken.exchange(true, ordering: .acquiringAndReleasing) { woken.signal() }
    }

    package func stop(withinMs: Int) {
        stopAtMs.min(Self.monotonicMs() + max(withinMs, 0), ordering: .releasing)
        stopped.signal()
        wake()
    }

    package func end() { ended.signal() }

    package var isStopping: Bool { stopAtMs.load(ordering: .acquiring) != .max }

    /// Whether it has tried long enough after a stop.
    package var isOverdue: Bool { Self.monotonicMs() >= stopAtMs.load(ordering: .acquiring) }

    /// Waits for a wake-up or a stop, and takes the wake-up.
    package func waitForWake(atMostMs: Int) {
        guard !isStopping, Self.wait(for: woken, atMostMs) else { return }
        _ = isWoken.exchange(false, ordering: .acquiringAndReleasing)
    }

    /// Waits for time to pass; a stop ends it.
    package func pause(_ ms: Int) {
        if !isStopping { _ = Self.wait(for: stopped, ms) }
    }

    /// Waits even while stopping, for the next try; ends when it is overdue.
    package func pauseWhileStopping(_ ms: Int) {
        let leftMs = stopAtMs.load(ordering: .acquiring) - Self.monotonicMs()
        Thread.sleep(forTimeInterval: Double(max(0, min(ms, leftMs))) / 1_000)
    }

    /// - Returns: whether it has ended by then.
    package func waitForEnd(atMostMs: Int) -> Bool {
        guard Self.wait(for: ended, atMostMs) else { return false }
        // For whoever asks next.
        ended.signal()
        return true
    }

    private static func wait(for semaphore: MonotonicSemaphore, _ ms: Int) -> Bool {
        semaphore.wait(timeout: .now() + .milliseconds(max(0, ms))) == .success
    }
}
