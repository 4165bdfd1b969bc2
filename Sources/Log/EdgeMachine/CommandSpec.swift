import EdgeTypes
public import EdgeWire

/// The one declaration of a command for back ends and operators.
///
/// `COMMAND DOCS`, the order of a connection's commands and the manual's reference are derived from
/// it. For a command with a route, so are its parser, the admin API, the OpenAPI document and the
/// command line. The Java client is generated from it.
public struct CommandSpec: Sendable {
    public struct Argument: Sendable {
        public enum Kind: Sendable, Hashable {
            /// 1 to 64 of `A-Z a-z 0-9 . _ : -`.
            case id
            /// 1 to 64 printable ASCII characters.
            case label
            /// A user id. The domain checks it.
            case user
            /// A request id of 1 to 255 printable bytes, or `-` for none.
            case request
            /// A JSON value. The domain checks it.
            case json
            /// One of these lower-case words, in any case.
            case choice([String])
            case number(ClosedRange<UInt64>)
            /// Anything else, such as a time or an amount. The command's own parser checks it.
            case text
        }

        /// How the argument is written in RESP.
        public enum Form: Sendable {
            /// `value`
            case positional
            /// `[value]`
            case optional
            /// `value [value ...]`
            case oneOrMore
            /// `[value ...]`
            case zeroOrMore
            /// `NAME value`
            case keyword
            /// `[NAME value]`
            case option
            /// The second value of the option before it: `[NAME first value]`.
            case second
        }

        public var name: String
        public var kind: Kind
        public var form: Form
        /// What stands for the value in the syntax, such as `fen`.
        public var placeholder: String
        /// The value of an option that is left out, as the manual words it.
        public var defaultValue: String?
        public var help: String
        /// Nil if its value cannot name a region.
        public internal(set) var regionPlace: RegionPlace?

        /// True if it may be left out, and its name comes before its value in RESP.
        public var isOption: Bool { form == .option }
        public var hasKeyword: Bool { form == .keyword || form == .option }
        public var isRequired: Bool {
            form == .positional || form == .keyword || form == .oneOrMore
        }

        public init(_ name: String, _ kind: Kind, isOption: Bool = false, help: String) {
            self.init(name, kind, isOption ? .option : .positional, value: nil, help: help)
        }

        public init(
            _ name: String, _ kind: Kind, _ form: Form = .positional, value: String? = nil,
            default defaultValue: String? = nil, help: String = ""
        ) {
            self.name = name
            self.kind = kind
            self.form = form
            self.placeholder = value ?? name
            self.defaultValue = defaultValue
            self.help = help
        }
    }

    /// What a command does. Neighbours in a pipeline run together only if their effect is the same.
    public enum Effect: Sendable {
        /// The listener replies by itself, and earlier commands cannot change the reply.
        case local
        /// Changes how replies are encoded, so it runs alone.
        case handshake
        case read
        /// Takes packets or units, or keeps those that an order holds.
        case take
        /// Gives units back.
        case release
        /// Changes the pool that its first argument names. Those of different pools run together.
        case control
        /// Sends a message. Those for one room or user take one path, which keeps their order.
        case message
        /// A command of a domain for one key. Those for one key take one path, which keeps their order.
        case keyed
        /// Any other change. It runs alone.
        case exclusive
    }

    /// The reply in RESP. The names are the keys of the admin API's JSON object.
    public enum Reply: Sendable, Hashable {
        case ok
        /// A bare value in RESP.
        case value(ReplyField)
        case array([ReplyField])
        case map([ReplyField])
        /// Has the same form in JSON as in RESP. Several commands may share a named map.
        case plain(ReplyType)
        /// Of Redis' own commands and of internal steps; `replyHelp` describes the reply.
        case custom
    }

    /// A route of the admin API. `{name}` in the path is an argument. The other arguments are in
    /// the query of a GET and in the JSON body of any other request.
    public enum Route: Sendable, Hashable {
        case get(String)
        case post(String)
        case patch(String)
        /// No route is derived: the command has its own parser, and its own route if any.
        case custom

        public var path: String {
            switch self {
            case .get(let path), .post(let path), .patch(let path): path
            case .custom: ""
            }
        }

        /// The HTTP method, in upper case.
        public var method: String {
            switch self {
            case .get: "GET"
            case .post: "POST"
            case .patch: "PATCH"
            case .custom: ""
            }
        }
    }

    /// A role of the admin API's accounts that may make some changes. Operators may make all.
    public enum StaffRole: String, Sendable { case moderator, campaigns, finance }

