import CLoad
import Glibc
import Histogram
import NIOCore
import Simulator

/// The one thread of a show: its timers and its connections.
final class ShowLoop {
    /// The monotonic time. In a timer's action it is the time for which the timer was set, so that
    /// latencies include the generator's own delay and periods do not drift.
    private(set) var nowNs = LoadDriver.now()
    /// How long after their times the timers ran.
    private(set) var lateness = PoolTally.histogram()

    private var timers = LadderQueue()
    private var lastTimerNs: UInt64 = 0
    private var actions: [(() -> Void)?] = []
    private var freeActions: [Int] = []
    private var byDescriptor: [ShowLine?] = []
    private var unflushed: [ShowLine] = []
    private let poll = downpour_poll_open()
    private var events = [UInt32](repeating: 0, count: Int(DOWNPOUR_POLL_EVENTS))
    // SAFETY: owned by this object, and freed with it.
    private let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: 1 << 16, alignment: 8)

    deinit {
        buffer.deallocate()
        close(poll)
    }

    func at(ns: UInt64, _ action: @escaping () -> Void) {
        let slot = freeActions.popLast() ?? actions.count
        if slot == actions.count { actions.append(action) } else { actions[slot] = action }
        timers.push(timeNs: max(ns, nowNs, lastTimerNs), payload: UInt32(slot))
    }

    func after(ms: Int, _ action: @escaping () -> Void) { at(ns: time(inMs: ms), action) }

    /// The time after a wait. A wait that a node has named may be any number, so it is cut to a day.
    func time(inMs ms: Int) -> UInt64 { nowNs + UInt64(min(max(ms, 0), 86_400_000)) * 1_000_000 }

    /// Opens a line. A failure reaches its `onEnd` later, never during this call.
    func dial(_ line: ShowLine, to address: SocketAddress, tls: ClientTLS?) {
        do {
            try line.open(to: address, tls: tls)
            guard let descriptor = line.socket?.descriptor, downpour_poll_add(poll, descriptor) == 0
            else { throw LoadFailure(description: "cannot watch another connection") }
            while byDescriptor.count <= descriptor { byDescriptor.append(nil) }
            byDescriptor[Int(descriptor)] = line
        } catch {
            after(ms: 0) { line.end(.offline("\(error)")) }
        }
    }

    /// Writes the line's output before the loop next waits.
    func flushSoon(_ line: ShowLine) { unflushed.append(line) }

    func run(until isDone: () -> Bool) {
        while !isDone() {
            let isBehind = runTimers()
            while let line = unflushed.popLast() { line.write() }
            let count = downpour_poll_wait(poll, &events, isBehind ? 0 : 1)
            for event in events.prefix(Int(max(0, count))) {
                nowNs = LoadDriver.now()
                let line = byDescriptor[Int(event & ~DOWNPOUR_POLL_HANGUP)]
                line?.serve(buffer, hangsUp: event & DOWNPOUR_POLL_HANGUP != 0)
            }
            nowNs = LoadDriver.now()
        }
    }

    func closeAll() {
        for line in byDescriptor { line?.disconnect() }
    }

    /// A round is limited, so that a generator that is behind still reads replies.
    ///
    /// - Returns: true if more timers may be due.
    private func runTimers() -> Bool {
        let realNs = LoadDriver.now()
        for _ in 0..<256 {
            guard timers.nextTimeNs ?? .max <= realNs, let timer = timers.pop() else {
                return false
            }
            (nowNs, lastTimerNs) = (timer.timeNs, timer.timeNs)
            lateness.record(realNs - timer.timeNs)
            let action = actions[Int(timer.payload)].take()
            freeActions.append(Int(timer.payload))
            action?()
        }
        return true
    }
}
