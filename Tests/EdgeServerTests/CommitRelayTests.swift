import CAllocationCounter
import Synchronization
import Testing

@testable import EdgeServer

// The counter is per thread, so other tests do not disturb it. Sanitizers turn it off.
@Suite("Commit relay", .enabled(if: downpour_counts_allocations() == 1))
struct CommitRelayTests {
    private static let commits = 1_000

    /// The heap blocks that the commits leave behind.
    private func growth(wake: @escaping @Sendable () -> Void) -> Int64 {
        let relay = CommitRelay()
        relay.connect(nil, wake: wake)
        relay.committed(0)
        let before = downpour_live_allocations()
        for position in 1...Self.commits { relay.committed(UInt64(position)) }
        return withExtendedLifetime(relay) { downpour_live_allocations() - before }
    }

    @Test("However many commits are passed on, nothing grows with them")
    func constantMemory() {
        let woken = Atomic<Int>(0)
        #expect(growth { woken.add(1, ordering: .relaxed) } < Self.commits / 10)
        #expect(woken.load(ordering: .relaxed) == Self.commits + 1)
    }

    @Test("The measure notices one small block for each commit")
    func noticesGrowth() {
        final class Block: Sendable {}
        let kept = Mutex<[Block]>([])
        #expect(growth { kept.withLock { $0.append(Block()) } } >= Self.commits)
        #expect(kept.withLock { $0.count } == Self.commits + 1)
    }
}
