import EdgeMemory
import EdgeTypes
import ViewerProtocol

/// The rooms of the shards that one event loop leads, and the calls that go to them.
struct RoomHomes {
    var rooms = SlotMap<RoomID, RoomHome>()
    var watches = SlotMap<PoolName, PoolWatch>()
    var polls = DueQueue<PoolName>()
    private var flushes = DueQueue<RoomID>()
    private var requests = RecentRequests()
    private var chatRates: UserBuckets
    /// The history of all rooms. It is counted again at each housekeeping.
    private var historyBytes = 0

    init(_ settings: RoomSettings) {
        chatRates = UserBuckets(settings.chatRate, users: RoomLimits.ratedUsers)
    }

    var nextDueMs: Int64 { min(flushes.nextDueMs, polls.nextDueMs) }

    /// The room's slot. The room is created if it is new; nil if there is no room for it.
    mutating func use(_ id: RoomID, _ context: inout RoomContext) -> Int? {
        guard rooms.count < RoomLimits.homesPerCore || rooms.slot(of: id) != nil else { return nil }
        let slot = rooms.slot(of: id) { RoomHome(id, &context) }
        rooms[slot].usedMs = context.nowMs
        return slot
    }

    mutating func take(_ interest: Interest, _ context: inout RoomContext) {
        guard let slot = use(interest.room, &context) else { return }
        for pool in rooms[slot].inherit(from: interest) {
            watch(pool, for: interest.room, &context)
        }
        rooms[slot].take(interest, &context)
    }

    /// Runs `body` on a room and replies with its result. With nil the reply is sent elsewhere.
    mutating func serve(
        _ id: RoomID, _ caller: Caller, _ context: inout RoomContext,
        _ body: (inout RoomHomes, Int, inout RoomContext) -> RoomResult?
    ) {
        guard let slot = use(id, &context) else {
            let text = "this node has \(RoomLimits.homesPerCore) rooms on one core; add nodes"
            return context.reply(.failure(.full, text), to: caller)
        }
        let result = body(&self, slot, &context)
        // Before the reply, so that in a quiet room a sender has its message when the reply comes.
        scheduleFlush(slot, &context)
        if let result { context.reply(result, to: caller) }
    }

    // MARK: Calls

    mutating func publish(
        _ slot: Int, request: UInt64, _ data: [UInt8], _ context: inout RoomContext
    ) -> RoomResult {
        let key = Hash64.keyed(request, salt: rooms[slot].epoch)
        let payloadHash = data.withUnsafeBytes { Hash64.bytes($0) }
        switch request == 0 ? .new : requests.find(key, payloadHash: payloadHash) {
        case .repeated(let offset): return .published(offset: offset, isRepeat: true)
        case .mismatch: return .mismatch
        case .new: break
        }
        let before = rooms[slot].history.bytes
        rooms[slot].apply(.published(data), &context)
        if historyBytes > RoomLimits.historyBytesPerCore {
            rooms[slot].trimHistory(toBytes: before, nowMs: context.nowMs)
        }
        historyBytes += rooms[slot].history.bytes - before
        let offset = rooms[slot].position.offset
        if request != 0 { requests.remember(key, payloadHash: payloadHash, result: offset) }
        return .published(offset: offset, isRepeat: false)
    }

    mutating func chat(
        _ slot: Int, _ viewer: ViewerRef, _ user: RoomUser, _ text: [UInt8],
        _ context: inout RoomContext
    ) -> RoomResult {
        // A new home does not know the sender's node yet, so the sender would miss its message.
        guard rooms[slot].listens(viewer.node) else { return .noLeader }
        let key = Hash64.keyed(user.key, salt: rooms[slot].epoch)
        let waitMs = chatRates.take(key, nowMs: context.nowMs)
        guard waitMs == 0 else {
            return .failure(.throttled, "too many chat messages; wait \(waitMs) ms")
        }
        rooms[slot].chat(text, from: user, viewer, &context)
        return .ok
    }

    func history(
        _ slot: Int, since: StreamPosition?, limit: Int32, isReversed: Bool
    ) -> RoomResult {
        let position = rooms[slot].position
        // Without an epoch, the offset is taken to be of the current one.
        if let since, since.epoch != 0, since.epoch != position.epoch { return .mismatch }
        return .history(
            position,
            rooms[slot].history.page(
                since: since?.offset, limit: Int(limit), isReversed: isReversed)
        )
    }

    /// Sends a task to the first node that has members.
    func visit(
        _ slot: Int, _ task: RosterTask, _ caller: Caller, _ context: inout RoomContext
    ) -> RoomResult? {
        var nodes = rooms[slot].nodes
        let nothing: RoomResult
        switch task {
        case .members(let cursor, _):
            nodes.removeAll { UInt64($0) < cursor >> 32 }
            nothing = .members(cursor: 0, [])
        case .presence: nothing = .presence([])
        case .kick: nothing = .connections(0)
        }
        guard !nodes.isEmpty else { return nothing }
        let first = nodes.removeFirst()
        let visit = RosterVisit(room: rooms[slot].id, task: task, remaining: nodes, result: nothing)
        context.send(.visit(caller, visit), to: context.roster(of: visit.room, on: first))
        return nil
    }

    // MARK: Time

    /// A quiet room flushes at once; a busy one when it has gathered long enough.
    mutating func scheduleFlush(_ slot: Int, _ context: inout RoomContext) {
        guard !rooms[slot].isQueued, let dueMs = rooms[slot].flushDueMs else { return }
        guard dueMs > context.nowMs else { return rooms[slot].flush(&context) }
        rooms[slot].isQueued = true
        flushes.push(rooms[slot].id, dueMs: dueMs)
    }

    mutating func runDue(_ context: inout RoomContext) {
        while let id = flushes.pop(nowMs: context.nowMs) {
            guard let slot = rooms.slot(of: id) else { continue }
            rooms[slot].isQueued = false
            rooms[slot].flush(&context)
        }
        pollDuePools(&context)
    }

    mutating func housekeep(_ context: inout RoomContext) {
        historyBytes = 0
        for slot in rooms.slots where rooms.isUsed(slot) {
            if rooms[slot].isExpired(nowMs: context.nowMs) {
                rooms.remove(at: slot)
                continue
            }
            rooms[slot].housekeep(&context)
            rooms[slot].trimHistory(toBytes: RoomLimits.historyBytes, nowMs: context.nowMs)
            historyBytes += rooms[slot].history.bytes
            scheduleFlush(slot, &context)
        }
    }

    /// Forgets the rooms of shards that this node has stopped leading. O(rooms).
    mutating func forget(_ shards: Set<ShardID>) {
        for slot in rooms.slots where rooms.isUsed(slot) && shards.contains(rooms[slot].shard) {
            rooms.remove(at: slot)
        }
    }
}
