import EdgeMachine
import EdgeMemory
import EdgeTypes
import JSON
import RoomTypes

/// The rules of rooms: which records a request makes, and what its caller is told.
struct Decision {
    /// Each with its event, or an empty one.
    private(set) var changes: [(change: RoomRecord.Change, event: [UInt8])] = []
    private(set) var signal: (signal: RoomSignal, time: ShardStep.SignalTime)?

    /// - Parameter room: has version 0 if the log does not have it.
    init(
        _ action: RoomRequest.Action, _ room: RoomState, _ requests: RecentRequests,
        _ step: ShardStep
    ) {
        switch action {
        case .load: if room.version == 0, step.mayGrow { changes = [(.created, [])] }
        case .announce(let told):
            if room.pools.contains(where: { $0.pool == told.pool && $0 != told }) {
                changes = [(.announced(told), told.json(nowMs: step.timeMs))]
            }
        case .publish(let caller, let request, let data):
            reply(publish(data, request: request, room, requests, step), caller, room, step)
        case .attach(let caller, let told): reply(attach(told, room, step), caller, room, step)
        case .edit(let caller, let edit, let participant):
            let refusal = participant.flatMap { Self.refusal(of: edit, by: $0, room, step.timeMs) }
            reply(refusal ?? self.edit(edit, room, step), caller, room, step)
            guard case .result(_, .ok)? = signal?.signal else { return }
            // The reply to an opening promises a place in the list, and that to a closing promises
            // that followers get no more notices.
            if case .open = edit { signal?.time = .delivered }
            if case .close = edit, let host = room.broadcast?.host {
                signal = (.closed(caller, host: host), .delivered)
            }
        }
    }

    /// Shortens the mutes and bans that were counted from a time that has been undone.
    init(pullingBack room: RoomState, _ setBack: TimeSetBack, nowMs: UnixMs) {
        for mute in room.mutes.pulledBack(setBack, nowMs: nowMs) {
            let untilMs = mute.untilMs == 0 ? nil : mute.untilMs
            let told = event(untilMs == nil ? "unmute" : "mute", mute.user, untilMs: untilMs)
            changes.append((.muted(mute.user, untilMs: mute.untilMs), told))
        }
        for ban in room.bans.pulledBack(setBack, nowMs: nowMs) {
            let untilMs = ban.untilMs == 0 ? nil : ban.untilMs
            let told = event(untilMs == nil ? "unban" : "ban", ban.user, untilMs: untilMs)
            changes.append((.banned(ban.user, untilMs: ban.untilMs), told))
        }
    }

    private mutating func reply(
        _ result: RoomResult, _ caller: Caller, _ room: RoomState, _ step: ShardStep
    ) {
        var result = result
        if !changes.isEmpty, room.version == 0, !step.hasMemory {
            changes = []
            result = .failure(
                .full, "this node's memory for rooms is full; close some, or add nodes")
        }
        signal = (.result(caller, result), .committed)
    }

    private static let diskFull = RoomResult.failure(
        .full, "the journal's disk is full; free some space, then try again")

    // MARK: Events

    private mutating func publish(
        _ data: [UInt8], request: UInt64, _ room: RoomState, _ requests: RecentRequests,
        _ step: ShardStep
    ) -> RoomResult {
        let key = request == 0 ? 0 : room.name.requestKey(request)
        let payloadHash = data.withUnsafeBytes { Hash64.bytes($0) }
        if key != 0, let known = requests.find(key, step) {
            guard known.payloadHash == payloadHash else { return .mismatch }
            return .published(offset: UInt64(known.result), isRepeat: true)
        }
        guard !step.isDiskFull else { return Self.diskFull }
        changes = [
            (
                .published(requestKey: key, payloadHash: payloadHash, keepsSize: !step.hasMemory),
                data
            )
        ]
        return .published(offset: room.position.offset + 1, isRepeat: false)
    }

    private mutating func attach(
        _ told: PoolAnnouncement, _ room: RoomState, _ step: ShardStep
    ) -> RoomResult {
        guard !room.pools.contains(where: { $0.pool == told.pool }) else { return .ok }
        guard !step.isDiskFull else { return Self.diskFull }
        if room.pools.count == RoomLimits.poolsPerRoom {
            // Viewers must not be able to take all places. Their rains can still be grabbed by id.
            let spent =
                room.pools.first { $0.state == .soldout }
                ?? room.pools.first { $0.pool.id.utf8.starts(with: MoneyCall.rainPrefix.utf8) }
            guard let spent else {
                let limit = RoomLimits.poolsPerRoom
                return .failure(.full, "room \(room.name.name) has \(limit) pools; close one")
            }
            changes.append((.detached(spent), []))
        }
        changes.append((.announced(told), told.json(nowMs: step.timeMs)))
        return .ok
    }

