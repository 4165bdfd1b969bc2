import EdgeMachine
import EdgeWire

/// The commands with which consumer groups read events. They belong to no shard.
package enum EventCommand: CaseIterable, Sendable {
    case read, ack, extend, nack, set, drop

    package static let help = "Read and acknowledge events as a consumer group."
    /// The most events of one read, and of one acknowledgement.
    static let countLimit = 1_000

    package var spec: CommandSpec {
        let group = CommandSpec.Argument("group", .id, help: "The consumer group's name.")
        let idsHelp = "Up to \(Self.countLimit) events' ids, separated by commas."
        let ids = CommandSpec.Argument("ids", .text, .oneOrMore, value: "id", help: idsHelp)
        var spec =
            switch self {
            case .read:
                CommandSpec(
                    "events.read", [group] + Self.readOptions, role: .events,
                    reply: .value(
                        .list("events", of: .row("Delivery", [.text("id"), .text("json")]))),
                    route: .post("/v1/events/{group}/read"),
                    help: "Delivers events to a group, which its first read creates.",
                    replyHelp: "An array of `[id, CloudEvent as JSON]`.")
            case .ack:
                CommandSpec(
                    "events.ack", [group, .init("id", .text, .oneOrMore, help: idsHelp)],
                    role: .events, reply: .value(.integer("acknowledged")),
                    route: .post("/v1/events/{group}/ack"),
                    help: "Acknowledges events, so that they are not delivered again.",
                    replyHelp: "The number of them that were not acknowledged yet.")
            case .extend:
                CommandSpec(
                    "events.extend", [group, ids, Self.lease], role: .events,
                    reply: .value(.integer("extended")), route: .post("/v1/events/{group}/extend"),
                    help: "Gives events that are taking long a new lease, counted from now.",
                    replyHelp: "The number of them that a reader had.")
            case .nack:
                CommandSpec(
                    "events.nack", [group, ids] + Self.nackOptions, role: .events,
                    reply: .value(.integer("returned")), route: .post("/v1/events/{group}/nack"),
                    help: "Gives events back, to be delivered again or to become dead letters.",
                    replyHelp: "The number of them that a reader had.")
            case .set:
                CommandSpec(
                    "events.set", [group] + Self.groupOptions, role: .events,
                    reply: .value(.flag("created")), route: .post("/v1/events/{group}/set"),
                    help: "Creates a group, or changes the options that are given.",
                    replyHelp: "1 if the group is new, and otherwise 0.")
            case .drop:
                CommandSpec(
                    "events.drop", [group], role: .operator, reply: .value(.flag("dropped")),
                    route: .post("/v1/events/{group}/drop"),
                    help: "Deletes a group, with its position.",
                    replyHelp: "1, or 0 if there was no such group.")
            }
        spec.isSafeToRepeat = self != .drop
        spec.inListener = .events
        return spec
    }

    static let byName = Dictionary(uniqueKeysWithValues: allCases.map { ($0.spec.name, $0) })

    private static let readOptions: [CommandSpec.Argument] = [
        .init(
            "count", .number(1...UInt64(countLimit)), .option, value: "n", default: "100",
            help: "The most events to deliver (100)."),
        .init(
            "wait", .number(0...30_000), .option, value: "ms", default: "0",
            help: "How long to wait if there is no event (0)."),
        lease,
        .init(
            "start", .choice(["oldest", "next"]), .option, default: "oldest",
            help: "The event that a new group starts with (oldest)."),
        .init(
            "counted", .choice(["yes", "no"]), .option, default: "no",
            help: "Whether each event says in `deliveries` how often it was delivered (no)."),
        .init(
            "types", .text, .option, value: "list",
            help: "The types that this reader takes. They are added to the group's."),
        .init(
            "attempts", .number(0...1_000_000), .option, value: "n",
            help: "The group's ATTEMPTS, if this read creates it or adds a type."),
        .init(
            "since", .number(0...UInt64(Int64.max)), .option, value: "ms",
            help: "In place of START: a new group starts with the events of this Unix time."),
        .init(
            "after", .choice(["store", "commit"]), .option,
            help: "The group's AFTER, if this read creates it or adds a type."),
    ]

    private static let nackOptions: [CommandSpec.Argument] = [
        .init(
            "delay", .number(0...3_600_000), .option, value: "ms", default: "0",
            help: "When the events are delivered again (0)."),
        .init(
            "reason", .text, .option, value: "text",
            help: "What went wrong, for operators. The first 200 bytes are kept."),
        .init(
            "untried", .choice(["yes", "no"]), .option, default: "no",
            help: "Whether the reader never began them, so that this delivery does not count (no)."),
    ]

    private static let groupOptions: [CommandSpec.Argument] = [
        .init(
            "types", .text, .option, value: "list",
            help: "The types that it gets, as in `order.paid,refund.*`. A new group gets `*`."),
        .init(
            "attempts", .number(0...1_000_000), .option, value: "n",
            help: "The failed deliveries that make a dead letter. With 0, as at first, none do."),
        .init(
            "start", .choice(["oldest", "next"]), .option,
            help:
                "The event that a new group starts with (oldest). A group that exists rejects `oldest`."
        ),
        .init(
            "narrow", .choice(["yes", "no"]), .option, default: "no",
            help: "Whether TYPES may leave out a type that the group gets now (no)."),
        .init(
            "after", .choice(["store", "commit"]), .option,
            help:
                "When it gets an event: once that is stored, as at first, or once it is committed."),
    ]

    private static let lease = CommandSpec.Argument(
        "lease", .number(1...3_600_000), .option, value: "ms", default: "30000",
        help: "When the events are delivered again, unless they are acknowledged (30000).")
}
