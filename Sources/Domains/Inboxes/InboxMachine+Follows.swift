import EdgeMachine
import EdgeTypes
import RoomTypes

/// Follows, and the notices of rooms that open.
///
/// A follow is kept on the follower's shard, beside the inbox that its notices go to. The host's
/// shard only knows which shards have followers. An opening travels through outboxes from the room's
/// shard to the host's, and on to those shards. Each works through its followers in batches, and its
/// log says how far it has come. So every follower gets one notice, whichever node dies.
extension InboxMachine {
    mutating func follow(_ relation: Relation, _ caller: Caller, _ step: inout ShardStep) {
        let host = relation.other
        if relation.isOn != follows(relation.user, host) {
            if relation.isOn, followCounts[relation.user] ?? 0 >= InboxLimits.follows {
                let text = "a user may follow \(InboxLimits.follows) hosts; unfollow one first"
                return step.signal(InboxSignal.failed(caller, .full, text))
            }
            guard step.mayGrow || !relation.isOn else { return refuseFull(caller, &step) }
            guard step.maySend else { return refuseBusy(caller, &step) }
            commit(.followed, &step, write: relation.write)
        }
        guard relation.isOn, let slot = followers.find(host), !followers[slot].isConfirmed else {
            return step.signal(InboxSignal.done(caller))
        }
        // A room that opens after the reply must reach this follower.
        guard waitingFollowCount < InboxLimits.waitingFollows else {
            return refuseBusy(caller, &step)
        }
        waitingFollows[host, default: []].append(caller)
        waitingFollowCount += 1
    }

    private func refuseBusy(_ caller: Caller, _ step: inout ShardStep) {
        let text = "too many follows wait for another node; try again"
        step.signal(InboxSignal.failed(caller, .unknown, text), when: .now)
    }

    private func follows(_ user: RoomUser, _ host: RoomUser) -> Bool {
        followers.find(host).map { followers[$0].users.contains(user) } ?? false
    }

    private mutating func answerFollows(of host: RoomUser, _ step: inout ShardStep) {
        for caller in waitingFollows.removeValue(forKey: host) ?? [] {
            waitingFollowCount -= 1
            step.signal(InboxSignal.done(caller))
        }
    }

    /// Commits one batch of the oldest unfinished notice.
    mutating func notifyFollowers(_ step: inout ShardStep) {
        while let id = unfinished.first, notices.find(id).map({ notices[$0].isComplete }) ?? true {
            unfinished.removeFirst()
        }
        guard let id = unfinished.first else { return unfinished = [] }
        guard step.mayGrow, step.workLeft > 0 else { return }
        commit(.notified, &step) {
            $0.put(id)
            $0.put(Int64(InboxLimits.batch))
            $0.put(flag: true)
        }
    }

    // MARK: Records

    mutating func applyFollow(_ relation: Relation, _ step: inout ShardStep) -> Bool {
        let (user, host) = (relation.user, relation.other)
        guard relation.isOn != follows(user, host) else { return false }
        let known = followers.find(host)
        let slot = known ?? followers.put(Followers(name: host, registration: Int64(step.sequence)))
        if known == nil { register(host, as: Int64(step.sequence), &step) }
        followers.update(slot) { $0.users.set(user, isIn: relation.isOn) }
        let change = relation.isOn ? 1 : -1
        let count = followCounts[user, default: 0] + change
        followCounts[user] = count == 0 ? nil : count
        relationCount += change
        guard followers[slot].users.count == 0 else { return true }
        // This shard will not be told when the host's rooms close.
        for id in followers[slot].notices { endNotice(id, step) }
        followers.remove(slot)
        register(host, as: 0, &step)
        answerFollows(of: host, &step)
        return true
    }

    private func register(_ host: RoomUser, as registration: Int64, _ step: inout ShardStep) {
        let record = InboxRecord.registered.make {
            $0.put(host)
            $0.put(registration)
        }
        step.send(record, to: host.shard(of: step.shards))
    }

