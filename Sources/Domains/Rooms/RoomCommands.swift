public import EdgeMachine
import EdgeMemory
public import EdgeTypes
import EdgeWire
import ViewerProtocol

/// The commands of back ends and operators for rooms and users.
public enum RoomCommand: CaseIterable, Sendable {
    case publish, attach, info, members, kick, userSend, userInfo, userDisconnect

    public var spec: CommandSpec {
        let room = CommandSpec.Argument("room", .id, help: "The room's id.")
        let user = CommandSpec.Argument("user", .user, help: "The user's id.")
        let request = CommandSpec.Argument(
            "request", .request, help: "An id that makes a retry safe, or - for none.")
        let data = CommandSpec.Argument("data", .json, help: "The payload, as JSON.")
        return switch self {
        case .publish:
            CommandSpec(
                "room.publish", [room, request, data], role: .app,
                reply: .array(["outcome", "offset"]), route: .post("/v1/rooms/{room}/publish"),
                effect: .message, help: "Sends an event to every subscriber of a room.",
                replyHelp: "`[outcome, offset]`, with `published` or `repeat`.")
        case .attach:
            CommandSpec(
                "room.attach",
                [
                    room, .init("kind", .choice(["rain", "stock"]), help: "rain or stock."),
                    .init("id", .id, help: "The id of the rain or the SKU."),
                ], role: .app, reply: .ok, route: .post("/v1/rooms/{room}/attach"),
                help: "Announces a rain or a sale in a room, and each change of its state.",
                replyHelp: "`OK`")
        case .info:
            CommandSpec(
                "room.info", [room], role: .app,
                reply: .map(["members", "users", "likes", "offset", "epoch"]),
                route: .get("/v1/rooms/{room}"), help: "Shows a room's counts and its position.",
                replyHelp: "A map: `members` (connections), `users` (counted once on each node), "
                    + "`likes`, `offset`, `epoch`.")
        case .members:
            CommandSpec(
                "room.members",
                [
                    room,
                    .init(
                        "cursor", .number(0 ... .max), isOption: true,
                        help: "The cursor of the last page; 0 begins and ends."),
                    .init(
                        "count", .number(1...UInt64(RoomLimits.pageEntries)), isOption: true,
                        help: "The most users on the page (100)."),
                ], role: .app, reply: .array(["cursor", "users"]),
                route: .get("/v1/rooms/{room}/members"), help: "Lists a page of a room's users.",
                replyHelp: "`[cursor, users]`. Cursor `0` starts and ends the listing. "
                    + "`COUNT` is 100 by default and 1,000 at most.")
        case .kick:
            CommandSpec(
                "room.kick", [room, user], role: .operator, reply: .value("connections"),
                route: .post("/v1/rooms/{room}/kick"),
                help: "Removes a user's connections from a room. The user may come back.",
                replyHelp: "The number of connections removed.")
        case .userSend:
            CommandSpec(
                "user.send", [user, request, data], role: .app, reply: .array(["outcome", "id"]),
                route: .post("/v1/users/{user}/send"),
                effect: .message, help: "Sends a notice to every connection of a user.",
                replyHelp: "`[outcome, id]`, with `sent` or `repeat`; "
                    + "or `[\"offline\", null]`, and the notice is dropped.")
        case .userInfo:
            CommandSpec(
                "user.info", [user], role: .app, reply: .map(["online", "connections", "nodes"]),
                route: .get("/v1/users/{user}"), help: "Shows whether a user is connected.",
                replyHelp: "A map: `online` (0 or 1), `connections`, `nodes`.")
        case .userDisconnect:
            CommandSpec(
                "user.disconnect", [user], role: .operator, reply: .value("connections"),
                route: .post("/v1/users/{user}/disconnect"),
                help: "Closes every connection of a user. SDKs do not reconnect.",
                replyHelp: "The number of connections closed. The user's token stays valid.")
        }
    }

    /// - Parameter arguments: checked against `spec`.
    public func call(
        _ arguments: CommandArguments, settings: RoomSettings
    ) throws(ArgumentError) -> RoomCall {
        let request = arguments["request"]?.withUnsafeBytes { Hash64.bytes($0) } ?? 0
        switch self {
        case .publish:
            return try .publish(arguments.room, request: request, data: arguments.data(settings))
        case .attach:
            let family: PoolFamily = arguments.text("kind") == "rain" ? .rain : .stock
            return try .attach(arguments.room, PoolName(family, arguments.text("id") ?? ""))
        case .info: return try .info(arguments.room)
        case .members:
            let count = UInt32(arguments.number("count") ?? 100)
            return try .visit(
                arguments.room, .members(cursor: arguments.number("cursor") ?? 0, count: count))
        case .kick: return try .visit(arguments.room, .kick(arguments.user))
        case .userSend:
            return try .deliver(
                from: nil, to: arguments.user, request: request, body: arguments.data(settings))
        case .userInfo: return try .userInfo(arguments.user)
        case .userDisconnect: return try .disconnect(arguments.user)
        }
    }
}

extension CommandArguments {
    fileprivate var room: RoomID {
        get throws(ArgumentError) {
            guard let room = RoomID(self["room"] ?? []) else {
                throw ArgumentError("room is required")
            }
            return room
        }
    }

    fileprivate var user: RoomUser {
        get throws(ArgumentError) {
            guard let user = RoomUser(self["user"] ?? []) else {
                throw ArgumentError(UserName.rule)
            }
            return user
        }
    }

    fileprivate func data(_ settings: RoomSettings) throws(ArgumentError) -> [UInt8] {
        let compact = self["data"]?.withUnsafeBytes { JSONSlice(validating: $0)?.compacted() }
        guard let compact else {
            let depth = JSONSlice.maximumDepth
            throw ArgumentError("data must be valid JSON in UTF-8, nested at most \(depth) deep")
        }
        guard compact.count <= settings.eventBytes else {
            throw ArgumentError(
                "data has \(compact.count) bytes; the limit is \(settings.eventBytes) "
                    + "(--room-event-bytes)")
        }
        return compact
    }
}

extension RoomResult {
    /// The result as a back end sees it, in the shape that its command's `spec` names.
    public var reply: (shape: ReplyShape, error: ErrorCode, body: Value?) {
        func number(_ value: some BinaryInteger) -> Value { .integer(Int64(clamping: value)) }
        let body: Value
        switch self {
        case .ok: return (.ok, .tryAgain, nil)
        case .failure(let code, let text): return (.error, code, .text(text))
        case .history, .presence: return (.error, .unknown, .text(Self.unexpectedText))
        case .published(let offset, let isRepeat):
            body = .array([.text(isRepeat ? "repeat" : "published"), number(offset)])
        case .info(let info):
            body = .map([
                .init("members", number(info.members)), .init("users", number(info.users)),
                .init("likes", number(info.likes)), .init("offset", number(info.position.offset)),
                .init("epoch", .text(info.position.epoch.hexText)),
            ])
        case .members(let cursor, let users):
            body = .array([.text(String(cursor)), .array(users.map { .text($0.description) })])
        case .connections(let count): body = number(count)
        case .sent(let id, let isRepeat):
            body = .array([.text(isRepeat ? "repeat" : "sent"), .text(id.hexText)])
        case .offline: body = .array([.text("offline"), .null])
        case .userInfo(let connections, let nodes):
            body = .map([
                .init("online", number(min(connections, 1))),
                .init("connections", number(connections)), .init("nodes", number(nodes)),
            ])
        }
        return (.body, .tryAgain, body)
    }
}
