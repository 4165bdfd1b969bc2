import EdgeMachine
import EdgeMemory
import EdgeTypes
import RoomTypes

/// The durable state of one shard's rooms: events, attached pools, settings, mutes and bans.
///
/// It is called by the rooms' homes on its event loop, and signals each record to them. A signal
/// leaves once its record is committed, so nothing is fanned out before that.
public struct RoomMachine: ShardStateMachine, ~Copyable {
    private static let idlingsPerTick = 64

    var rooms = NamedTable<RoomState>()
    private var requests = RecentRequests()
    private var chatKeys = WrittenChatKeys()
    private var list = LiveList()
    var gifts = GiftBook()
    // Only on the primary.
    var profiles = GiverProfiles()
    /// When each room counts as idle, by the monotonic clock.
    private var idleness = TimingWheel()
    /// Chat that waits for space on the disk, oldest first.
    private var unwrittenChat: [ChatRecord] = []
    private var unwrittenReceipts: [ChatReceipt] = []
    private var unwrittenBytes = 0
    private var chatRetryMs = Int64.max
    /// Runs after the shard's time was set back. `shortening` has the rooms that it has reached.
    private var scan = TableScan()
    private var shortening: [RoomID] = []
    private let passing = PassedByAddress()

    public init() {}

    public var status: MachineStatus {
        var status = MachineStatus(
            items: rooms.count, timeMs: min(gifts.due.nextDeadlineMs, chatKeys.dueMs),
            monotonicMs: shortening.isEmpty
                ? min(
                    min(idleness.nextDeadlineMs, profiles.shrinkMs), chatRetryMs,
                    min(scan.dueMs, gifts.trimming.nextDeadlineMs)) : 0)
        status.bytes = rooms.bytes + list.rows.bytes + gifts.rooms.bytes
        return status
    }

    // MARK: Calls

    public mutating func execute(_ command: Command, _ step: inout ShardStep) {
        let given = command.arguments
        var name: RoomID {
            guard let name = RoomID(given.name("room").bytes) else {
                preconditionFailure("the core has checked the id")
            }
            return name
        }
        switch GiftCommand(rawValue: command.verb) {
        case .top:
            let top = gifts.top(of: name, count: Int(given.number("count") ?? 10))
            step.reply(command.ticket, top)
        case .host: findHost(command, name, &step)
        case .departed:
            let departed = rooms.find(name).map { rooms[$0].departed } ?? []
            step.reply(command.ticket, .array(departed.map(\.value)))
        case .shows: listShows(command, &step)
        case .pause: changePause(command, of: name, &step)
        case .survey: surveyOrErase(command, isErasing: false, &step)
        case .erase: surveyOrErase(command, isErasing: true, &step)
        case nil: preconditionFailure("the core has checked the verb")
        }
    }

    /// O(rooms).
    private func listShows(_ command: Command, _ step: inout ShardStep) {
        let fromMs = UnixMs(clamping: command.arguments.number("from") ?? 0)
        let day = fromMs..<max(fromMs, UnixMs(clamping: command.arguments.number("to") ?? 0))
        var shows: [ShowDigest] = []
        for slot in rooms.slots {
            if let show = ShowDigest(rooms[slot], on: day) { shows.append(show) }
        }
        step.reply(command.ticket, .array(ShowDigest.first(of: shows).map(\.value)))
    }

    private func findHost(_ command: Command, _ name: RoomID, _ step: inout ShardStep) {
        let room = rooms.find(name).map { rooms[$0] }
        if let viewer = command.arguments["viewer"].flatMap(RoomUser.init),
            room?.bans.end(for: viewer, nowMs: step.timeMs) != nil
        {
            return step.fail(command.ticket, .noPermission, GiftHost.bannedText(name))
        }
        let host = room.flatMap { GiftHost(of: $0, isCrowded: false) }
        step.reply(command.ticket, host?.value ?? .null)
    }

