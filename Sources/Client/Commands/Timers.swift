extension Command<Int64> {
    /// `TIMER.SET`: sets or replaces a timer, and returns the time of its next firing.
    ///
    /// - Parameter json: the data that each `timer.fired` event carries.
    public static func timerSet(
        _ name: String, _ schedule: TimerSchedule, json: String? = nil, missed: MissedFirings? = nil
    ) -> Self {
        var command = Request("TIMER.SET", .idempotent).with(name)
        switch schedule {
        case .at(let timeMs): command = command.option("AT", timeMs)
        case .cron(let expression, let zone):
            command = command.option("CRON", expression).option("ZONE", zone)
        }
        command = command.option("DATA", json).option("MISSED", missed?.rawValue)
        return Self(command, changes: [CacheKey(.timer, name)]) { try $0[0].integer() }
    }
}

extension Command<Bool> {
    /// `TIMER.CANCEL`: removes a timer. Returns false if no such timer was waiting to fire.
    public static func timerCancel(_ name: String) -> Self {
        let command = Request("TIMER.CANCEL", .atMostOnce).with(name)
        return Self(command, changes: [CacheKey(.timer, name)]) { try $0.integer() != 0 }
    }
}

extension Command<TimerInfo> {
    /// `TIMER.INFO`: shows a timer. An unknown one has no times and has fired 0 times.
    public static func timerInfo(_ name: String) -> Self {
        Self(Request("TIMER.INFO", .readOnly).with(name), cacheKey: CacheKey(.timer, name)) {
            try TimerInfo($0)
        }
    }
}

extension Command<Page<String>> {
    /// `TIMER.LIST`: lists the names of the timers that will fire.
    public static func timerList(cursor: String? = nil, count: Int? = nil) -> Self {
        let command = Request("TIMER.LIST", .readOnly)
        return page(command, cursor: cursor, count: count) { try $0.text() }
    }
}

/// When a timer fires. There is no relative time, because its retry would set another timer.
public enum TimerSchedule: Sendable {
    case at(ms: Int64)
    /// A cron expression in an IANA time zone, which it needs if it names an hour or a date.
    case cron(String, zone: String? = nil)
}

/// Whether the firings that fell into an outage become one event, or none.
public enum MissedFirings: String, Sendable { case once, skip }

/// A timer.
public struct TimerInfo: Hashable, Sendable {
    public let nextMs: Int64?
    public let lastMs: Int64?
    public let fired: Int
    public let cron: String?
    public let zone: String?
    public let json: String?
    /// The complete reply, for the fields that have no property.
    public let reply: Reply

    init(_ reply: Reply) throws {
        nextMs = try reply["next"].nonzero()
        lastMs = try reply["last"].nonzero()
        fired = try reply["fired"].count()
        cron = try reply["cron"].optional?.text()
        zone = try reply["zone"].optional?.text()
        json = try reply["data"].optional?.text()
        self.reply = reply
    }
}
