import EdgeMemory
import JSON
import RoomTypes

/// A direct message on its way from the sender's shard to the recipient's.
struct DirectMessage: ReviewedMessage {
    let sender: RoomUser
    let recipient: RoomUser
    let request: UInt64
    let text: [UInt8]
    let details: MessageDetails
    var key = ""
    /// The rooms that must still confirm that the recipient is not among their viewers.
    var shieldedRooms: [RoomID] = []

    var isUrgent: Bool { false }

    func addFields(to object: inout JSONObject) {
        object.add("user", text: sender.bytes)
        object.add("to", text: recipient.bytes)
        object.add("text", text: text)
        object.add(details)
    }

    func deliver(_ caller: Caller, _ context: inout RoomContext) {
        guard shieldedRooms.isEmpty else { return ShieldCheck.begin(self, caller, &context) }
        let call = RoomCall.deliver(
            from: sender, to: recipient, request: request, body: text, details: details)
        context.send(.call(caller, call), to: context.directory(of: recipient))
    }
}

/// The review of direct messages. An inbox cannot take a message back, so they wait for their
/// verdict in either mode. Their queue is their own, so that a busy room does not fill it.
extension ChatReview<DirectMessage> {
    static func ofDirectMessages(_ chatPolicy: ReviewPolicy) -> Self {
        var policy = chatPolicy
        (policy.mode, policy.timeoutMs) = (
            .before, min(policy.timeoutMs, ReviewPolicy.longestWaitMs)
        )
        return Self(policy)
    }

    mutating func hold(_ message: DirectMessage, _ caller: Caller, _ context: inout RoomContext) {
        var message = message
        message.key = "dm-" + context.random().hexText
        carryOut(add(message, caller, nowMs: context.nowMs), &context)
    }

    /// A late verdict changes nothing here, but the service has seen the message and can act on it.
    mutating func carryOut(_ verdicts: Verdicts, _ context: inout RoomContext) {
        for (item, verdict) in verdicts {
            verdict.count(isDelivered: item.caller == nil, in: &context.counters)
            guard let caller = item.caller else { continue }
            if let rejection = verdict.rejection(policy) {
                context.reply(rejection, to: caller)
                continue
            }
            item.message.deliver(caller, &context)
            if verdict == .missing {
                carryOut(add(item.message, nil, nowMs: context.nowMs), &context)
            }
        }
    }
}