    public mutating func serve(_ call: any Sendable, _ step: inout ShardStep) {
        switch call as? RoomRequest {
        case .room(let room, let epoch, let action):
            serve(action, room, epoch: epoch, &step)
        case .touch(let room): if let slot = rooms.find(room) { touch(slot, step) }
        case .pauseGifts(let room, let ms):
            if let slot = gifts.rooms.find(room) { gifts.rooms.update(slot) { $0.pauseMs = ms } }
        case .top(let caller, let room, let count):
            step.signal(RoomSignal.result(caller, .json(top(of: room, count: count))))
        case .batch(let batch):
            for giver in batch.givers { profiles.put(giver, nowMs: step.monotonicMs) }
            if !batch.chat.isEmpty { write(batch, &step) }
        case .list(let caller, let cursor, let count, let knownVersion, let countsVersion):
            let isKnown = knownVersion == list.version &+ countsVersion
            let page =
                isKnown ? LivePage(version: list.version) : list.page(cursor: cursor, count: count)
            step.signal(
                RoomSignal.list(caller, page, countsVersion: countsVersion),
                when: isKnown ? .now : .committed)
        case nil: preconditionFailure("a call of another domain")
        }
    }

    private mutating func serve(
        _ action: RoomRequest.Action, _ name: RoomID, epoch: UInt64, _ step: inout ShardStep
    ) {
        // No copy of the room's row may be held while records change it, or its events are copied too.
        let known = rooms.find(name)
        let decision = Decision(
            action, known.map { rooms[$0] } ?? RoomState(name, epoch: epoch), requests, step)
        let position = known.map { rooms[$0].position } ?? StreamPosition(epoch: epoch, offset: 0)
        commit(decision.changes[...], to: name, after: position, &step)
        if let (signal, time) = decision.signal { step.signal(signal, when: time) }
        guard case .load(let token) = action else { return }
        guard let slot = rooms.find(name) else {
            // There is no space for the room. Viewers can chat in it all the same.
            let unstored = RoomState(name, epoch: position.epoch)
            return step.signal(RoomSignal.loaded(unstored, token: token, step.setBack))
        }
        touch(slot, step)
        step.signal(RoomSignal.loaded(rooms[slot], token: token, step.setBack))
    }

    mutating func commit(
        _ changes: ArraySlice<(change: RoomRecord.Change, event: [UInt8])>, to name: RoomID,
        after position: StreamPosition, _ step: inout ShardStep
    ) {
        var offset = position.offset
        for (change, event) in changes {
            if !event.isEmpty { offset += 1 }
            var record = RoomRecord(
                room: name, epoch: position.epoch, offset: offset, event: event, change: change)
            if change.isSanction { record.sinceMs = max(1, step.timeMs) }
            commit(RoomRecordType.changed.rawValue, &step, write: record.write)
            if case .deleted(let id) = change {
                unwrittenChat.removeAll { $0.id == id && $0.room == name }
            }
        }
    }

    /// Each message stays a record of its own, because its place is the id of its `chat.sent` event.
    private mutating func write(_ batch: RoomRequest.Batch, _ step: inout ShardStep) {
        guard step.isDiskFull || !unwrittenChat.isEmpty else {
            for chat in batch.chat { write(chat, &step) }
            return step.signal(RoomSignal.chatWritten(batch.receipts))
        }
        var lost: [ChatReceipt] = []
        for (chat, receipt) in zip(batch.chat, batch.receipts) {
            if step.isDiskFull {
                guard unwrittenBytes < RoomLimits.unwrittenChatBytes else {
                    lost.append(receipt)
                    continue
                }
                unwrittenBytes += chat.encodedBytes
            }
            unwrittenChat.append(chat)
            unwrittenReceipts.append(receipt)
        }
        if !lost.isEmpty { step.signal(RoomSignal.chatUnstored(lost, .diskFull), when: .now) }
        writeChat(&step)
    }

    /// A repeat is not written. Its reply still waits for the commit of the first copy.
    private mutating func write(_ chat: ChatRecord, _ step: inout ShardStep) {
        guard chat.request != 0, step.spoken >= 27 else {
            return commit(RoomRecordType.chat.rawValue, &step, write: chat.write)
        }
        let name = WrittenChatKeys.name(of: chat)
        guard !chatKeys.contains(name) else { return }
        commit(RoomRecordType.keyedChat.rawValue, &step) {
            $0.put(bits: name)
            chat.write(to: &$0)
        }
    }

