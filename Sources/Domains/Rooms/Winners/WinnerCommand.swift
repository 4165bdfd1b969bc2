import EdgeMachine
import EdgeTypes
import EdgeWire

/// The commands about a rain's largest wins. A case's place is its number on the bus.
public enum WinnerCommand: UInt8, CaseIterable, Sendable {
    /// A listener passes it on to the rain's home, once for all of its callers.
    case top
    /// A listener reports the `info` of a winner's token, which pools do not keep.
    case name

    public static let topLimit = 100

    /// The command as a listener submits it.
    public var declared: DeclaredCommand { Domain.winners.commands[Int(rawValue)] }

    fileprivate var spec: CommandSpec {
        var spec =
            switch self {
            case .top:
                CommandSpec(
                    "rain.top",
                    [
                        CommandSpec.Argument("id", .id, help: "The rain's id.").withRegion(.inID),
                        .init(
                            "count", .number(1...UInt64(Self.topLimit)), .option, value: "n",
                            help: "How many wins to list (10)."),
                    ],
                    role: .app, reply: .value(.list("top", of: RoomReplies.win)),
                    route: .get("/v1/rains/{id}/top"),
                    help: "Lists a rain's largest wins, from the store.",
                    replyHelp:
                        "An array of maps: `user`, `amount`, `packet`, `at`, and `info` as JSON text or null."
                        + " A named prize adds `prize`."
                )
            case .name:
                CommandSpec(
                    "rain.name",
                    [
                        .init("pool", .number(0 ... .max)), .init("user", .user),
                        .init("fen", .number(0...UInt64(Limits.amountFen))), .init("info", .json),
                    ],
                    role: .app, reply: .custom, route: .custom, effect: .keyed, help: "",
                    replyHelp: "")
            }
        if self == .top { spec.inListener = .rainTop } else { spec.isInternal = true }
        return spec
    }
}

/// A signal to the event loop of a rain's home, which reads the store and replies to the ticket.
public struct WinnersQuery: Sendable {
    public let ticket: Ticket
    public let rain: Text64
    public let count: Int
}

extension Domain {
    public static let winners = Domain(
        id: WinnerNames.domain, name: "winners", help: "List a rain's largest wins.",
        commands: WinnerCommand.allCases.map(\.spec), itemLimit: .max
    ) { WinnerNames() }
}
