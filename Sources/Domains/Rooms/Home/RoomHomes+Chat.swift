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
    /// - Returns: the result, unless it comes with the review's verdict or the commit.
    mutating func chat(
        _ slot: Int, _ viewer: ViewerRef, _ sender: Participant, _ text: [UInt8],
        _ details: MessageDetails, request: UInt64, _ caller: Caller, _ context: inout RoomContext
    ) -> RoomResult? {
        // A repeat comes first, because slow mode has counted its first copy.
        if request != 0 {
            let name = ChatKeys.name(of: request, from: sender.user, in: rooms[slot].id)
            switch chatKeys[name] {
            case .committed: return .ok
            case .delivered:
                chatKeys.addRepeat(caller, of: name)
                return nil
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
            deliver(held, isReviewed: false, slot, caller, &context)
            return nil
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

    /// Viewers get the message at once, and its sender gets the reply once the log has committed it.
    private mutating func deliver(
        _ held: HeldChat, isReviewed: Bool, _ slot: Int, _ caller: Caller,
        _ context: inout RoomContext
    ) {
        var held = held
        let key = chatKeys.set(.delivered, for: held.chat, nowMs: context.nowMs)
        context.askInBatch(held.chat, ChatReceipt(caller: caller, key: key), rooms[slot].shard)
        let item = rooms[slot].deliver(held.chat, from: held.viewer, &context)
        held.isSampledOut = item.lane == .senderOnly
        if !held.isSampledOut { recentChat.put(item.data, for: held.chat.key) }
        if !isReviewed { submit(held, nil, &context) }
    }

    /// Replies to the senders of delivered messages, and to their repeats.
    mutating func answer(
        _ receipts: [ChatReceipt], with result: RoomResult, _ context: inout RoomContext
    ) {
        let isCommitted = result == .ok
        for receipt in receipts {
            context.reply(result, to: receipt.caller)
            guard let key = receipt.key else { continue }
            for caller in chatKeys.settle(key, isCommitted: isCommitted) {
                context.reply(result, to: caller)
            }
        }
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
                let rejection =
                    verdict.rejection(policy)
                    ?? release(item.message, isReviewed: verdict == .passed, caller, &context)
                if let rejection { context.reply(rejection, to: caller) }
            }
        }
    }

    /// - Returns: why the message is not delivered; nil if it is.
    private mutating func release(
        _ held: HeldChat, isReviewed: Bool, _ caller: Caller, _ context: inout RoomContext
    ) -> RoomResult? {
        guard let slot = rooms.slot(of: held.chat.room) else { return .noLeader }
        if let sanction = rooms[slot].sanction(of: held.chat.user, nowMs: context.wallMs) {
            return sanction
        }
        deliver(held, isReviewed: isReviewed, slot, caller, &context)
        scheduleFlush(slot, &context)
        return nil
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
