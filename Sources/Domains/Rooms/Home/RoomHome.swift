import EdgeMemory
import EdgeTypes
import ViewerProtocol

/// One room at the primary of its shard. It gives the room's messages their one order, samples
/// chat, keeps the latest events, and adds up the counts of the nodes.
///
/// Lasting state changes only in `apply`, from a `RoomRecord`. The nodes' interests and the
/// unsent batch are soft state.
struct RoomHome {
    /// A change of what a room remembers.
    enum RoomRecord {
        case published([UInt8])
        /// A pool was attached or has changed its state. Viewers learn it from an event.
        case announced(PoolAnnouncement, atMs: UnixMs)
        case detached(PoolName)
    }

    private struct Listener {
        var origin: Origin
        var version: UInt64
        var session: UInt64
        var members: UInt32
        var users: UInt32
        var likes: UInt64
        var expiresMs: Int64
    }

    let id: RoomID
    let shard: ShardID
    let epoch: UInt64
    private(set) var history = EventRing()
    private(set) var pools: [PoolAnnouncement] = []
    private var likes: UInt64 = 0

    /// Ordered by node. One without members stays until it expires, to outrank late interests.
    private var listeners: [Listener] = []
    private var unsent: [LaneItem] = []
    private var unsentBytes = 0
    private var havePoolsChanged = false
    private var sentOffset: UInt64 = 0
    private var flushedMs = Int64.min
    /// True while the room is in `RoomHomes`' queue of flushes.
    var isQueued = false
    private var sampler: TokenBucket
    private var chatCount: UInt64 = 0
    private var lastStats: (members: UInt64, likes: UInt64, atMs: Int64) = (0, 0, .min)
    var usedMs: Int64

    init(_ id: RoomID, _ context: inout RoomContext) {
        self.id = id
        shard = id.shard(of: context.place.shards)
        epoch = context.random()
        sampler = TokenBucket(context.settings.sampleRate, nowMs: context.nowMs)
        usedMs = context.nowMs
    }

    var position: StreamPosition { StreamPosition(epoch: epoch, offset: history.lastOffset) }

    var info: RoomInfo {
        RoomInfo(
            members: listeners.reduce(0) { $0 + UInt64($1.members) },
            users: listeners.reduce(0) { $0 + UInt64($1.users) }, likes: likes, position: position)
    }

    var hasMembers: Bool { listeners.contains { $0.members > 0 } }

    func listens(_ node: UInt16) -> Bool {
        listeners.contains { $0.origin.node == node && $0.members > 0 }
    }

    /// The nodes that have members, in order.
    var nodes: [UInt16] { listeners.filter { $0.members > 0 }.map(\.origin.node) }

    // MARK: Events

    mutating func apply(_ record: RoomRecord, _ context: inout RoomContext) {
        switch record {
        case .published(let data):
            history.append(data, nowMs: context.nowMs)
            context.counters.events += 1
            enqueue(LaneItem(lane: .event, data: data), &context)
        case .announced(let announcement, let atMs):
            if let index = pools.firstIndex(where: { $0.pool == announcement.pool }) {
                pools[index] = announcement
            } else {
                pools.append(announcement)
            }
            havePoolsChanged = true
            apply(.published(announcement.json(nowMs: atMs)), &context)
        case .detached(let pool): pools.removeAll { $0.pool == pool }
        }
    }

    /// Forgets the oldest events until the rest fit.
    mutating func trimHistory(toBytes limit: Int, nowMs: Int64) {
        history.trim(toBytes: limit, nowMs: nowMs)
    }

    // MARK: Chat

    mutating func chat(
        _ text: [UInt8], from user: RoomUser, _ viewer: ViewerRef, _ context: inout RoomContext
    ) {
        chatCount += 1
        let data = JSONObject.make { [wallMs = context.wallMs] in
            $0.add("type", "chat")
            $0.add("id", "\(epoch.hexText)-\(chatCount)")
            $0.add("user", text: user.bytes)
            $0.add("text", text: text)
            $0.add("at", wallMs)
        }
        let rate = context.settings.sampleRate
        let isSampledOut = !rate.isOff && sampler.take(rate, nowMs: context.nowMs) > 0
        context.counters.chatAccepted += 1
        if isSampledOut { context.counters.chatSampled += 1 }
        enqueue(
            LaneItem(lane: isSampledOut ? .senderOnly : .chat, data: data, sender: viewer), &context
        )
    }

    // MARK: Nodes

