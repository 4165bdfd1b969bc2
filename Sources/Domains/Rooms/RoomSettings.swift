public import EdgeTypes
public import WordFilter

/// What an operator can set about rooms.
public struct RoomSettings: Sendable {
    public enum BannedWordAction: String, Sendable, CaseIterable {
        case mask, refuse
    }

    /// True if a connection without a token may watch.
    public var admitsGuests = false
    public var connectionsPerUser = 8
    public var roomsPerConnection = 16
    /// The longest event or notice, as compact JSON.
    public var eventBytes = 4_096
    public var chatRate = RateLimit(perSecond: 1, burst: 3)
    public var directRate = RateLimit(perSecond: 1, burst: 3)
    public var callRate = RateLimit(perSecond: 10, burst: 20)
    /// What one connection may send, in frames, before it is closed: far more than its calls need.
    public var frameRate: RateLimit {
        let perSecond = min(max(500, 10 * callRate.perSecond), 250_000)
        return callRate.isOff ? .off : RateLimit(perSecond: perSecond, burst: 4 * perSecond)
    }
    /// The chat messages of one room that reach everyone.
    public var sampleRate = RateLimit(perSecond: 100, burst: 100)
    /// The bytes that one room may send each viewer in a second; nil for no limit.
    public var viewerBytesPerSecond: Int? = 2_800
    public var pingIntervalMs: Int64 = 25_000
    public var pongTimeoutMs: Int64 = 8_000
    /// The events that may wait for a viewer whose socket is full.
    public var queueBytes = 256 * 1_024
    /// How long chat, direct messages and events stay in the store.
    public var messageRetentionMs: Int64 = 30 * 24 * 3_600_000
    public var bannedWords: WordFilter?
    public var bannedWordAction = BannedWordAction.mask
    /// True if WebSockets may use permessage-deflate.
    public var compresses = true
    public var review: ReviewPolicy?
    /// For the beat, each viewer, node and call counts so many times. Above 1, the simulator's small
    /// rooms behave as large ones.
    public var crowdScale = 1

    public init() {}
}

/// The fixed limits of rooms.
public enum RoomLimits {
    /// The longest WebSocket message of a viewer.
    public static let frameBytes = 64 * 1_024
    /// The largest value of `RoomSettings.eventBytes`.
    public static let eventBytes = 30 * 1_024
    static let chatCharacters = 500
    /// The longest `info` claim of a token.
    public static let infoBytes = 512
    /// Commands that wait behind a connection's unfinished `connect` or `subscribe`.
    static let backlogBytes = 2 * frameBytes
    /// The most of them that a grab overtakes. Each `subscribe` among them reads the others again.
    static let passedBytes = 8 * 1_024
    /// Rooms whose home is on one event loop.
    static let homesPerCore = 200_000
    /// A room keeps `historyEvents`, or those of `historyMs` if they are more, up to `historyBytes`.
    static let historyEvents = 300
    static let historyMs: Int64 = 60_000
    static let historyBytes = 1_000_000
    /// The rooms in the logs of one event loop, and their size.
    static let storedRoomsPerCore = 2_000_000
    static let storedBytesPerCore = 512 << 20
    /// A shard's chat that waits for space on the disk. More is delivered, but not stored.
    static let unwrittenChatBytes = 1 << 20
    /// Muted users of one room, and banned ones.
    static let sanctionsPerRoom = 4_096
    /// The longest mute or timed ban, and the longest wait of slow mode.
    static let sanctionSeconds: UInt64 = 365 * 24 * 3_600
    static let slowMs: UInt64 = 3_600_000
    /// Users whose last message slow mode remembers in one room.
    static let slowUsers = 262_144
    static let titleBytes = 512
    static let coverBytes = 1_024
    static let listPageBytes = 512 * 1_024
    /// Pages of the live list that one event loop keeps.
    static let cachedPages = 64
    /// The most messages in a page of history.
    static let historyPage = 100
    /// Queries of one event loop that wait for the store.
    static let storeReads = 256
    /// Messages of one event loop that wait for a room to be read from the log.
    static let heldMessages = 262_144
    /// What an event counts beyond its payload: its framing in a reply.
    static let eventOverheadBytes = 40
    static let poolsPerRoom = 200
    /// From so many viewers' red packets in a room on, a new one displaces one that is not larger.
    static let packetsPerRoom = 16
    /// The app's own JSON in a message.
    static let extraBytes = 256
    static let entriesPerSecond: UInt64 = 100
    /// The latest chat of one event loop, which can be pinned before the store has it.
    static let recentChatBytes = 1 << 20
    /// The profiles of one shard's latest givers, and the same while their gifts may be in transit.
    static let profileBytes = 512 * 1_024
    static let youngProfileBytes = 32 << 20
    /// The missed events in a subscribe reply. SDKs wait 5 s for it, also on a weak link.
    static let recoveryBytes = 32 * 1_024
    /// The runs of missed events that an event loop keeps encoded and compressed.
    public static let keptReplays = 32
    /// One user's connections that may wait to replace silent ones.
    static let newcomersPerUser = 8
    /// The mutes and bans in shielded rooms that one directory knows of, and the direct messages
    /// that wait for such a room.
    static let barredSendersPerCore = 262_144
    static let shieldChecksPerCore = 4_096
    static let watchedPoolsPerCore = 4_096
    /// The most connections in a `presence`, and users in a page of members.
    static let pageEntries = 1_000
    static let presenceInfoBytes = 768 * 1_024
    /// Users whose rate one table remembers.
    static let ratedUsers = 32_768
    /// Calls of one event loop that wait for another node.
    static let callsPerCore = 262_144
    /// Calls of one event loop that wait for shared reads. Their users' keys fit into one message.
    static let readersPerCore = 100_000
    /// One run writes no more replies of shared reads than this.
    static let replySliceReaders = 256
    static let replySliceBytes = 512 * 1_024
    /// Rooms or users whose rate one `CrowdLimit` remembers.
    static let limitedTargets = 256
    /// A node's reports in a room without a beat: of likes and leaves, and for waiting subscribers.
    static let countReports = RateLimit(perSecond: 4, burst: 2)
    static let urgentReports = RateLimit(perSecond: 40, burst: 32)
    /// A room's messages that wait for fan-out on one event loop. Beyond it they are dropped, and
    /// subscribers are told that they have lost their position.
    static let pendingBytesPerRoom = 8 << 20
    /// A home flushes, and a hub ends a frame, once a batch is this large.
    static let batchBytes = 60 * 1_024
    /// The same for the items of one node that only their senders get.
    static let privateBatchBytes = 4 * batchBytes
    /// What a new home keeps for the nodes that have not found it yet.
    static let keptItemBytes = 4 * batchBytes
    /// An event loop remembers the keys of so many chat messages, and at most of twice as many.
    static let chatKeys = 262_144
    /// A relay does not wait for its departure with more messages than this.
    static let gatheredMessages = 256
}

