import EdgeMachine
import EdgeMemory
import EdgeTypes
import RoomTypes

/// The inboxes, blocks and follows of one shard's users.
///
/// It keeps messages until they are acknowledged, and signals each arrival. Sending them to
/// connections, again and again, is the job of `InboxCourier` in the rooms.
///
/// A message is dead once it has expired, or the room that it announces has closed. Readers skip dead
/// messages, and a sweep removes them later. No message expires while `ShardStep.mayForget` says no.
public struct InboxMachine: ShardStateMachine {
    private static let sweepMs: Int64 = 3_600_000
    /// Rooms that close one after the other share a sweep.
    static let promptSweepMs: Int64 = 10_000

    let hasStore: Bool
    var inboxes = NamedTable<Inbox>()
    var blocks = NamedTable<BlockList>()
    private var requests = RecentRequests()
    var followers = NamedTable<Followers>()
    var notices = NamedTable<LiveNotice>()
    var audiences = NamedTable<Audience>()
    /// True from a message with details until all inboxes are empty. It ends a snapshot.
    private var hasDetails = false
    // Derived from the tables.
    var followCounts: [RoomUser: Int] = [:]
    var relationCount = 0
    // Only on the primary.
    /// The notices that some followers do not have yet, oldest first.
    var unfinished: ArraySlice<Int64> = []
    /// When the next batch of notices, or of a sweep, is due.
    private var workDueMs: Int64 = 0
    /// Follows whose reply waits for the host's shard, by host.
    var waitingFollows: [RoomUser: [Caller]] = [:]
    var waitingFollowCount = 0
    var sweepDueMs = Int64.max
    /// Where the sweep that is under way continues; nil if none is.
    private var sweepCursor: UInt32?

    /// - Parameter hasStore: false if all messages must stay in memory.
    public init(hasStore: Bool) { self.hasStore = hasStore }

    public var status: MachineStatus {
        let hasWork = sweepCursor != nil || !unfinished.isEmpty
        let dueMs = hasWork ? workDueMs : sweepDueMs
        var status = MachineStatus(
            items: inboxes.count + relationCount + notices.count, monotonicMs: dueMs)
        status.bytes = inboxes.bytes + blocks.bytes + followers.bytes + audiences.bytes
        return status
    }

    // MARK: Calls

    public mutating func execute(_ command: Command, _ step: inout ShardStep) {
        surveyOrErase(command, isErasing: InboxCommand(rawValue: command.verb) == .erase, &step)
    }

    public mutating func serve(_ call: any Sendable, _ step: inout ShardStep) {
        if let notices = call as? RelayedNotices {
            if step.mayGrow { commit(.relayed, &step, write: notices.write) }
            return
        }
        switch call as? InboxCall {
        case .send(let caller, let sender, let recipient, let request, let body, let details):
            send(body, details, from: sender, to: recipient, request: request, caller, &step)
        case .acknowledge(let caller, let user, let seq):
            if let slot = inboxes.find(user), inboxes[slot].entries[0].seq <= seq {
                commit(.acknowledged, &step) {
                    $0.put(user)
                    $0.put(seq)
                }
            }
            step.signal(InboxSignal.acknowledged(caller, user, isEmpty: inboxes.find(user) == nil))
        case .read(let user, let seq, let token):
            let page = page(of: user, after: seq, token: token, step)
            step.signal(InboxSignal.page(page), when: page.messages.isEmpty ? .now : .committed)
        case .count(let caller, let user):
            let entries = inboxes.find(user).map { inboxes[$0].entries } ?? []
            let life = MessageLife(notices, step)
            let count = entries.count(where: life.isAlive)
            step.signal(InboxSignal.counted(caller, user, unacknowledged: count))
        case .follow(let caller, let user, let host, let isOn):
            follow(Relation(user: user, other: host, isOn: isOn), caller, &step)
        case .block(let caller, let user, let other, let isOn):
            block(Relation(user: user, other: other, isOn: isOn), caller, &step)
        case .settle(let caller): step.signal(InboxSignal.done(caller), when: .delivered)
        case nil: preconditionFailure("a call of another domain")
        }
    }

