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
            guard let last = room.pools.first(where: { $0.pool == told.pool }), last != told else {
                break
            }
            if told.state == .closed, last.run.isPaused { remember(last, isClosed: true, step) }
            changes.append((.announced(told), told.json(nowMs: step.timeMs)))
        case .replace(let pool, let successor):
            guard var old = room.pools.first(where: { $0.pool == pool }) else { break }
            (old.state, old.run) = (.closed, .init())
            // If the log ends between the two records, the old pool must be left to try again.
            let isFull = room.pools.count >= RoomLimits.poolsPerRoom
            changes = (isFull ? [old, successor] : [successor, old]).map {
                (.announced($0), $0.json(nowMs: step.timeMs))
            }
        case .dismiss(let host):
            if room.isHost(host) { _ = edit(.close(), isByOperator: false, room, step) }
        case .publish(let caller, let request, let data):
            reply(publish(data, request: request, room, requests, step), caller, room, step)
        case .attach(let attachment): attach(attachment, room, step)
        case .edit(let caller, let edit, let participant):
            let refusal = participant.flatMap { Self.refusal(of: edit, by: $0, room, step.timeMs) }
            let isByOperator = participant == nil
            reply(
                refusal ?? self.edit(edit, isByOperator: isByOperator, room, step), caller, room,
                step)
            guard case .result(_, .ok)? = signal?.signal else { return }
            // The reply to an opening promises a place in the list, and that to a closing promises
            // that followers get no more notices.
            if case .open = edit { signal?.time = .delivered }
            if case .close = edit, let host = room.broadcast?.host {
                signal = (.closed(caller, host: host), .delivered)
            }
        }
    }

    /// Shortens the mutes, the bans and the lock that were counted from a time that has been undone.
    init(pullingBack room: RoomState, _ setBack: TimeSetBack, nowMs: UnixMs) {
        for mute in room.mutes.pulledBack(setBack, nowMs: nowMs) {
            let untilMs = mute.untilMs == 0 ? nil : mute.untilMs
            let told = event(untilMs == nil ? "unmute" : "mute", mute.user, untilMs: untilMs)
            changes.append(
                (.muted(mute.user, untilMs: mute.untilMs, isByOperator: mute.isByOperator), told))
        }
        for ban in room.bans.pulledBack(setBack, nowMs: nowMs) {
            let untilMs = ban.untilMs == 0 ? nil : ban.untilMs
            let told = event(untilMs == nil ? "unban" : "ban", ban.user, untilMs: untilMs)
            changes.append(
                (.banned(ban.user, untilMs: ban.untilMs, isByOperator: ban.isByOperator), told))
        }
        if let lock = room.display.lock, lock.lowerBound > nowMs {
            let untilMs = lock.upperBound <= setBack.fromMs ? 0 : setBack.toMs + Int64(lock.count)
            changes.append((.locked(untilMs: untilMs), []))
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
        guard !step.isDiskFull else { return .diskFull }
        changes = [
            (
                .published(requestKey: key, payloadHash: payloadHash, keepsSize: !step.hasMemory),
                data
            )
        ]
        return .published(offset: room.position.offset + 1, isRepeat: false)
    }

    /// A pool that joins a paused show is paused too. See `PoolAttachment`.
    private mutating func attach(_ given: PoolAttachment, _ room: RoomState, _ step: ShardStep) {
        var (next, told) = (given, given.told)
        let isStopped = given.stage == .pausing
        // The end of this pause does not resume a pool that was paused before.
        let wasRunning = !given.told.run.isPaused
        let isHeld = !wasRunning && room.pools.contains { $0.pool == told.pool }
        guard let pause = room.pause, pause.holdsPools, given.followsPause, !isHeld else {
            guard isStopped, wasRunning else {
                return reply(add(told, room, step), given.caller, room, step)
            }
            next.stage = .resuming
            signal = (.attaching(next), .committed)
            return
        }
        told.run.isPaused = true
        let result = add(told, room, step)
        guard case .ok = result else { return reply(result, given.caller, room, step) }
        // So far, `add` has only shown that the room has a place for the pool.
        if !isStopped { changes = [] }
        // The show may be in a later pause than the one that has recorded the stop.
        if wasRunning, !isStopped || !pause.stops.contains(where: { $0.pool == told.pool }) {
            let stop = ShowPause.Stop(told.pool, resumedMs: max(step.timeMs, told.run.resumedMs))
            let stopped = ShowPause.after(.stop([stop]), pause, nowMs: step.timeMs)
            changes.insert((.showPaused(stopped), []), at: 0)
        }
        if isStopped { return reply(.ok, given.caller, room, step) }
        (next.stage, next.actor) = (.pausing, pause.actor)
        signal = (.attaching(next), .committed)
    }

    private mutating func add(
        _ told: PoolAnnouncement, _ room: RoomState, _ step: ShardStep
    ) -> RoomResult {
        guard !room.pools.contains(where: { $0.pool == told.pool }) else { return .ok }
        guard !step.isDiskFull else { return .diskFull }
        let limit = RoomLimits.poolsPerRoom
        let packets = room.pools.filter(\.isViewers)
        let isFull = room.pools.count >= limit
        if isFull || (told.isViewers && packets.count >= RoomLimits.packetsPerRoom) {
            if let spent = Self.displaced(by: told, packets: packets, room) {
                remember(spent, isClosed: false, step)
                changes.append((.detached(spent), []))
            } else if isFull {
                return .failure(
                    .full, "room \(room.name.name) has \(limit) pools; close or detach one")
            }
        }
        changes.append((.announced(told), told.json(nowMs: step.timeMs)))
        return .ok
    }

    /// Keeps a pool that is about to leave the room within reach of "pause all" and "resume all".
    private mutating func remember(_ told: PoolAnnouncement, isClosed: Bool, _ step: ShardStep) {
        guard !told.isViewers else { return }
        let departed = DepartedPool(pool: told.pool, atMs: step.timeMs, isClosed: isClosed)
        changes.append((.departed(departed), []))
    }

    /// The pool that makes way for a new one. A displaced red packet can still be grabbed by id.
    ///
    /// A red packet never displaces a larger one that has something left, or a merchant's pool.
    private static func displaced(
        by new: PoolAnnouncement, packets: [PoolAnnouncement], _ room: RoomState
    ) -> PoolAnnouncement? {
        if let spent = packets.first(where: { $0.state == .soldout }) { return spent }
        let smallest = packets.min { $0.terms.fen < $1.terms.fen }
        guard new.isViewers else {
            return smallest ?? room.pools.first { $0.state == .soldout }
        }
        return smallest.flatMap { $0.terms.fen <= new.terms.fen ? $0 : nil }
    }

    // MARK: Opening and moderation

    static func refusal(
        of edit: RoomEdit, by participant: Participant, _ room: RoomState, _ nowMs: UnixMs
    ) -> RoomResult? {
        func denied(_ text: String, if holds: Bool = true) -> RoomResult? {
            holds ? .failure(.noPermission, text) : nil
        }
        func isOperators(_ sanctions: Sanctions, _ user: RoomUser) -> Bool {
            sanctions.entry(for: user, nowMs: nowMs)?.isByOperator == true
        }
        let (isHost, leastMs) = (room.isHost(participant.user), room.display.leastSlowMs)
        guard room.bans.end(for: participant.user, nowMs: nowMs) == nil else { return .banned }
        switch edit {
        case .open where room.display.lockLeftMs(nowMs: nowMs) > 0:
            let seconds = (room.display.lockLeftMs(nowMs: nowMs) + 999) / 1_000
            return denied("an operator has closed the room; it stays locked for \(seconds) s")
        // The hub has checked the token's `host` claim.
        case .open, .close:
            return denied("the room is live with another host", if: room.isLive && !isHost)
        case _ where !participant.isModerator && !isHost:
            return denied("only moderators and the host may do this")
        case .mute(participant.user, _): return denied("you cannot change your own mute")
        case .mute(let user, 1...) where room.isHost(user),
            .ban(let user, _) where room.isHost(user):
            return denied("the host cannot be muted or banned")
        case .mute(let user, _):
            return denied(
                "only an operator may change this mute", if: isOperators(room.mutes, user))
        case .ban(let user, _), .unban(let user):
            return denied("only an operator may change this ban", if: isOperators(room.bans, user))
        case .set(let slowMs?, _, _):
            return denied(
                "an operator has set slow mode to at least \(leastMs) ms", if: slowMs < leastMs)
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
    private mutating func edit(
        _ edit: RoomEdit, isByOperator: Bool, _ room: RoomState, _ step: ShardStep
    ) -> RoomResult {
        let nowMs = step.timeMs
        switch edit {
        case .ban where room.hasDraw && !step.maySend, .unban where room.hasDraw && !step.maySend:
            return .failure(.tryAgain, "too many bans are on their way to the room's draws")
        case .open(let host, let title, let cover, let region):
            return open(
                Broadcast(
                    host: host, title: title, cover: cover, openedMs: nowMs, walletRegion: region),
                room, step)
        case .close(let lockSeconds):
            if isByOperator { lock(seconds: lockSeconds, room, nowMs) }
            guard room.isLive, let broadcast = room.broadcast else { break }
            pin([], id: "", room)
            changes.append((.closed(broadcast), []))
            // The closing ends the show's pause, but a host cannot end an operator's.
            if !isByOperator, let pause = room.pause, pause.isOperators {
                changes.append((.showPaused(pause), []))
            }
        case .set(let slowMs, let rate, let entries):
            configure(
                slowMs: slowMs.map(Int64.init) ?? room.slowMs,
                rate: rate.map(Int64.init) ?? room.rate, room)
            var display = room.display
            if let entries {
                display.entries = Int64(min(UInt64(entries), RoomLimits.entriesPerSecond))
            }
            if let slowMs, isByOperator { display.leastSlowMs = Int64(slowMs) }
            guard display != room.display else { break }
            changes.append(
                (.adjusted(entries: display.entries, leastSlowMs: display.leastSlowMs), []))
        case .detach(let pool):
            guard let told = room.pools.first(where: { $0.pool == pool }) else { break }
            remember(told, isClosed: false, step)
            changes.append((.detached(told), told.json(nowMs: nowMs, isDetached: true)))
        case .pin(let id, let message): pin(message, id: id, room)
        case .unpin: pin([], id: "", room)
        case .mute(let user, 0):
            guard room.mutes.end(for: user, nowMs: nowMs) != nil else { break }
            changes = [(.muted(user, untilMs: 0), event("unmute", user))]
        case .mute(let user, let seconds):
            if let full = Self.full(room.mutes, user, "muted", nowMs) { return full }
            let untilMs = nowMs + 1_000 * Int64(seconds)
            changes = [
                (
                    .muted(user, untilMs: untilMs, isByOperator: isByOperator),
                    event("mute", user, untilMs: untilMs)
                )
            ]
        case .ban(let user, let seconds):
            if let full = Self.full(room.bans, user, "banned", nowMs) { return full }
            let untilMs = seconds == 0 ? nil : nowMs + 1_000 * Int64(seconds)
            let present = room.bans.entry(for: user, nowMs: nowMs)
            guard present?.untilMs != untilMs ?? .max || present?.isByOperator != isByOperator
            else { break }
            changes = [
                (
                    .banned(user, untilMs: untilMs ?? .max, isByOperator: isByOperator),
                    event("ban", user, untilMs: untilMs)
                )
            ]
        case .unban(let user):
            guard room.bans.end(for: user, nowMs: nowMs) != nil else { break }
            changes = [(.banned(user, untilMs: 0), event("unban", user))]
        case .delete(let id): delete(seen: [id], unseen: [], isOneEvent: false, room)
        case .retract(let seen, let unseen, let isOneEvent):
            delete(seen: seen, unseen: unseen, isOneEvent: isOneEvent, room)
        case .shield(let isOn):
            if isOn != room.isShielded { changes = [(.shielded(isOn: isOn), [])] }
        }
        return .ok
    }

    private mutating func delete(
        seen: [String], unseen: [String], isOneEvent: Bool, _ room: RoomState
    ) {
        for id in unseen { changes.append((.deleted(id: id), [])) }
        for id in seen {
            changes.append((.deleted(id: id), isOneEvent ? [] : ChatRecord.deletion(of: [id])))
        }
        if isOneEvent, !seen.isEmpty {
            changes[changes.count - 1].event = ChatRecord.deletion(of: seen)
        }
        if (seen + unseen).contains(room.display.pinID) { pin([], id: "", room) }
    }

    /// A room that is closed already is locked too, or its host could escape by closing it first.
    /// Without a length, a lock stays as it is, and a room without a past show gets none.
    private mutating func lock(seconds: UInt32?, _ room: RoomState, _ nowMs: UnixMs) {
        let isLocked = room.display.lockLeftMs(nowMs: nowMs) > 0
        switch seconds {
        case nil where isLocked || room.broadcast == nil: break
        case nil: changes.append((.locked(untilMs: nowMs + RoomTimes.lockMs), []))
        case 0? where !isLocked: break
        case let seconds?: changes.append((.locked(untilMs: nowMs + 1_000 * Int64(seconds)), []))
        }
    }

    private mutating func configure(slowMs: Int64, rate: Int64, _ room: RoomState) {
        guard slowMs != room.slowMs || rate != room.rate else { return }
        let event = JSONObject.make {
            $0.add("type", "slow")
            $0.add("ms", slowMs)
        }
        changes = [(.configured(slowMs: slowMs, rate: rate), slowMs == room.slowMs ? [] : event)]
    }

    /// An empty message removes the pin.
    private mutating func pin(_ message: [UInt8], id: String, _ room: RoomState) {
        guard id != room.display.pinID else { return }
        let event = JSONObject.make {
            $0.add("type", "pin")
            $0.add("pin", json: message.isEmpty ? Array("null".utf8) : message)
        }
        changes.append((.pinned(id: id, message: message), event))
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
        guard !step.isDiskFull else { return .diskFull }
        guard step.maySend else {
            return .failure(.tryAgain, "too many openings wait for another node; try again")
        }
        changes = [(room.isLive ? .retitled(broadcast) : .opened(broadcast), [])]
        return .ok
    }
}
