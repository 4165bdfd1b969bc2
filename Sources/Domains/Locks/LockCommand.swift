public import EdgeMachine
import EdgeTypes
import EdgeWire

/// The commands of distributed locks. A case's place is its number on the bus: add at the end.
enum LockCommand: UInt8, CaseIterable {
    case acquire, renew, release, info, `break`
    /// See `LockWait`.
    case abandon

    /// The places of the arguments that the busiest commands read, to spare a search by name.
    enum Place {
        static let owner = 1
        static let ttlOfAcquire = 2
        static let token = 2
    }

    static let longestTtlMs: UInt64 = 24 * 3_600_000
    static let longestWaitMs: UInt64 = 30_000

    var spec: CommandSpec {
        var spec = declaration
        spec.isSafeToRepeat = self != .break
        spec.isInternal = self == .abandon
        return spec
    }

    private var declaration: CommandSpec {
        let name = CommandSpec.Argument("name", .text, help: "The lock's name, in up to 128 bytes.")
        let owner = CommandSpec.Argument(
            "owner", .label,
            help: "Names the holder. Use a random value for each job, and keep it when you retry.")
        let token = CommandSpec.Argument(
            "token", .number(1...UInt64(Int64.max)), help: "The token that LOCK.ACQUIRE gave.")
        let ttl = CommandSpec.Argument(
            "ttl", .number(1...Self.longestTtlMs), value: "ttl-ms",
            help: "For how many milliseconds the lock is held unless it is renewed.")
        let wait = CommandSpec.Argument(
            "wait", .number(0...Self.longestWaitMs), .option, value: "ms",
            help: "For how many milliseconds to wait for a lock that is held (0).")
        return switch self {
        case .acquire:
            CommandSpec(
                "lock.acquire", [name, owner, ttl, wait], role: .app,
                reply: .array([
                    .outcome("acquired", "repeat", "busy"), .integer("token").orNull,
                    .integer("expires"),
                ]),
                route: .post("/v1/locks/{name}/acquire"), effect: .keyed,
                help: "Takes a lock, and gives a fencing token.",
                replyHelp: "`[outcome, token, expires-ms]`, with `acquired`, `repeat` (this owner "
                    + "has it already) or `busy` (the token is null).")
        case .renew:
            CommandSpec(
                "lock.renew", [name, owner, token, ttl], role: .app,
                reply: .array([.outcome("renewed", "lost"), .integer("expires").orNull]),
                route: .post("/v1/locks/{name}/renew"),
                effect: .keyed, help: "Keeps a lock for another ttl, counted from now.",
                replyHelp: "`[outcome, expires-ms]`, with `renewed` or `lost`.")
        case .release:
            CommandSpec(
                "lock.release", [name, owner, token], role: .app,
                reply: .array([.outcome("released", "lost")]),
                route: .post("/v1/locks/{name}/release"), effect: .keyed,
                help: "Frees a lock if this owner holds it with this token.",
                replyHelp: "`[outcome]`, with `released` or `lost`.")
        case .info:
            CommandSpec(
                "lock.info", [name], role: .app,
                reply: .map([
                    .text("owner").orNull, .integer("token").orNull, .integer("expires").orNull,
                    .integer("waiters"),
                ]),
                route: .get("/v1/locks/{name}"), help: "Shows who holds a lock.",
                replyHelp: "A map: `owner`, `token`, `expires` (null if it is free), `waiters`.")
        case .break:
            CommandSpec(
                "lock.break", [name], role: .operator, reply: .value(.flag("broken")),
                route: .post("/v1/locks/{name}/break"), effect: .keyed,
                help: "Frees a lock, whichever owner holds it.",
                replyHelp: "1, or 0 if it was free. The former owner's next command gets `lost`.")
        case .abandon:
            CommandSpec(
                "lock.abandon", [name, .init("waiter", .label)], role: .app, reply: .custom,
                route: .custom, effect: .keyed, help: "", replyHelp: "")
        }
    }
}

extension Domain {
    public static let locks = Domain(
        id: DomainID(rawValue: 1), name: "locks",
        help: "Take, renew and release distributed locks.",
        commands: LockCommand.allCases.map(\.spec), itemLimit: LockMachine.lockLimit
    ) { LockMachine() }
}
