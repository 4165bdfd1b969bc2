import EdgeMachine
import EdgeTypes

/// Runs one kind of `SharedReads` on an event loop: it has the timer and the limit, and hands out
/// the results.
package final class LoopReads<Key: Hashable> {
    package typealias Caller = (CoreAnswer) -> Void

    private final class Read {
        let number: UInt64
        var sweeps = 0
        /// Its callers, once later ones no longer wait for it to end.
        var detached: [Caller]?

        init(number: UInt64) { self.number = number }
    }

    private static var callerLimit: Int { 262_144 }
    /// The loop reads its sockets after this many replies, so that a crowd holds up no grab.
    private static var repliesPerTurn: Int { 128 }

    private unowned let coordinator: Coordinator
    private let read: (Key, @escaping Caller) -> Void
    private var reads: SharedReads<Key, Caller>
    private var running: [Key: Read] = [:]
    private var ready = ArraySlice<(caller: Caller?, result: CoreAnswer)>()
    private var begun: UInt64 = 0
    /// Includes those in `ready` and those of detached reads.
    private var callerCount = 0
    private var isTimerSet = false
    private var isReplying = false

    /// - Parameter read: reads a key, and calls its second argument once, on the loop.
    package init(
        _ coordinator: Coordinator, burst: Int = 4, read: @escaping (Key, @escaping Caller) -> Void
    ) {
        self.coordinator = coordinator
        self.read = read
        reads = SharedReads(burst: burst)
    }

    package var counts: ReadCounts {
        var counts = reads.counts
        counts.waiting = callerCount
        return counts
    }

    private var nowNs: UInt64 { coordinator.host.uptimeNs }

    /// Calls `then` once, with the result of a read that begins no earlier than this call.
    ///
    /// - Returns: false if the caller was rejected.
    @discardableResult
    package func ask(_ key: Key, isPaced: Bool, then: @escaping Caller) -> Bool {
        guard callerCount < Self.callerLimit else {
            coordinator.shedReads &+= 1
            let text = "\(Self.callerLimit) reads are waiting, which is the limit; try again"
            then(.error(.tryAgain, text))
            return false
        }
        callerCount += 1
        reads.add(then, to: key, isPaced: isPaced)
        begin(key)
        return true
    }

    /// Lets later callers pass a read that has lasted from one sweep to the next. It may be waiting
    /// for a node that has been replaced.
    package func sweep() {
        for (key, slow) in running.sorted(by: { $0.value.number < $1.value.number }) {
            slow.sweeps += 1
            guard slow.sweeps > 1 else { continue }
            slow.detached = end(key)
            begin(key)
        }
    }

    private func begin(_ key: Key) {
        guard reads.begin(key, nowNs: nowNs) else { return }
        reads.setInterval(ms: ReadPace.intervalMs(nodes: coordinator.host.nodeCount))
        setTimer()
        begun += 1
        let own = Read(number: begun)
        running[key] = own
        read(key) { [self] result in
            for caller in own.detached ?? end(key) { ready.append((caller, result)) }
            if !isReplying { reply() }
            begin(key)
        }
    }

    private func end(_ key: Key) -> [Caller] {
        running[key] = nil
        return reads.finish(key)
    }

    private func reply() {
        isReplying = true
        // A long queue gets a larger share, or it would grow while pipelines are being read.
        for _ in 0..<min(ready.count, max(Self.repliesPerTurn, ready.count / 32)) {
            // A slice keeps what it has dropped, so the caller is taken out first.
            let caller = ready[ready.startIndex].caller.take()
            let result = ready.removeFirst().result
            callerCount -= 1
            caller?(result)
        }
        precondition(callerCount >= reads.callerCount)
        isReplying = !ready.isEmpty
        guard isReplying else { return ready = [] }
        if ready.startIndex > ready.count { ready = Array(ready)[...] }
        // The pause begins after the tasks that write these replies.
        coordinator.host.post { [self] in coordinator.wait(ms: 1) { [self] in reply() } }
    }

    private func setTimer() {
        guard !isTimerSet, let dueNs = reads.dueNs else { return }
        isTimerSet = true
        coordinator.host.wait(ns: dueNs - min(dueNs, nowNs)) { [self] in
            while let key = reads.nextDue(nowNs: nowNs) { begin(key) }
            isTimerSet = false
            setTimer()
        }
    }
}
