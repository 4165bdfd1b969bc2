import Admission
import Testing

@Suite struct WorkLimiterTests {
    @Test("a job holds its place until it ends, and then the oldest one takes it")
    func order() {
        var limiter = WorkLimiter<Int>(places: 2, capacity: 20)
        let verdicts = (0..<5).map { limiter.add($0, size: 10, deadlineMs: 100, nowMs: 0) }
        #expect(verdicts == [.start, .start, .wait, .wait, .reject])
        let started = (0..<4).map { _ in limiter.finish(nowMs: 1).next }
        #expect(started == [2, 3, nil, nil])
        #expect(limiter.running == 0 && limiter.waiting == 0)
    }

    @Test("an overdue job is never started, and a queue that has stopped takes no more")
    func deadlines() {
        var limiter = WorkLimiter<Int64>(places: 1, capacity: 100)
        for job in Int64(0)..<4 { _ = limiter.add(job, deadlineMs: 10 * job, nowMs: 0) }
        let late = limiter.add(9, deadlineMs: 99, nowMs: 10)
        let swept = limiter.removeOverdue(nowMs: 10)
        let (next, overdue) = limiter.finish(nowMs: 25)
        #expect(late == .reject && next == 3)
        #expect([swept, overdue] == [[1], [2]])
    }
}
