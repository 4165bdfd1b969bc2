import NIOCore

/// The monotonic clock alone. `Instant` also reads the wall clock, which durations do not need.
@inline(__always)
func monotonicNowNs() -> UInt64 { NIODeadline.now().uptimeNanoseconds }

extension ClientConnection {
    /// Names the request that is about to take the position `nextIn`.
    @inline(__always)
    final func begin(_ command: CommandLabel) {
        if command != times.joining { beginRun(command) }
    }

    @inline(never)
    private final func beginRun(_ command: CommandLabel) { times.begin(command, at: nextIn) }

    /// Records the requests whose replies may leave.
    final func recordReleased() {
        times.record(upTo: released, nowNs: loop.releaseNs, in: &loop.durations)
    }
}

extension ServerLoop {
    /// From any thread.
    package final func readDurations() -> EventLoopFuture<CommandDurations> {
        eventLoop.submit { [unowned self] in durations }
    }
}
