import EdgeMemory
import EdgeTypes
import RoomTypes
import ViewerProtocol

/// One node's link to one room. It holds the node's roster, reports the counts to the home, and
/// passes the home's batches to the hubs that have members.
///
/// At most one interest is unanswered, and interests are paced. Subscribers, likes and leaves that
/// arrive meanwhile share the next one, so a crowd costs the home messages by the clock. The status
/// that answers an interest also repairs what a broken link has lost.
struct RoomRelay {
    let id: RoomID
    private(set) var roster: Roster
    private let session: UInt64
    /// Up to here the hubs have been given the room's events. Epoch 0: no home has replied yet.
    private var position = StreamPosition(epoch: 0, offset: 0)
    /// The highest `RoomBatch.interest` that the hubs have been given.
    private var batchInterest: UInt64 = 0
    private var bans = Sanctions()
    private var bansVersion: Int64 = 0
    /// A lost change is repaired only when subscribers wait.
    var mutes = Sanctions()
    private var entries = EntrySampler()
    private(set) var rush = RushWatch()
    private var knownLikes: UInt64 = 0
    private var likes: UInt64 = 0
    private var confirmedLikes: UInt64 = 0

    /// Subscribers in the order of arrival, each with the last interest that was sent before it.
    private var waiting: [(joiner: Joiner, after: UInt64, sinceMs: Int64)] = []
    private var sent: (version: UInt64, likes: UInt64, atMs: Int64)
    private var answered: (version: UInt64, atMs: Int64)
    /// True if the home has not been sent the latest counts.
    private var hasNewCounts = false
    /// True if a subscriber waits for the next interest, or a message of the home was lost.
    private var needsStatus = false
    private var countPace: TokenBucket
    private var urgentPace: TokenBucket
    /// When `RoomRelays` looks at this relay again, if its pace has held a report back.
    var retryMs = Int64.max

    /// The leader of the room's shard that is known to have had an interest of this relay.
    private var leader: (node: UInt16, epoch: UInt32)?

    private(set) var pace = NodePace()
    private var chatBudget: TokenBucket?
    /// The messages that wait for the next departure, and its time if one is planned.
    var gathered: [RoomMessage] = []
    var departureMs = Int64.max
    private let passing = PassedByAddress()

    /// - Parameter version: the last version that any relay of this event loop has used.
    init(_ id: RoomID, version: UInt64, _ context: inout RoomContext) {
        self.id = id
        roster = Roster(cores: context.place.cores)
        session = context.random()
        sent = (version, 0, context.nowMs)
        answered = (version, context.nowMs)
        countPace = TokenBucket(RoomLimits.countReports, nowMs: context.nowMs)
        urgentPace = TokenBucket(RoomLimits.urgentReports, nowMs: context.nowMs)
    }

    var isStale: Bool { hasNewCounts || needsStatus }
    var isAwaitingStatus: Bool { answered.version < sent.version }

    mutating func add(_ joiner: Joiner, nowMs: Int64) {
        roster.add(joiner)
        waiting.append((joiner, sent.version, nowMs))
        needsStatus = true
    }

    mutating func remove(_ viewer: ViewerRef, _ user: RoomUser?) {
        roster.remove(viewer, user)
        hasNewCounts = true
    }

    mutating func like(_ count: UInt32) {
        likes += UInt64(count)
        hasNewCounts = true
    }

    // MARK: To the home

    /// True if it is time to renew the interest, or to repeat one that got no reply.
    func isDue(nowMs: Int64) -> Bool {
        nowMs - sent.atMs >= (isAwaitingStatus ? RoomTimes.housekeepingMs : RoomTimes.renewMs)
    }

    /// With a beat: the first departure after this time takes a report along.
    var reportAfterMs: Int64 {
        guard !needsStatus else { return 0 }
        return sent.atMs + (hasNewCounts ? pace.beat.reportMs : RoomTimes.renewMs)
            - pace.beat.gatherMs
    }

    /// Counts a chat message against the node's share of the room's chat. That of a muted user, which
    /// the home rejects, takes nothing from the others.
    mutating func admitsChat(of user: RoomUser, _ context: borrowing RoomContext) -> Bool {
        let (rate, nowMs) = (pace.chatRate, context.nowMs)
        guard !rate.isOff, mutes.end(for: user, nowMs: context.wallMs) == nil else { return true }
        if chatBudget == nil { chatBudget = TokenBucket(rate, nowMs: nowMs) }
        return chatBudget?.take(rate, nowMs: nowMs) == 0
    }

