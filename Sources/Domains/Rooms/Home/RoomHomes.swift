import EdgeMachine
import EdgeMemory
import EdgeTypes
import RoomTypes
import ViewerProtocol

/// The rooms of the shards that one event loop leads, and the calls that go to them.
struct RoomHomes {
    var rooms = SlotMap<RoomID, RoomHome>()
    var watches = SlotMap<PoolName, PoolWatch>()
    var poolReads = DueQueue<PoolName>()
    /// A hash of all shards' leaders, and the time until which pools' promises are not trusted.
    var moves: (leaders: UInt64?, untilMs: Int64) = (nil, 0)
    /// The wall clock less the monotonic one, when all pools were last read.
    var clockOffsetMs: Int64 = 0
    private var flushes = DueQueue<RoomID>()
    var chatRates: UserBuckets
    var chatKeys = ChatKeys()
    var review: ChatReview<HeldChat>?
    var retractions = Retractions()
    /// Messages as viewers got them, by `ChatRecord.key`.
    var recentChat = RecentBytes<String>(limitBytes: RoomLimits.recentChatBytes)
    /// The rooms that are being read from the log, and the messages that wait for them.
    private var loading = SlotMap<RoomID, (token: UInt64, held: [RoomMessage])>()
    private var heldCount = 0
    private var hostsCheckedMs: Int64 = 0
    private let passing = PassedByAddress()

    init(_ settings: RoomSettings) {
        chatRates = UserBuckets(settings.chatRate, users: RoomLimits.ratedUsers)
        review = settings.review.map(ChatReview.init)
    }

    var nextDueMs: Int64 {
        min(
            flushes.nextDueMs, poolReads.nextDueMs, review?.nextDueMs ?? .max, retractions.nextDueMs
        )
    }

    // MARK: The log

    /// The slot of the room that a message is for. If the room has no home yet, it is read from the
    /// log, the message is held until `loaded`, and the result is nil.
    mutating func use(_ id: RoomID, for message: RoomMessage, _ context: inout RoomContext) -> Int?
    {
        if let slot = rooms.slot(of: id) {
            (rooms[slot].usedMs, rooms[slot].isOnlyChecking) = (context.nowMs, false)
            return slot
        }
        let isNew = loading.slot(of: id) == nil
        guard heldCount < RoomLimits.heldMessages,
            !isNew || rooms.count + loading.count < RoomLimits.homesPerCore
        else {
            let text = "this node has too many rooms on one core; add nodes"
            if case .call(let caller, _) = message {
                context.reply(.failure(.full, text), to: caller)
            }
            return nil
        }
        let slot = loading.slot(of: id) { (context.random(), []) }
        loading[slot].held.append(message)
        heldCount += 1
        if isNew { request(.load(token: loading[slot].token), id, &context) }
        return nil
    }

    /// Gives a room a home although no message needs one, if there is space for it.
    mutating func load(_ id: RoomID, _ context: inout RoomContext) {
        guard rooms.slot(of: id) == nil, loading.slot(of: id) == nil,
            rooms.count + loading.count < RoomLimits.homesPerCore
        else { return }
        let slot = loading.slot(of: id) { (context.random(), []) }
        request(.load(token: loading[slot].token), id, &context)
    }

    /// Ends the loading of a room. Without a state it has failed.
    ///
    /// - Returns: the messages that have waited for it.
    mutating func loaded(
        _ id: RoomID, _ state: RoomState?, token: UInt64, _ context: inout RoomContext
    ) -> [RoomMessage] {
        guard let slot = loading.slot(of: id), loading[slot].token == token else { return [] }
        if let state {
            var home = RoomHome(state, context)
            home.isOnlyChecking = loading[slot].held.isEmpty
            _ = rooms.slot(of: id) { home }
            for told in state.pools { watch(told.pool, for: id, &context) }
        }
        return endLoading(slot)
    }

    private mutating func endLoading(_ slot: Int) -> [RoomMessage] {
        let held = loading[slot].held
        loading.remove(at: slot)
        heldCount -= held.count
        return held
    }

