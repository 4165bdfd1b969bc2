import EdgeMachine
import EdgeMemory
import EdgeTypes
import JSON
import RoomTypes
import ViewerProtocol

/// One room at the primary of its shard. It gives the room's messages their one order, samples
/// chat, and sets the beat.
///
/// `state` is the committed part of what the log has. Everything else is soft state.
struct RoomHome {
    let id: RoomID
    let shard: ShardID
    private(set) var state: RoomState
    private(set) var chatCount: UInt64 = 0

    private(set) var listeners: RoomListeners
    private(set) var beat = RoomBeat()
    private var calls: RateMeter
    private var gifts: RateMeter
    private var banChanges = SanctionChanges()
    private var muteChanges = SanctionChanges()
    /// When the unsent items should leave; `Int64.max` if there are none.
    private(set) var flushDueMs = Int64.max
    private var flushedMs = Int64.min
    /// The room's earliest time in `RoomHomes`' queue of flushes.
    var queuedMs = Int64.max
    private var sampler: TokenBucket
    private var budget: ByteBudget?
    private var entries = EntrySampler()
    /// The number in the id of the last chat message.
    private var chatNumber: UInt64 = 0
    /// In slow mode: when each user may chat again, by `RoomUser.key`.
    private var slowed: [UInt64: Int64] = [:]
    private var slowedCleanedMs: Int64 = 0
    private var listed: (members: UInt64, atMs: Int64) = (0, 0)
    private var touchedMs: Int64
    private var shieldDueMs: Int64 = 0
    private var lastStats: (members: UInt64, likes: UInt64, atMs: Int64) = (0, 0, .min)
    var usedMs: Int64
    /// True if no message has needed the home: it was made to read the states of the room's pools.
    var isOnlyChecking = false
    private let passing = PassedByAddress()

    init(_ state: RoomState, _ context: borrowing RoomContext) {
        id = state.name
        shard = id.shard(of: context.place.shards)
        self.state = state
        listeners = RoomListeners(id, shard: shard, at: state.position, nowMs: context.nowMs)
        (calls, gifts) = (RateMeter(nowMs: context.nowMs), RateMeter(nowMs: context.nowMs))
        sampler = TokenBucket(Self.sampleRate(state.rate, context), nowMs: context.nowMs)
        if let bytes = context.settings.viewerBytesPerSecond {
            budget = ByteBudget(bytesPerSecond: bytes, nowMs: context.nowMs)
        }
        (usedMs, touchedMs) = (context.nowMs, context.nowMs)
    }

    private static func sampleRate(_ own: Int64, _ context: borrowing RoomContext) -> RateLimit {
        own > 0 ? RateLimit(perSecond: .init(own), burst: .init(own)) : context.settings.sampleRate
    }

    var position: StreamPosition { state.position }

    var members: UInt64 { listeners.members }

    var info: RoomInfo {
        RoomInfo(
            members: members, users: listeners.users, likes: listeners.likes, position: position,
            isLive: state.isLive, broadcast: state.broadcast, slowMs: state.slowMs)
    }

    func isBanned(_ user: RoomUser, nowMs: UnixMs) -> Bool {
        state.bans.end(for: user, nowMs: nowMs) != nil
    }

    /// The result of `room.info`.
    func view(for viewer: Participant, nowMs: UnixMs) -> RoomResult {
        guard !isBanned(viewer.user, nowMs: nowMs) else { return .banned }
        let untilMs = state.mutes.end(for: viewer.user, nowMs: nowMs)
        return .json(RoomSummary(state).json(for: viewer, mutedUntilMs: untilMs, nowMs: nowMs))
    }

    var hasMembers: Bool { members > 0 }

    /// Nil if the room is not live.
    func giftHost(_ context: borrowing RoomContext) -> GiftHost? {
        let perSecond = gifts.perSecond * context.settings.crowdScale
        return GiftHost(of: state, isCrowded: perSecond >= RoomBeat.crowdedGiftsPerSecond)
    }

    // MARK: Events

