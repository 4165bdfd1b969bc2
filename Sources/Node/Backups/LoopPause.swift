import Dispatch
import EdgeServer
import EdgeStores
import NIOCore
import Synchronization

/// Blocks all event loops of a node for a moment, and notes where each one's journal ends.
///
/// While every loop of a cluster is blocked, no entry is added and no message is sent or received.
/// The journals up to the noted positions then equal those after a power failure of all nodes.
final class LoopPause: Sendable {
    /// The loops resume by themselves after this time. With the 200 ms between two beacons it is
    /// below the 900 ms of silence after which shards fail over.
    static let limitMs = 500

    private struct State {
        var positions: [UInt64?]
        var isReleased = false
        var hasExpired = false
    }

    private let state: Mutex<State>
    private let arrivals = MonotonicSemaphore()
    private let gate = MonotonicSemaphore()
    private let count: Int
    private let deadline = DispatchTime.now() + .milliseconds(LoopPause.limitMs)

    init(_ loops: [NodeLoop]) {
        count = loops.count
        state = Mutex(State(positions: Array(repeating: nil, count: loops.count)))
        for (index, loop) in loops.enumerated() {
            loop.eventLoop.execute { self.block(index, at: loop.lastPosition) }
        }
    }

    private func block(_ index: Int, at position: UInt64) {
        state.withLock { $0.positions[index] = position }
        arrivals.signal()
        guard gate.wait(timeout: deadline) == .timedOut else { return }
        state.withLock { if !$0.isReleased { $0.hasExpired = true } }
    }

    /// Blocks until all loops have stopped. Call it once.
    ///
    /// - Returns: the journal's position by loop; nil if a loop did not stop in time.
    func positions() -> [UInt64]? {
        for _ in 0..<count where arrivals.wait(timeout: deadline) == .timedOut { return nil }
        return state.withLock { $0.positions.compactMap(\.self) }
    }

    /// Lets the loops continue.
    ///
    /// - Returns: false if a loop had resumed by itself.
    @discardableResult
    func release() -> Bool {
        let (isFirst, hasExpired) = state.withLock { state in
            defer { state.isReleased = true }
            return (!state.isReleased, state.hasExpired)
        }
        for _ in 0..<count where isFirst { gate.signal() }
        return !hasExpired
    }
}
