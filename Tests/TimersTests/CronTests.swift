import Testing
import Timers

/// Unix ms of a UTC time such as "2026-03-29 01:00", with optional seconds. It counts days one
/// year at a time, so that it shares no formula with the code under test.
private func utc(_ text: String) -> Int64 {
    let numbers = text.split { !$0.isNumber }.map { Int64($0)! } + [0, 0, 0]
    func isLeap(_ year: Int64) -> Bool { year % 400 == 0 || (year % 4 == 0 && year % 100 != 0) }
    let lengths: [Int64] = [31, isLeap(numbers[0]) ? 29 : 28, 31, 30, 31, 30, 31, 31, 30, 31, 30]
    var days = lengths.prefix(Int(numbers[1]) - 1).reduce(numbers[2] - 1, +)
    for year in 1970..<numbers[0] { days += isLeap(year) ? 366 : 365 }
    let minutes = (days * 24 + numbers[3]) * 60 + numbers[4]
    return (minutes * 60 + numbers[5]) * 1000
}

/// A few real clock changes, as the offset in minutes from each UTC time onward.
private struct SampleZones: TimeZoneRules {
    private static let changes: [String: [(atMs: Int64, minutes: Int)]] = [
        "Shanghai": [(.min, 480)],
        "Honolulu": [(.min, -600)],
        "Berlin": [(.min, 60), (utc("2026-03-29 01:00"), 120), (utc("2026-10-25 01:00"), 60)],
        "New_York": [
            (.min, -300), (utc("2026-03-08 07:00"), -240), (utc("2026-11-01 06:00"), -300),
        ],
        "Lord_Howe": [(.min, 660), (utc("2026-04-04 15:00"), 630), (utc("2026-10-03 15:30"), 660)],
        "Apia": [(.min, -600), (utc("2011-12-30 10:00"), 840)],
    ]

    func offsetSeconds(in zone: String, atMs: Int64) -> Int? {
        Self.changes[zone]?.last { $0.atMs <= atMs }.map { $0.minutes * 60 }
    }
}

private struct ScriptedZones: TimeZoneRules {
    let offset: @Sendable (_ ms: Int64) -> Int?

    func offsetSeconds(in zone: String, atMs: Int64) -> Int? { offset(atMs) }
}

/// An expression, a starting time and the firings that follow it, all in UTC.
struct CronExample: Sendable, CustomTestStringConvertible {
    let text: String
    let zone: String
    let start: String
    let firings: [String]

    init(_ text: String, in zone: String = "UTC", after start: String, _ firings: String...) {
        self.text = text
        self.zone = zone
        self.start = start
        self.firings = firings
    }

    var testDescription: String { "\(text) in \(zone) after \(start)" }

    func check() throws {
        let expression = try CronExpression(text)
        var previous = utc(start)
        for firing in firings.map(utc) {
            for ms in [previous, (previous + firing) / 2, firing - 1] {
                #expect(expression.next(afterMs: ms, zone: zone, rules: SampleZones()) == firing)
            }
            previous = firing
        }
    }
}

@Suite struct CronTests {
    // 1 January 2026 is a Thursday.
    static let vixie: [CronExample] = [
        .init("* * * * *", after: "2026-12-31 23:58:30", "2026-12-31 23:59", "2027-01-01"),
        .init("*/25 9 * * *", after: "2026-01-01 09:25", "2026-01-01 09:50", "2026-01-02 09:00"),
        .init("0 0 * * 1-5", after: "2026-01-01", "2026-01-02", "2026-01-05"),
        .init("0 0 * * 7", after: "2026-01-01", "2026-01-04", "2026-01-11"),
        .init("0 0 13 * FRI", after: "2026-01-03", "2026-01-09", "2026-01-13", "2026-01-16"),
        .init("0 0 */2 * FRI", after: "2026-01-01", "2026-01-09", "2026-01-23"),
        .init("0 0 31 * *", after: "2026-01-31", "2026-03-31", "2026-05-31"),
        .init("0 0 30 2 MON", after: "2026-02-17", "2026-02-23", "2027-02-01"),
        .init("0 0 29 2 *", after: "2096-01-01", "2096-02-29", "2104-02-29"),
        .init("0 0 29 2 *", after: "1997-01-01", "2000-02-29"),
        .init("@yearly", after: "2286-11-20 17:46:40", "2287-01-01"),
    ]

