import EdgeMachine
public import EdgeTypes
public import RoomTypes
public import ViewerProtocol

/// A request to a room's home or a user's directory. It gets one `RoomResult`.
///
/// A `request` is the hash of a request id, or 0 for none.
public enum RoomCall: Hashable, Sendable {
    case publish(RoomID, request: UInt64, data: [UInt8])
    case attach(RoomID, PoolName)
    case chat(
        RoomID, ViewerRef, Participant, text: [UInt8], details: MessageDetails, request: UInt64 = 0)
    case info(RoomID)
    /// A negative `limit` means all events that are kept.
    case history(RoomID, since: StreamPosition?, limit: Int32, isReversed: Bool)
    case visit(RoomID, RosterTask)
    /// A viewer's `history`, `visit` or `messages`. A banned user is refused.
    indirect case asViewer(RoomUser, RoomCall)
    /// Without a participant it comes from a back end.
    indirect case edit(RoomID, RoomEdit, by: Participant?)
    case messages(RoomID, HistoryRange)
    /// A page of the live list. Its rooms are left out if the list has `knownVersion`.
    case list(cursor: UInt64, count: UInt32, knownVersion: UInt64)
    case inbox(RoomUser, InboxTask)
    /// The sender's directory applies the rate limit, and turns this into `deliver`.
    case direct(
        from: RoomUser, to: RoomUser, request: UInt64, text: [UInt8],
        details: MessageDetails = .init())
    /// `body` is a direct message's text, or without a sender a notice's JSON.
    case deliver(
        from: RoomUser?, to: RoomUser, request: UInt64, body: [UInt8],
        details: MessageDetails = .init())
    case userInfo(RoomUser)
    case disconnect(RoomUser)
    case query(RoomID, RoomQuery)

    /// The room whose latest counts the caller's node must report before this call.
    var countedRoom: RoomID? {
        switch self {
        case .info(let room), .visit(let room, _), .query(let room, .roster): room
        case .asViewer(_, let call): call.countedRoom
        case .query(let room, .shared(let read, _)): read.call(in: room).countedRoom
        default: nil
        }
    }

    /// The viewer who changes a room with this call.
    var author: (room: RoomID, user: RoomUser)? {
        switch self {
        case .chat(let room, _, let sender, _, _, _), .edit(let room, _, let sender?):
            (room, sender.user)
        default: nil
        }
    }

    /// The error for the first region that the call may not name.
    func rejection(_ known: KnownRegions) -> KnownRegions.Rejection? {
        switch self {
        case .attach(let room, let pool):
            known.rejection(of: room.region) ?? known.rejection(of: HomeRegion(inID: pool.id.utf8))
        case .edit(let room, .open(_, _, _, let walletRegion), _):
            known.rejection(of: room.region) ?? known.rejection(of: walletRegion)
        case .publish(let room, _, _), .chat(let room, _, _, _, _, _), .query(let room, _),
            .info(let room),
            .history(let room, _, _, _), .visit(let room, _), .edit(let room, _, _),
            .messages(let room, _):
            known.rejection(of: room.region)
        case .asViewer(_, let call): call.rejection(known)
        case .list, .direct, .deliver, .userInfo, .disconnect, .inbox: nil
        }
    }

    /// The shard whose primary runs the call.
    public func shard(of shards: Int) -> ShardID {
        switch self {
        case .publish(let room, _, _), .attach(let room, _), .chat(let room, _, _, _, _, _),
            .query(let room, _),
            .info(let room), .history(let room, _, _, _), .visit(let room, _),
            .edit(let room, _, _), .messages(let room, _):
            room.shard(of: shards)
        case .asViewer(_, let call): call.shard(of: shards)
        case .list: LiveList.shard
        case .direct(let user, _, _, _, _), .deliver(_, let user, _, _, _), .userInfo(let user),
            .disconnect(let user), .inbox(let user, _):
            user.shard(of: shards)
        }
    }
}

/// A viewer who acts in a room.
public struct Participant: Hashable, Sendable {
    public var user: RoomUser
    /// True if the token's `mod` claim covers the room.
    public var isModerator: Bool

    /// - Parameter host: nil unless the room is live.
    func role(host: RoomUser?) -> RoomRole? {
        user == host ? .host : isModerator ? .moderator : nil
    }
}

/// A read of a room.
public enum RoomQuery: Hashable, Sendable {
    public enum List: UInt8, Sendable { case chat, mutes, bans }

    /// A viewer's `room.info`.
    case view(Participant)
    /// A viewer's `gift.top`.
    case top(count: UInt32)
    /// A page for an operator.
    case page(List, cursor: UInt64, count: UInt32)
    /// A listing of members that the user gets only as the room's host.
    case roster(RoomUser, RosterTask)
    /// More than 0 connections if the room keeps the sender's direct messages from the recipient.
    case shield(sender: RoomUser, recipient: RoomUser)
    case summary
    /// A gift's look at the host, and at its viewer's ban. It always travels as a shared read.
    case host(viewer: RoomUser?)
    /// One read for a hub's viewers, each named by its `RoomUser.key`.
    indirect case shared(RoomRead, users: [UInt64])
}