    private mutating func send(
        _ body: [UInt8], _ details: MessageDetails, from sender: RoomUser?, to recipient: RoomUser,
        request: UInt64,
        _ caller: Caller, _ step: inout ShardStep
    ) {
        let pair = Hash64.keyed(sender?.key ?? 0, salt: recipient.key)
        let key = request == 0 ? 0 : Hash64.keyed(request, salt: pair)
        let payloadHash = body.withUnsafeBytes { Hash64.bytes($0) }
        if key != 0, let known = requests.find(key, step) {
            guard known.payloadHash == payloadHash else {
                let text = "this request id was used before with other content; use a new one"
                return step.signal(InboxSignal.failed(caller, .mismatch, text))
            }
            let id = InboxMessage.id(shard: step.shard, seq: known.result, timeMs: known.timeMs)
            return step.signal(InboxSignal.sent(caller, id: id, isRepeat: true))
        }
        if let sender, isBlocked(sender, by: recipient) {
            let text = "this user does not take your messages"
            return step.signal(InboxSignal.failed(caller, .noPermission, text))
        }
        if sender != nil, isFullOfNotices(recipient, step) {
            let text = "this user's inbox is full; try again later"
            return step.signal(InboxSignal.failed(caller, .full, text))
        }
        guard step.mayGrow else { return refuseFull(caller, &step) }
        let message = SentMessage(
            recipient: recipient, sender: sender, requestKey: key, payloadHash: payloadHash,
            spills: hasStore, body: body, details: details)
        commit(.sent, &step, write: message.write)
        let id = InboxMessage.id(shard: step.shard, seq: Int64(step.sequence), timeMs: step.timeMs)
        step.signal(InboxSignal.sent(caller, id: id, isRepeat: false))
    }

    private func isFullOfNotices(_ user: RoomUser, _ step: ShardStep) -> Bool {
        guard let slot = inboxes.find(user), inboxes[slot].entries.count >= InboxLimits.messages
        else { return false }
        let life = MessageLife(notices, step)
        return inboxes[slot].entries.allSatisfy { $0.sender == nil && life.isAlive($0) }
    }

    private func isBlocked(_ other: RoomUser, by user: RoomUser) -> Bool {
        blocks.find(user).map { blocks[$0].blocked.contains(other) } ?? false
    }

    private mutating func block(_ relation: Relation, _ caller: Caller, _ step: inout ShardStep) {
        if relation.isOn != isBlocked(relation.other, by: relation.user) {
            let count = blocks.find(relation.user).map { blocks[$0].blocked.count } ?? 0
            if relation.isOn, count >= InboxLimits.blocks {
                let text = "a user may block \(InboxLimits.blocks) others; unblock one first"
                return step.signal(InboxSignal.failed(caller, .full, text))
            }
            guard step.mayGrow || !relation.isOn else { return refuseFull(caller, &step) }
            commit(.blocked, &step, write: relation.write)
        }
        step.signal(InboxSignal.done(caller))
    }

    func refuseFull(_ caller: Caller, _ step: inout ShardStep) {
        let text =
            step.isDiskFull
            ? "the journal's disk is full; free some space, then try again"
            : "this node's memory for inboxes is full; try again later, or add nodes"
        step.signal(InboxSignal.failed(caller, .full, text), when: .now)
    }

    // MARK: Reading

    private func page(
        of user: RoomUser, after seq: Int64, token: UInt64, _ step: ShardStep
    ) -> InboxPage {
        var page = InboxPage(user: user, token: token, after: 0, messages: [], hasMore: false)
        var bytes = 0
        let life = MessageLife(notices, step)
        for entry in inboxes.find(user).map({ inboxes[$0].entries }) ?? [] where life.isAlive(entry)
        {
            if entry.seq <= seq {
                page.after = entry.seq
            } else if page.messages.count < InboxLimits.pageMessages, bytes < InboxLimits.pageBytes
            {
                page.messages.append(message(entry, step.shard))
                bytes += entry.encodedBytes
            } else {
                page.hasMore = true
                break
            }
        }
        return page
    }

    private func message(_ entry: Inbox.Entry, _ shard: ShardID) -> InboxMessage {
        var content = InboxMessage.Content.stored
        if entry.notice != 0, let slot = notices.find(entry.notice) {
            content = .live(notices[slot].room, host: notices[slot].host)
        } else if !entry.body.isEmpty {
            content =
                entry.sender.map { .direct(from: $0, text: entry.body) }
                ?? .notice(json: entry.body)
        }
        var message = InboxMessage(
            shard: shard, seq: entry.seq, timeMs: entry.timeMs, content: content)
        message.details = entry.details
        return message
    }