    /// Applies a committed record, and tells the subscribers.
    mutating func apply(
        _ record: RoomRecord, timeMs: UnixMs, sequence: Int64, _ context: inout RoomContext
    ) {
        let (bansVersion, mutesDigest) = (state.bansVersion, state.mutes.digest)
        state.apply(record, timeMs: timeMs, sequence: sequence)
        if !record.event.isEmpty { enqueue(LaneItem(lane: .event, data: record.event), &context) }
        switch record.change {
        case .banned(let user, let untilMs, _):
            banChanges.append(
                .init(
                    markBefore: UInt64(bansVersion), user: user, untilMs: untilMs, timeMs: timeMs),
                mark: UInt64(state.bansVersion))
            for node in listeners.nodes { sendBans(after: bansVersion, to: node, &context) }
            bar([user], &context)
        case .muted(let user, let untilMs, _):
            muteChanges.append(
                .init(markBefore: mutesDigest, user: user, untilMs: untilMs, timeMs: timeMs),
                mark: state.mutes.digest)
            for node in listeners.nodes { sendMutes(after: mutesDigest, to: node, &context) }
            bar([user], &context)
        case .shielded: renewShield(&context)
        case .giftsShown:
            let budgetMs = budget?.giftPauseMs(afterJSONBytes: record.event.count) ?? 0
            let ms = beat.giftPauseMs(budgetMs: budgetMs)
            if ms > RoomGifts.eventMs { context.ask(.pauseGifts(id, ms: ms), shard) }
        case .configured: slowed = [:]
        case .opened(let broadcast), .retitled(let broadcast), .closed(let broadcast):
            let data = JSONObject.make { [isLive = state.isLive] in
                $0.add("type", "room")
                $0.add("state", isLive ? "live" : "closed")
                $0.add("host", text: broadcast.host.bytes)
                $0.add("title", broadcast.title)
            }
            enqueue(LaneItem(lane: .priority, data: data), &context)
        default: break
        }
    }

    mutating func rename(_ names: Pseudonyms) { state.rename(names) }

    private func sendBans(after version: Int64, to node: UInt16, _ context: inout RoomContext) {
        let changes = banChanges.since(UInt64(bitPattern: version))
        context.send(
            changes.map { .banChanges(id, $0) }
                ?? .bans(id, version: state.bansVersion, state.bans), to: .node(node, key: shard))
    }

    private func sendMutes(after digest: UInt64, to node: UInt16, _ context: inout RoomContext) {
        let changes = muteChanges.since(digest)
        context.send(
            changes.map { .muteChanges(id, $0) } ?? .mutes(id, state.mutes),
            to: .node(node, key: shard))
    }

    // MARK: The shield

    /// True if the user may not send direct messages to this room's viewers.
    func shields(from user: RoomUser, nowMs: UnixMs) -> Bool {
        state.isShielded && sanction(of: user, nowMs: nowMs) != nil
    }

    /// O(mutes and bans).
    private mutating func renewShield(_ context: inout RoomContext) {
        shieldDueMs = context.nowMs + RoomTimes.shieldRenewMs
        bar((state.bans.entries + state.mutes.entries).map(\.user), &context)
    }

    /// Tells the directories of these users to ask this room about their direct messages.
    private func bar(_ users: [RoomUser], _ context: inout RoomContext) {
        let (nowMs, shards) = (context.wallMs, context.place.shards)
        let barred = users.filter { shields(from: $0, nowMs: nowMs) }
        let byShard = Dictionary(grouping: barred) { $0.shard(of: shards) }
        for (shard, users) in byShard.sorted(by: { $0.key < $1.key }) {
            context.send(.barred(id, users), to: .leader(shard))
        }
    }

    // MARK: Chat

    /// The error for a user who is banned or muted.
    func sanction(of user: RoomUser, nowMs: UnixMs) -> RoomResult? {
        if isBanned(user, nowMs: nowMs) { return .banned }
        return state.mutes.end(for: user, nowMs: nowMs).map { .muted(untilMs: $0) }
    }

