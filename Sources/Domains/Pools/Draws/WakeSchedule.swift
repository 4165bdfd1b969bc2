import EdgeTypes

/// When each of some numbered items next needs to be looked at.
struct WakeSchedule {
    private var timesMs: [UnixMs] = []
    /// The latest first. An element is stale if its item has another time.
    private var queue: [(dueMs: UnixMs, item: Int)] = []
    private var lastStepMs: UnixMs = 0

    var dueMs: UnixMs { queue.last?.dueMs ?? .max }

    func dueMs(of item: Int) -> UnixMs { item < timesMs.count ? timesMs[item] : .max }

    /// It does nothing if the item is due earlier. The default is this step.
    mutating func wake(_ item: Int, atMs dueMs: UnixMs = 0) {
        guard dueMs < self.dueMs(of: item) else { return }
        while timesMs.count <= item { timesMs.append(.max) }
        timesMs[item] = dueMs
        var (low, high) = (0, queue.count)
        while low < high {
            let middle = (low + high) >> 1
            if queue[middle].dueMs > dueMs { low = middle + 1 } else { high = middle }
        }
        queue.insert((dueMs, item), at: low)
        if queue.count > 2 * timesMs.count + 64 { dropStale() }
    }

    /// Makes every scheduled item due if the clock was set back, so that no resend waits for it.
    @inline(__always)
    mutating func beginStep(nowMs: UnixMs) {
        if nowMs < lastStepMs { wakeAll() }
        lastStepMs = nowMs
    }

    private mutating func wakeAll() {
        for item in timesMs.indices where timesMs[item] != .max { wake(item) }
    }

    mutating func cancel(_ item: Int) { if item < timesMs.count { timesMs[item] = .max } }

    /// Takes the next due item off the schedule.
    mutating func takeDue(nowMs: UnixMs) -> Int? {
        while let (dueMs, item) = queue.last, dueMs <= nowMs {
            queue.removeLast()
            guard timesMs[item] == dueMs else { continue }
            cancel(item)
            return item
        }
        return nil
    }

    private mutating func dropStale() {
        let timesMs = timesMs
        var seen = Set<Int>()
        queue.removeAll { timesMs[$0.item] != $0.dueMs || !seen.insert($0.item).inserted }
    }
}
