/// A day of the Gregorian calendar, in the year 1 or later. Months and days count from 1.
struct CivilDate {
    static let secondsPerDay: Int64 = 86_400

    let year: Int
    let month: Int
    let day: Int

    var daysSince1970: Int {
        Self.firstDay(ofYear: year) + Self.daysBefore(month: month, in: year) + day - 1
    }

    /// The day of the week, where Sunday is 0. 1 January 1970 was a Thursday.
    var weekday: Int { (daysSince1970 % 7 + 7 + 4) % 7 }

    var daysInMonth: Int {
        Self.daysBefore(month: month + 1, in: year) - Self.daysBefore(month: month, in: year)
    }

    private static func firstDay(ofYear year: Int) -> Int {
        func leapYears(upTo year: Int) -> Int { year / 4 - year / 100 + year / 400 }
        return (year - 1970) * 365 + leapYears(upTo: year - 1) - leapYears(upTo: 1969)
    }

    /// The days of the year that precede a month; month 13 gives the length of the year.
    private static func daysBefore(month: Int, in year: Int) -> Int {
        // The formula spreads 367 days over twelve months, which gives February 30 days.
        let days = (367 * month - 362) / 12
        guard month > 2 else { return days }
        let isLeapYear = year % 4 == 0 && (year % 100 != 0 || year % 400 == 0)
        return days - (isLeapYear ? 1 : 2)
    }
}

extension CivilDate {
    init(daysSince1970 days: Int) {
        // 400 years have 146,097 days. Neither estimate is too low, and both are close.
        var year = 1971 + days * 400 / 146_097
        while Self.firstDay(ofYear: year) > days { year -= 1 }
        let dayOfYear = days - Self.firstDay(ofYear: year)
        var month = min(dayOfYear / 29 + 1, 12)
        while Self.daysBefore(month: month, in: year) > dayOfYear { month -= 1 }
        let day = dayOfYear - Self.daysBefore(month: month, in: year) + 1
        self.init(year: year, month: month, day: day)
    }
}
