public import EdgeTypes
public import ViewerProtocol

/// A request to a room's home or a user's directory. It gets one `RoomResult`.
///
/// A `request` is the hash of a request id, or 0 for none.
public enum RoomCall: Hashable, Sendable {
    case publish(RoomID, request: UInt64, data: [UInt8])
    case attach(RoomID, PoolName)
    case chat(RoomID, ViewerRef, RoomUser, text: [UInt8])
    case info(RoomID)
    /// A negative `limit` means all events that are kept.
    case history(RoomID, since: StreamPosition?, limit: Int32, isReversed: Bool)
    case visit(RoomID, RosterTask)
    /// The sender's directory applies the rate limit, and turns this into `deliver`.
    case direct(from: RoomUser, to: RoomUser, request: UInt64, text: [UInt8])
    /// `body` is a direct message's text, or without a sender a notice's JSON.
    case deliver(from: RoomUser?, to: RoomUser, request: UInt64, body: [UInt8])
    case userInfo(RoomUser)
    case disconnect(RoomUser)

    /// The shard whose primary runs the call.
    public func shard(of shards: Int) -> ShardID {
        switch self {
        case .publish(let room, _, _), .attach(let room, _), .chat(let room, _, _, _),
            .info(let room), .history(let room, _, _, _), .visit(let room, _):
            room.shard(of: shards)
        case .direct(let user, _, _, _), .deliver(_, let user, _, _), .userInfo(let user),
            .disconnect(let user):
            user.shard(of: shards)
        }
    }
}

/// Work that needs the rosters, which only the nodes have.
public enum RosterTask: Hashable, Sendable {
    /// A cursor is a node's number in its high half and a slot of its roster in its low half.
    case members(cursor: UInt64, count: UInt32)
    case presence
    case kick(RoomUser)
}

/// A `RosterTask` on its way through the nodes that have members in the room.
public struct RosterVisit: Hashable, Sendable {
    public var room: RoomID
    public var task: RosterTask
    /// The nodes after the receiver.
    public var remaining: [UInt16]
    /// What the nodes before the receiver have found.
    public var result: RoomResult
}

public struct RoomInfo: Hashable, Sendable {
    public var members: UInt64
    public var users: UInt64
    public var likes: UInt64
    public var position: StreamPosition
}

public enum RoomResult: Hashable, Sendable {
    case ok
    case failure(ErrorCode, String)
    case published(offset: UInt64, isRepeat: Bool)
    case info(RoomInfo)
    case history(StreamPosition, [Publication])
    /// Cursor 0 ends the listing.
    case members(cursor: UInt64, [RoomUser])
    case presence([ClientInfo])
    case connections(UInt32)
    case sent(id: UInt64, isRepeat: Bool)
    case offline
    case userInfo(connections: UInt32, nodes: UInt32)

    static let noLeader = RoomResult.failure(
        .tryAgain, "the node that serves this room or user cannot be reached; try again")
    static let notEnabledText = "rooms need cluster protocol 12 on every node; finish the upgrade"
    static let notEnabled = RoomResult.failure(.tryAgain, notEnabledText)
    static let unexpectedText = "another node replied with the result of a different command"
    static let timedOut = RoomResult.failure(
        .unknown, "the node that serves this room or user did not reply; retry with the same id")
    static let mismatch = RoomResult.failure(
        .mismatch, "this request id was used before with other content; use a new one")
}
