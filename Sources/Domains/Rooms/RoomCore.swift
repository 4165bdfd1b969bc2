public import EdgeMachine
import EdgeMemory
public import EdgeTypes
import RoomTypes
public import ViewerProtocol
public import WordFilter

/// Everything about rooms on one event loop: a hub, relays, homes, and the router's two halves.
///
/// It does no IO, reads no clock and draws no system randomness. The shell calls the methods for
/// what has happened, then `run`, and then carries out the effects. The server and the simulator
/// run it unchanged. `README.md` beside this file explains the protocol.
public struct RoomCore: ~Copyable {
    var context: RoomContext
    var hub: RoomHub
    private(set) var relays: RoomRelays
    var homes: RoomHomes
    private var users = LocalUsers()
    var directory: UserDirectory
    var courier = InboxCourier()
    var liveCounts: LiveCounts
    /// The shards for which this loop has acted as the leader, and their epoch when last checked.
    private var led = SlotMap<ShardID, UInt32>()
    private var takeovers = Takeovers()
    /// Messages from other event loops and nodes, until the next `run`.
    private var inbox: [RoomMessage] = []
    private var signals: [Signal] = []
    /// The messages that `settle` is routing. It is kept for its capacity.
    private var routing: [RoomContext.Letter] = []
    private var housekeptMs: Int64 = 0
    /// The hub's next handover as of the last `run`, for which the shell has set its timer.
    private var announcedHandoverMs = Int64.max
    private let passing = PassedByAddress()

    public init(place: RoomPlace, settings: RoomSettings) {
        var context = RoomContext(place: place, settings: settings)
        hub = RoomHub(&context)
        relays = RoomRelays(firstVersion: context.random())
        homes = RoomHomes(settings)
        liveCounts = LiveCounts(firstVersion: context.random())
        directory = UserDirectory(settings)
        self.context = context
    }

    // MARK: What has happened

    /// A WebSocket has opened.
    ///
    /// - Parameters:
    ///   - slot: a small number that no open viewer has. Effects name the viewer by it.
    ///   - mayNameUser: true if the viewer may name its user without a token.
    public mutating func open(slot: UInt32, format: WireFormat, mayNameUser: Bool, now: Instant) {
        context.setTime(now)
        hub.open(Int(slot), format: format, mayNameUser: mayNameUser, &context)
    }

    /// Returns the error text if a command of this class must give way now.
    public typealias Shedding = (Importance) -> String?

    /// A viewer has sent a complete WebSocket message.
    ///
    /// - Parameter shed: is asked for each command below the critical class. The shell itself
    ///   sheds critical calls of pools.
    public mutating func receive(
        _ message: UnsafeRawBufferPointer, slot: UInt32, now: Instant, shed: Shedding = { _ in nil }
    ) {
        context.setTime(now)
        if hub.isOpen(Int(slot)) { hub.receive(message, Int(slot), shed: shed, &context) }
    }

    /// The class by which a viewer's message waits.
    public func importance(of message: UnsafeRawBufferPointer, slot: UInt32) -> Importance {
        hub.isOpen(Int(slot)) ? hub.importance(of: message, Int(slot)) : .low
    }

    /// The result of `RoomEffects.Output.verify`.
    public mutating func verified(slot: UInt32, _ verdict: TokenVerdict) {
        hub.verified(Int(slot), verdict, &context)
    }

    /// A viewer's socket has become full, or takes bytes again.
    public mutating func setBlocked(_ isBlocked: Bool, slot: UInt32) {
        if hub.isOpen(Int(slot)) { hub[Int(slot)].queuedBytes = isBlocked ? 0 : nil }
    }

    /// The shell has written so many bytes to a viewer, after compression. Check `hasWork` next.
    public mutating func didSend(bytes count: Int, slot: UInt32) {
        if hub.isOpen(Int(slot)) { hub[Int(slot)].didSend(count, &context) }
    }

    public mutating func closed(slot: UInt32) {
        if hub.isOpen(Int(slot)) { hub.forget(Int(slot), &context) }
    }

