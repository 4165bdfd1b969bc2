public import EdgeMachine
import EdgeTypes

extension Projection {
    /// The table `timers`, and the event `timer.fired`.
    public static let timers = Projection(
        domain: TimerRecord.domain,
        tables: [
            Table(
                "timers", schema: 10,
                [
                    ("name", .id), ("cron", .text), ("zone", .text), ("data", .text),
                    ("next_at", .integer), ("last_at", .integer), ("fired", .integer),
                ])
        ], project: projectTimer)

    private static func projectTimer(_ record: DomainRecord, _: EntryHeader) -> Output? {
        guard let type = TimerRecord(rawValue: record.type) else { return nil }
        var reader = FieldReader(record.bytes)
        var output = Output()
        if type == .removed {
            output.rows = [("timers", [.text(reader.text().description)], nil)]
            return reader.isComplete ? output : nil
        }
        var schedules = ScheduleCache()
        guard let timer = TimerRow(reading: &reader, &schedules) else { return nil }
        let schedule = timer.definition.schedule
        let cells: [Cell] =
            [schedule?.cron, schedule?.zone, timer.dataText].map { $0.map(Cell.text) ?? .null } + [
                timer.isFinished ? .null : .integer(timer.dueMs),
                timer.fired == 0 ? .null : .integer(timer.lastMs), .integer(timer.fired),
            ]
        output.rows = [("timers", [.text(timer.name.description)], cells)]
        if type == .fired {
            let data = "{\"scheduled\":\(timer.lastMs),\"data\":\(timer.dataText ?? "null")}"
            output.event = (.timerFired, timer.name, data)
        }
        return output
    }
}
