import Admission
import EdgeMachine
import NIOCore

/// The providers' callbacks on one event loop. Each holds a place until its procedure has ended.
///
/// A procedure has several steps. If a whole burst began at once, all would advance together, and
/// all would run out of time.
final class CallbackQueue {
    /// Serves the callback, and calls `done` once.
    typealias Start = (_ done: @escaping () -> Void) -> Void

    private struct Job {
        let start: Start
        let reject: (_ waitMs: Int64) -> Void
    }

    private static let places = 128
    private static let waitingBytes = 16 << 20
    /// What a waiting callback counts beyond the body and headers that it holds.
    private static let overheadBytes = 2_048

    private unowned let loop: ServerLoop
    /// By configured provider, so that an outage stays with its provider.
    private var limiters: [String: WorkLimiter<Job>] = [:]

    init(_ loop: ServerLoop) { self.loop = loop }

    var counts: (running: Int, waiting: Int) {
        limiters.values.reduce((0, 0)) { ($0.0 + $1.running, $0.1 + $1.waiting) }
    }

    /// Calls either `start` or `reject`. A callback waits for half of its timeout at most, which
    /// leaves the other half for its procedure.
    func add(
        from provider: String, heldBytes: Int, arrivalNs: UInt64, start: @escaping Start,
        reject: @escaping (_ waitMs: Int64) -> Void
    ) {
        let job = Job(start: start, reject: reject)
        let deadlineMs = Int64(arrivalNs / 1_000_000) + loop.limits.requestTimeout.ms / 2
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
        for provider in Array(limiters.keys) {
            shed(limiters[provider]?.removeOverdue(nowMs: nowMs) ?? [], .overdue)
        }
    }

    private var nowMs: Int64 { Int64(monotonicNowNs() / 1_000_000) }

    private func begin(_ job: Job, of provider: String) {
        job.start { [self] in
            guard let (next, overdue) = limiters[provider]?.finish(nowMs: nowMs) else { return }
            shed(overdue, .overdue)
            guard let next else { return }
            // Not at once: procedures that fail in their first step would recurse through the queue.
            loop.eventLoop.assumeIsolated().execute { [self] in begin(next, of: provider) }
        }
    }

    private func shed(_ jobs: [Job], _ cause: ShedCause) {
        for job in jobs { job.reject(loop.turns.shed(.callbacks, cause)) }
    }
}