    /// A back end's command. Its result comes in `RoomEffects.results`, within five seconds.
    ///
    /// - Parameter isForPhone: true for a phone's HTTP request, whose read is paced under a crowd.
    public mutating func submit(
        _ call: RoomCall, token: UInt64, isForPhone: Bool = false, now: Instant
    ) {
        context.setTime(now)
        hub.call(call, .shell(token, isForPhone: isForPhone), &context)
    }

    /// A message from another event loop or node.
    public mutating func receive(_ message: RoomMessage) { inbox.append(message) }

    /// A signal of this event loop's core has left its `SignalQueue`.
    public mutating func signalled(_ signal: Signal) { signals.append(signal) }

    /// The result of one of `RoomEffects.storeQueries`.
    public mutating func storeReplied(_ id: UInt64, _ reply: StoreReply, now: Instant) {
        context.setTime(now)
        switch context.storeReads.removeValue(forKey: id) {
        case .inbox(let page): courier.take(reply, for: page, directory, &context)
        case let read: read?.finishHistory(reply, &context)
        }
    }

    /// The result of one of `RoomEffects.reviews`: the keys of the refused messages, or nil for a failure.
    public mutating func reviewed(_ id: UInt64, refused: Set<String>?, now: Instant) {
        context.setTime(now)
        let verdicts = homes.review?.finish(id, refused: refused, nowMs: context.nowMs)
        homes.carryOut(verdicts ?? [], &context)
        let direct = directory.review?.finish(id, refused: refused, nowMs: context.nowMs)
        directory.review?.carryOut(direct ?? [], &context)
    }

    /// A message was not sent, because its node cannot be reached.
    public mutating func undeliverable(_ message: RoomMessage) {
        switch message {
        // The room has closed, so the error must not say that nothing was applied.
        case .call(let caller, .inbox(_, .settle)): context.reply(.ok, to: caller)
        case .call(let caller, .chat(let room, _, _, _, _, _))
        where caller.node == context.place.node:
            relays.update(room) { $0.uncountChat() }
            context.reply(.noLeader, to: caller)
        case .call(let caller, _), .visit(let caller, _), .userCount(_, _, _, let caller?):
            context.reply(.noLeader, to: caller)
        default: break
        }
    }

    /// The result of one of `RoomEffects.poolQueries`.
    ///
    /// - Parameter isPromised: true if the pool's home will report the next change. Otherwise the pool is
    ///   read again after a pause.
    public mutating func poolReported(
        _ pool: PoolName, _ report: PoolReport, isPromised: Bool, now: Instant
    ) {
        context.setTime(now)
        homes.take(report, of: pool, isPromised: isPromised, &context)
    }

    /// The same, from the pool's reply. A rain's `title` is nil while it is unknown.
    public mutating func poolReplied(
        _ pool: PoolName, _ answer: CoreAnswer, title: String? = nil, now: Instant
    ) {
        var isPromised = false
        if case .body(.map(let fields)) = answer {
            isPromised = fields.last?.key == PoolWatcher.promiseField
        }
        poolReported(pool, PoolReport(answer, title: title), isPromised: isPromised, now: now)
    }

    /// The reply to the command of one of `RoomEffects.attachments`.
    public mutating func poolAnswered(
        _ attachment: PoolAttachment, _ answer: CoreAnswer, now: Instant
    ) {
        context.setTime(now)
        homes.attach(attachment, after: answer, &context)
    }

    /// The watcher that `RoomEffects.poolQueries` must name.
    public var poolWatcher: PoolWatcher {
        PoolWatcher(node: context.place.node, core: context.place.core)
    }

    /// A link to another node has broken or been made, so that node may have restarted. O(pools).
    public mutating func linkChanged(now: Instant) {
        context.setTime(now)
        homes.readAllPools(&context)
    }

    /// This node has begun to serve a shard of this event loop.
    public mutating func tookOver(_ shard: ShardID, now: Instant) {
        context.setTime(now)
        takeovers.begin(shard, nowMs: context.nowMs)
    }

