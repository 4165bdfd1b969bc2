extension Command<Publication> {
    /// `ROOM.PUBLISH`: sends one JSON value to every subscriber of a room.
    public static func roomPublish(_ room: String, json: String, request: String? = nil) -> Self {
        let command = Request("ROOM.PUBLISH", .idempotent).with(room).requestID(request).with(json)
        return Self(command) { try Publication($0) }
    }
}

extension Command<Void> {
    /// `ROOM.ATTACH`: announces a rain or a sale in a room, and each change of its state.
    public static func roomAttach(_ room: String, _ pool: Pool) -> Self {
        Self(Request("ROOM.ATTACH", .atMostOnce).with(room).with(pool.family).with(pool.id))
    }

    /// `ROOM.OPEN`: puts a room in the live list, and notifies the host's followers.
    public static func roomOpen(
        _ room: String, host: String, title: String? = nil, cover: String? = nil,
        walletRegion: String? = nil
    ) -> Self {
        let command = Request("ROOM.OPEN", .idempotent).with(room).option("HOST", host)
            .option("TITLE", title).option("COVER", cover).option("WALLET_REGION", walletRegion)
        return Self(command, changes: [CacheKey(.room, room)])
    }

    /// `ROOM.CLOSE`: takes a room off the live list. Hosts cannot open it for `lock`, a day by default.
    public static func roomClose(_ room: String, lock: Duration? = nil) -> Self {
        let command = Request("ROOM.CLOSE", .idempotent).with(room)
            .option("LOCK", lock?.wholeSeconds)
        return Self(command, changes: [CacheKey(.room, room)])
    }

    /// `ROOM.SET`: sets the slow mode, or the chat messages a second above which chat is sampled.
    public static func roomSet(_ room: String, slow: Duration? = nil, rate: Int? = nil) -> Self {
        let command = Request("ROOM.SET", .idempotent).with(room).option("SLOW", slow?.wholeMs)
            .option("RATE", rate)
        return Self(command, changes: [CacheKey(.room, room)])
    }

    /// `ROOM.MUTE`: stops a user from chatting. A duration of zero lifts the mute.
    public static func roomMute(_ room: String, user: String, for duration: Duration) -> Self {
        Self(Request("ROOM.MUTE", .idempotent).with(room).with(user).with(duration.wholeSeconds))
    }

    /// `ROOM.BAN`: removes a user and keeps the user out, by default for ever.
    public static func roomBan(
        _ room: String, user: String, for duration: Duration? = nil
    ) -> Self {
        let command = Request("ROOM.BAN", .idempotent).with(room).with(user)
            .option("SECONDS", duration?.wholeSeconds)
        return Self(command, changes: [CacheKey(.room, room)])
    }

    /// `ROOM.UNBAN`: lets a banned user in again.
    public static func roomUnban(_ room: String, user: String) -> Self {
        Self(Request("ROOM.UNBAN", .idempotent).with(room).with(user))
    }

    /// `ROOM.DELETE`: removes a chat message from the room's history.
    public static func roomDelete(_ room: String, message: String) -> Self {
        Self(Request("ROOM.DELETE", .idempotent).with(room).with(message))
    }
}

extension Command<Int> {
    /// `ROOM.KICK`: removes a user's connections from a room, and returns their number.
    public static func roomKick(_ room: String, user: String) -> Self {
        let command = Request("ROOM.KICK", .atMostOnce).with(room).with(user)
        return Self(command, changes: [CacheKey(.room, room)]) { try $0.count() }
    }
}

extension Command<RoomInfo> {
    /// `ROOM.INFO`: shows a room.
    public static func roomInfo(_ room: String) -> Self {
        Self(Request("ROOM.INFO", .readOnly).with(room), cacheKey: CacheKey(.room, room)) {
            try RoomInfo($0)
        }
    }
}

extension Command<Page<String>> {
    /// `ROOM.MEMBERS`: lists a room's users.
    public static func roomMembers(
        _ room: String, cursor: String? = nil, count: Int? = nil
    ) -> Self {
        let command = Request("ROOM.MEMBERS", .readOnly).with(room)
        return page(command, cursor: cursor, count: count) { try $0.text() }
    }

    /// `ROOM.LIST`: lists the ids of live rooms, newest first.
    public static func roomList(cursor: String? = nil, count: Int? = nil) -> Self {
        let command = Request("ROOM.LIST", .readOnly)
        return page(command, cursor: cursor, count: count) { try $0.text() }
    }
}

/// The result of publishing to a room.
public struct Publication: Hashable, Sendable {
    public typealias Outcome = Word<Publication>

    public let outcome: Outcome
    public let offset: Int64

    init(_ reply: Reply) throws {
        outcome = try reply[0].word()
        offset = try reply[1].integer()
    }
}

extension Word<Publication> {
    public static let published = Self("published")
    public static let repeated = Self("repeat")
}

/// A room's counts, position and state.
public struct RoomInfo: Hashable, Sendable {
    public typealias State = Word<RoomInfo>

    public let state: State
    /// Connections.
    public let members: Int
    /// Users, counted once on each node.
    public let users: Int
    public let likes: Int64
    public let offset: Int64
    public let epoch: String
    public let host: String?
    public let title: String?
    public let openedMs: Int64?
    public let slowMs: Int64
    /// The complete reply, for the fields that have no property.
    public let reply: Reply

    init(_ reply: Reply) throws {
        state = try reply["state"].word()
        members = try reply["members"].count()
        users = try reply["users"].count()
        likes = try reply["likes"].integer()
        offset = try reply["offset"].integer()
        epoch = try reply["epoch"].text()
        host = try reply["host"].optional?.text()
        title = try reply["title"].optional?.text()
        openedMs = try reply["opened"].nonzero()
        slowMs = try reply["slow"].integer()
        self.reply = reply
    }
}

extension Word<RoomInfo> {
    public static let live = Self("live")
    public static let closed = Self("closed")
}