    private mutating func writeChat(_ step: inout ShardStep) {
        chatRetryMs = step.isDiskFull ? step.monotonicMs + 1_000 : .max
        guard !step.isDiskFull else { return }
        for chat in unwrittenChat { write(chat, &step) }
        unwrittenChat.removeAll(keepingCapacity: unwrittenChat.count <= 64)
        if !unwrittenReceipts.isEmpty { step.signal(RoomSignal.chatWritten(unwrittenReceipts)) }
        (unwrittenReceipts, unwrittenBytes) = ([], 0)
    }

    // MARK: Time

    private mutating func touch(_ slot: Int, _ step: ShardStep) {
        let keptMs =
            rooms[slot].remembersPools
            ? RoomTimes.attachedRoomMs
            : rooms[slot].events.bytes > 0 ? RoomTimes.idleRoomMs : RoomTimes.emptyRoomMs
        idle(slot, afterMs: keptMs, step)
    }

    private mutating func idle(_ slot: Int, afterMs: Int64, _ step: ShardStep) {
        if idleness.isEmpty { idleness.start(atMs: step.monotonicMs) }
        idleness.remove(UInt32(slot))
        idleness.insert(UInt32(slot), deadlineMs: step.monotonicMs + afterMs)
    }

    /// Gifts are paid for, so their events are written even while the disk is full.
    private mutating func showGifts(_ step: inout ShardStep) {
        for _ in 0..<Self.idlingsPerTick {
            guard let (room, event) = gifts.nextEvent(profiles, step) else { return }
            let epoch = Hash64.keyed(step.sequence, salt: room.requestKey(UInt64(step.timeMs))) | 1
            let last =
                rooms.find(room).map { rooms[$0].position }
                ?? StreamPosition(epoch: epoch, offset: 0)
            let record = RoomRecord(
                room: room, epoch: last.epoch, offset: last.offset + 1, event: event,
                change: .giftsShown)
            commit(RoomRecordType.changed.rawValue, &step, write: record.write)
            nameTopGivers(of: room, &step)
        }
    }

    /// Trims one leaderboard a tick, because each may free a million rows.
    private mutating func trimLeaderboard(_ step: inout ShardStep) {
        guard let room = gifts.nextToTrim(monotonicMs: step.monotonicMs), !isLive(room) else {
            return
        }
        commit(RoomRecordType.leaderboardTrimmed.rawValue, &step) { $0.put(room) }
    }

    private func isLive(_ room: RoomID) -> Bool {
        rooms.find(room).map { rooms[$0].isLive } ?? false
    }

    public mutating func timeWasSetBack(_ step: inout ShardStep) {
        gifts.roleChanged(isPrimary: true, step)
        chatKeys = WrittenChatKeys()
        scan.start()
        step.signal(RoomSignal.timeWasSetBack(step.setBack), when: .now)
    }

    /// Shortens at most `idlingsPerTick` mutes and bans.
    private mutating func shortenSanctions(_ step: inout ShardStep) {
        guard let setBack = step.setBack else { return }
        if shortening.isEmpty { shortening = scan.take(from: rooms, step).map { rooms[$0].name } }
        var left = Self.idlingsPerTick
        while left > 0, let name = shortening.popLast() {
            guard let slot = rooms.find(name) else { continue }
            let changes = Decision(pullingBack: rooms[slot], setBack, nowMs: step.timeMs).changes
            if changes.count > left { shortening.append(name) }
            let position = rooms[slot].position
            commit(changes.prefix(left), to: name, after: position, &step)
            left -= changes.count
        }
    }

    private mutating func forgetRequests(_ step: inout ShardStep) {
        guard requests.hasOld(step), step.mayForget(retentionMs: RecentRequests.keptMs) else {
            return
        }
        commit(RoomRecordType.requestsForgotten.rawValue, &step) { _ in }
    }

