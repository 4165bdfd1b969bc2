import Testing

@testable import EdgeRecovery

@Suite("When a checkpoint is due")
struct CheckpointScheduleTests {
    private let schedule = CheckpointSchedule(intervalMs: 3_600_000)

    @Test(
        "a shard as large as 1,000 entries waits for as many, for a day, or for a request",
        arguments: [
            (1_100, 1, 0, true), (1_100, 0, 0, false), (1_099, 23, 0, false), (101, 24, 0, true),
            (101, -900, 0, true), (100, 900, 100, false), (101, 0, 101, true), (101, 0, 100, false),
        ] as [(UInt64, Int64, UInt64, Bool)])
    func later(stored: UInt64, hours: Int64, requested: UInt64, isDue: Bool) {
        let last: CheckpointSchedule.Last = (100, 64_000, hours * 3_600_000)
        #expect(
            schedule.isDue(stored: stored, last: last, requested: requested, uptimeMs: 0) == isDue)
    }

    @Test("the first comes ten minutes after the start, unless the shard is empty")
    func first() {
        #expect(!schedule.isDue(stored: 1, last: nil, requested: 0, uptimeMs: 599_999))
        #expect(schedule.isDue(stored: 1, last: nil, requested: 0, uptimeMs: 600_000))
        #expect(!schedule.isDue(stored: 0, last: nil, requested: 0, uptimeMs: 600_000))
    }
}