    func request(_ action: RoomRequest.Action, _ id: RoomID, _ context: inout RoomContext) {
        // The subscribers of a room that the log had no space for keep their epoch.
        let unstored = rooms.slot(of: id).flatMap { rooms[$0].state.version == 0 ? $0 : nil }
        let epoch = unstored.map { rooms[$0].state.epoch } ?? context.random()
        context.ask(.room(id, epoch: epoch, action), id.shard(of: context.place.shards))
    }

    /// Gives a committed record to its room's home, if the room has one.
    mutating func take(
        _ record: RoomRecord, after version: Int64, timeMs: UnixMs, sequence: Int64,
        _ context: inout RoomContext
    ) {
        if !record.event.isEmpty { context.counters.events += 1 }
        if case .deleted(let id) = record.change {
            recentChat.remove(ChatRecord.key(record.room, id))
        }
        guard let slot = rooms.slot(of: record.room) else { return }
        if case .idled = record.change { return rooms.remove(at: slot) }
        guard rooms[slot].state.version == version, rooms[slot].state.epoch == record.epoch else {
            return rooms.remove(at: slot)
        }
        let attached = rooms[slot].state.pools
        rooms[slot].apply(record, timeMs: timeMs, sequence: sequence, &context)
        // A pool's next report ends its watch for a room that has lost it.
        if !attached.elementsEqual(rooms[slot].state.pools, by: { $0.pool == $1.pool }) {
            for told in attached { readAgain(told.pool, atMs: context.nowMs) }
        }
        if case .announced(let told) = record.change, told.state != .closed {
            watch(told.pool, for: record.room, &context)
        }
        scheduleFlush(slot, &context)
    }

    /// Follows the erasure of a user in a shard. O(rooms).
    mutating func rename(_ names: Pseudonyms, in shard: ShardID) {
        recentChat.removeAll()
        for slot in rooms.slots where rooms.isUsed(slot) && rooms[slot].shard == shard {
            rooms[slot].rename(names)
        }
    }

    /// Makes the next use of a room read it from the log again.
    mutating func forget(_ id: RoomID) {
        if let slot = rooms.slot(of: id) { rooms.remove(at: slot) }
    }

    // MARK: Calls

    /// Runs a call that needs the room's home, and replies unless the reply is sent elsewhere.
    mutating func serve(
        _ call: RoomCall, _ id: RoomID, _ caller: Caller, _ context: inout RoomContext
    ) {
        guard let slot = use(id, for: .call(caller, call), &context) else { return }
        let result = result(of: call, slot, caller, &context)
        scheduleFlush(slot, &context)
        if let result { context.reply(result, to: caller) }
    }

    /// Nil if the reply is sent later.
    mutating func result(
        of call: RoomCall, _ slot: Int, _ caller: Caller, _ context: inout RoomContext
    ) -> RoomResult? {
        switch call {
        case .asViewer(let user, let call):
            guard !rooms[slot].isBanned(user, nowMs: context.wallMs) else { return .banned }
            return result(of: call, slot, caller, &context)
        case .attach(_, let pool): return attach(slot, pool, caller, &context)
        case .chat(_, let viewer, let sender, let text, let details, let request):
            return chat(slot, viewer, sender, text, details, request: request, caller, &context)
        case .edit(_, .pin(let id, _), let participant):
            return pin(id, slot, by: participant, caller, &context)
        case .query(_, .view(let viewer)):
            return rooms[slot].view(for: viewer, nowMs: context.wallMs)
        case .query(_, .roster(let user, let task)):
            guard !rooms[slot].isBanned(user, nowMs: context.wallMs) else { return .banned }
            guard rooms[slot].state.isHost(user) else { return .privateRoster }
            return visit(slot, task, caller, &context)
        case .query(_, .shield(let sender, let recipient)):
            guard rooms[slot].shields(from: sender, nowMs: context.wallMs) else {
                return .connections(0)
            }
            return visit(slot, .find(recipient), caller, &context)
        case .query(_, .page(.chat, let cursor, let count)):
            return StoreRead.beginChatPage(
                of: rooms[slot].state, cursor: cursor, count: count, caller, &context)
        case .query(_, .page(let list, let cursor, let count)):
            let sanctions = list == .mutes ? rooms[slot].state.mutes : rooms[slot].state.bans
            return sanctions.page(cursor: cursor, count: Int(count), nowMs: context.wallMs)
        case .query(_, .summary): return .summary(RoomSummary(rooms[slot].state))
        case .query(_, .host): return .host(rooms[slot].giftHost(context))
        case .info: return .info(rooms[slot].info)
        case .history(_, let since, let limit, let isReversed):
            let state = rooms[slot].state
            // Without an epoch, the offset is taken to be of the current one.
            if let since, since.epoch != 0, since.epoch != state.epoch { return .mismatch }
            let page = state.events.page(
                since: since?.offset, limit: Int(limit), isReversed: isReversed)
            return .history(state.position, page)
        case .visit(_, let task): return visit(slot, task, caller, &context)
        case .messages(_, let range):
            return StoreRead.beginChat(of: rooms[slot].state, range, caller, &context)
        default: return .failure(.badArgument, RoomResult.unexpectedText)
        }
    }