    public mutating func tick(_ step: inout ShardStep) {
        shortenSanctions(&step)
        forgetRequests(&step)
        if step.timeMs >= chatKeys.dueMs {
            commit(RoomRecordType.chatKeysTurned.rawValue, &step) { _ in }
        }
        showGifts(&step)
        trimLeaderboard(&step)
        profiles.shrinkIfDue(nowMs: step.monotonicMs)
        if step.monotonicMs >= chatRetryMs { writeChat(&step) }
        for _ in 0..<Self.idlingsPerTick {
            guard let slot = idleness.popExpired(nowMs: step.monotonicMs).map(Int.init) else {
                return
            }
            let room = rooms[slot]
            if room.pools.contains(where: \.keepsRoom) {
                // Only a home reads the pools' states, so without one the room would be kept for ever.
                step.signal(RoomSignal.awaitsPools(room.name), when: .now)
                touch(slot, step)
                continue
            }
            let lastEndMs = room.lastEndMs
            let hasEnded = lastEndMs != 0 && lastEndMs <= step.timeMs
            if !room.isKept || room.events.bytes > 0 || room.remembersPools || hasEnded {
                let record = RoomRecord(
                    room: room.name, epoch: room.epoch, offset: room.position.offset, event: [],
                    change: .idled)
                commit(RoomRecordType.changed.rawValue, &step, write: record.write)
            }
            if lastEndMs > step.timeMs { idle(slot, afterMs: lastEndMs - step.timeMs, step) }
        }
    }

    public mutating func roleChanged(to role: ShardRole, _ step: inout ShardStep) {
        idleness = TimingWheel()
        if !unwrittenReceipts.isEmpty {
            step.signal(RoomSignal.chatUnstored(unwrittenReceipts, .timedOut), when: .now)
        }
        (unwrittenChat, unwrittenReceipts, unwrittenBytes, chatRetryMs) = ([], [], 0, .max)
        (scan, shortening) = (TableScan(), [])
        guard case .primary(let lost) = role else {
            profiles = GiverProfiles()
            return gifts.roleChanged(isPrimary: false, step)
        }
        gifts.roleChanged(isPrimary: true, step)
        // The same offsets may be given out again.
        if case .everything = lost, rooms.count > 0 {
            let salt = step.timeMs
            commit(RoomRecordType.renewed.rawValue, &step) { $0.put(salt) }
        }
        list.version = Hash64.keyed(step.sequence, salt: UInt64(clamping: step.timeMs))
        for slot in rooms.slots { touch(slot, step) }
        for room in gifts.rooms.slots.map({ gifts.rooms[$0].name }) where !isLive(room) {
            gifts.settle(room, step)
        }
    }

    // MARK: Records

    public mutating func apply(_ record: DomainRecord, _ step: inout ShardStep) -> Bool {
        var reader = FieldReader(record.bytes)
        switch RoomRecordType(rawValue: record.type) {
        case .changed: return RoomRecord(record).map { apply($0, &step) } ?? false
        case .chat: break
        case .keyedChat: chatKeys.insert(reader.bits(), timeMs: step.timeMs)
        case .chatKeysTurned: chatKeys.turn(timeMs: step.timeMs)
        case .requestsForgotten: requests.forgetOld(step)
        case .leaderboardTrimmed:
            guard let room = reader.room(), reader.isComplete else { return false }
            if let slot = gifts.rooms.find(room) { gifts.rooms.update(slot) { $0.board.trim() } }
        case .userErased:
            guard let erasure = Erasure(record) else { return false }
            apply(erasure)
            step.signal(RoomSignal.erased(Pseudonyms(erasure)))
        case .renewed:
            let salt = reader.bits()
            guard reader.isComplete else { return false }
            for slot in rooms.slots {
                rooms.update(slot) { $0.epoch = Hash64.keyed($0.epoch, salt: salt) | 1 }
            }
            step.signal(RoomSignal.renewed)
        case .listed:
            guard let room = reader.room(), let broadcast = Broadcast(reading: &reader),
                reader.isComplete
            else { return false }
            list.add(room, broadcast, sequence: step.sequence)
        case .unlisted:
            guard let room = reader.room(), reader.isComplete else { return false }
            list.remove(room, sequence: step.sequence)
        case .gifts:
            var notes: [GiftNote] = []
            while reader.hasMore {
                guard let note = GiftNote(reading: &reader) else { return false }
                notes.append(note)
            }
            for note in notes {
                let openedMs = rooms.find(note.room).flatMap { rooms[$0].broadcast?.openedMs }
                gifts.add(note, isRanked: openedMs == note.openedMs, step)
            }
        case nil: return false
        }
        return true
    }

