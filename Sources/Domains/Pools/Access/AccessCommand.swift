import EdgeMachine
import EdgeTypes
import EdgeWire

/// The commands of revocations and bans. A case's place is its number on the bus: add at the end.
public enum AccessCommand: UInt8, CaseIterable, Sendable {
    case revoke, ban, unban, access, bans
    /// How an `AccessFollower` reads the list.
    case changes

    /// One shard holds the list, so that a node follows it with one request.
    static let shard: ShardID = 0
    static let defaultLifetimeSeconds: UInt64 = 400 * 86_400
    private static let mostSeconds: UInt64 = 100 * 366 * 86_400

    /// The command as a listener submits it.
    public var declared: DeclaredCommand { Domain.access.commands[Int(rawValue)] }

    fileprivate var spec: CommandSpec {
        var spec = declaration
        if [.revoke, .ban, .unban].contains(self) { spec.staff = [.moderator] }
        spec.isInternal = self == .changes
        spec.locate = { _, _ in Self.shard }
        return spec
    }

    private var declaration: CommandSpec {
        let user = CommandSpec.Argument("user", .user, help: "The user's id.")
        let version = CommandSpec.Argument.Kind.number(0...(1 << 62))
        let release = CommandSpec.Argument(
            "release", .choice(["yes", "no"]), .option,
            help: "yes also cancels the user's unpaid orders.")
        return switch self {
        case .revoke:
            CommandSpec(
                "user.revoke",
                [
                    user,
                    .init(
                        "seconds", .number(1...Self.mostSeconds), .option, value: "n",
                        help: "How long to remember it: the longest life of your tokens (400 days)."
                    ),
                ],
                role: .app, reply: .value(.integer("revoked")),
                route: .post("/v1/users/{user}/revoke"),
                effect: .keyed,
                help: "Ends all tokens that a user has been issued until now.",
                replyHelp: "The earliest `iat` that works from now on, in Unix milliseconds.")
        case .ban:
            CommandSpec(
                "user.ban",
                [
                    user,
                    .init(
                        "seconds", .number(0...Self.mostSeconds), .option, value: "n",
                        help: "How long; 0 is for ever."),
                    release,
                ],
                role: .operator, reply: .ok, route: .post("/v1/users/{user}/ban"), effect: .keyed,
                help: "Shuts a user out of all rooms, pools and wallet calls.", replyHelp: "`OK`")
        case .unban:
            CommandSpec(
                "user.unban", [user], role: .operator, reply: .ok,
                route: .post("/v1/users/{user}/unban"), effect: .keyed,
                help: "Ends a user's ban. Revoked tokens stay revoked.", replyHelp: "`OK`")
        case .access:
            CommandSpec(
                "user.access", [user], role: .app,
                reply: .map([.flag("banned"), .integer("until").orNull, .integer("revoked").orNull]
                ),
                route: .get("/v1/users/{user}/access"),
                help: "Shows a user's ban and revocation.",
                replyHelp:
                    "A map: `banned` (0 or 1), and the times `until` and `revoked`, or nulls.")
        case .bans:
            CommandSpec(
                "user.bans",
                [
                    .init(
                        "cursor", version, .option,
                        help: "The cursor of the last page; 0 begins and ends."),
                    .init(
                        "count", .number(1...1_000), .option, help: "The size of the page (100)."),
                ],
                role: .operator, reply: .page("users", of: .text), route: .get("/v1/bans"),
                help: "Lists a page of the banned users.",
                replyHelp: "`[cursor, users]`. Cursor `0` starts and ends the listing.")
        case .changes:
            CommandSpec(
                "user.changes",
                [
                    .init("generation", version), .init("after", version, .option),
                    .init("reload", version, .option),
                ],
                role: .operator, reply: .custom, route: .custom, effect: .read, help: "",
                replyHelp:
                    "`[generation, last-version, rows-after, rows-to-reload]`; null without changes."
            )
        }
    }
}

extension Domain {
    public static let access = Domain(
        id: DomainID(rawValue: 9), name: "access", help: "Revoke tokens and ban users.",
        commands: AccessCommand.allCases.map(\.spec), itemLimit: AccessMachine.revocationLimit
    ) { AccessMachine() }
}
