public import EdgeMachine
import EdgeTypes
import EdgeWire

/// The commands of timers. A case's place is its number on the bus: add at the end.
enum TimerCommand: UInt8, CaseIterable {
    case set, cancel, info, list

    var spec: CommandSpec {
        var spec = declaration
        spec.isSafeToRepeat = self != .cancel
        return spec
    }

    private var declaration: CommandSpec {
        let name = CommandSpec.Argument("name", .id, help: "The timer's name.")
        return switch self {
        case .set:
            CommandSpec(
                "timer.set", [name] + Self.setOptions, role: .operator,
                reply: .array([.integer("next").orNull]),
                route: .post("/v1/timers/{name}/set"), effect: .keyed,
                help: "Sets or replaces a timer, with either AT or CRON. Each firing is one event.",
                replyHelp: "`[next-ms]`")
        case .cancel:
            CommandSpec(
                "timer.cancel", [name], role: .operator, reply: .value(.flag("cancelled")),
                route: .post("/v1/timers/{name}/cancel"), effect: .keyed, help: "Removes a timer.",
                replyHelp: "1, or 0 if no such timer was waiting to fire.")
        case .info:
            CommandSpec(
                "timer.info", [name], role: .operator,
                reply: .map([
                    .integer("next").orNull, .integer("last").orNull, .integer("fired"),
                    .text("cron").orNull, .text("zone").orNull, .text("data").orNull,
                ]),
                route: .get("/v1/timers/{name}"), help: "Shows a timer.",
                replyHelp: "A map: `next`, `last`, `fired`, `cron`, `zone`, `data`. An unknown "
                    + "timer has nulls, and `fired` 0.")
        case .list:
            CommandSpec(
                listing: "timer.list", role: .operator, route: .get("/v1/timers"),
                help: "Lists a page of the timers that will fire, in no particular order.")
        }
    }

    private static let setOptions: [CommandSpec.Argument] = [
        .init(
            "at", .text, .option, value: "ms",
            help: "Fire once: at Unix milliseconds, 2027-01-01T10:00:00+08:00 or +5m."),
        .init(
            "cron", .text, .option, value: "expression",
            help: "Fire repeatedly: five fields as in cron, or six or seven as in Quartz."),
        .init(
            "zone", .label, .option,
            help: "The time zone of CRON, by its IANA name, such as Asia/Shanghai. "
                + "Required if CRON names an hour, a day, a month or a year."),
        .init(
            "data", .json, .option, value: "json",
            help: "JSON of at most \(TimerDefinition.dataLimit) bytes, which each event carries."),
        .init(
            "missed", .choice(["once", "skip"]), .option, default: "once",
            help: "Firings that fell into an outage become one event, or none."),
        .init(
            "request", .request, .option, value: "id",
            help: "An id that makes a retry safe, also with a relative time."),
    ]
}

extension Domain {
    /// - Parameter zones: the rules by which `CRON … ZONE` finds local times.
    public static func timers(zones: any TimeZoneRules) -> Domain {
        Domain(
            id: TimerRecord.domain, name: "timers", help: "Set, cancel and list timers.",
            commands: TimerCommand.allCases.map(\.spec), itemLimit: TimerMachine.timerLimit
        ) { TimerMachine(zones: zones) }
    }
}

/// Rules that know no zone but UTC.
public struct OnlyUTC: TimeZoneRules {
    public init() {}

    public func offsetSeconds(in zone: String, atMs: Int64) -> Int? { zone == "UTC" ? 0 : nil }
}
