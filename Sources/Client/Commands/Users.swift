extension Command<Delivery> {
    /// `USER.SEND`: puts one JSON value into a user's inbox.
    public static func userSend(_ user: String, json: String, request: String? = nil) -> Self {
        let command = Request("USER.SEND", .idempotent).with(user).requestID(request).with(json)
        return Self(command) { try Delivery($0) }
    }
}

extension Command<UserInfo> {
    /// `USER.INFO`: shows whether a user is connected.
    public static func userInfo(_ user: String) -> Self {
        Self(Request("USER.INFO", .readOnly).with(user)) { try UserInfo($0) }
    }
}

extension Command<Int> {
    /// `USER.DISCONNECT`: closes a user's connections, and returns their number.
    public static func userDisconnect(_ user: String) -> Self {
        Self(Request("USER.DISCONNECT", .atMostOnce).with(user)) { try $0.count() }
    }
}

extension Command<Void> {
    /// `USER.FOLLOW`: notifies a user whenever a host opens a room.
    public static func userFollow(_ user: String, host: String) -> Self {
        Self(Request("USER.FOLLOW", .idempotent).with(user).with(host))
    }

    /// `USER.UNFOLLOW`: ends a follow.
    public static func userUnfollow(_ user: String, host: String) -> Self {
        Self(Request("USER.UNFOLLOW", .idempotent).with(user).with(host))
    }
}

/// The result of sending to a user's inbox.
public struct Delivery: Hashable, Sendable {
    public typealias Outcome = Word<Delivery>

    public let outcome: Outcome
    /// The message's id.
    public let id: String

    init(_ reply: Reply) throws {
        outcome = try reply[0].word()
        id = try reply[1].text()
    }
}

extension Word<Delivery> {
    public static let sent = Self("sent")
    public static let repeated = Self("repeat")
}

/// A user's connections and inbox.
public struct UserInfo: Hashable, Sendable {
    public let isOnline: Bool
    public let connections: Int
    public let nodes: Int
    public let unacknowledged: Int
    /// The complete reply, for the fields that have no property.
    public let reply: Reply

    init(_ reply: Reply) throws {
        isOnline = try reply["online"].integer() != 0
        connections = try reply["connections"].count()
        nodes = try reply["nodes"].count()
        unacknowledged = try reply["unacknowledged"].count()
        self.reply = reply
    }
}
