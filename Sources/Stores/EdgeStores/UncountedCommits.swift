import Synchronization

/// Remembers the oldest journal commit that the reconciler's published lag does not include yet.
///
/// The reconciler counts the lag in its own thread. While that thread waits for the store or for a
/// CPU, the published figure is stale, and could say 0 although entries pile up.
final class UncountedCommits: Sendable {
    private static let none = Int.max
    /// In monotonic ms: the first commit since a step began, and the first before that step.
    private let waitingSinceMs = Atomic(none)
    private let countingSinceMs = Atomic(none)

    /// Any thread; takes no lock.
    func note() {
        guard waitingSinceMs.load(ordering: .relaxed) == Self.none else { return }
        waitingSinceMs.min(ReconcilerSignal.monotonicMs(), ordering: .releasing)
    }

    /// Runs a step of the reconciler, which publishes a lag that includes all earlier commits.
    func counting<Result>(_ step: () -> Result) -> Result {
        countingSinceMs.store(waitingSinceMs.load(ordering: .acquiring), ordering: .releasing)
        waitingSinceMs.store(Self.none, ordering: .sequentiallyConsistent)
        defer { countingSinceMs.store(Self.none, ordering: .releasing) }
        return step()
    }

    /// The age of the oldest such commit; nil if there is none.
    var ageMs: Int? {
        let waiting = waitingSinceMs.load(ordering: .acquiring)
        let sinceMs = min(waiting, countingSinceMs.load(ordering: .acquiring))
        return sinceMs == Self.none ? nil : ReconcilerSignal.monotonicMs() - sinceMs
    }
}
