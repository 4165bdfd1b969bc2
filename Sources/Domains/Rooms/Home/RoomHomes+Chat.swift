import EdgeMemory
import EdgeTypes
import JSON
import RoomTypes

/// A chat message in review, and its sender's connection.
struct HeldChat: ReviewedMessage {
    let chat: ChatRecord
    let viewer: ViewerRef

    var key: String { chat.key }
    var isUrgent: Bool { chat.role != nil }

    func addFields(to object: inout JSONObject) {
        object.add("room", chat.room.name)
        chat.addFields(to: &object)
    }
}

/// A chat message from its checks, through its review, to its delivery and its pin.
extension RoomHomes {
    /// - Returns: the result, unless it comes with the review's verdict.
    mutating func chat(
        _ slot: Int, _ viewer: ViewerRef, _ sender: Participant, _ text: [UInt8],
        _ details: MessageDetails, _ caller: Caller, _ context: inout RoomContext
    ) -> RoomResult? {
        if let refusal = rooms[slot].refusal(of: sender, context) { return refusal }
        // A new home does not know the sender's node yet, so the sender would miss its message.
        guard rooms[slot].listens(viewer.node) else { return .noLeader }
        let key = Hash64.keyed(sender.user.key, salt: rooms[slot].state.epoch)
        let waitMs = chatRates.take(key, nowMs: context.nowMs)
        guard waitMs == 0 else {
            return .failure(.throttled, "too many chat messages; wait \(waitMs) ms")
        }
        let chat = rooms[slot].accept(text, details, from: sender, context)
        if let verdicts = review?.add(
            HeldChat(chat: chat, viewer: viewer), caller, nowMs: context.nowMs)
        {
            carryOut(verdicts, &context)
        }
        guard review?.policy.mode != .before else { return nil }
        deliver(chat, from: viewer, slot, &context)
        return .ok
    }

    private mutating func deliver(
        _ chat: ChatRecord, from viewer: ViewerRef, _ slot: Int, _ context: inout RoomContext
    ) {
        let item = rooms[slot].deliver(chat, from: viewer, &context)
        if item.lane != .senderOnly { recentChat.put(item.data, for: chat.key) }
    }

    mutating func carryOut(_ verdicts: ChatReview<HeldChat>.Verdicts, _ context: inout RoomContext)
    {
        guard let policy = review?.policy else { return }
        for (item, verdict) in verdicts {
            verdict.count(in: &context.counters)
            let chat = item.message.chat
            switch (policy.mode, verdict) {
            case (.after, .passed), (.after, .missing): break
            case (.after, .refused):
                // No hub waits for the result of this call.
                let caller = Caller(node: context.place.node, core: context.place.core, id: 0)
                let call = RoomCall.edit(chat.room, .delete(id: chat.id), by: nil)
                context.send(.call(caller, call), to: context.home(of: chat.room))
            case (.before, .refused) where context.speaksLiveShop:
                context.reply(.refused, to: item.caller)
            case (.before, _):
                let result = verdict.rejection(policy) ?? release(item.message, &context)
                context.reply(result, to: item.caller)
            }
        }
    }

    private mutating func release(_ held: HeldChat, _ context: inout RoomContext) -> RoomResult {
        guard let slot = rooms.slot(of: held.chat.room) else { return .noLeader }
        if let sanction = rooms[slot].sanction(of: held.chat.user, nowMs: context.wallMs) {
            return sanction
        }
        deliver(held.chat, from: held.viewer, slot, &context)
        scheduleFlush(slot, &context)
        return .ok
    }

    /// Finds the message in memory or in the store, and passes the pin to the log.
    func pin(
        _ id: String, _ slot: Int, by participant: Participant?, _ caller: Caller,
        _ context: inout RoomContext
    ) -> RoomResult? {
        let state = rooms[slot].state
        if let participant,
            let refusal = Decision.refusal(of: .pin(id: id), by: participant, state, context.wallMs)
        {
            return refusal
        }
        guard let message = recentChat[ChatRecord.key(state.name, id)] else {
            return StoreRead.beginPin(id, in: state, by: participant, caller, &context)
        }
        request(
            .edit(caller, .pin(id: id, message: message), by: participant), state.name, &context)
        return nil
    }
}
