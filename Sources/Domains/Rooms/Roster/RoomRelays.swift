import EdgeMemory
import EdgeTypes
import RoomTypes

/// The relays of one event loop: those of the rooms whose shard number leads to this loop, and in
/// which the node has members.
struct RoomRelays {
    private var relays = SlotMap<RoomID, RoomRelay>()
    /// Relays that have changed since `reportChanges`.
    private var changed: [Int] = []
    /// Relays whose report waits for its turn.
    private var paced = DueQueue<RoomID>()
    private var departures = DueQueue<RoomID>()
    /// The messages that wait for a departure.
    private(set) var gatheredCount = 0
    private var version: UInt64
    private let passing = PassedByAddress()

    /// - Parameter firstVersion: random, so that replies to an earlier process are not accepted.
    init(firstVersion: UInt64) { version = firstVersion >> 1 }

    var isEmpty: Bool { relays.isEmpty }
    var nextDueMs: Int64 { min(paced.nextDueMs, departures.nextDueMs) }

    func rushing(nowMs: Int64, wallMs: Int64) -> [RoomID] {
        relays.slots.filter {
            relays.isUsed($0) && relays[$0].rush.isRushing(nowMs: nowMs, wallMs: wallMs)
        }.map { relays.key(at: $0) }
    }

    mutating func join(_ room: RoomID, _ joiner: Joiner, _ context: inout RoomContext) {
        let slot = relays.slot(of: room) { [version] in
            RoomRelay(room, version: version, &context)
        }
        relays[slot].add(joiner, nowMs: context.nowMs)
        markChanged(slot)
    }

    /// Runs `body` on the room's relay, if there is one.
    mutating func update(_ room: RoomID, _ body: (inout RoomRelay) -> Void) {
        guard let slot = relays.slot(of: room) else { return }
        body(&relays[slot])
        markChanged(slot)
    }

    private mutating func markChanged(_ slot: Int) {
        if relays[slot].isStale, changed.last != slot { changed.append(slot) }
    }

    // MARK: Departures

    /// Passes a hub's message to the home, behind those that came before it.
    ///
    /// All messages of a departure leave in one turn, so the link writes them at once. The home then
    /// serves them in one turn, and replies in one write.
    mutating func pass(
        _ message: RoomMessage, in room: RoomID, isUrgent: Bool,
        _ leader: (ShardID) -> ShardLeader?,
        _ context: inout RoomContext
    ) {
        guard let slot = relays.slot(of: room) else {
            return context.send(message, to: context.home(of: room))
        }
        var isUrgent = isUrgent
        if !isUrgent, case .call(let caller, let call) = message, let user = call.author?.user {
            isUrgent = user.key == relays[slot].pace.hostKey
            if !isUrgent, case .chat = call, !relays[slot].admitsChat(of: user, context) {
                let text = CrowdLimit.shed(&context)
                return context.reply(.failure(.throttled, text), to: caller)
            }
        }
        relays[slot].gathered.append(message)
        gatheredCount += 1
        guard !isUrgent, relays[slot].pace.beat.gatherMs > 0,
            relays[slot].gathered.count < RoomLimits.gatheredMessages
        else {
            greetNewHome(slot, leader, &context)
            return sendGathered(slot, &context)
        }
        planDeparture(slot, after: context.nowMs, context)
    }

    /// Sends an interest ahead of the first calls to a new home, which rejects an unknown node's chat.
    private mutating func greetNewHome(
        _ slot: Int, _ leader: (ShardID) -> ShardLeader?, _ context: inout RoomContext
    ) {
        let current = leader(relays.key(at: slot).shard(of: context.place.shards))
        if relays[slot].roster.memberCount > 0, relays[slot].notices(current) {
            report(slot, &context)
        }
    }

    private mutating func planDeparture(
        _ slot: Int, after timeMs: Int64, _ context: borrowing RoomContext
    ) {
        let dueMs = relays[slot].pace.beat.departureMs(after: timeMs, node: context.place.node)
        guard dueMs < relays[slot].departureMs else { return }
        relays[slot].departureMs = dueMs
        departures.push(relays.key(at: slot), dueMs: dueMs)
    }

    /// Call it after `reportChanges`, which removes the relays without members.
    mutating func depart(_ leader: (ShardID) -> ShardLeader?, _ context: inout RoomContext) {
        while let room = departures.pop(nowMs: context.nowMs) {
            guard let slot = relays.slot(of: room), relays[slot].departureMs <= context.nowMs
            else { continue }
            precondition(relays[slot].roster.memberCount > 0)
            relays[slot].departureMs = .max
            greetNewHome(slot, leader, &context)
            if !relays[slot].isAwaitingStatus, relays[slot].reportAfterMs < context.nowMs {
                report(slot, &context)
            }
            sendGathered(slot, &context)
            markChanged(slot)
        }
    }