/// A mute or a ban as an operator sees it.
public struct ListedSanction: Hashable, Sendable {
    public var user: RoomUser
    public var untilMs: UnixMs
    public var isByOperator: Bool
}

/// A change of a room's state or its moderation.
public enum RoomEdit: Hashable, Sendable {
    /// An empty title or cover means none.
    case open(host: RoomUser, title: String, cover: String, walletRegion: HomeRegion? = nil)
    /// After a back end's closing, hosts cannot open the room for `lockSeconds`; nil for the default.
    case close(lockSeconds: UInt32? = nil)
    case set(slowMs: UInt32?, rate: UInt32?, entries: UInt32? = nil)
    /// 0 seconds lift the mute.
    case mute(RoomUser, seconds: UInt32)
    /// 0 seconds mean for ever.
    case ban(RoomUser, seconds: UInt32)
    case unban(RoomUser)
    case delete(id: String)
    case detach(PoolName)
    /// The room's home fills in the message.
    case pin(id: String, message: [UInt8] = [])
    case unpin
    /// Deletes chat that the review has refused. Viewers are told only of the `seen` messages.
    case retract(seen: [String], unseen: [String], isOneEvent: Bool)
    /// While it is on, muted and banned users cannot send direct messages to the room's viewers.
    case shield(isOn: Bool)
}

/// The newest `count` messages whose ids are below `before`.
public struct HistoryRange: Hashable, Sendable {
    public var before: String?
    public var count: UInt32
}

/// A stored message as a viewer gets it.
public struct HistoryItem: Hashable, Sendable {
    public var id: String
    public var json: [UInt8]
}

/// Work for the shard that has a user's inbox.
public enum InboxTask: Hashable, Sendable {
    case acknowledge(seq: Int64)
    case follow(host: RoomUser, isOn: Bool)
    case block(RoomUser, isOn: Bool)
    /// Replies once the shards of the user's followers know what this one knows.
    case settle
    /// Reads the user's direct messages from another. With `found` nil, the call then goes to the
    /// other's shard for the opposite direction.
    case history(with: RoomUser, HistoryRange, found: [HistoryItem]?)
}

/// Work that needs the rosters, which only the nodes have.
public enum RosterTask: Hashable, Sendable {
    /// A cursor is a node's number in its high half and a slot of its roster in its low half.
    case members(cursor: UInt64, count: UInt32)
    case presence
    case kick(RoomUser)
    /// Ends at the first node on which the user has connections in the room.
    case find(RoomUser)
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
    public var isLive: Bool
    public var broadcast: Broadcast?
    public var slowMs: Int64
}

public enum RoomResult: Hashable, Sendable {
    case ok
    case failure(ErrorCode, String)
    case published(offset: UInt64, isRepeat: Bool)
    indirect case info(RoomInfo)
    case history(StreamPosition, [Publication])
    /// Cursor 0 ends the listing.
    case members(cursor: UInt64, [RoomUser])
    case presence([ClientInfo])
    case connections(UInt32)
    case sent(id: String, isRepeat: Bool)
    case userInfo(connections: UInt32, nodes: UInt32, unacknowledged: UInt32)
    case muted(untilMs: UnixMs)
    /// Newest first.
    case messages([HistoryItem])
    case list(LivePage)
    /// The finished result of a viewer's method.
    case json([UInt8])
    /// The review service has refused a chat message.
    case refused
    case chatPage(cursor: UInt64, [HistoryItem])
    case sanctions(cursor: UInt64, [ListedSanction])
    indirect case summary(RoomSummary)
    /// Nil if the room is not live.
    indirect case host(GiftHost?)
    /// The result of `RoomQuery.shared`.
    indirect case shared(ReaderSanctions, RoomResult)

    /// Leaves out of the live list the rooms that a token does not allow; nil allows all.
    public func limited(to allowed: [RoomID]?) -> RoomResult {
        guard let allowed, case .list(var page) = self else { return self }
        page.rooms = page.rooms?.filter { allowed.contains($0.room) }
        return .list(page)
    }

    static let noLeader = RoomResult.failure(
        .tryAgain, "the node that serves this room or user cannot be reached; try again")
    static let privateRoster = RoomResult.failure(
        .noPermission, "only moderators and the host may list a room's members")
    static let unexpectedText = "another node replied with the result of a different command"
    static let timedOut = RoomResult.failure(
        .unknown, "the node that serves this room or user did not reply; retry with the same id")
    static let diskFull = RoomResult.failure(
        .full, "the journal's disk is full; free some space, then try again")
    static let banned = RoomResult.failure(.noPermission, "you are banned from this room")
    static let busy = RoomResult.failure(.tryAgain, "this node is too busy; try again")
    static let mismatch = RoomResult.failure(
        .mismatch, "this request id was used before with other content; use a new one")
}
