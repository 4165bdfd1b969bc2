import Simulator

/// A run's pending events, in the queue that it has chosen.
///
/// It chooses with a branch. A run that is generic over its queue would be compiled three times.
struct CapacityEvents: ~Copyable {
    private var ladder = LadderQueue()
    private var heap = HeapQueue()
    private let kind: CapacityQueue

    init(_ kind: CapacityQueue) { self.kind = kind }

    /// See `EventQueue.push`.
    @inline(never)
    mutating func push(timeNs: UInt64, payload: UInt32) {
        switch kind {
        case .ladder: ladder.push(timeNs: timeNs, payload: payload)
        case .heap: heap.push(timeNs: timeNs, payload: payload)
        }
    }

    mutating func pop() -> Event? {
        switch kind {
        case .ladder: ladder.pop()
        case .heap: heap.pop()
        }
    }

    /// The event that comes out after `index` others, where that is known. It changes no result.
    @inline(__always)
    func ahead(_ index: Int) -> Event? { ladder.upcoming(index) }
}