    /// Records a node's counts and replies with the room's status.
    mutating func take(_ interest: Interest, _ context: inout RoomContext) {
        // The status promises that every earlier event was sent. A new listener needs none of them.
        flush(&context)
        guard register(interest, expiresMs: context.nowMs + RoomTimes.leaseMs),
            interest.members > 0
        else { return }
        let from = interest.wanted.filter { $0.epoch == epoch }.map(\.offset).min()
        let status = RoomStatus(
            room: id, version: interest.version, position: position,
            events: from.map { history.publications(after: $0).map(\.data) } ?? [], likes: likes,
            pools: pools)
        context.send(.status(status), to: .node(interest.origin.node, key: shard))
    }

    /// Takes over the likes and pools that a node remembers from an earlier home.
    ///
    /// - Returns: the pools that are new here.
    mutating func inherit(from interest: Interest) -> [PoolName] {
        guard interest.knownEpoch != epoch else { return [] }
        likes = max(likes, interest.knownLikes)
        let inherited = interest.knownPools.filter { known in
            !pools.contains { $0.pool == known.pool }
        }.prefix(RoomLimits.poolsPerRoom - pools.count)
        pools += inherited
        return inherited.map(\.pool)
    }

    /// - Returns: false if a later interest of that node has been seen.
    private mutating func register(_ interest: Interest, expiresMs: Int64) -> Bool {
        let index =
            listeners.firstIndex { $0.origin.node >= interest.origin.node } ?? listeners.count
        var countedLikes = interest.confirmedLikes
        if index < listeners.count, listeners[index].origin.node == interest.origin.node {
            let before = listeners[index]
            if before.origin == interest.origin {
                guard before.version < interest.version else { return false }
                if before.session == interest.session { countedLikes = before.likes }
            }
            listeners.remove(at: index)
        }
        likes &+= interest.likes - min(countedLikes, interest.likes)
        listeners.insert(
            Listener(
                origin: interest.origin, version: interest.version, session: interest.session,
                members: interest.members, users: interest.users, likes: interest.likes,
                expiresMs: expiresMs), at: index)
        return true
    }

    /// Drops the nodes that stopped renewing, and announces counts that have changed.
    mutating func housekeep(_ context: inout RoomContext) {
        let nowMs = context.nowMs
        guard !listeners.isEmpty else { return }
        listeners.removeAll { $0.expiresMs <= nowMs }
        let info = info
        guard info.members != lastStats.members || info.likes != lastStats.likes,
            lastStats.atMs <= nowMs - RoomTimes.statsMs
        else { return }
        lastStats = (info.members, info.likes, nowMs)
        let data = JSONObject.make {
            $0.add("type", "stats")
            $0.add("members", info.members)
            $0.add("likes", info.likes)
        }
        enqueue(LaneItem(lane: .chat, data: data), &context)
    }

    func isExpired(nowMs: Int64) -> Bool {
        let keptMs =
            !pools.isEmpty
            ? RoomTimes.attachedRoomMs
            : history.lastOffset > 0 ? RoomTimes.idleRoomMs : RoomTimes.emptyRoomMs
        return nowMs - usedMs >= keptMs
    }

    // MARK: Batches

    /// When the unsent items should leave; nil if there are none.
    var flushDueMs: Int64? { unsent.isEmpty ? nil : flushedMs + RoomTimes.homeGatherMs }

    private mutating func enqueue(_ item: LaneItem, _ context: inout RoomContext) {
        unsent.append(item)
        unsentBytes += item.size
        if unsentBytes >= RoomLimits.batchBytes { flush(&context) }
    }

    /// Sends one batch to each node that has members.
    mutating func flush(_ context: inout RoomContext) {
        guard !unsent.isEmpty else { return }
        let start = StreamPosition(epoch: epoch, offset: sentOffset)
        let isSameForAll = !unsent.contains { $0.lane == .senderOnly }
        for listener in listeners where listener.members > 0 {
            let node = listener.origin.node
            let items =
                isSameForAll
                ? unsent : unsent.filter { $0.lane != .senderOnly || $0.sender?.node == node }
            if items.isEmpty { continue }
            let batch = RoomBatch(
                room: id, start: start, items: items, pools: havePoolsChanged ? pools : nil)
            context.send(
                .batch(batch), to: .node(node, key: shard)
            )
        }
        unsent = []
        unsentBytes = 0
        havePoolsChanged = false
        sentOffset = history.lastOffset
        flushedMs = context.nowMs
    }
}
