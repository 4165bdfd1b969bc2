import EdgeMachine
import EdgeTypes
import EdgeWire
import RoomTypes

/// The commands that a room's shard runs. A case's place is its number on the bus.
public enum GiftCommand: UInt8, CaseIterable, Sendable {
    case top
    /// The first step of `GIFT.SEND`.
    case host
    /// See `Erasure`.
    case survey, erase
    /// A room's `DepartedPool`s, and a shard's `ShowDigest`s of a day.
    case departed, shows
    /// Reads or changes a room's `ShowPause`.
    case pause

    /// The command as a listener submits it.
    public var declared: DeclaredCommand { Domain.rooms.commands[Int(rawValue)] }

    public var spec: CommandSpec {
        let room = CommandSpec.Argument("room", .id, help: "The room's id.").withRegion(.inID)
        var spec =
            switch self {
            case .survey: Erasure.surveySpec("room.survey")
            case .erase: Erasure.eraseSpec("room.erase")
            case .departed: Self.query("room.departed", [room])
            case .pause:
                CommandSpec(
                    "room.pause", [room, .init("step", .text, .option)], role: .operator,
                    reply: .custom, route: .custom, effect: .keyed, help: "", replyHelp: "")
            case .shows:
                Self.query(
                    "room.shows",
                    [.init("shard", .number(0...UInt64(Limits.shards - 1)))]
                        + ["from", "to"].map { .init($0, .number(0...(1 << 44))) })
            case .top:
                CommandSpec(
                    "gift.top",
                    [
                        room,
                        .init(
                            "count", .number(1...UInt64(Leaderboard.topLimit)), .option, value: "n",
                            default: "10", help: "How many users to list."),
                    ], role: .app, reply: .value(.list("top", of: RoomReplies.giver)),
                    route: .get("/v1/rooms/{room}/top"),
                    help: "Lists who has given the most in a room's latest broadcast.",
                    replyHelp: "An array of `[user, fen]`, the most generous first.")
            case .host:
                CommandSpec(
                    "gift.host", [room, .init("viewer", .user, .option)], role: .pay,
                    reply: .custom,
                    route: .custom, effect: .read, help: "",
                    replyHelp:
                        "`[host, [wallet-region,] opened-ms]`; null if the room is not live. `-NOPERM` if the "
                        + "viewer is banned.")
            }
        if self == .survey || self == .erase { return spec }
        spec.isInternal = self != .top
        spec.locate = { given, shards in RoomID(given.name("room").bytes)?.shard(of: shards) ?? 0 }
        if self == .shows {
            spec.locate = { given, shards in ShardID(Int(given.number("shard") ?? 0) % shards) }
        }
        return spec
    }

    private static func query(_ name: String, _ arguments: [CommandSpec.Argument]) -> CommandSpec {
        CommandSpec(
            name, arguments, role: .operator, reply: .custom, route: .custom, effect: .read,
            help: "", replyHelp: "")
    }
}