    /// Counts a chat message for the beat, and returns why it is rejected; nil if it is not.
    mutating func screenChat(
        of sender: Participant, on node: UInt16, _ context: borrowing RoomContext
    ) -> RoomResult? {
        countCall()
        if let refusal = refusal(of: sender, context) { return refusal }
        // The sender would miss its message if the home had lost the interest of the sender's node.
        return listeners.contains(node) ? nil : .noLeader
    }

    /// Why a user may not chat now; nil if the user may.
    private func refusal(of sender: Participant, _ context: borrowing RoomContext) -> RoomResult? {
        if let sanction = sanction(of: sender.user, nowMs: context.wallMs) { return sanction }
        guard isSlowed(sender) else { return nil }
        let isFull = slowed.count >= RoomLimits.slowUsers
        let waitMs = slowed[sender.user.key].map { $0 - context.nowMs } ?? (isFull ? 1_000 : 0)
        return waitMs > 0
            ? .failure(.throttled, "the room is in slow mode; wait \(waitMs) ms") : nil
    }

    private func isSlowed(_ sender: Participant) -> Bool {
        state.slowMs > 0 && !sender.isModerator && !state.isHost(sender.user)
    }

    /// Gives a message its id, and counts it for slow mode.
    mutating func accept(
        _ text: [UInt8], _ details: MessageDetails, from sender: Participant,
        _ context: borrowing RoomContext
    ) -> ChatRecord {
        if isSlowed(sender) { slowed[sender.user.key] = context.nowMs + state.slowMs }
        // The low bits keep the ids of two homes apart, even if their clocks disagree.
        let idMs = context.setBacks[shard]?.sortableMs(context.wallMs) ?? context.wallMs
        let first = (UInt64(clamping: idMs) << 20) | (context.place.boot & 0xff)
        chatNumber = max(chatNumber + 0x100, first)
        return ChatRecord(
            room: id, id: sortableID((chatNumber, ChatRecord.idDigits)), user: sender.user,
            text: text, atMs: context.wallMs, details: details,
            role: sender.role(host: state.isLive ? state.broadcast?.host : nil))
    }

    /// Delivers a message, which does not wait for the log.
    mutating func deliver(_ chat: ChatRecord, from viewer: ViewerRef, _ context: inout RoomContext)
        -> LaneItem
    {
        context.counters.chatAccepted += 1
        chatCount += 1
        var item = LaneItem(lane: .chat, data: chat.json, sender: viewer)
        let rate = Self.sampleRate(state.rate, context)
        if chat.role != nil {
            item.lane = .priority
        } else if budget?.admitsChat(jsonBytes: item.data.count, nowMs: context.nowMs) == false
            || (!rate.isOff && sampler.take(rate, nowMs: context.nowMs) > 0)
        {
            item.lane = .senderOnly
            context.counters.chatSampled += 1
        }
        enqueue(item, &context)
        return item
    }

    /// Takes a message off the screen of the only viewer who got it.
    mutating func showDeletion(of id: String, to sender: ViewerRef, _ context: inout RoomContext) {
        let data = ChatRecord.deletion(of: [id])
        enqueue(LaneItem(lane: .senderOnly, data: data, sender: sender), &context)
    }

    /// Tells the viewers that a user has arrived. A muted user's name is not shown either.
    mutating func announce(_ profile: Profile, _ context: inout RoomContext) {
        guard sanction(of: profile.user, nowMs: context.wallMs) == nil,
            budget?.admitsArrival(nowMs: context.nowMs) != false,
            entries.admits(perSecond: state.display.entries, nowMs: context.nowMs)
        else { return }
        let data = JSONObject.make {
            $0.add("type", "enter")
            $0.add("user", text: profile.user.bytes)
            $0.add(MessageDetails(info: profile.info))
        }
        enqueue(LaneItem(lane: .chat, data: data), &context)
    }

    // MARK: Nodes

