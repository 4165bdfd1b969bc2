import NIOCore
import Synchronization

/// What the journal's thread and the other loops share with a loop about its disk.
final class DiskSignals: @unchecked Sendable {
    // SAFETY: `wakeTask` is set once, before the loop runs; the rest is constant or atomic.
    let journal: (any LoopJournal)?
    /// Makes the loop call `takeReport`.
    var wakeTask: (@Sendable () -> Void)!

    private let reported = Atomic<UInt64>(0)
    private let isWakeScheduled = Atomic<Bool>(false)
    private let stalled = Atomic<Bool>(false)
    /// When the loop stopped reading clients because of the journal's backlog; 0 if it reads them.
    private let heldBackNs = Atomic<UInt64>(0)
    /// Since when a sync has been awaited and none has ended; 0 if none is awaited.
    private let silentNs = Atomic<UInt64>(0)

    init(_ journal: (any LoopJournal)?) { self.journal = journal }

    var isHeldBack: Bool { heldBackNs.load(ordering: .relaxed) != 0 }

    /// See `StallWatch.isDiskStalled`.
    var isStalled: Bool {
        get { stalled.load(ordering: .relaxed) }
        set { stalled.store(newValue, ordering: .relaxed) }
    }

    /// Notes a commit. It wakes the loop once for all commits that the loop has not taken yet.
    func report(_ position: UInt64, waking eventLoop: any EventLoop) {
        reported.max(position, ordering: .releasing)
        if isWakeScheduled.exchange(true, ordering: .acquiringAndReleasing) { return }
        eventLoop.execute(wakeTask)
    }

    func takeReport() -> UInt64 {
        isWakeScheduled.store(false, ordering: .sequentiallyConsistent)
        return reported.load(ordering: .sequentiallyConsistent)
    }

    /// - Returns: true if the journal's backlog has just become too long.
    @inline(__always)
    func beginHold(nowNs: UInt64) -> Bool {
        guard let journal, journal.isOverBacklog, !isHeldBack else { return false }
        heldBackNs.store(max(1, nowNs), ordering: .relaxed)
        return true
    }

    /// - Returns: true if the backlog has just become short enough again.
    func endHold() -> Bool {
        guard let journal, isHeldBack, !journal.isOverBacklog else { return false }
        heldBackNs.store(0, ordering: .relaxed)
        return true
    }

    func beginSilence(nowNs: UInt64) {
        if silentNs.load(ordering: .relaxed) == 0 { restartSilence(nowNs: nowNs) }
    }

    /// - Parameter nowNs: nil if no sync is awaited.
    func restartSilence(nowNs: UInt64?) {
        silentNs.store(nowNs.map { max(1, $0) } ?? 0, ordering: .relaxed)
    }

    /// For how long the disk has ended no awaited sync, or its backlog has stopped the loop. A full
    /// disk counts only once it is exhausted and its backlog stops the loop.
    func stallNs(nowNs: UInt64) -> UInt64 {
        func elapsed(_ sinceNs: UInt64) -> UInt64 { sinceNs == 0 ? 0 : nowNs - min(nowNs, sinceNs) }
        let heldNs = elapsed(heldBackNs.load(ordering: .relaxed))
        if let journal, journal.isFull { return journal.isExhausted ? heldNs : 0 }
        return max(heldNs, elapsed(silentNs.load(ordering: .relaxed)))
    }
}
