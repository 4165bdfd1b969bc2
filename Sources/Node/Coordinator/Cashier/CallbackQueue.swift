import Admission

/// The providers' callbacks on one event loop. Each holds a place until its procedure has ended.
///
/// A procedure has several steps. If a whole burst began at once, all would advance together, and
/// all would run out of time.
package final class CallbackQueue {
    /// Serves the callback, and calls `done` once.
    package typealias Start = (_ done: @escaping () -> Void) -> Void

    private struct Job {
        let start: Start
        let reject: (ShedCause) -> Void
    }

    private static let places = 128
    private static let waitingBytes = 16 << 20
    /// What a waiting callback counts beyond the body and headers that it holds.
    private static let overheadBytes = 2_048

    private unowned let host: any CoordinatorHost
    /// By configured provider, so that an outage stays with its provider.
    private var limiters: [String: WorkLimiter<Job>] = [:]

    init(_ host: any CoordinatorHost) { self.host = host }

    package var counts: (running: Int, waiting: Int) {
        limiters.values.reduce((0, 0)) { ($0.0 + $1.running, $0.1 + $1.waiting) }
    }

    /// Calls either `start` or `reject`.
    ///
    /// - Parameter deadlineMs: how long the callback may wait, by the host's `uptimeNs`.
    package func add(
        from provider: String, heldBytes: Int, deadlineMs: Int64, start: @escaping Start,
        reject: @escaping (ShedCause) -> Void
    ) {
        let job = Job(start: start, reject: reject)
        let verdict = limiters[
            provider, default: WorkLimiter(places: Self.places, capacity: Self.waitingBytes)
        ].add(job, size: heldBytes + Self.overheadBytes, deadlineMs: deadlineMs, nowMs: nowMs)
        switch verdict {
        case .start: begin(job, of: provider)
        case .wait: break
        case .reject: shed([job], .queueFull)
        }
    }

    /// Rejects the overdue callbacks of providers whose procedures do not end.
    func sweep() {
        let nowMs = nowMs
        for provider in limiters.keys.sorted() {
            shed(limiters[provider]?.removeOverdue(nowMs: nowMs) ?? [], .overdue)
        }
    }

    private var nowMs: Int64 { Int64(host.uptimeNs / 1_000_000) }

    private func begin(_ job: Job, of provider: String) {
        job.start { [self] in
            guard let (next, overdue) = limiters[provider]?.finish(nowMs: nowMs) else { return }
            shed(overdue, .overdue)
            guard let next else { return }
            // Not at once: procedures that fail in their first step would recurse through the queue.
            host.post { [self] in begin(next, of: provider) }
        }
    }

    private func shed(_ jobs: [Job], _ cause: ShedCause) {
        for job in jobs { job.reject(cause) }
    }
}
