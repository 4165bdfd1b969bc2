extension Command<Void> {
    /// `ROOM.DETACH`: takes a rain or a sale out of a room. The pool itself stays open.
    public static func roomDetach(_ room: String, _ pool: Pool) -> Self {
        Self(Request("ROOM.DETACH", .idempotent).with(room).with(pool.family).with(pool.id))
    }

    /// `ROOM.PIN`: pins a chat message, in place of the present pin.
    public static func roomPin(_ room: String, message: String) -> Self {
        Self(Request("ROOM.PIN", .idempotent).with(room).with(message))
    }

    /// `ROOM.UNPIN`: removes the room's pin.
    public static func roomUnpin(_ room: String) -> Self {
        Self(Request("ROOM.UNPIN", .idempotent).with(room))
    }

    /// `ROOM.SHIELD`: keeps a room's muted and banned users from writing to its viewers.
    public static func roomShield(_ room: String, isOn: Bool) -> Self {
        Self(Request("ROOM.SHIELD", .idempotent).with(room).with(isOn ? "on" : "off"))
    }

    /// `ROOM.SET`: announces up to so many arriving users a second; 0 announces none.
    public static func roomSet(_ room: String, entries: Int) -> Self {
        Self(Request("ROOM.SET", .idempotent).with(room).option("ENTRIES", entries))
    }
}

extension Command<Page<RoomChat>> {
    /// `ROOM.MESSAGES`: lists a room's chat, newest first.
    public static func roomMessages(
        _ room: String, cursor: String? = nil, count: Int? = nil
    ) -> Self {
        let command = Request("ROOM.MESSAGES", .readOnly).with(room)
        return page(command, cursor: cursor, count: count) { try RoomChat($0) }
    }
}

extension Command<Page<RoomSanction>> {
    /// `ROOM.MUTES`: lists the users who are muted in a room.
    public static func roomMutes(_ room: String, cursor: String? = nil, count: Int? = nil) -> Self {
        let command = Request("ROOM.MUTES", .readOnly).with(room)
        return page(command, cursor: cursor, count: count) { try RoomSanction($0) }
    }

    /// `ROOM.BANS`: lists the users who are banned from a room.
    public static func roomBans(_ room: String, cursor: String? = nil, count: Int? = nil) -> Self {
        let command = Request("ROOM.BANS", .readOnly).with(room)
        return page(command, cursor: cursor, count: count) { try RoomSanction($0) }
    }
}

/// A stored chat message.
public struct RoomChat: Hashable, Sendable {
    public let id: String
    public let user: String
    public let text: String
    public let atMs: Int64
    /// The `info` claim of the sender's token, as JSON.
    public let info: String?
    /// The app's own JSON.
    public let extra: String?

    init(_ reply: Reply) throws {
        id = try reply["id"].text()
        user = try reply["user"].text()
        text = try reply["text"].text()
        atMs = try reply["at"].integer()
        info = try reply["info"].optional?.text()
        extra = try reply["extra"].optional?.text()
    }
}

/// A mute or a ban in a room.
public struct RoomSanction: Hashable, Sendable {
    public let user: String
    /// Nil if it has no end.
    public let untilMs: Int64?
    /// True if moderators cannot lift it.
    public let isByOperator: Bool

    init(_ reply: Reply) throws {
        user = try reply["user"].text()
        untilMs = try reply["until"].nonzero()
        isByOperator = try reply["by"].text() == "operator"
    }
}