    mutating func applyRegistration(
        _ type: InboxRecord, _ record: DomainRecord, _ step: inout ShardStep
    ) -> Bool {
        var reader = FieldReader(record.bytes)
        let (host, registration) = (reader.user(), reader.integer())
        guard let host, reader.isComplete, let shard = record.origin?.shard else { return false }
        if type == .confirmed {
            guard let slot = followers.find(host), followers[slot].registration == registration
            else { return true }
            followers.update(slot) { $0.isConfirmed = true }
            answerFollows(of: host, &step)
            return true
        }
        let slot = audiences.find(host) ?? audiences.put(Audience(name: host))
        audiences.update(slot) {
            $0.shards.removeAll { $0 == shard }
            if registration != 0 { $0.shards.append(shard) }
        }
        if audiences[slot].shards.isEmpty { audiences.remove(slot) }
        guard registration != 0 else { return true }
        let answer = InboxRecord.confirmed.make {
            $0.put(host)
            $0.put(registration)
        }
        step.send(answer, to: shard)
        return true
    }

    mutating func applyRoomChange(
        _ type: InboxRecord, _ room: RoomID, host: RoomUser, _ step: inout ShardStep
    ) {
        if type == .roomOpened || type == .roomClosed {
            let record = (type == .roomOpened ? InboxRecord.noticeBegun : .noticeEnded).make {
                $0.put(host)
                $0.put(room)
            }
            for shard in audiences.find(host).map({ audiences[$0].shards }) ?? [] {
                step.send(record, to: shard)
            }
            return
        }
        // What comes before the confirmation was meant for followers who have left.
        guard let slot = followers.find(host), followers[slot].isConfirmed else { return }
        let old = followers[slot].notices.first {
            notices.find($0).map { notices[$0].room } == room
        }
        if let old {
            endNotice(old, step)
            followers.update(slot) { $0.notices.removeAll { $0 == old } }
        }
        guard type == .noticeBegun else { return }
        let id = Int64(step.sequence)
        notices.put(LiveNotice(name: id, host: host, room: room))
        followers.update(slot) { $0.notices.append(id) }
        if step.isPrimary { unfinished.append(id) }
    }

    private mutating func endNotice(_ id: Int64, _ step: ShardStep) {
        if let slot = notices.find(id) { notices.remove(slot) }
        sweep(withinMs: Self.promptSweepMs, step)
    }

    mutating func applyNotified(
        _ id: Int64, limit: Int, keepsNotices: Bool, _ step: inout ShardStep
    ) -> Bool {
        guard let slot = notices.find(id), let hostSlot = followers.find(notices[slot].host) else {
            return false
        }
        let users = followers[hostSlot].users.page(after: notices[slot].cursor, limit: limit)
        notices.update(slot) { ($0.cursor, $0.isComplete) = (users.last, users.count < limit) }
        let entry = Inbox.Entry(seq: Int64(step.sequence), timeMs: step.timeMs, notice: id)
        let recipients = users.map {
            (
                user: $0,
                after: append(entry, to: $0, spills: false, keepsNotices: keepsNotices, step)
            )
        }
        guard step.isPrimary else { return true }
        step.workLeft -= users.count + 1
        sweep(withinMs: InboxDomain.keptMs, step)
        let message = InboxMessage(
            shard: step.shard, seq: entry.seq, timeMs: entry.timeMs,
            content: .live(notices[slot].room, host: notices[slot].host))
        step.signal(InboxSignal.arrived(message, recipients))
        return true
    }

    /// Rebuilds what a snapshot leaves out. Returns false if its tables contradict each other.
    mutating func indexFollows() -> Bool {
        for slot in followers.slots {
            for user in followers[slot].users.users { followCounts[user, default: 0] += 1 }
            relationCount += followers[slot].users.count
        }
        for notice in notices.slots.map({ notices[$0] }) {
            guard let slot = followers.find(notice.host) else { return false }
            followers.update(slot) { $0.notices.append(notice.name) }
        }
        return true
    }
}