    /// This node has stopped serving a shard. The chat that waits for a beat leaves now, because nodes
    /// drop it once they have heard from the next home. O(rooms).
    public mutating func stoppedServing(_ shard: ShardID, now: Instant) {
        context.setTime(now)
        homes.flush([shard], &context)
    }

    /// Closes all connections with code 3001, spread over `withinMs`.
    public mutating func drain(withinMs: Int64, now: Instant) {
        context.setTime(now)
        hub.drain(withinMs: withinMs, &context)
    }

    public mutating func setBannedWords(_ filter: WordFilter?) {
        context.settings.bannedWords = filter
    }

    /// Tells whether a user is banned from the whole cluster. Such a user hosts no room.
    public var isBanned: (RoomUser) -> Bool {
        get { context.isBanned }
        set { context.isBanned = newValue }
    }

    /// The regions that subscribes and calls may name.
    public var regions: KnownRegions {
        get { context.regions }
        set { context.regions = newValue }
    }

    // MARK: What follows from it

    /// Delivers messages, runs what is due, and sends one slice of fan-out.
    ///
    /// - Parameters:
    ///   - givesWay: true while critical work waits for the event loop.
    ///   - leader: nil for a shard that no node serves.
    public mutating func run(
        now: Instant, givesWay: Bool = false, leader: (ShardID) -> ShardLeader?
    ) {
        context.setTime(now)
        if context.nowMs - housekeptMs >= RoomTimes.housekeepingMs { housekeep(leader) }
        for message in takeovers.release(nowMs: context.nowMs) { dispatch(message, leader) }
        signals.reverse()
        while let signal = signals.popLast() {
            for message in take(signal) { dispatch(message, leader) }
        }
        if !inbox.isEmpty {
            let arrived = inbox
            inbox = []
            for message in arrived { dispatch(message, leader) }
        }
        hub.runAdmissions(&context)
        hub.beginDueReads(&context)
        hub.handOverDue(&context)
        homes.runDue(&context)
        if let overdue = directory.review?.runDue(&context) {
            directory.review?.carryOut(overdue, &context)
        }
        courier.runDue(directory, &context)
        settle(leader)
        relays.depart(leader, &context)
        hub.replyToReaders(givesWay: givesWay, &context)
        hub.fanOut(givesWay: givesWay, &context)
        settle(leader)
        context.endLogBatch()
        announcedHandoverMs = hub.handovers.nextDueMs
    }

    /// Runs until the calls to a log in memory, and their signals, have come to an end.
    public mutating func run(now: Instant, on log: MemoryLog, leader: (ShardID) -> ShardLeader?) {
        repeat {
            run(now: now, leader: leader)
            guard !context.effects.logCalls.isEmpty else { return }
            signals += log.step(context.effects.logCalls, now: now)
            context.effects.logCalls = []
        } while !signals.isEmpty
    }

    /// Hands over the rpcs for pools ahead of the other effects, which they do not depend on.
    public mutating func takePoolCalls(into empty: inout [RoomEffects.PoolCall]) {
        swap(&context.effects.poolCalls, &empty)
    }

    /// True if a viewer's message has left something for `run`, or an output for the shell.
    public var hasWork: Bool {
        !context.outbox.isEmpty || !context.effects.outputs.isEmpty
            || hub.handovers.nextDueMs < announcedHandoverMs
    }

    /// Exchanges the effects so far for an empty buffer.
    public mutating func takeEffects(into empty: inout RoomEffects) {
        swap(&context.effects, &empty)
    }

    /// When `run` must be called even if nothing happens, in ms of the monotonic clock.
    ///
    /// It is in the past while a fan-out is under way, and `Int64.max` if the core is empty.
    public var nextDueMs: Int64 {
        let isEmpty =
            hub.viewerCount == 0 && hub.calls.isEmpty && relays.isEmpty && users.isEmpty
            && homes.rooms.isEmpty && directory.isEmpty && liveCounts.isEmpty
        return min(
            hub.nextDueMs, homes.nextDueMs, takeovers.nextDueMs, courier.nextDueMs,
            hub.admissions.steps.nextDueMs, directory.review?.nextDueMs ?? .max,
            hub.reads.nextDueMs, hub.handovers.nextDueMs, relays.nextDueMs,
            isEmpty ? .max : housekeptMs + RoomTimes.housekeepingMs)
    }

