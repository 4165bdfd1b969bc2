import EdgeMachine
import EdgeTypes
import Testing

@testable import CoreTestSupport
@testable import Timers

extension DomainCore {
    /// Restarts from a journal whose timers are as an earlier release wrote them.
    func restart(changingTimers change: (inout TimerRow) -> Void) throws {
        var schedules = ScheduleCache()
        for index in journal.indices {
            guard case .record(var record) = journal[index].entry,
                record.domain == TimerRecord.domain
            else { continue }
            var (reader, writer) = (FieldReader(record.bytes), FieldWriter())
            let stored = TimerRow(reading: &reader, &schedules)
            var timer = try #require(stored)
            change(&timer)
            timer.write(to: &writer)
            record.bytes = writer.bytes
            journal[index].entry = .record(record)
        }
        try restart(fromSnapshots: false)
    }
}