    /// Records a node's counts and replies with the room's status.
    mutating func take(_ interest: Interest, _ context: inout RoomContext) {
        guard listeners.register(interest, &context), interest.members > 0 else { return }
        if interest.bansVersion != state.bansVersion {
            sendBans(after: interest.bansVersion, to: interest.origin.node, &context)
        }
        if let digest = interest.mutesDigest {
            countCall()
            if digest != state.mutes.digest {
                sendMutes(after: digest, to: interest.origin.node, &context)
            }
        }
        let from = interest.wanted.filter { $0.epoch == state.epoch }.map(\.offset).min()
        let status = RoomStatus(
            room: id, version: interest.version, position: position,
            events: from.map { state.events.publications(after: $0).map(\.data) } ?? [],
            likes: listeners.likes, pools: state.pools, bansVersion: state.bansVersion,
            view: interest.mutesDigest == nil ? nil : RoomView(state),
            pace: pace(for: interest, context))
        context.send(.status(status), to: .node(interest.origin.node, key: shard))
    }

    private func pace(for interest: Interest, _ context: borrowing RoomContext) -> NodePace {
        let share = RoomBeat.chatShare(
            viewers: Int(interest.members), of: Int(members), nodes: listeners.count)
        return NodePace(
            beat: beat,
            chatPerSecond: context.settings.chatRate.isOff
                ? 0 : UInt32(max(1, share / context.settings.crowdScale)),
            hostKey: state.isLive ? state.broadcast?.host.key : nil)
    }

    /// Counts a viewer's call, or a read that viewers or gifts share, for the beat.
    mutating func countCall(gifts count: Int = 0) {
        calls.add(max(1, count))
        gifts.add(count)
    }

    private mutating func setBeat(_ context: borrowing RoomContext) {
        calls.update(nowMs: context.nowMs)
        gifts.update(nowMs: context.nowMs)
        let scale = context.settings.crowdScale
        beat = RoomBeat(
            viewers: Int(members) * scale, nodes: listeners.count * scale,
            callsPerSecond: calls.perSecond * scale)
    }

    /// Drops the nodes that stopped renewing, and announces counts that have changed.
    mutating func housekeep(_ context: inout RoomContext) {
        let nowMs = context.nowMs
        if nowMs - touchedMs >= RoomTimes.touchMs {
            touchedMs = nowMs
            context.ask(.touch(id), shard)
        }
        if state.isShielded, shieldDueMs <= nowMs { renewShield(&context) }
        if !slowed.isEmpty, nowMs - slowedCleanedMs >= max(state.slowMs, 1_000) {
            (slowed, slowedCleanedMs) = (slowed.filter { $0.value > nowMs }, nowMs)
        }
        setBeat(context)
        guard listeners.count > 0 else { return }
        listeners.expire(nowMs: nowMs)
        let info = info
        if state.isLive { reportToList(members: info.members, &context) }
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

    private mutating func reportToList(members: UInt64, _ context: inout RoomContext) {
        let waitMs = members == listed.members ? RoomTimes.liveCountMs : RoomTimes.statsMs
        guard members + listed.members > 0, context.nowMs - listed.atMs >= waitMs else { return }
        listed = (members, context.nowMs)
        context.send(.liveCount(id, members: members), to: .leader(LiveList.shard))
    }

    func isExpired(nowMs: Int64) -> Bool {
        // Pools that stay open in abandoned rooms must not use up the watches.
        let watches =
            isOnlyChecking ? state.pools.contains(where: \.isStillToCome) : !state.pools.isEmpty
        return nowMs - usedMs >= (watches ? RoomTimes.attachedRoomMs : RoomTimes.idleHomeMs)
    }

    // MARK: Batches

    /// Chat waits for the beat. Anything else leaves soon, and takes the chat before it along.
    private mutating func enqueue(_ item: LaneItem, _ context: inout RoomContext) {
        if item.lane != .senderOnly {
            budget?.charge(jsonBytes: item.data.count, nowMs: context.nowMs)
        }
        let mayWait = item.lane == .chat || item.lane == .senderOnly
        flushDueMs = min(flushDueMs, flushedMs + max(beat.eventGapMs, mayWait ? beat.ms : 0))
        listeners.add(item, &context)
    }

    mutating func flush(_ context: inout RoomContext) {
        listeners.flush(&context)
        (flushedMs, flushDueMs) = (context.nowMs, .max)
    }
}
