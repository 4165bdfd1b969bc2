import EdgeMachine
public import EdgeTypes
import RoomTypes
public import ViewerProtocol

/// What a `RoomCore` wants its shell to do. The buffers are reused.
public struct RoomEffects: ~Copyable {
    /// Something for a viewer's socket. `slot` is the number that the shell gave to `open`.
    public enum Output: Sendable {
        /// One WebSocket message; the range is in `encoder.sink`.
        case message(slot: UInt32, Range<Int>)
        /// The same message for many viewers; the range is in `recipients`.
        case fanOut([UInt8], WireFormat, slots: Range<Int>)
        /// Close the socket. The core has already forgotten the viewer.
        case close(slot: UInt32, CloseCode)
        /// Verify this token and call `RoomCore.verified`.
        case verify(slot: UInt32, token: [UInt8])
    }

    /// Missed events within a message. Replays with the same id have the same bytes.
    public struct Replay: Hashable, Sendable {
        public var id: UInt64
        /// Counted from the start of the message.
        public var bytes: Range<Int>
    }

    /// An rpc for the pools or wallets. The shell sends the reply to the viewer once it is durable.
    public struct PoolCall: Sendable {
        public enum Task: Sendable {
            /// Complete but for its ticket and its user.
            case request(Request)
            /// The same for a reservation with a note.
            case reserve(Request, ReserveOptions)
            case money(MoneyCall)
        }

        public var slot: UInt32
        public var commandID: UInt32
        public var method: ViewerMethod
        public var task: Task
        public var user: RoomUser
        public var walletRegion: HomeRegion?
    }

    /// A message for another event loop or node. The event loop is `key` modulo that node's loops.
    public struct Outbound: Sendable {
        public var node: UInt16
        public var key: UInt16
        public var message: RoomMessage
    }

    /// The kinds of a viewer's commands that wait for a room's home or a user's directory.
    public enum ViewerCall: Int, CaseIterable, Sendable {
        case connect, subscribe, publish, query, rpc
    }

    public var encoder = ReplyEncoder()
    /// In order.
    public var outputs: [Output] = []
    public var recipients: [UInt32] = []
    /// By the start of their message's range.
    public var replays: [Int: Replay] = [:]
    public var poolCalls: [PoolCall] = []
    /// In order. If a node cannot be reached, pass the message to `RoomCore.undeliverable`.
    public var outbound: [Outbound] = []
    /// Read these pools' INFO and call `RoomCore.poolReplied`, once for each.
    public var poolQueries: [PoolName] = []
    /// Send each one's command, and call `RoomCore.poolAnswered` once its reply is committed.
    public var attachments: [PoolAttachment] = []
    /// For this event loop's core, in order. Pass its signals to `RoomCore.signalled`.
    public var logCalls: [LocalCall] = []
    /// Run these and call `RoomCore.storeReplied`, once for each.
    public var storeQueries: [(id: UInt64, query: RowQuery, importance: Importance)] = []
    /// Post these to the review service and call `RoomCore.reviewed`, once for each. A patient
    /// request may take `ReviewPolicy.longestRequestMs`, and the others `ReviewPolicy.timeoutMs`.
    public var reviews: [(id: UInt64, body: [UInt8], isPatient: Bool)] = []
    /// The results of `RoomCore.submit`, by its token.
    public var results: [(token: UInt64, result: RoomResult)] = []
    /// The calls whose replies are among `outputs`, and when each began by the monotonic clock.
    public var finishedCalls: [(call: ViewerCall, sinceNs: UInt64)] = []

    public init() {}

    public mutating func removeAll() {
        encoder.removeAll()
        if !outputs.isEmpty { outputs.removeAll(keepingCapacity: true) }
        if !recipients.isEmpty { recipients.removeAll(keepingCapacity: true) }
        if !replays.isEmpty { replays.removeAll() }
        if !poolCalls.isEmpty { poolCalls.removeAll(keepingCapacity: true) }
        if !outbound.isEmpty { outbound.removeAll(keepingCapacity: true) }
        if !poolQueries.isEmpty { poolQueries.removeAll(keepingCapacity: true) }
        if !attachments.isEmpty { attachments.removeAll() }
        if !logCalls.isEmpty { logCalls.removeAll(keepingCapacity: true) }
        if !storeQueries.isEmpty { storeQueries.removeAll(keepingCapacity: true) }
        if !reviews.isEmpty { reviews.removeAll(keepingCapacity: true) }
        if !results.isEmpty { results.removeAll(keepingCapacity: true) }
        if !finishedCalls.isEmpty { finishedCalls.removeAll(keepingCapacity: true) }
    }
}

/// What one `RoomCore` holds, and what it has counted since it started.
public struct RoomCounters: Sendable {
    public var connections = 0
    public var subscriptions = 0
    /// Rooms whose home is here.
    public var rooms = 0
    public var chatKeys = 0
    /// Publications that were written to viewers.
    public var deliveries: UInt64 = 0
    /// The frames of all messages to viewers. The shell counts them, since it compresses them.
    public var sentBytes: UInt64 = 0
    public var events: UInt64 = 0
    public var chatAccepted: UInt64 = 0
    /// Accepted chat messages that only their sender saw.
    public var chatSampled: UInt64 = 0
    /// Chat messages that a slow reader did not get.
    public var chatDropped: UInt64 = 0
    /// Subscriptions and connections that were ended because the viewer did not read.
    public var slowReaders: UInt64 = 0
    public var bannedMessages: UInt64 = 0
    /// Accepted chat messages that the store will not get.
    public var chatUnstored: UInt64 = 0
    /// Messages that entered the inboxes of this loop's shards, and those that were sent again.
    public var inboxMessages: UInt64 = 0
    public var inboxResends: UInt64 = 0
    /// Pages of the live list that were fetched because the list had changed.
    public var listRefreshes: UInt64 = 0
    /// Chat messages by the verdict of their review, and those that wait for one.
    public var reviewPassed: UInt64 = 0
    public var reviewRefused: UInt64 = 0
    public var reviewMissing: UInt64 = 0
    public var reviewWaiting = 0
    /// Delivered messages whose review was given up.
    public var unreviewed: UInt64 = 0
    /// See `BarredSenders`.
    public var barredSenders = 0
    /// Calls beyond a `CrowdLimit`, the node's share of chat, or `RoomLimits.readersPerCore`.
    public var shedCalls: UInt64 = 0
    public var storeQueries: UInt64 = 0
    /// Interests that this loop's relays have sent.
    public var reports: UInt64 = 0
    /// Messages that wait in this loop's relays for a departure.
    public var gathered = 0

    public init() {}
}