    // MARK: Opening and moderation

    private static func refusal(
        of edit: RoomEdit, by participant: Participant, _ room: RoomState, _ nowMs: UnixMs
    ) -> RoomResult? {
        let isBanned = room.bans.end(for: participant.user, nowMs: nowMs) != nil
        guard participant.isModerator || room.isHost(participant.user), !isBanned else {
            return .failure(.noPermission, "only moderators and the host may do this")
        }
        switch edit {
        case .mute(participant.user, _):
            return .failure(.noPermission, "you cannot change your own mute")
        case .mute(let user, 1...), .ban(let user, _):
            return room.isHost(user)
                ? .failure(.noPermission, "the host cannot be muted or banned") : nil
        default: return nil
        }
    }

    private func event(_ type: String, _ user: RoomUser, untilMs: UnixMs? = nil) -> [UInt8] {
        JSONObject.make {
            $0.add("type", type)
            $0.add("user", text: user.bytes)
            if let untilMs { $0.add("until", untilMs) }
        }
    }

    /// Moderation goes on while the disk is full: the journal keeps a reserve for it.
    private mutating func edit(_ edit: RoomEdit, _ room: RoomState, _ step: ShardStep) -> RoomResult
    {
        let nowMs = step.timeMs
        switch edit {
        case .open(let host, let title, let cover, let region):
            return open(
                Broadcast(
                    host: host, title: title, cover: cover, openedMs: nowMs, walletRegion: region),
                room, step)
        case .close:
            if room.isLive, let broadcast = room.broadcast { changes = [(.closed(broadcast), [])] }
        case .set(let slowMs, let rate):
            let (slowMs, rate) = (
                slowMs.map(Int64.init) ?? room.slowMs, rate.map(Int64.init) ?? room.rate
            )
            guard slowMs != room.slowMs || rate != room.rate else { break }
            let event = JSONObject.make {
                $0.add("type", "slow")
                $0.add("ms", slowMs)
            }
            changes = [
                (.configured(slowMs: slowMs, rate: rate), slowMs == room.slowMs ? [] : event)
            ]
        case .mute(let user, 0):
            guard room.mutes.end(for: user, nowMs: nowMs) != nil else { break }
            changes = [(.muted(user, untilMs: 0), event("unmute", user))]
        case .mute(let user, let seconds):
            if let full = Self.full(room.mutes, user, "muted", nowMs) { return full }
            let untilMs = nowMs + 1_000 * Int64(seconds)
            changes = [(.muted(user, untilMs: untilMs), event("mute", user, untilMs: untilMs))]
        case .ban(let user, let seconds):
            if let full = Self.full(room.bans, user, "banned", nowMs) { return full }
            let untilMs = seconds == 0 ? nil : nowMs + 1_000 * Int64(seconds)
            guard room.bans.end(for: user, nowMs: nowMs) != untilMs ?? .max else { break }
            changes = [
                (.banned(user, untilMs: untilMs ?? .max), event("ban", user, untilMs: untilMs))
            ]
        case .unban(let user):
            guard room.bans.end(for: user, nowMs: nowMs) != nil else { break }
            changes = [(.banned(user, untilMs: 0), event("unban", user))]
        case .delete(let id):
            let event = JSONObject.make {
                $0.add("type", "delete")
                $0.add("id", id)
            }
            changes = [(.deleted(id: id), event)]
        }
        return .ok
    }

    private static func full(
        _ sanctions: Sanctions, _ user: RoomUser, _ word: String, _ nowMs: UnixMs
    ) -> RoomResult? {
        guard sanctions.end(for: user, nowMs: nowMs) == nil, sanctions.isFull(nowMs: nowMs) else {
            return nil
        }
        return .failure(.full, "a room may have \(RoomLimits.sanctionsPerRoom) \(word) users")
    }

    /// Opening a live room again only changes its title and cover, so a retry tells no follower twice.
    private mutating func open(
        _ asked: Broadcast, _ room: RoomState, _ step: ShardStep
    ) -> RoomResult {
        var broadcast = asked
        if room.isLive, let present = room.broadcast {
            guard present.host == asked.host else {
                return .failure(
                    .exists, "room \(room.name.name) is live with another host; close it first")
            }
            broadcast.openedMs = present.openedMs
            if broadcast.title.isEmpty { broadcast.title = present.title }
            if broadcast.cover.isEmpty { broadcast.cover = present.cover }
            if broadcast.walletRegion == nil { broadcast.walletRegion = present.walletRegion }
            if broadcast == present { return .ok }
        }
        guard !step.isDiskFull else { return Self.diskFull }
        guard step.maySend else {
            return .failure(.tryAgain, "too many openings wait for another node; try again")
        }
        changes = [(room.isLive ? .retitled(broadcast) : .opened(broadcast), [])]
        return .ok
    }
}