    public var readCounts: ReadCounts { hub.reads.counts }

    public var counters: RoomCounters {
        var counters = context.counters
        counters.connections = hub.viewerCount
        counters.subscriptions = hub.subscriptionCount
        counters.gathered = relays.gatheredCount
        counters.rooms = homes.rooms.count
        counters.chatKeys = homes.chatKeys.count
        counters.reviewWaiting = (homes.review?.count ?? 0) + (directory.review?.count ?? 0)
        counters.barredSenders = directory.barred.count
        return counters
    }

    private mutating func housekeep(_ leader: (ShardID) -> ShardLeader?) {
        housekeptMs = context.nowMs
        checkLeadership(leader)
        hub.housekeep(&context)
        relays.housekeep(&context)
        homes.housekeep(&context)
        homes.followMoves(leader, &context)
        users.housekeep(&context)
        directory.housekeep(nowMs: context.nowMs)
        liveCounts.housekeep(nowMs: context.nowMs)
        let nowMs = context.nowMs
        context.shieldChecks = context.shieldChecks.filter { $0.value.expiresMs > nowMs }
    }

    /// Routes messages until this event loop has nothing left to say to itself.
    private mutating func settle(_ leader: (ShardID) -> ShardLeader?) {
        relays.reportChanges(&context)
        while !context.outbox.isEmpty {
            swap(&routing, &context.outbox)
            routing.reverse()
            while let letter = routing.popLast() {
                let message = letter.message
                switch letter.address {
                case .node(let node, let key): route(message, node, key, leader)
                case .leader(let shard):
                    if let node = leader(shard)?.node {
                        route(message, node, shard, leader)
                    } else {
                        undeliverable(message)
                    }
                }
            }
            relays.reportChanges(&context)
        }
    }

    private mutating func route(
        _ message: RoomMessage, _ node: UInt16, _ key: UInt16, _ leader: (ShardID) -> ShardLeader?
    ) {
        let place = context.place
        if node == place.node, key % place.cores == place.core {
            dispatch(message, leader)
        } else {
            context.effects.outbound.append(.init(node: node, key: key, message: message))
        }
    }

    // MARK: Leadership

    /// True if this event loop may act for the shard.
    private mutating func leads(_ shard: ShardID, _ leader: (ShardID) -> ShardLeader?) -> Bool {
        let place = context.place
        guard Int(shard) < place.shards, shard % place.cores == place.core,
            let current = leader(shard), current.node == place.node, current.isLeased
        else { return false }
        if let slot = led.slot(of: shard), led[slot] != current.epoch { checkLeadership(leader) }
        _ = led.slot(of: shard) { current.epoch }
        return true
    }

    /// Forgets the rooms and users of shards that another node leads, or may have led since the
    /// last check. That takes two changes of epoch: one to give the shard away, one to get it back.
    /// A home that went on would not have the records of the other leader.
    private mutating func checkLeadership(_ leader: (ShardID) -> ShardLeader?) {
        var lost: Set<ShardID> = []
        for slot in led.slots where led.isUsed(slot) {
            let shard = led.key(at: slot)
            if let current = leader(shard), current.node == context.place.node,
                current.epoch &- led[slot] <= 1
            {
                led[slot] = current.epoch
            } else {
                lost.insert(shard)
                led.remove(at: slot)
                takeovers.begin(shard, nowMs: context.nowMs)
            }
        }
        guard !lost.isEmpty else { return }
        homes.flush(lost, &context)
        for message in homes.forget(lost, of: context.place.shards) { undeliverable(message) }
        directory.forget(lost)
    }

    // MARK: Messages