    /// Sends a task to the first node that has members.
    private func visit(
        _ slot: Int, _ task: RosterTask, _ caller: Caller, _ context: inout RoomContext
    ) -> RoomResult? {
        var nodes = rooms[slot].listeners.nodes
        let nothing: RoomResult
        switch task {
        case .members(let cursor, _):
            nodes.removeAll { UInt64($0) < cursor >> 32 }
            nothing = .members(cursor: 0, [])
        case .presence: nothing = .presence([])
        case .kick, .find: nothing = .connections(0)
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
        let dueMs = rooms[slot].flushDueMs
        guard dueMs > context.nowMs else { return rooms[slot].flush(&context) }
        guard dueMs < rooms[slot].queuedMs else { return }
        rooms[slot].queuedMs = dueMs
        flushes.push(rooms[slot].id, dueMs: dueMs)
    }

    mutating func runDue(_ context: inout RoomContext) {
        while let id = flushes.pop(nowMs: context.nowMs) {
            guard let slot = rooms.slot(of: id), rooms[slot].queuedMs <= context.nowMs else {
                continue
            }
            rooms[slot].queuedMs = .max
            scheduleFlush(slot, &context)
        }
        readDuePools(&context)
        if let verdicts = review?.runDue(&context) { carryOut(verdicts, &context) }
        retractions.runDue(&context)
    }

    mutating func housekeep(_ context: inout RoomContext) {
        chatKeys.housekeep(nowMs: context.nowMs)
        let checksHosts = context.nowMs - hostsCheckedMs >= RoomTimes.hostCheckMs
        if checksHosts { hostsCheckedMs = context.nowMs }
        for slot in rooms.slots where rooms.isUsed(slot) {
            if rooms[slot].isExpired(nowMs: context.nowMs) {
                rooms.remove(at: slot)
                continue
            }
            if checksHosts, rooms[slot].state.isLive, let host = rooms[slot].state.broadcast?.host,
                context.isBanned(host)
            {
                request(.dismiss(host: host), rooms[slot].id, &context)
            }
            rooms[slot].housekeep(&context)
            scheduleFlush(slot, &context)
        }
    }

    /// Sends the chat that waits for a beat in these shards' rooms. O(rooms).
    mutating func flush(_ shards: Set<ShardID>, _ context: inout RoomContext) {
        for slot in rooms.slots where rooms.isUsed(slot) && shards.contains(rooms[slot].shard) {
            rooms[slot].flush(&context)
        }
    }

    /// Forgets the rooms of shards that this node has stopped leading. O(rooms).
    ///
    /// - Returns: the messages that have waited for rooms of these shards.
    mutating func forget(_ shards: Set<ShardID>, of count: Int) -> [RoomMessage] {
        recentChat.removeAll()
        for slot in rooms.slots where rooms.isUsed(slot) && shards.contains(rooms[slot].shard) {
            rooms.remove(at: slot)
        }
        return loading.slots
            .filter { loading.isUsed($0) && shards.contains(loading.key(at: $0).shard(of: count)) }
            .flatMap { endLoading($0) }
    }
}
