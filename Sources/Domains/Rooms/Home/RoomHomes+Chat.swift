import EdgeMemory
import EdgeTypes
import JSON
import RoomTypes

/// A chat message in review, and its sender's connection.
struct HeldChat: ReviewedMessage {
    let chat: ChatRecord
    let viewer: ViewerRef
    /// True if it was delivered to its sender alone.
    var isSampledOut = false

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
        _ details: MessageDetails, request: UInt64, _ caller: Caller, _ context: inout RoomContext
    ) -> RoomResult? {
        // A repeat comes first, because slow mode has counted its first copy.
        if request != 0 {
            switch chatKeys[ChatKeys.name(of: request, from: sender.user, in: rooms[slot].id)] {
            case .delivered: return .ok
            case .inReview: return .failure(.tryAgain, "the message is in review; try again")
            case nil: break
            }
        }
        if let refusal = rooms[slot].screenChat(of: sender, on: viewer.node, context) {
            return refusal
        }
        let key = Hash64.keyed(sender.user.key, salt: rooms[slot].state.epoch)
        let waitMs = chatRates.take(key, nowMs: context.nowMs)
        guard waitMs == 0 else {
            return .failure(.throttled, "too many chat messages; wait \(waitMs) ms")
        }
        var chat = rooms[slot].accept(text, details, from: sender, context)
        chat.request = request
        let held = HeldChat(chat: chat, viewer: viewer)
        guard review?.policy.mode == .before else {
            deliver(held, isReviewed: false, slot, &context)
            return .ok
        }
        chatKeys.set(.inReview, for: chat, nowMs: context.nowMs)
        submit(held, caller, &context)
        return nil
    }

    private mutating func submit(_ held: HeldChat, _ caller: Caller?, _ context: inout RoomContext)
    {
        guard let verdicts = review?.add(held, caller, nowMs: context.nowMs) else { return }
        carryOut(verdicts, &context)
    }

    private mutating func deliver(
        _ held: HeldChat, isReviewed: Bool, _ slot: Int, _ context: inout RoomContext
    ) {
        var held = held
        chatKeys.set(.delivered, for: held.chat, nowMs: context.nowMs)
        let item = rooms[slot].deliver(held.chat, from: held.viewer, &context)
        held.isSampledOut = item.lane == .senderOnly
        if !held.isSampledOut { recentChat.put(item.data, for: held.chat.key) }
        if !isReviewed { submit(held, nil, &context) }
    }

    mutating func carryOut(_ verdicts: ChatReview<HeldChat>.Verdicts, _ context: inout RoomContext)
    {
        guard let policy = review?.policy else { return }
        for (item, verdict) in verdicts {
            verdict.count(isDelivered: item.caller == nil, in: &context.counters)
            if item.caller != nil {
                chatKeys.set(nil, for: item.message.chat, nowMs: context.nowMs)
            }
            switch (item.caller, verdict) {
            case (nil, .passed), (nil, .missing): break
            case (nil, .refused): retract(item.message, &context)
            case (let caller?, .refused): context.reply(.refused, to: caller)
            case (let caller?, _):
                let result =
                    verdict.rejection(policy)
                    ?? release(item.message, isReviewed: verdict == .passed, &context)
                context.reply(result, to: caller)
            }
        }
    }

    private mutating func release(_ held: HeldChat, isReviewed: Bool, _ context: inout RoomContext)
        -> RoomResult
    {
        guard let slot = rooms.slot(of: held.chat.room) else { return .noLeader }
        if let sanction = rooms[slot].sanction(of: held.chat.user, nowMs: context.wallMs) {
            return sanction
        }
        deliver(held, isReviewed: isReviewed, slot, &context)
        scheduleFlush(slot, &context)
        return .ok
    }

    private mutating func retract(_ held: HeldChat, _ context: inout RoomContext) {
        retractions.add(held)
        guard held.isSampledOut, let slot = rooms.slot(of: held.chat.room) else { return }
        rooms[slot].showDeletion(of: held.chat.id, to: held.viewer, &context)
        scheduleFlush(slot, &context)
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
