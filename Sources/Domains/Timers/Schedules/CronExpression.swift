/// A recurring schedule in the syntax of Vixie cron (five fields) or Quartz (six or seven).
///
/// Five fields are minute, hour, day of month, month and day of week, where Sunday is 0 or 7. If
/// both day fields are restricted, a day matches when either does. As in Vixie cron, a day field
/// that starts with `*`, such as `*/2`, does not count as restricted, so both fields must match.
///
/// Six fields put the second first, and a seventh is the year. Sunday is 1, only one day field may
/// be restricted, and that field may use `L`, `W` or `#`.
public struct CronExpression: Hashable, Sendable {
    // In these masks, bit n is set if the value n matches. No mask is empty.
    let seconds: UInt64
    let minutes: UInt64
    let hours: UInt64
    let months: UInt64
    let days: CronDays
    /// The matching years in ascending order, or nil if every year matches.
    let years: [Int]?

    /// The last millisecond of the year 9999. The limit keeps all arithmetic far from overflow.
    private static let latestMs: Int64 = 253_402_300_799_999

    /// True unless it fires alike in every hour of every day.
    var dependsOnZone: Bool {
        let isDaily =
            switch days {
            case .both(let daysOfMonth, let weekdays):
                daysOfMonth == CronDays.everyDayOfMonth && weekdays == CronDays.everyWeekday
            case .either(let daysOfMonth, let weekdays):
                daysOfMonth == CronDays.everyDayOfMonth || weekdays == CronDays.everyWeekday
            case .last, .workdayNearestLast, .workdayNearest, .lastWeekday, .nthWeekday: false
            }
        return !isDaily || hours.nonzeroBitCount < 24 || months.nonzeroBitCount < 12 || years != nil
    }

    /// The first firing strictly after `ms` (Unix ms); nil if there is none, or no such zone.
    ///
    /// Local times that a clock change skips fire once, at the end of the gap. A local time that
    /// comes twice fires only at its first occurrence. There are no firings before 1970 or after
    /// 9999. The zone "UTC" never consults `rules`; another zone takes four calls, and about
    /// twenty next to a clock change.
    public func next(afterMs ms: Int64, zone: String, rules: any TimeZoneRules) -> Int64? {
        guard ms < Self.latestMs else { return nil }
        let now = ms < 0 ? -1 : ms / 1000
        let firing: Int64?
        if zone == "UTC" {
            firing = firstMatch(atOrAfter: now + 1)
        } else {
            firing = firstFiring(after: now, on: WallClock(zone: zone, rules: rules))
        }
        guard let firing, firing <= Self.latestMs / 1000 else { return nil }
        return firing * 1000
    }

    private func firstFiring(after now: Int64, on clock: WallClock) -> Int64? {
        guard let passed = clock.highestReading(upTo: now),
            let match = firstMatch(atOrAfter: passed + 1),
            let firing = clock.firstInstant(reaching: match)
        else { return nil }
        // A timer must move forward even under rules that break the promises of `TimeZoneRules`.
        return max(firing, now + 1)
    }
}
