import EdgeMachine
import EdgeMemory
import EdgeTypes
import NIOCore

/// A loop's timers: the core's deadline, the resending of frames, and the sweep of connections.
final class LoopTimers {
    /// The least wait of a core that wants to go on. NIO reads no socket while a timer is due.
    private static let shortestWait = TimeAmount.microseconds(100)

    private unowned let loop: ServerLoop
    /// When the core wants its next step.
    private(set) var deadlineMs: UnixMs = .max
    private var deadline: Scheduled<Void>?
    /// Counts the deadline's timers, of which only the last is valid.
    private var generation: UInt64 = 0
    private var isResendScheduled = false
    private var sweep: RepeatedTask?

    init(_ loop: ServerLoop) { self.loop = loop }

    func setDeadline(_ next: UnixMs) {
        guard next != deadlineMs || deadline == nil else { return }
        deadlineMs = next
        armDeadline()
    }

    func cancelDeadline() {
        generation &+= 1
        deadline?.cancel()
        deadline = nil
    }

    func armDeadline() {
        cancelDeadline()
        guard deadlineMs != .max else { return }
        let delay = max(.milliseconds(min(deadlineMs - loop.now.wallMs, 60_000)), Self.shortestWait)
        deadline = loop.eventLoop.assumeIsolated().scheduleTask(in: delay) {
            [unowned self, armed = generation] in
            // NIO still runs a timer that was cancelled in the turn in which it came due.
            guard armed == generation, !loop.isHalted else { return }
            deadline = nil
            loop.tick()
            // The wall clock may lag behind the timer, and a long delay was cut short.
            if deadline == nil { armDeadline() }
        }
    }

    /// Steps the core later, so that it resends what other loops and nodes have not confirmed.
    func scheduleResend() {
        guard !isResendScheduled else { return }
        isResendScheduled = true
        loop.eventLoop.assumeIsolated().scheduleTask(in: .milliseconds(EffectBuffer.resendMs)) {
            [unowned self] in
            isResendScheduled = false
            loop.forceStep()
        }
    }

    func startSweeping() {
        guard sweep == nil else { return }
        let interval = TimeAmount.milliseconds(RequestTimeout.sweepMs)
        sweep = loop.eventLoop.scheduleRepeatedTask(initialDelay: interval, delay: interval) {
            [unowned loop] _ in loop.sweep()
        }
    }
}
