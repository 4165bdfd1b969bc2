/// Elements ordered by the time at which they are due: a binary heap.
///
/// Nothing is ever cancelled. The owner checks whether an element that comes due still matters.
struct DueQueue<Element> {
    private var heap: [(dueMs: Int64, element: Element)] = []

    /// `Int64.max` if the queue is empty.
    var nextDueMs: Int64 { heap.first?.dueMs ?? .max }

    mutating func push(_ element: Element, dueMs: Int64) {
        heap.append((dueMs, element))
        var child = heap.count - 1
        while child > 0, heap[(child - 1) / 2].dueMs > dueMs {
            heap.swapAt(child, (child - 1) / 2)
            child = (child - 1) / 2
        }
    }

    /// Removes the earliest element if it is due.
    mutating func pop(nowMs: Int64) -> Element? {
        guard nextDueMs <= nowMs else { return nil }
        heap.swapAt(0, heap.count - 1)
        let first = heap.removeLast().element
        var parent = 0
        while 2 * parent + 1 < heap.count {
            var child = 2 * parent + 1
            if child + 1 < heap.count, heap[child + 1].dueMs < heap[child].dueMs { child += 1 }
            guard heap[child].dueMs < heap[parent].dueMs else { break }
            heap.swapAt(parent, child)
            parent = child
        }
        return first
    }
}
