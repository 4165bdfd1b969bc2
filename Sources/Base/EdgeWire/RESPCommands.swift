/// Who may run a command. Each role may do what the ones before it may.
public enum RESPRole: UInt8, Comparable, Sendable, CaseIterable {
    /// Anybody, before authentication too.
    case anyone = 0
    /// Grab, reserve, read.
    case app
    /// And payments.
    case pay
    /// And everything else.
    case `operator`

    public static func < (a: RESPRole, b: RESPRole) -> Bool { a.rawValue < b.rawValue }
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
        case .ping: Info("ping", -1, .app, "connection")
        case .echo: Info("echo", 2, .app, "connection")
        case .hello: Info("hello", -1, .anyone, "connection")
        case .auth: Info("auth", -2, .anyone, "connection")
        case .quit: Info("quit", -1, .anyone, "connection")
        case .reset: Info("reset", 1, .anyone, "connection")
        case .select: Info("select", 2, .app, "connection")
        case .command: Info("command", -1, .app, "server")
        case .config: Info("config", -2, .app, "server")
        case .info: Info("info", -1, .app, "server")
        case .client: Info("client", -2, .app, "connection")
        case .nodes: Info("nodes", 1, .app, "cluster")
        case .shards: Info("shards", -1, .app, "cluster")
        case .multi: Info("multi", 1, .app, "transactions")
        case .exec: Info("exec", 1, .app, "transactions")
        case .discard: Info("discard", 1, .app, "transactions")
        case .watch: Info("watch", -2, .app, "transactions")
        case .unwatch: Info("unwatch", 1, .app, "transactions")
        case .role: Info("role", 1, .app, "server")
        case .time: Info("time", 1, .app, "server")
        case .dbsize: Info("dbsize", 1, .app, "server")
        case .readonly: Info("readonly", 1, .app, "connection")
        case .readwrite: Info("readwrite", 1, .app, "connection")
        case .cluster: Info("cluster", -2, .app, "server")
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
