import EdgeCluster
import EdgeMachine
import EdgeTypes
import EdgeWire

/// The commands of groups. A case's place is its number on the bus: add at the end.
public enum GroupCommand: UInt8, CaseIterable, Sendable {
    case set, info, drop

    var spec: CommandSpec {
        var spec = declaration
        spec.spending = .nothing
        spec.locate = { given, shards in
            Placement(shards: shards, cores: 1).home(of: GroupLink.key(of: given.name("name")))
        }
        return spec
    }

    private var declaration: CommandSpec {
        let name = CommandSpec.Argument("name", .id, help: "The group's name.").withRegion(.inID)
        return switch self {
        case .set:
            CommandSpec(
                "group.set", [name] + Self.options, role: .operator, reply: .ok,
                route: .post("/v1/groups/{name}"),
                help: "Creates a group of pools, or changes its limits. "
                    + "Each limit that it has must be given again, or as `off`, which removes it.",
                replyHelp: "`OK`")
        case .info:
            CommandSpec(
                "group.info", [name], role: .app,
                reply: .plain(.orNull(PoolReplies.group)),
                route: .get("/v1/groups/{name}"), help: "Shows a group.",
                replyHelp: "A map of `name` and the options of `GROUP.SET`; null for no such group."
            )
        case .drop:
            CommandSpec(
                "group.drop", [name], role: .operator, reply: .ok,
                route: .post("/v1/groups/{name}/drop"),
                help: "Removes a group whose pools are closed, and frees its counts.",
                replyHelp: "`OK`, also if there is no such group.")
        }
    }

    private static var options: [CommandSpec.Argument] {
        [
            .init(
                "wins", .text, .option, value: "n|off",
                help: "The most packets and units of a user."),
            .init(
                "fen", .text, .option, value: "fen|off",
                help: "A user who has won this much gets no more packets."),
            .init(
                "unpaid", .text, .option, value: "n|off",
                help: "A user with so many cancelled or expired orders cannot reserve."),
            .init(
                "per", .choice(["day", "off"]), .option, help: "Begin the counts again at midnight."
            ),
            .init(
                "zone", .label, .option, value: "z",
                help: "The time zone of PER, such as Asia/Shanghai. PER needs it."),
            .init(
                "slices", .number(1...UInt64(Limits.groupSlices)), .option, value: "n",
                help: "The slices of each of its pools (the cluster's layout)."),
            .init(
                "regions", .text, .option, value: "a=60,b=40",
                help: "Each region's share of its pools, or all."),
            .init(
                "layout", .choice(["current"]), .option,
                help: "Give its pools a slice on each event loop, in place of SLICES."),
        ]
    }
}
