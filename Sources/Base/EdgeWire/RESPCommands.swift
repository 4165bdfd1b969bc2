/// Who may run a command.
public enum RESPRole: UInt8, Sendable, CaseIterable {
    /// Anybody, before authentication too.
    case anyone = 0
    /// Grabs, reserves and reads.
    case app
    /// Includes `app` and `events`, and moves money.
    case pay
    /// Includes every role.
    case `operator`
    /// Only consumes events.
    case events
    /// Any account. It is for the commands that clients send in order to connect.
    case signedIn

    /// True if this role may run the commands that need the other one.
    @inlinable public func includes(_ needed: RESPRole) -> Bool {
        switch needed {
        case .anyone: true
        case .signedIn: self != .anyone
        case .app, .events, .pay: self == needed || self == .pay || self == .operator
        case .operator: self == .operator
        }
    }
}

/// The commands that the RESP listener replies to by itself.
public enum RESPCommand: UInt8, Sendable, CaseIterable {
    case ping = 0
    case echo, hello, auth, quit, reset, select, command, config, info, client
    case nodes, shards
    case multi, exec, discard, watch, unwatch
    case role, time, dbsize, readonly, readwrite, cluster

    /// What the parser needs. `RESPCommand.spec` in EdgeMachine builds the full description on it.
    public struct Info: Sendable {
        public var name: String
        /// Arguments with the name; negative: at least so many.
        public var arity: Int
        public var role: RESPRole
        public var group: String
    }

    public var info: Info { Self.infos[Int(rawValue)] }

    /// Commands by name.
    public static let byName = NameTable(allCases.map { ($0.info.name, $0) })

    private static let infos: [Info] = allCases.map(\.describe)

    private var describe: Info {
        switch self {
        case .ping: Info("ping", -1, .signedIn, "connection")
        case .echo: Info("echo", 2, .signedIn, "connection")
        case .hello: Info("hello", -1, .anyone, "connection")
        case .auth: Info("auth", -2, .anyone, "connection")
        case .quit: Info("quit", -1, .anyone, "connection")
        case .reset: Info("reset", 1, .anyone, "connection")
        case .select: Info("select", 2, .signedIn, "connection")
        case .command: Info("command", -1, .signedIn, "server")
        case .config: Info("config", -2, .signedIn, "server")
        case .info: Info("info", -1, .signedIn, "server")
        case .client: Info("client", -2, .signedIn, "connection")
        case .nodes: Info("nodes", 1, .signedIn, "cluster")
        case .shards: Info("shards", -1, .app, "cluster")
        case .multi: Info("multi", 1, .signedIn, "transactions")
        case .exec: Info("exec", 1, .signedIn, "transactions")
        case .discard: Info("discard", 1, .signedIn, "transactions")
        case .watch: Info("watch", -2, .signedIn, "transactions")
        case .unwatch: Info("unwatch", 1, .signedIn, "transactions")
        case .role: Info("role", 1, .signedIn, "server")
        case .time: Info("time", 1, .signedIn, "server")
        case .dbsize: Info("dbsize", 1, .signedIn, "server")
        case .readonly: Info("readonly", 1, .signedIn, "connection")
        case .readwrite: Info("readwrite", 1, .signedIn, "connection")
        case .cluster: Info("cluster", -2, .signedIn, "server")
        }
    }
}

extension RESPCommand.Info {
    fileprivate init(_ name: String, _ arity: Int, _ role: RESPRole, _ group: String) {
        self.init(name: name, arity: arity, role: role, group: group)
    }

    /// - Parameter count: the arguments given, the name included.
    public func accepts(_ count: Int) -> Bool { arity >= 0 ? count == arity : count >= -arity }
}