    static let quartz: [CronExample] = [
        .init("* * * * * *", after: "1970-01-01", "1970-01-01 00:00:01", "1970-01-01 00:00:02"),
        .init("5/30 1 * * * ?", after: "2026-01-01 00:01:35", "2026-01-01 01:01:05"),
        .init("0 0 10 ? * 2", after: "2026-01-01", "2026-01-05 10:00", "2026-01-12 10:00"),
        .init("0 0 0 L * ?", after: "2028-01-01", "2028-01-31", "2028-02-29"),
        .init("0 0 0 L-3 * ?", after: "2026-01-01", "2026-01-28", "2026-02-25"),
        .init("0 0 0 L-30 * ?", after: "2026-01-01", "2026-03-01", "2026-05-01"),
        .init("0 0 0 LW * ?", after: "2026-04-01", "2026-04-30", "2026-05-29"),
        .init("0 0 0 L-3W * ?", after: "2026-03-01", "2026-03-27"),
        .init("0 0 0 15W 1,2,8 ?", after: "2026-01-01", "2026-01-15", "2026-02-16", "2026-08-14"),
        .init("0 0 0 1W * ?", after: "2026-07-02", "2026-08-03"),
        .init("0 0 0 31W * ?", after: "2027-04-01", "2027-05-31"),
        .init("0 0 0 ? * 6L", after: "2026-01-01", "2026-01-30", "2026-02-27"),
        .init("0 0 0 ? * 6#3", after: "2026-01-01", "2026-01-16", "2026-02-20"),
        .init("0 0 0 ? 2 MON#5", after: "2072-03-01", "2112-02-29"),
        .init("0 0 0 1 1 ? 2030,2199", after: "2026-01-01", "2030-01-01", "2199-01-01"),
        .init("0 0 0 1 1 ? *", after: "2199-01-01", "2200-01-01"),
    ]

    static let zoned: [CronExample] = [
        .init("0 0 1 * *", in: "Shanghai", after: "2026-01-01", "2026-01-31 16:00"),
        .init("0 20 31 12 *", in: "Honolulu", after: "1970-01-01", "1970-01-01 06:00"),
        // Skipped local times fire once, when the gap ends.
        .init(
            "30 2 * * *", in: "Berlin", after: "2026-03-28 01:30",
            "2026-03-29 01:00", "2026-03-30 00:30"),
        .init(
            "*/20 * * * *", in: "Berlin", after: "2026-03-29 00:40",
            "2026-03-29 01:00", "2026-03-29 01:20"),
        .init("30 2 * * *", in: "New_York", after: "2026-03-08", "2026-03-08 07:00"),
        .init(
            "15,45 2 * * *", in: "Lord_Howe", after: "2026-10-03",
            "2026-10-03 15:30", "2026-10-03 15:45"),
        .init(
            "0 12 * * *", in: "Apia", after: "2011-12-29 22:00",
            "2011-12-30 10:00", "2011-12-30 22:00"),
        // Repeated local times fire at their first occurrence only.
        .init(
            "30 2 * * *", in: "Berlin", after: "2026-10-24 00:30",
            "2026-10-25 00:30", "2026-10-26 01:30"),
        .init("30 2 * * *", in: "Berlin", after: "2026-10-25 01:10", "2026-10-26 01:30"),
        .init(
            "* * * * * *", in: "Berlin", after: "2026-10-25 00:59:58",
            "2026-10-25 00:59:59", "2026-10-25 02:00", "2026-10-25 02:00:01"),
        .init(
            "0 * * * *", in: "New_York", after: "2026-11-01 04:00",
            "2026-11-01 05:00", "2026-11-01 07:00"),
        .init(
            "*/15 * * * *", in: "Lord_Howe", after: "2026-04-04 14:30",
            "2026-04-04 14:45", "2026-04-04 15:30"),
    ]

    static let synonyms: [(String, String)] = [
        ("@hourly", "0 * * * *"), ("@Daily", "0 0 * * *"), ("@weekly", "0 0 * * SUN"),
        ("@monthly", "0 0 1 * *"), ("@annually", "@yearly"), ("@midnight", "@daily"),
        (" 0\t0 \r\n*\u{A0}jan Mon ", "0 0 * 1 1"), ("0 0 ? * 1", "0 0 * * 1"),
        ("1-10/4,30 * * * *", "1,5,9,30 * * * *"), ("0 0 * * 0-7", "0 0 * * *"),
        ("0 0 * * FRI-SUN", "0 0 * * 0,5,6"), ("0 0 10 * * MON", "0 10 * * 1"),
        ("0 0 0 ? * FRI-MON", "0 0 0 ? * 1,2,6,7"), ("0 0 22-2/2 * * ?", "0 0 0,2,22 * * ?"),
        ("0 0 0 30-2 NOV-JAN ?", "0 0 0 1,2,30,31 1,11,12 ?"), ("/20 * * * * ?", "0/20 * * * * *"),
        ("0 0 0 ? * L", "0 0 0 ? * SAT"), ("0 0 0 ? * fril", "0 0 0 ? * 6L"),
        ("0 0 0 1 1 ? 2100/40", "0 0 0 1 1 ? 2100,2140,2180"),
    ]