    /// Takes back the count of a message that could not leave, so that retries shed no other chat.
    mutating func uncountChat() { chatBudget?.giveBack(pace.chatRate) }

    /// Notes the leader that has sent the relay's first status.
    mutating func meet(_ current: ShardLeader?) {
        if leader == nil, let current { leader = (current.node, current.epoch) }
    }

    /// True once after each change of the leader, whose home may not know this node yet.
    mutating func notices(_ current: ShardLeader?) -> Bool {
        guard let known = leader, let current, known != (current.node, current.epoch) else {
            return false
        }
        leader = (current.node, current.epoch)
        return true
    }

    /// Without a beat: counts a report against its pace, and returns 0 or how long it must wait.
    mutating func takeTurn(nowMs: Int64) -> Int64 {
        needsStatus
            ? urgentPace.take(RoomLimits.urgentReports, nowMs: nowMs)
            : countPace.take(RoomLimits.countReports, nowMs: nowMs)
    }

    mutating func report(version: UInt64, _ context: inout RoomContext) {
        sent = (version, likes, context.nowMs)
        (hasNewCounts, needsStatus) = (false, false)
        context.counters.reports += 1
        let place = context.place
        let interest = Interest(
            room: id, origin: Origin(node: place.node, boot: place.boot), version: version,
            session: session, members: roster.memberCount, users: roster.userCount, likes: likes,
            confirmedLikes: confirmedLikes, wanted: wantedPositions, knownLikes: knownLikes,
            bansVersion: bansVersion,
            mutesDigest: waiting.isEmpty ? nil : mutes.digest)
        context.send(.interest(interest), to: context.home(of: id))
    }

    /// The earliest position that is needed in each epoch. Subscribers can name any epoch, so only
    /// a few are passed on; the others are not recovered.
    private var wantedPositions: [StreamPosition] {
        var wanted = [position]
        for case let from? in waiting.lazy.map(\.joiner.recoverFrom) {
            if let index = wanted.firstIndex(where: { $0.epoch == from.epoch }) {
                wanted[index].offset = min(wanted[index].offset, from.offset)
            } else if wanted.count < 16 {
                wanted.append(from)
            }
        }
        return wanted
    }

    // MARK: From the home

    mutating func take(_ batch: RoomBatch, _ context: inout RoomContext) {
        // Chat has no offsets, and that of a former home can arrive after the new home's.
        let isOvertaken = batch.interest < batchInterest
        guard batch.start == position, !isOvertaken else { return needsStatus = true }
        // A higher version is from before this node's start.
        if batch.interest <= sent.version { batchInterest = max(batchInterest, batch.interest) }
        forward(batch, &context)
    }

    mutating func take(_ bans: Sanctions, version: Int64, _ context: inout RoomContext) {
        (self.bans, bansVersion) = (bans, version)
        for ban in bans.entries { kickIfBanned(ban.user, &context) }
    }

    mutating func take(bans changes: SanctionChanges, _ context: inout RoomContext) {
        guard let missing = changes.since(UInt64(bitPattern: bansVersion)) else {
            return needsStatus = true
        }
        missing.apply(to: &bans)
        bansVersion = Int64(bitPattern: missing.mark)
        for change in missing.changes { kickIfBanned(change.user, &context) }
    }

    mutating func take(mutes changes: SanctionChanges) {
        changes.since(mutes.digest)?.apply(to: &mutes)
    }

    private func kickIfBanned(_ user: RoomUser, _ context: inout RoomContext) {
        guard bans.end(for: user, nowMs: context.wallMs) != nil else { return }
        for viewer in roster.connections(of: user) {
            context.send(.kick(id, viewer), to: .node(viewer.node, key: viewer.core))
        }
    }