    // MARK: Time

    public mutating func tick(_ step: inout ShardStep) {
        notifyFollowers(&step)
        continueSweep(&step)
        let isStuck = !step.mayGrow && sweepCursor == nil
        workDueMs = step.monotonicMs + (isStuck ? 1_000 : step.workLeft > 0 ? 0 : ShardStep.workMs)
    }

    private mutating func continueSweep(_ step: inout ShardStep) {
        if sweepCursor == nil, step.monotonicMs >= sweepDueMs {
            (sweepCursor, sweepDueMs) = (0, .max)
        }
        guard let first = sweepCursor, step.workLeft > 0 else { return }
        let width = (Int64(InboxLimits.batch) << 32) / Int64(max(1, inboxes.count))
        let last = UInt32(clamping: Int64(first) + width)
        step.workLeft -= min(inboxes.count, InboxLimits.batch) + 1
        sweepCursor = last == .max ? nil : last + 1
        guard inboxes.count > 0 || !requests.isEmpty else { return sweepCursor = nil }
        let mayForget = step.mayForget(retentionMs: RecentRequests.keptMs)
        sweep(withinMs: mayForget ? Self.sweepMs : TimeVerdict.probationMs, step)
        commit(mayForget ? .swept : .noticesSwept, &step) {
            $0.put(Int64(first))
            $0.put(Int64(last))
        }
    }

    mutating func sweep(withinMs: Int64, _ step: ShardStep) {
        if step.isPrimary { sweepDueMs = min(sweepDueMs, step.monotonicMs + withinMs) }
    }

    public mutating func roleChanged(to role: ShardRole, _ step: inout ShardStep) {
        (unfinished, sweepCursor, sweepDueMs) = ([], nil, .max)
        for host in waitingFollows.keys.sorted() {
            let text = "the shard has moved; try again"
            for caller in waitingFollows[host] ?? [] {
                step.signal(InboxSignal.failed(caller, .unknown, text), when: .now)
            }
        }
        (waitingFollows, waitingFollowCount) = ([:], 0)
        guard case .primary = role else { return }
        unfinished =
            notices.slots.filter { !notices[$0].isComplete }.map { notices[$0].name }
            .sorted()[...]
        if inboxes.count > 0 || !requests.isEmpty { sweep(withinMs: Self.sweepMs / 60, step) }
    }

    // MARK: Records

    mutating func commit(
        _ type: InboxRecord, _ step: inout ShardStep, write: (inout FieldWriter) -> Void
    ) {
        commit(type.rawValue, &step, write: write)
    }

    public mutating func apply(_ record: DomainRecord, _ step: inout ShardStep) -> Bool {
        var reader = FieldReader(record.bytes)
        guard let type = InboxRecord(rawValue: record.type) else { return false }
        switch type {
        case .sent:
            guard let sent = SentMessage(record) else { return false }
            apply(sent, &step)
        case .acknowledged:
            let (user, seq) = (reader.user(), reader.integer(in: 0 ... .max))
            guard let slot = user.flatMap(inboxes.find), reader.isComplete else { return false }
            Self.remove(from: slot, of: &inboxes) { $0.seq <= seq }
        case .blocked:
            guard let relation = Relation(record),
                relation.isOn != isBlocked(relation.other, by: relation.user)
            else { return false }
            let slot = blocks.find(relation.user) ?? blocks.put(BlockList(name: relation.user))
            blocks.update(slot) { $0.blocked.set(relation.other, isIn: relation.isOn) }
            if blocks[slot].blocked.count == 0 { blocks.remove(slot) }
            relationCount += relation.isOn ? 1 : -1
        case .swept, .noticesSwept:
            let first = reader.integer(in: 0...Int64(UInt32.max))
            let last = reader.integer(in: first...Int64(UInt32.max))
            guard reader.isComplete else { return false }
            let life = MessageLife(notices, step, expires: type == .swept)
            for slot in inboxes.slots(withHashes: UInt32(first)...UInt32(last)) {
                Self.remove(from: slot, of: &inboxes) { !life.isAlive($0) }
            }
            if type == .swept { requests.forgetOld(step) }
        case .relayed:
            guard let notices = RelayedNotices(record) else { return false }
            notices.send(&step)
        case .userErased:
            guard let erasure = Erasure(record) else { return false }
            apply(erasure, &step)
        case .followed: return Relation(record).map { applyFollow($0, &step) } ?? false
        case .registered, .confirmed: return applyRegistration(type, record, &step)
        case .roomOpened, .roomClosed, .noticeBegun, .noticeEnded:
            guard let host = reader.user(), let room = reader.room(), reader.isComplete else {
                return false
            }
            applyRoomChange(type, room, host: host, &step)
        case .notified:
            let (id, limit) = (reader.integer(), reader.integer(in: 1...65_536))
            let keepsNotices = reader.hasMore && reader.flag()
            return reader.isComplete
                && applyNotified(id, limit: Int(limit), keepsNotices: keepsNotices, &step)
        }
        if inboxes.count == 0 { hasDetails = false }
        return true
    }

