public import EdgeWire

/// The one declaration of a command for back ends and operators.
///
/// The RESP listener, `COMMAND DOCS`, the admin API, its OpenAPI document and the command line are
/// all derived from it.
public struct CommandSpec: Sendable {
    public struct Argument: Sendable {
        public enum Kind: Sendable, Hashable {
            /// 1 to 64 of `A-Z a-z 0-9 . _ : -`.
            case id
            /// A user id. The domain checks it.
            case user
            /// A request id of 1 to 255 printable bytes, or `-` for none.
            case request
            /// A JSON value. The domain checks it.
            case json
            /// One of these lower-case words, in any case.
            case choice([String])
            case number(ClosedRange<UInt64>)
        }

        public var name: String
        public var kind: Kind
        /// True if it may be left out. In RESP its name then comes before its value.
        public var isOption: Bool
        public var help: String

        public init(_ name: String, _ kind: Kind, isOption: Bool = false, help: String) {
            self.name = name
            self.kind = kind
            self.isOption = isOption
            self.help = help
        }
    }

    /// The reply in RESP. The names are the keys of the admin API's JSON object.
    public enum Reply: Sendable, Hashable {
        case ok
        case value(String)
        case array([String])
        case map([String])
    }

    /// A route of the admin API. `{name}` in the path is an argument. The other arguments are in
    /// the query of a GET and in the JSON body of a POST.
    public enum Route: Sendable, Hashable {
        case get(String)
        case post(String)

        public var path: String {
            switch self {
            case .get(let path), .post(let path): path
            }
        }
    }

    /// `group.verb` in lower case.
    public var name: String
    /// The first argument is the routing key: the primary of its shard runs the command.
    public var arguments: [Argument]
    public var role: RESPRole
    public var reply: Reply
    public var route: Route
    /// One sentence.
    public var help: String

    public init(
        _ name: String, _ arguments: [Argument], role: RESPRole, reply: Reply, route: Route,
        help: String
    ) {
        self.name = name
        self.arguments = arguments
        self.role = role
        self.reply = reply
        self.route = route
        self.help = help
    }

    public var group: String { String(name.prefix { $0 != "." }) }
    public var verb: String { String(name.dropFirst(group.count + 1)) }
    public var isReadOnly: Bool { route == .get(route.path) }

    /// As Redis counts it: with the name, and negative if more words may follow.
    public var arity: Int {
        let required = 1 + arguments.count { !$0.isOption }
        return arguments.contains(where: \.isOption) ? -required : required
    }

    /// The arguments as they are written in RESP, such as `room [COUNT count]`.
    public var syntax: String {
        arguments.map { argument in
            if case .choice(let words) = argument.kind {
                return words.joined(separator: "|").uppercased()
            }
            guard argument.isOption else { return argument.name }
            return "[\(argument.name.uppercased()) \(argument.name)]"
        }.joined(separator: " ")
    }

    /// True if the admin API takes the argument from the path.
    public func isInPath(_ argument: Argument) -> Bool {
        route.path.split(separator: "/").contains("{\(argument.name)}"[...])
    }
}
