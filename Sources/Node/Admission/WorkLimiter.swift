/// Limits the jobs that are under way. Further ones wait in order, each until its deadline.
///
/// It does no I/O and reads no clock. The caller starts or rejects each job that it gets back.
public struct WorkLimiter<Job> {
    public enum Verdict: Sendable {
        /// The job has a place, which `finish` must free.
        case start
        case wait
        case reject
    }

    private let places: Int
    private let capacity: Int
    private var queue: ArraySlice<(job: Job?, size: Int, deadlineMs: Int64)> = []
    private var queuedSize = 0
    public private(set) var running = 0

    /// - Parameter capacity: the most that the sizes of the waiting jobs may add up to.
    public init(places: Int, capacity: Int) {
        precondition(places > 0)
        (self.places, self.capacity) = (places, capacity)
    }

    public var waiting: Int { queue.count }

    /// Rejects a job if the queue is full, or has stopped moving.
    public mutating func add(_ job: Job, size: Int = 1, deadlineMs: Int64, nowMs: Int64) -> Verdict
    {
        precondition(size > 0)
        if running < places {
            running += 1
            return .start
        }
        guard queuedSize + size <= capacity, queue.first?.deadlineMs ?? .max > nowMs else {
            return .reject
        }
        queue.append((job, size, deadlineMs))
        queuedSize += size
        return .wait
    }

    /// Ends a job. `next` takes its place, and `overdue` are to be rejected.
    public mutating func finish(nowMs: Int64) -> (next: Job?, overdue: [Job]) {
        precondition(running > 0)
        let overdue = removeOverdue(nowMs: nowMs)
        if queue.isEmpty { running -= 1 }
        return (removeFirst(), overdue)
    }

    /// Removes the jobs at the front whose deadlines have passed.
    public mutating func removeOverdue(nowMs: Int64) -> [Job] {
        var overdue: [Job] = []
        while queue.first?.deadlineMs ?? .max <= nowMs, let job = removeFirst() {
            overdue.append(job)
        }
        return overdue
    }

    private mutating func removeFirst() -> Job? {
        guard !queue.isEmpty else { return nil }
        // A slice's storage would keep the job alive.
        let job = queue[queue.startIndex].job.take()
        queuedSize -= queue.removeFirst().size
        if queue.isEmpty { queue = [] }
        return job
    }
}

extension WorkLimiter: Sendable where Job: Sendable {}