    /// A call that counts members is sent behind the node's latest counts, which may end the relay.
    private mutating func sendGathered(_ slot: Int, _ context: inout RoomContext) {
        let (messages, home) = (relays[slot].gathered, context.home(of: relays.key(at: slot)))
        relays[slot].gathered = []
        gatheredCount -= messages.count
        for message in messages {
            if case .call(_, let call) = message, call.countedRoom != nil, relays.isUsed(slot),
                relays[slot].isStale
            {
                report(slot, &context)
            }
            context.send(message, to: home)
        }
    }

    // MARK: Reports

    mutating func reportChanges(_ context: inout RoomContext) {
        while let room = paced.pop(nowMs: context.nowMs) {
            update(room) { [nowMs = context.nowMs] in if $0.retryMs <= nowMs { $0.retryMs = .max } }
        }
        guard !changed.isEmpty else { return }
        for slot in changed where relays.isUsed(slot) && relays[slot].isStale {
            if relays[slot].roster.memberCount == 0 {
                sendGathered(slot, &context)
                if relays.isUsed(slot) { report(slot, &context) }
            } else if !relays[slot].isAwaitingStatus {
                reportInTurn(slot, &context)
            }
        }
        changed.removeAll(keepingCapacity: true)
    }

    private mutating func reportInTurn(_ slot: Int, _ context: inout RoomContext) {
        guard relays[slot].pace.beat.gatherMs == 0 else {
            let afterMs = max(context.nowMs, relays[slot].reportAfterMs)
            return planDeparture(slot, after: afterMs, context)
        }
        let dueMs = context.nowMs + relays[slot].takeTurn(nowMs: context.nowMs)
        guard dueMs > context.nowMs else { return report(slot, &context) }
        guard dueMs < relays[slot].retryMs else { return }
        relays[slot].retryMs = dueMs
        paced.push(relays.key(at: slot), dueMs: dueMs)
    }

    mutating func housekeep(_ context: inout RoomContext) {
        for slot in relays.slots where relays.isUsed(slot) {
            relays[slot].checkSilence(&context)
            if relays[slot].isDue(nowMs: context.nowMs) { report(slot, &context) }
        }
    }

    /// The last report of a relay withdraws the node. If it is lost, the interest expires.
    private mutating func report(_ slot: Int, _ context: inout RoomContext) {
        version += 1
        relays[slot].report(version: version, &context)
        if relays[slot].roster.memberCount == 0 { relays.remove(at: slot) }
    }

    /// Does this node's part of a task, and passes it to the next node or replies.
    func visit(_ visit: RosterVisit, _ caller: Caller, _ context: inout RoomContext) {
        var visit = visit
        let roster = relays.slot(of: visit.room).map { relays[$0].roster } ?? Roster(cores: 0)
        let node = UInt64(context.place.node)
        var isComplete = false
        switch (visit.task, visit.result) {
        case (.members(let cursor, let count), .members(_, var page)):
            let start = cursor >> 32 == node ? Int(cursor & 0xffff_ffff) : 0
            let count = max(1, min(Int(count), RoomLimits.pageEntries))
            let next = roster.list(from: start, count: count, into: &page)
            visit.result = .members(cursor: next.map { (node << 32) | UInt64($0) } ?? 0, page)
            isComplete = next != nil
        case (.presence, .presence(var clients)):
            roster.list(into: &clients)
            visit.result = .presence(clients)
            isComplete = clients.count >= RoomLimits.pageEntries
        case (.kick(let user), .connections(let before)):
            let viewers = roster.connections(of: user)
            for viewer in viewers {
                context.send(.kick(visit.room, viewer), to: .node(viewer.node, key: viewer.core))
            }
            visit.result = .connections(before &+ UInt32(viewers.count))
        case (.find(let user), .connections):
            let count = roster.connections(of: user).count
            (visit.result, isComplete) = (.connections(UInt32(count)), count > 0)
        case (.members, _), (.presence, _), (.kick, _), (.find, _): return
        }
        guard !isComplete, !visit.remaining.isEmpty else {
            return context.reply(visit.result, to: caller)
        }
        let next = visit.remaining.removeFirst()
        context.send(.visit(caller, visit), to: context.roster(of: visit.room, on: next))
    }
}