    private mutating func dispatch(_ message: RoomMessage, _ leader: (ShardID) -> ShardLeader?) {
        let shards = context.place.shards
        switch message {
        case .interest(let interest):
            guard leads(interest.room.shard(of: shards), leader),
                let slot = homes.use(interest.room, for: message, &context)
            else { return }
            homes.rooms[slot].take(interest, &context)
        case .liveCount(let room, let members):
            guard leads(LiveList.shard, leader) else { return }
            liveCounts.set(room, members: members, nowMs: context.nowMs)
        case .entered(let room, let profile):
            guard let slot = homes.rooms.slot(of: room) else { return }
            homes.rooms[slot].announce(profile, &context)
            homes.scheduleFlush(slot, &context)
        case .giver(let room, let profile):
            let shard = room.shard(of: shards)
            if leads(shard, leader) { context.askInBatch(profile, shard) }
        case .barred(let room, let users):
            directory.barred.renew(users, in: room, nowMs: context.nowMs)
        case .probeUser(let user, let newcomer):
            _ = directory.perform(.probe(newcomer: newcomer), for: user, &context)
        case .poolChanged(let pool): homes.readAgain(pool, atMs: context.nowMs)
        case .inboxGap(let user):
            if leads(user.shard(of: shards), leader) { courier.catchUp(user, &context) }
        case .call(let caller, let call):
            let shard = call.shard(of: shards)
            guard leads(shard, leader) else { return undeliverable(message) }
            guard takeovers.mustWait(call, on: shard) else { return serve(call, caller) }
            if takeovers.isFull {
                undeliverable(message)
            } else {
                takeovers.hold(message, on: shard)
            }
        case .userCount(let origin, let user, let connections, let admit):
            guard leads(user.shard(of: shards), leader) else { return undeliverable(message) }
            if directory.set(user, connections: connections, at: origin, admit: admit, &context) {
                courier.catchUp(user, &context)
            }
        case .userDigest(let origin, let shard, let digest):
            guard leads(shard, leader) else { return }
            directory.check(digest: digest, of: shard, at: origin, &context)

        case .status(let status):
            let current = leader(status.room.shard(of: shards))
            relays.update(status.room) {
                $0.meet(current)
                $0.take(status, &context)
            }
        case .batch(let batch): relays.update(batch.room) { $0.take(batch, &context) }
        case .bans(let room, let version, let bans):
            relays.update(room) { $0.take(bans, version: version, &context) }
        case .mutes(let room, let mutes): relays.update(room) { $0.mutes = mutes }
        case .banChanges(let room, let changes):
            relays.update(room) { $0.take(bans: changes, &context) }
        case .muteChanges(let room, let changes): relays.update(room) { $0.take(mutes: changes) }
        case .visit(let caller, let visit): relays.visit(visit, caller, &context)
        case .join(let room, let joiner): relays.join(room, joiner, &context)
        case .leave(let room, let viewer, let user): relays.update(room) { $0.remove(viewer, user) }
        case .like(let room, let count): relays.update(room) { $0.like(count) }
        case .toHome(let room, let message, let isUrgent):
            relays.pass(message, in: room, isUrgent: isUrgent, leader, &context)

        case .connected(let user, let viewer, let caller): users.add(user, viewer, caller, &context)
        case .disconnected(let user, let viewer): users.remove(user, viewer, &context)
        case .toUser(let user, let action): users.perform(action, for: user, &context)
        case .resendUsers(let shard): users.resend(shard, &context)

        case .result(let callID, let result):
            if let purpose = hub.calls.take(callID) {
                hub.finish(purpose, result, &context)
            } else if let check = context.shieldChecks.removeValue(forKey: callID) {
                check.finish(result, &context)
            }
        case .joined(let callID, let result): hub.joined(callID: callID, result, &context)
        case .fanOut(let batch): hub.take(batch, &context)
        case .beat(let room, let beat): hub.follow(beat, in: room)
        case .kick(let room, let viewer): hub.kick(viewer, from: room, &context)
        case .toViewer(let viewer, let action): hub.perform(action, on: viewer, &context)
        }
    }
}