/// The fixed times of rooms.
enum RoomTimes {
    static let connectMs: Int64 = 10_000
    /// SDKs begin to fetch a new token only when the old one has expired, and retry after 5 to 10 s.
    static let refreshGraceMs: Int64 = 25_000
    /// How long a pinged connection has to reply before it can be replaced, and how long the new one waits.
    static let probeMs: Int64 = 1_000
    static let replacementMs: Int64 = 1_400
    static let housekeepingMs: Int64 = 250
    /// How often a node renews its interest in a room, and its users in a directory.
    static let renewMs: Int64 = 1_000
    /// How long such a registration lasts.
    static let leaseMs: Int64 = 3_250
    /// How long a new home keeps its items for the nodes that have not found it yet. It is shorter than
    /// a lease, so that no node gets them twice.
    static let keptItemsMs: Int64 = 3_000
    /// The least time for which a home remembers the key of a chat message. Clients retry for 10 s.
    static let chatKeyMs: Int64 = 15_000
    /// After this long without a reply from a room's home, subscribers are told that they have lost
    /// their position.
    static let homeSilenceMs: Int64 = 15_000
    /// Shorter than the 5 s after which SDKs give up on a command.
    static let callMs: Int64 = 4_000
    /// Shorter for the read of a host, because all later gifts wait behind one that is lost.
    static let hostReadMs: Int64 = 2_000
    /// Back ends' gifts wait for their room's previous read only while that is younger than this.
    static let giftRowMs: Int64 = 10
    /// How long a gift may take from its giver's profile to its event.
    static let giftTransitMs: Int64 = 7_000
    /// How long a connect waits for the user's directory. It is then admitted without it.
    static let admissionMs: Int64 = 500
    /// How long a busy room's home gathers messages, and how long a hub does.
    static let homeGatherMs: Int64 = 10
    static let hubGatherMs: ClosedRange<Int64> = 100...1_000
    static let statsMs: Int64 = 1_000
    /// The least time between two reads of an attached pool, in rooms with and without viewers.
    static let poolPauseMs: Int64 = 500
    static let idlePoolPauseMs: Int64 = 2_000
    /// After this time a quiet pool is read again, which renews its promise of a notice.
    static let poolRenewalMs = PoolWatcher.leaseMs - 10_000
    /// For this long after a shard has moved, its former primary may still make such promises.
    static let poolMoveMs: Int64 = 3_000
    /// How long a replaced pool keeps its place for a missing successor, from its planned opening or
    /// its replacement, whichever is later.
    static let successorMs: Int64 = 3_600_000
    /// How long an unused home is kept, and how often it tells the log that its room is in use.
    static let idleHomeMs: Int64 = 60_000
    static let touchMs: Int64 = 20_000
    /// How long the log then keeps the room: with nothing in it, with events, and with attached pools.
    static let emptyRoomMs: Int64 = 60_000
    static let idleRoomMs: Int64 = 600_000
    static let attachedRoomMs: Int64 = 24 * 3_600_000
    /// How long hosts cannot open a room that a back end has closed, unless it gave another time.
    static let lockMs: Int64 = 24 * 3_600_000
    /// How often a live room's home repeats its count of members for the live list.
    static let liveCountMs: Int64 = 5_000
    /// How often a home looks whether its host has been banned.
    static let hostCheckMs: Int64 = 1_000
    /// How often a shielded room's home repeats its mutes and bans to the users' directories.
    static let shieldRenewMs: Int64 = 2_000
    /// How long a node waits for the live list's shard before it serves the page that it has.
    static let listMs: Int64 = 1_000
    /// A call that is shed is told to wait between this long and twice as long.
    static let shedMs: UInt64 = 1_000
    /// When an unacknowledged message is sent again: first, and at the latest.
    static let resendMs: ClosedRange<Int64> = 5_000...60_000
}