    private mutating func apply(_ sent: SentMessage, _ step: inout ShardStep) {
        let entry = Inbox.Entry(
            seq: Int64(step.sequence), timeMs: step.timeMs, sender: sent.sender, body: sent.body,
            details: sent.details ?? MessageDetails())
        if !entry.details.isEmpty { hasDetails = true }
        let after = append(
            entry, to: sent.recipient, spills: sent.spills, keepsNotices: sent.details != nil, step)
        if sent.requestKey != 0 {
            requests.remember(
                .init(
                    key: sent.requestKey, payloadHash: sent.payloadHash, result: entry.seq,
                    timeMs: entry.timeMs))
        }
        guard step.isPrimary else { return }
        sweep(withinMs: Self.sweepMs, step)
        step.signal(InboxSignal.arrived(message(entry, step.shard), [(sent.recipient, after)]))
    }

    /// - Returns: the `seq` of the last living message before the new one, or 0.
    mutating func append(
        _ entry: Inbox.Entry, to user: RoomUser, spills: Bool, keepsNotices: Bool, _ step: ShardStep
    )
        -> Int64
    {
        let slot = inboxes.find(user) ?? inboxes.put(Inbox(user))
        let read = MessageLife(notices, step)
        // A full inbox drops its oldest message anyway, so it need not trust the clock.
        let kept = MessageLife(notices, step, expires: false)
        return inboxes.update(slot) { inbox in
            let after = inbox.entries.last(where: read.isAlive)?.seq ?? 0
            inbox.append(entry, spills: spills, keepsNotices: keepsNotices, isAlive: kept.isAlive)
            return after
        }
    }

    static func remove(
        from slot: Int, of inboxes: inout NamedTable<Inbox>, where isRemoved: (Inbox.Entry) -> Bool
    ) {
        guard inboxes[slot].entries.contains(where: isRemoved) else { return }
        inboxes.update(slot) { $0.remove(where: isRemoved) }
        if inboxes[slot].entries.isEmpty { inboxes.remove(slot) }
    }

    // MARK: Snapshots

    public func beginSnapshot() -> (any SnapshotSection)? {
        if status.items == 0, audiences.count == 0, requests.isEmpty { return nil }
        let sections = [
            inboxes.beginCountedSnapshot(), blocks.beginCountedSnapshot(),
            followers.beginCountedSnapshot(), notices.beginCountedSnapshot(),
            audiences.beginCountedSnapshot(), requests.beginSnapshot(),
        ]
        return JoinedSections(
            sections + (hasDetails ? [NamedTable<Inbox>().beginSnapshot(head: [1])] : []))
    }

    public mutating func load(_ reader: inout FieldReader) -> Bool {
        guard inboxes.load(&reader, row: Inbox.init(reading:)),
            blocks.load(&reader, row: BlockList.init(reading:)),
            followers.load(&reader, row: Followers.init(reading:)),
            notices.load(&reader, row: LiveNotice.init(reading:)),
            audiences.load(&reader, row: Audience.init(reading:)), requests.load(&reader)
        else { return false }
        hasDetails = reader.hasMore && reader.flag()
        relationCount = blocks.slots.reduce(0) { $0 + blocks[$1].blocked.count }
        return indexFollows()
    }
}

extension Domain {
    /// Its own commands are internal. Those of users (`RoomCommand`) reach it as `LocalCall`s.
    public static func inboxes(hasStore: Bool) -> Domain {
        Domain(
            id: InboxDomain.id, name: "inboxes", help: "",
            commands: InboxCommand.allCases.map(\.spec),
            itemLimit: InboxLimits.itemsPerCore, byteLimit: InboxLimits.bytesPerCore
        ) { InboxMachine(hasStore: hasStore) }
    }
}
