import EdgeMachine
import EdgeMemory
import EdgeTypes
import RoomTypes

/// Where a `RoomCore` runs.
public struct RoomPlace: Sendable {
    public var node: UInt16
    public var core: UInt16
    public var cores: UInt16
    public var shards: Int
    /// Different for each start of the node, and the same on all of its event loops.
    public var boot: UInt64
    /// What the connect reply says about the server.
    public var nodeName = ""
    public var version = ""

    public init(node: UInt16, core: UInt16, cores: UInt16, shards: Int, boot: UInt64) {
        precondition(core < cores)
        self.node = node
        self.core = core
        self.cores = cores
        self.shards = shards
        self.boot = boot
    }
}

/// What the parts of a `RoomCore` share: the time, the settings, and the way out.
struct RoomContext: ~Copyable {
    enum Address {
        /// The primary of a shard, on the event loop that owns the shard.
        case leader(ShardID)
        /// The event loop `key` modulo the number of that node's loops.
        case node(UInt16, key: UInt16)
    }

    struct Letter {
        var address: Address
        var message: RoomMessage
    }

    let place: RoomPlace
    var settings: RoomSettings
    var regions = KnownRegions()
    /// The monotonic clock.
    var nowMs: Int64 = 0
    var nowNs: UInt64 = 0
    var wallMs: UnixMs = 0
    /// For the shards of this loop's homes whose time was ever set back.
    var setBacks: [ShardID: TimeSetBack] = [:]
    var outbox: [Letter] = []
    var effects = RoomEffects()
    var counters = RoomCounters()
    var storeReads: [UInt64: StoreRead] = [:]
    /// By the id of their call.
    var shieldChecks: [UInt64: ShieldCheck] = [:]
    /// True for a user who is banned from the whole cluster.
    var isBanned: (RoomUser) -> Bool = { _ in false }
    private var draws: UInt64 = 0
    /// What `askInBatch` has gathered, and its shard.
    private var logBatch = RoomRequest.Batch()
    private var logBatchShard: ShardID = 0
    private let passing = PassedByAddress()

    init(place: RoomPlace, settings: RoomSettings) {
        self.place = place
        self.settings = settings
    }

    mutating func setTime(_ now: Instant) {
        nowMs = Int64(now.monotonicNs / 1_000_000)
        nowNs = now.monotonicNs
        wallMs = now.wallMs
    }

    /// A number that is not 0, and that no other core or process is likely to draw.
    mutating func random() -> UInt64 {
        draws += 1
        let origin = (UInt64(place.node) << 16) | UInt64(place.core)
        return Hash64.keyed(draws, salt: Hash64.keyed(origin, salt: place.boot)) | 1
    }

    mutating func send(_ message: consuming RoomMessage, to address: Address) {
        outbox.append(Letter(address: address, message: message))
    }

    mutating func send(_ action: UserAction, to viewer: ViewerRef) {
        send(.toViewer(viewer, action), to: Address.node(viewer.node, key: viewer.core))
    }

    mutating func reply(_ result: RoomResult, to caller: Caller) {
        send(.result(callID: caller.id, result), to: .node(caller.node, key: caller.core))
    }

    /// Calls the machine of a room's shard, which this event loop must lead.
    mutating func ask(_ request: RoomRequest, _ shard: ShardID) {
        endLogBatch()
        effects.logCalls.append(
            LocalCall(shard: shard, domain: RoomRecordType.domain, body: request))
    }

    /// The chat and the profiles of one run reach their shard in one call, before any later call.
    mutating func askInBatch(_ chat: ChatRecord, _ receipt: ChatReceipt, _ shard: ShardID) {
        beginLogBatch(for: shard)
        logBatch.chat.append(chat)
        logBatch.receipts.append(receipt)
    }

    mutating func askInBatch(_ giver: Profile, _ shard: ShardID) {
        beginLogBatch(for: shard)
        logBatch.givers.append(giver)
    }

    private mutating func beginLogBatch(for shard: ShardID) {
        if shard != logBatchShard { endLogBatch() }
        logBatchShard = shard
    }

    mutating func endLogBatch() {
        guard !logBatch.chat.isEmpty || !logBatch.givers.isEmpty else { return }
        let batch = logBatch
        logBatch = RoomRequest.Batch()
        ask(.batch(batch), logBatchShard)
    }

    /// Calls the machine that has a user's inbox.
    mutating func ask(_ call: InboxCall, of user: RoomUser) {
        let shard = user.shard(of: place.shards)
        effects.logCalls.append(LocalCall(shard: shard, domain: InboxDomain.id, body: call))
    }

    /// Starts a query of the store. Returns false if too many are under way.
    mutating func read(_ query: RowQuery, for purpose: StoreRead) -> Bool {
        guard storeReads.count < purpose.importance.share(of: RoomLimits.storeReads) else {
            return false
        }
        let id = random()
        storeReads[id] = purpose
        counters.storeQueries += 1
        effects.storeQueries.append((id, query, purpose.importance))
        return true
    }

    func home(of room: RoomID) -> Address { .leader(room.shard(of: place.shards)) }

    func directory(of user: RoomUser) -> Address { .leader(user.shard(of: place.shards)) }

    /// A node's roster of the room; this node's if none is named.
    func roster(of room: RoomID, on node: UInt16? = nil) -> Address {
        .node(node ?? place.node, key: room.shard(of: place.shards))
    }

    /// A node's table of the user's connections; this node's if none is named.
    func connections(of user: RoomUser, on node: UInt16? = nil) -> Address {
        .node(node ?? place.node, key: user.shard(of: place.shards))
    }
}
