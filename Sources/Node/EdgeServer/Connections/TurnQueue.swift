import EdgeTypes
import NIOCore

/// Shares one event loop's time among its connections.
///
/// Connections with more input than a quantum wait here and get one quantum each, in turn. After
/// `ServerLimits.turnsNs` of that the loop polls its sockets again, so a client with a single
/// request, a peer's beacon or a timer waits for that long and not for the queue.
final class TurnQueue {
    private unowned let loop: ServerLoop
    private let clock: @Sendable () -> Instant
    private let limits: ServerLimits
    private var waiting = CircularBuffer<ClientConnection>()
    /// Time spent on turns since the sockets were last polled.
    private var spentNs: UInt64 = 0
    /// When the first read of this tick that is not tiny was admitted; 0 if there was none.
    private var admittedSinceNs: UInt64 = 0
    private var isTimerSet = false
    /// Bytes that connections may have added to their buffers since they were last counted.
    private var uncountedBytes = 0
    private let countAfterBytes: Int

    /// A read of at most this size holds a few requests only, and never waits.
    private static let tinyReadBytes = 256
    /// NIO polls no socket while a task is due, so the queue waits this long for it to do so.
    private static let pollWait = TimeAmount.microseconds(50)

    init(_ loop: ServerLoop) {
        self.loop = loop
        clock = loop.shared.settings.clock
        limits = loop.limits
        countAfterBytes = loop.limits.bufferedBytes / 16
    }

    /// True if a read of `size` bytes, at most a quantum, may be decoded without waiting its turn.
    @inline(__always)
    func admits(_ size: Int) -> Bool { size <= Self.tinyReadBytes || hasTime(for: size) }

    private func hasTime(for size: Int) -> Bool {
        didBuffer(size)
        let nowNs = clock().monotonicNs
        if admittedSinceNs == 0 { admittedSinceNs = nowNs }
        return nowNs &- admittedSinceNs < limits.directNs
    }

    /// A read was held back. It also shows that the sockets have just been polled.
    func didHold(_ size: Int) {
        spentNs = 0
        didBuffer(size)
    }

    /// Has the loop count its buffers early, if they may have grown by much.
    func didBuffer(_ size: Int) {
        uncountedBytes += size
        if uncountedBytes > countAfterBytes { loop.scheduleTick() }
    }

    func add(_ connection: ClientConnection) {
        waiting.append(connection)
        if spentNs < limits.turnsNs || !isTimerSet { loop.scheduleTick() }
    }

    /// Serves turns while there is time. At the start of a tick.
    @inline(__always)
    func serve() {
        admittedSinceNs = 0
        if !waiting.isEmpty || uncountedBytes > countAfterBytes { serveWaiting() }
    }

    private func serveWaiting() {
        if uncountedBytes > countAfterBytes {
            uncountedBytes = 0
            loop.enforceBufferBudget()
        }
        var lastNs = clock().monotonicNs
        while spentNs < limits.turnsNs, let connection = waiting.popFirst() {
            loop.statistics.turns &+= 1
            connection.takeTurn()
            let nowNs = clock().monotonicNs
            spentNs &+= nowNs &- lastNs
            lastNs = nowNs
        }
    }

    /// Makes sure that connections which still wait are served after the next poll.
    @inline(__always)
    func endTick() {
        if !waiting.isEmpty, !isTimerSet, spentNs >= limits.turnsNs { awaitPoll(attempts: 3) }
    }

    private func awaitPoll(attempts: Int) {
        isTimerSet = true
        let ticks = loop.statistics.ticks
        loop.eventLoop.assumeIsolated().scheduleTask(in: Self.pollWait) { [self, loop] in
            // Another tick may have used up the wait, and then NIO has not polled.
            if loop.statistics.ticks != ticks, attempts > 1 {
                return awaitPoll(attempts: attempts - 1)
            }
            isTimerSet = false
            spentNs = 0
            loop.scheduleTick()
        }
    }
}
