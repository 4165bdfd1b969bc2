import Testing

@testable import NodeRuntime

@Suite("Returning freed memory")
struct TrimScheduleTests {
    @Test(
        "memory is trimmed soon after growth or at the limit, and a minute after a peak",
        arguments: [(900, 2_000, 5), (800, 800, 5), (800, 2_000, 60)])
    func pause(usedBytes: Int, limitBytes: Int, seconds: Int) {
        var schedule = TrimSchedule()
        let start = ContinuousClock.now
        schedule.trimmed(toBytes: 800, now: start)
        let first = (0...100).first {
            schedule.isDue(usedBytes: usedBytes, limitBytes: limitBytes, now: start + .seconds($0))
        }
        #expect(first == seconds)
    }
}