    mutating func take(_ status: RoomStatus, _ context: inout RoomContext) {
        guard status.version > answered.version, status.version <= sent.version,
            UInt64(status.events.count) <= status.position.offset
        else { return }
        // A status can come late on a link that has been replaced.
        if position.epoch == status.position.epoch, position.offset > status.position.offset {
            return
        }
        answered = (status.version, context.nowMs)
        if status.version == sent.version { confirmedLikes = sent.likes }
        knownLikes = status.likes
        let hadBeat = pace.beat.ms > 0
        pace = status.pace
        // Last, so that it also reaches a hub whose first subscriber this status admits.
        defer { if hadBeat || pace.beat.ms > 0 { tellHubs(.beat(id, pace.beat), &context) } }
        rush.take(status.pools, nowMs: context.nowMs)
        catchUp(with: status, &context)
        // The bans were lost on the way. Subscribers wait until they have been sent again.
        guard status.bansVersion == bansVersion else { return needsStatus = true }
        let wallMs = context.wallMs
        let served = waiting.prefix { $0.after < status.version }
        for (joiner, _, _) in served {
            let hub = RoomContext.Address.node(joiner.viewer.node, key: joiner.viewer.core)
            if let user = joiner.user, bans.end(for: user, nowMs: context.wallMs) != nil {
                context.send(.result(callID: joiner.callID, .banned), to: hub)
                continue
            }
            let result = JoinResult(
                position: status.position,
                missed: joiner.recoverFrom.flatMap(status.events(after:)), pools: status.pools,
                view: status.view,
                mutedUntilMs: joiner.user.flatMap { mutes.end(for: $0, nowMs: wallMs) })
            context.send(.joined(callID: joiner.callID, result), to: hub)
            if let view = status.view, view.entries > 0 { announce(joiner, view, &context) }
        }
        waiting.removeFirst(served.count)
    }

    /// A viewer who recovers, or is here already, has not just arrived.
    private mutating func announce(_ joiner: Joiner, _ view: RoomView, _ context: inout RoomContext)
    {
        guard let user = joiner.user, joiner.recoverFrom == nil,
            roster.connections(of: user).count == 1,
            entries.admits(perSecond: Int64(view.entries), nowMs: context.nowMs)
        else { return }
        let message = RoomMessage.entered(id, Profile(user: user, info: joiner.info))
        context.send(.toHome(id, message, isUrgent: false), to: context.roster(of: id))
    }

    /// Gives the hubs the events that were lost. If they cannot be had, an empty batch at the new
    /// position shows the hubs that their subscribers have a gap.
    private mutating func catchUp(with status: RoomStatus, _ context: inout RoomContext) {
        guard position != status.position else { return }
        guard let missed = status.events(after: position) else {
            return forward(RoomBatch(room: id, start: status.position, items: []), &context)
        }
        let items = missed.map { LaneItem(lane: .event, data: $0.data) }
        forward(RoomBatch(room: id, start: position, items: items), &context)
    }

    /// Forgets subscribers whose hub has given up on them, and ends all subscriptions if the home
    /// has been silent for too long.
    mutating func checkSilence(_ context: inout RoomContext) {
        let expiredMs = context.nowMs - RoomTimes.callMs
        waiting.removeFirst(waiting.prefix { $0.sinceMs < expiredMs }.count)
        guard position.epoch != 0, context.nowMs - answered.atMs >= RoomTimes.homeSilenceMs else {
            return
        }
        let nowhere = StreamPosition(epoch: 0, offset: 0)
        forward(RoomBatch(room: id, start: nowhere, items: []), &context)
    }

    private mutating func forward(_ batch: RoomBatch, _ context: inout RoomContext) {
        position = batch.end
        tellHubs(.fanOut(batch), &context)
    }

    private func tellHubs(_ message: RoomMessage, _ context: inout RoomContext) {
        for (core, members) in roster.membersByCore.enumerated() where members > 0 {
            context.send(message, to: .node(context.place.node, key: UInt16(core)))
        }
    }
}

extension RoomStatus {
    /// All events after `start`; nil if this status does not have them all.
    fileprivate func events(after start: StreamPosition) -> [Publication]? {
        guard start.epoch == position.epoch, start.offset <= position.offset,
            position.offset - start.offset <= UInt64(events.count)
        else { return nil }
        return events.suffix(Int(position.offset - start.offset)).enumerated().map { index, data in
            Publication(offset: start.offset + 1 + UInt64(index), data: data)
        }
    }
}
