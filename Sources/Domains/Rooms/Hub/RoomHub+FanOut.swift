import RoomTypes
import ViewerProtocol

/// From a room's batches to its members' sockets.
extension RoomHub {
    /// The members that one slice writes to. The shell reads its sockets between slices.
    static let sliceMembers = 256

    var nextDueMs: Int64 { sending.isEmpty ? gathering.nextDueMs : .min }

    mutating func take(_ batch: RoomBatch, _ context: inout RoomContext) {
        guard let room = rooms.slot(of: batch.room) else { return }
        rooms[room].take(batch, core: context.place.core)
        queue(room)
    }

    private mutating func queue(_ room: Int) {
        guard !rooms[room].isQueued, let dueMs = rooms[room].nextRoundMs else { return }
        rooms[room].isQueued = true
        gathering.push(rooms.key(at: room), dueMs: dueMs)
    }

    /// Begins the rounds that are due, and sends one slice.
    ///
    /// - Parameter givesWay: true to keep the slice short for a room that has only chat to send.
    mutating func fanOut(givesWay: Bool, _ context: inout RoomContext) {
        while let id = gathering.pop(nowMs: context.nowMs) {
            // The room may have been emptied and entered again since it was queued.
            guard let room = rooms.slot(of: id), rooms[room].isQueued, rooms[room].round == nil
            else { continue }
            rooms[room].beginRound(nowMs: context.nowMs)
            sending.append(id)
        }
        var budget = Self.sliceMembers
        while budget > 0, let id = sending.popFirst() {
            guard let room = rooms.slot(of: id), let round = rooms[room].round else { continue }
            if givesWay, rooms[room].hasOnlyChat { budget = min(budget, Self.sliceMembers / 16) }
            if sendSlice(round, room, budget: &budget, &context) {
                // Large rooms take turns, so that they do not hold up small ones.
                sending.append(id)
            } else if rooms.isUsed(room) {
                rooms[room].endRound(nowMs: context.nowMs)
                rooms[room].isQueued = false
                queue(room)
            }
        }
    }

    /// - Returns: true if the round is not finished.
    private mutating func sendSlice(
        _ round: HubRoom.Round, _ room: Int, budget: inout Int, _ context: inout RoomContext
    ) -> Bool {
        let start = round.batch.start
        var shared = [[UInt32]](repeating: [], count: HubRoom.encodings)
        var lost: [Int] = []
        while budget > 0, let member = rooms[room].nextMember() {
            budget -= 1
            let slot = Int(member.slot)
            if member.position.epoch != start.epoch || member.position.offset < start.offset {
                lost.append(slot)
            } else if self[slot].queuedBytes ?? 0 > context.settings.queueBytes,
                member.position.offset < round.end.offset
            {
                context.counters.slowReaders += 1
                lost.append(slot)
            } else if member.position == start, self[slot].queuedBytes == nil,
                !self[slot].isTooSlow,
                !round.hasOwnItem(for: member.slot, isBehind: self[slot].isBehind)
            {
                shared[self[slot].encoding].append(member.slot)
            } else {
                sendAlone(round, to: member, channel: rooms[room].channel, &context)
            }
        }
        for slots in shared { sendShared(round, room, to: slots, &context) }
        for slot in lost { evict(room, slot, .positionLost, &context) }
        return budget == 0 && rooms.isUsed(room)
    }

    private mutating func sendShared(
        _ round: HubRoom.Round, _ room: Int, to slots: [UInt32],
        _ context: inout RoomContext
    ) {
        guard let slot = slots.first.map(Int.init) else { return }
        let (format, encoding) = (self[slot].format, self[slot].encoding)
        let dropped = self[slot].isBehind ? round.chatCount : 0
        let written = round.batch.items.count - dropped
        context.counters.chatDropped += UInt64(slots.count * dropped)
        guard written > 0 else { return }
        var payload = round.encoded[encoding] ?? []
        if payload.isEmpty {
            context.effects.encoder.begin(format)
            _ = context.effects.encoder.publications(
                of: round.batch, channel: rooms[room].channel,
                repeatsOffsets: self[slot].repeatsOffsets
            ) { item, _ in dropped == 0 || item.lane != .chat
            }
            payload = context.effects.encoder.takeBytes()
            rooms[room].round?.encoded[encoding] = payload
        }
        let first = context.effects.recipients.count
        context.effects.recipients += slots
        context.effects.outputs.append(
            .fanOut(payload, format, slots: first..<(first + slots.count)))
        context.counters.deliveries += UInt64(slots.count * written)
    }

    /// For a member that joined during the batch, has a message of its own in it, or is slow.
    private mutating func sendAlone(
        _ round: HubRoom.Round, to member: HubRoom.Member, channel: String,
        _ context: inout RoomContext
    ) {
        let slot = Int(member.slot)
        let (ref, isSlow) = (self[slot].ref, self[slot].queuedBytes != nil || self[slot].isBehind)
        let repeatsOffsets = self[slot].repeatsOffsets
        var (written, dropped) = (0, 0)
        self[slot].write(&context) {
            written = $0.publications(
                of: round.batch(for: member.slot), channel: channel, repeatsOffsets: repeatsOffsets
            ) { item, offset in
                switch item.lane {
                case .event: return offset > member.position.offset
                case .senderOnly: return item.sender == ref
                case .priority: return offset >= member.position.offset
                case .chat:
                    // Chat before an event that the member already has would be out of order.
                    guard offset >= member.position.offset else { return false }
                    if isSlow, item.sender != ref { dropped += 1 }
                    return !isSlow || item.sender == ref
                }
            }
        }
        context.counters.deliveries += UInt64(written)
        context.counters.chatDropped += UInt64(dropped)
    }
}