    private mutating func apply(_ record: RoomRecord, _ step: inout ShardStep) -> Bool {
        let known = rooms.find(record.room)
        let before =
            known.map { rooms[$0].position } ?? StreamPosition(epoch: record.epoch, offset: 0)
        guard before.epoch == record.epoch,
            record.offset == before.offset + (record.event.isEmpty ? 0 : 1)
        else { return false }
        let slot = known ?? rooms.put(RoomState(record.room, epoch: record.epoch))
        let version = rooms[slot].version
        let (timeMs, sequence) = (step.timeMs, Int64(step.sequence))
        rooms.update(slot) { $0.apply(record, timeMs: timeMs, sequence: sequence) }
        gifts.apply(record, isRemoved: false, timeMs: timeMs)
        step.signal(RoomSignal.changed(record, after: version, timeMs: timeMs, sequence: sequence))
        switch record.change {
        case .published(let key, let payloadHash, _) where key != 0:
            requests.remember(
                .init(
                    key: key, payloadHash: payloadHash, result: Int64(record.offset), timeMs: timeMs
                ))
        case .opened(let broadcast), .retitled(let broadcast):
            let listing = RoomRecordType.listed.make {
                $0.put(record.room)
                broadcast.write(to: &$0)
            }
            step.send(listing, to: LiveList.shard)
            if case .opened = record.change {
                tellHost(.opened, record.room, broadcast.host, &step)
            }
        case .closed(let broadcast):
            step.send(RoomRecordType.unlisted.make { $0.put(record.room) }, to: LiveList.shard)
            tellHost(.closed, record.room, broadcast.host, &step)
            gifts.settle(record.room, step)
        case .banned(let user, let untilMs, _) where rooms[slot].hasDraw:
            guard let name = user.bytes.withUnsafeBytes({ UserName($0) }) else { return false }
            // The room does not know which shards have the slices of its pools.
            let ban = RoomBan(room: Text64(record.room.name), user: name, untilMs: untilMs).record
            for shard in 0..<step.shards { step.send(ban, to: ShardID(shard)) }
        case .giftsShown where !rooms[slot].isLive: gifts.settle(record.room, step)
        case .idled:
            guard !rooms[slot].isKept else { return true }
            rooms.remove(slot)
            gifts.apply(record, isRemoved: true, timeMs: timeMs)
            return true
        default: break
        }
        if step.isPrimary { touch(slot, step) }
        return true
    }

    private func tellHost(
        _ change: InboxDomain.RoomChange, _ room: RoomID, _ host: RoomUser, _ step: inout ShardStep
    ) {
        step.send(change.record(room, host: host), to: host.shard(of: step.shards))
    }

    // MARK: Snapshots

    public func beginSnapshot() -> (any SnapshotSection)? {
        if rooms.count + list.rows.count + gifts.rooms.count == 0, requests.isEmpty { return nil }
        let sections = [
            rooms.beginCountedSnapshot(), list.rows.beginCountedSnapshot(),
            requests.beginSnapshot(),
        ]
        // A snapshot may end before the gifts.
        return JoinedSections(
            sections + (gifts.rooms.count > 0 ? [gifts.rooms.beginCountedSnapshot()] : []))
    }

    public mutating func load(_ reader: inout FieldReader) -> Bool {
        rooms.load(&reader, row: RoomState.init(reading:)) && list.load(&reader)
            && requests.load(&reader)
            && (!reader.hasMore || gifts.rooms.load(&reader, row: RoomGifts.init(reading:)))
    }
}

extension Domain {
    /// Its own commands are those about gifts. A `RoomCommand` reaches it through the room's home.
    public static let rooms = Domain(
        id: RoomRecordType.domain, name: "rooms", help: "Set, list, send and rank gifts.",
        commands: GiftCommand.allCases.map(\.spec),
        itemLimit: RoomLimits.storedRoomsPerCore, byteLimit: RoomLimits.storedBytesPerCore
    ) { RoomMachine() }
}
