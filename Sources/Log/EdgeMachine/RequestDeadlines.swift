/// Decides which requests of one connection have run out of time, whatever they wait for.
///
/// Requests are numbered in their order, and numbers wrap around. All requests that began between
/// two sweeps share one deadline, so an ordinary request never touches this. The server and the
/// simulator both use it.
public struct RequestDeadlines: Sendable {
    private struct Group {
        /// The number after that of its last request.
        var end: UInt32
        var dueSweep: Int64
    }

    /// Oldest first. Replies leave in order, so no group ends before those in front of it.
    private var groups: [Group] = []
    private var sweeps: Int64 = 0

    public init() {}

    /// Gives the request `number`, which begins now, the wait that its caller has asked for.
    ///
    /// - Parameter replied: the number of the first request whose reply has not been released.
    public mutating func allow(
        waitMs: Int64, for number: UInt32, replied: UInt32, _ timeout: RequestTimeout
    ) {
        precondition(waitMs >= 0)
        dropGroups(before: replied)
        let dueSweep = sweeps + 1 + timeout.requestSweeps
        if number != groups.last?.end ?? replied {
            groups.append(Group(end: number, dueSweep: dueSweep))
        }
        let waitSweeps = (waitMs + RequestTimeout.sweepMs - 1) / RequestTimeout.sweepMs
        groups.append(Group(end: number &+ 1, dueSweep: dueSweep + waitSweeps))
    }

    /// Shortens the deadline of the requests before `next` by the time that they have waited for
    /// their turn. They still get at least the time between two sweeps.
    ///
    /// - Parameter replied: the number of the first request whose reply has not been released.
    public mutating func backdate(
        byMs waitedMs: Int64, before next: UInt32, replied: UInt32, _ timeout: RequestTimeout
    ) {
        precondition(waitedMs >= 0)
        dropGroups(before: replied)
        guard next != groups.last?.end ?? replied else { return }
        let waitedSweeps = (waitedMs + RequestTimeout.sweepMs / 2) / RequestTimeout.sweepMs
        let leftSweeps = max(1, timeout.requestSweeps - waitedSweeps)
        groups.append(Group(end: next, dueSweep: sweeps + 1 + leftSweeps))
    }

    /// Call it every `RequestTimeout.sweepMs`. An idle connection costs O(1), and holds no memory.
    ///
    /// - Parameters:
    ///   - replied: the number of the first request whose reply has not been released.
    ///   - next: the number that the next request will get.
    /// - Returns: the number before which every request must get a reply now; nil if none must.
    public mutating func sweep(replied: UInt32, next: UInt32, _ timeout: RequestTimeout) -> UInt32?
    {
        guard replied != next else {
            groups = []
            return nil
        }
        sweeps += 1
        dropGroups(before: replied)
        if next != groups.last?.end {
            groups.append(Group(end: next, dueSweep: sweeps + timeout.requestSweeps))
        }
        let due = groups.firstIndex { $0.dueSweep > sweeps } ?? groups.count
        guard due > 0 else { return nil }
        let end = groups[due - 1].end
        groups.removeFirst(due)
        return end
    }

    private mutating func dropGroups(before replied: UInt32) {
        let done = groups.firstIndex { Int32(bitPattern: $0.end &- replied) > 0 } ?? groups.count
        groups.removeFirst(done)
    }
}