    /// What the command pays, for the staff's limits, rights and log. An argument `fen` gives the
    /// amount; the case says where to look it up otherwise.
    public enum Spending: Sendable {
        /// Only what an argument `fen` states, so that a new command is limited by default.
        case stated
        /// Its argument `fen` is no payment by the platform.
        case nothing
        case hold, transfer, gift
        case trade, receipt, paymentRefund
        case orderRefund, orderCharge, orderRelease
    }

    /// How a command that moves no money can change who gets later money.
    public enum Redirection: Sendable {
        case giftShare, roomHost
        /// Its argument `to` names the payee of an order that someone else pays.
        case orderPayee
    }

    public typealias Locator =
        @Sendable (CommandArguments, _ shards: Int) throws(ArgumentError) -> ShardID

    /// In lower case: `group.verb`, one of Redis' names, or `command|subcommand`.
    public var name: String
    /// The first argument is the routing key: the primary of its shard runs the command. A command
    /// with a route has at most 16.
    public var arguments: [Argument]
    public var role: RESPRole
    public var reply: Reply
    public var route: Route
    /// One sentence.
    public var help: String
    /// The reply as the manual describes it, in Markdown.
    public var replyHelp: String
    public var effect: Effect
    public var group: String
    /// As Redis counts it: with the name, and negative if more words may follow.
    public var arity: Int
    public var subcommands: [CommandSpec] = []
    /// The cluster protocol that every node must speak before a domain runs the command.
    public var protocolVersion = ProtocolVersion.oldestPeer
    /// Finds the command's shard, where that is not the shard of the first argument as a name.
    public var locate: Locator?
    /// True if only the listeners send it, as one step of another command.
    public var isInternal = false
    /// True if the listeners add `CommandArguments.actor`. Such a command has at most 15 arguments.
    public var recordsActor = false
    /// Set if the listener runs the command, in several steps or from the store.
    public var inListener: ListenerCommand?
    /// True if the command has no routing key, and the listener asks one shard after the other.
    public private(set) var isListing = false
    /// The roles beside `operator` that may make this change through the admin API.
    public var staff: Set<StaffRole> = []
    public var spending = Spending.stated
    public var redirection: Redirection?
    /// True if it moves no money, so that its request id may be `-`, or left out of JSON.
    public var mayLackRequestID = false
    /// The kind of pool that its argument `id` names, if it needs the rights to alter that pool.
    public var alteredPool: PoolFamily?
    /// False if a second attempt has a further effect or another reply, whatever its request id.
    public var isSafeToRepeat = true
    /// Outcomes that are successes of other commands, but mean that this one has failed.
    public var failures: [String] = []

    /// - Parameter effect: by default, a GET route reads and any other command runs alone.
    public init(
        _ name: String, _ arguments: [Argument], role: RESPRole, reply: Reply, route: Route,
        effect: Effect? = nil, help: String, replyHelp: String
    ) {
        self.name = name
        self.arguments = arguments
        self.role = role
        self.reply = reply
        self.route = route
        self.help = help
        self.replyHelp = replyHelp
        self.effect = effect ?? (route == .get(route.path) ? .read : .exclusive)
        group = String(name.prefix { $0 != "." })
        let required = arguments.filter(\.isRequired)
        let words =
            name.split(separator: "|").count + required.count + required.count(where: \.hasKeyword)
        arity = arguments.allSatisfy { $0.form == .positional } ? words : -words
    }

    /// A command that lists names from all shards. A machine replies with `NamedTable.names`.
    public init(listing name: String, role: RESPRole, route: Route, help: String) {
        let arguments: [Argument] = [
            .init(
                "cursor", .number(0 ... .max), .option,
                help: "The cursor of the last page; 0 begins and ends."),
            .init("count", .number(1...1_000), .option, help: "The size of the page (100)."),
        ]
        self.init(
            name, arguments, role: role, reply: .page("names", of: .text), route: route,
            help: help,
            replyHelp: "`[cursor, names]`. Cursor `0` starts and ends the listing. "
                + "`COUNT` is 100 by default and 1,000 at most.")
        isListing = true
    }

    public var verb: String { String(name.dropFirst(group.count + 1)) }
    public var isReadOnly: Bool { effect == .read }

    /// - Parameter count: the words given, the name included.
    public func accepts(_ count: Int) -> Bool { arity >= 0 ? count == arity : count >= -arity }

    /// True if the admin API takes the argument from the path.
    public func isInPath(_ argument: Argument) -> Bool {
        route.path.split(separator: "/").contains("{\(argument.name)}"[...])
    }
}
