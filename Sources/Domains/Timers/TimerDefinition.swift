import EdgeMachine
import EdgeTypes
import JSON
import Quantities

/// What `TIMER.SET` says of a timer.
struct TimerDefinition: Equatable, Sendable {
    /// The most bytes of a timer's data, without white space.
    static let dataLimit = 4_096

    /// Nil for a timer that fires once, at `atMs`.
    var schedule: Schedule?
    var atMs: UnixMs = 0
    /// Compact JSON; empty if there is none.
    var data: [UInt8] = []
    var skipsMissed = false
}

extension TimerDefinition {
    init(
        _ arguments: CommandArguments, nowMs: UnixMs, zones: any TimeZoneRules,
        schedules: inout ScheduleCache
    ) throws(ArgumentError) {
        self.init()
        skipsMissed = arguments.text("missed") == "skip"
        if let given = arguments["data"] { data = try Self.compact(given) }
        switch (arguments.text("at"), arguments.text("cron"), arguments.text("zone")) {
        case (let at?, nil, nil): atMs = try Self.time(at, nowMs: nowMs)
        case (.some, nil, .some):
            throw ArgumentError("ZONE goes with CRON; give AT an offset, as in 10:00:00+08:00")
        case (nil, let cron?, let given):
            let zone = given ?? "UTC"
            guard zone == "UTC" || zones.offsetSeconds(in: zone, atMs: nowMs) != nil else {
                throw ArgumentError(
                    "ZONE \(QuantityError.quoted(zone)) is unknown; use an IANA name such as "
                        + "Asia/Shanghai")
            }
            do {
                schedule = try schedules.schedule(cron, zone: zone)
            } catch { throw ArgumentError("CRON: \(error)") }
        case (nil, nil, _), (.some, .some, _):
            throw ArgumentError("a timer needs either AT or CRON")
        }
    }

    private static func time(_ text: String, nowMs: UnixMs) throws(ArgumentError) -> UnixMs {
        // Thirteen digits are always plausible, and `Moment` takes ten times as long to say so.
        if text.utf8.count == 13, let ms = UnixMs(text), ms >= 1_000_000_000_000 { return ms }
        let moment: Moment
        do { moment = try Moment(text, as: .opening) } catch { throw ArgumentError("AT \(error)") }
        switch moment {
        case .at(let unixMs): return unixMs
        case .after(let ms): return nowMs + ms
        case .unset:
            guard text.lowercased() == "now" else {
                throw ArgumentError("AT 0 is no time; give Unix milliseconds, +5m or now")
            }
            return nowMs
        }
    }

    private static func compact(_ json: [UInt8]) throws(ArgumentError) -> [UInt8] {
        guard let compact = json.withUnsafeBytes({ JSONSlice(validating: $0)?.compacted() }) else {
            let depth = JSONSlice.maximumDepth
            throw ArgumentError("DATA must be valid JSON in UTF-8, nested at most \(depth) deep")
        }
        guard compact.count <= dataLimit else {
            throw ArgumentError("DATA has \(compact.count) bytes; the limit is \(dataLimit)")
        }
        return compact
    }
}