    static let mistakes: [(String, String)] = [
        ("", "has 0 fields"), ("* * * *", "has 4 fields"), ("* * * * * * * *", "has 8 fields"),
        ("@reboot", "'@reboot' is not a cron macro"), ("@daily 5", "'@daily 5' is not"),
        ("60 * * * *", "'60' in the minute field is not valid; use 0-59"),
        ("0 1,24 * * *", "'24' in the hour field"), ("0 0 0 * *", "'0' in the day-of-month"),
        ("0 0 * MON *", "use 1-12 or JAN-DEC"), ("0 0 * * 8", "'8' in the day-of-week"),
        ("0 0 L * *", "need six fields"), ("*/0 * * * *", "from 1 to 60"),
        ("*/2/2 * * * *", "invalid step"), ("1,,2 * * * *", "empty list item"),
        ("1-2-3 * * * *", "'1-2-3'"), ("-1 * * * *", "'-1'"), ("+1 * * * *", "'+1'"),
        ("99999999999999999999 * * * * *", "second field"), ("0 0 0 ? * 0", "Sunday is 1"),
        ("0 0 0 1 * MON", "one must be ? or *"), ("0 0 0 L-31 * ?", "'L-31'"),
        ("0 0 0 W * ?", "'W'"), ("0 0 0 1,L * ?", "on its own"), ("0 0 0 ? * 6#6", "'6#6'"),
        ("0 0 0 * * ? 2200", "use 1970-2199"), ("0 0 0 * * ? 2030-2020", "runs backwards"),
        ("a\u{1B}\u{202E}b * * * *", "'a\u{FFFD}\u{FFFD}b'"),
        (String(repeating: "x", count: 99) + " * * * *", "'\(String(repeating: "x", count: 45))."),
        (String(repeating: " ", count: 248) + "* * * * *", "has 257 bytes; at most 256"),
    ]

    @Test("five fields fire as in Vixie cron", arguments: vixie)
    func fiveFields(example: CronExample) throws { try example.check() }

    @Test("six and seven fields fire as in Quartz", arguments: quartz)
    func quartzFields(example: CronExample) throws { try example.check() }

    @Test("a local time fires once, whatever the clocks do", arguments: zoned)
    func clockChanges(example: CronExample) throws { try example.check() }

    @Test("two spellings of a schedule are equal", arguments: synonyms)
    func spellings(one: String, other: String) throws {
        #expect(try CronExpression(one) == CronExpression(other))
    }

    @Test("an error says what is wrong", arguments: mistakes)
    func errors(text: String, message: String) throws {
        let error = try #require(throws: CronError.self) { try CronExpression(text) }
        #expect(error.description.contains(message))
    }

    @Test(
        "an expression without a future firing gives nil",
        arguments: ["0 0 30 2 *", "0 0 0 L-30 4 ?", "0 0 0 29 2 ? 2100", "* * * * * ? 2025"])
    func never(text: String) throws {
        let next = try CronExpression(text).next(
            afterMs: utc("2026-01-01"), zone: "Berlin", rules: SampleZones())
        #expect(next == nil)
    }

    @Test("UTC needs no rules, and an unknown zone gives nil")
    func zoneLookup() throws {
        let hourly = try CronExpression("@hourly")
        let forbidden = ScriptedZones { _ in
            Issue.record("the rules were consulted")
            return nil
        }
        #expect(hourly.next(afterMs: 0, zone: "UTC", rules: forbidden) == 3_600_000)
        #expect(hourly.next(afterMs: 0, zone: "Atlantis", rules: SampleZones()) == nil)
    }

    @Test("extreme times and offsets do not trap")
    func extremes() throws {
        let hourly = try CronExpression("@hourly")
        #expect(hourly.next(afterMs: .min, zone: "Berlin", rules: SampleZones()) == 0)
        #expect(hourly.next(afterMs: .max, zone: "Berlin", rules: SampleZones()) == nil)
        #expect(hourly.next(afterMs: 0, zone: "Far", rules: ScriptedZones { _ in .min }) == nil)
    }
}
