/// A cron expression in a time zone. It is a class so that timers with the same one can share it.
final class Schedule: Equatable, Sendable {
    /// As the user wrote it.
    let cron: String
    let zone: String
    /// Nil unless other schedulers read the expression differently.
    let ambiguity: String?
    private let expression: CronExpression

    fileprivate init(_ cron: String, zone: String) throws(CronError) {
        self.cron = cron
        self.zone = zone
        expression = try CronExpression(cron)
        ambiguity = CronExpression.ambiguity(of: cron)
    }

    var dependsOnZone: Bool { expression.dependsOnZone }

    func next(afterMs ms: Int64, _ rules: any TimeZoneRules) -> Int64? {
        expression.next(afterMs: ms, zone: zone, rules: rules)
    }

    static func == (one: Schedule, other: Schedule) -> Bool {
        one.cron == other.cron && one.zone == other.zone
    }
}

/// The schedules that were used lately, so that they are parsed once and shared.
struct ScheduleCache: Sendable {
    private struct Key: Hashable {
        var cron: String
        var zone: String
    }

    private static let limit = 1_024
    /// It is never iterated.
    private var schedules: [Key: Schedule] = [:]

    mutating func schedule(_ cron: String, zone: String) throws(CronError) -> Schedule {
        let key = Key(cron: cron, zone: zone)
        if let known = schedules[key] { return known }
        let schedule = try Schedule(cron, zone: zone)
        if schedules.count >= Self.limit { schedules = [:] }
        schedules[key] = schedule
        return schedule
    }
}
