import EdgeMemory
import EdgeTypes
import ViewerProtocol

/// Calls to homes and directories, and the replies that their results become.
extension RoomHub {
    mutating func call(
        _ call: RoomCall, _ purpose: PendingCalls.Purpose, _ context: inout RoomContext
    ) {
        guard context.isEnabled else { return finish(purpose, .notEnabled, &context) }
        guard !calls.isFull else {
            return finish(
                purpose, .failure(.tryAgain, "this node is too busy; try again"), &context)
        }
        let caller = calls.add(purpose, timeoutMs: RoomTimes.callMs, context)
        switch call {
        case .info(let room), .visit(let room, _):
            context.send(.callAfterCounts(room, caller, call), to: context.roster(of: room))
        case .publish, .attach, .chat, .history, .direct, .deliver, .userInfo, .disconnect:
            context.send(.call(caller, call), to: .leader(call.shard(of: context.place.shards)))
        }
    }

    mutating func finish(
        _ purpose: PendingCalls.Purpose, _ result: RoomResult, _ context: inout RoomContext
    ) {
        switch purpose {
        case .backEnd(let token): context.effects.results.append((token, result))
        case .viewer(let ref, let id, let command):
            guard let slot = slot(of: ref) else { return }
            switch command {
            case .channel: self[slot].write(&context) { $0.channelResult(id: id, result) }
            case .rpc: self[slot].write(&context) { $0.rpcResult(id: id, result) }
            case .connect:
                self[slot].wait = nil
                admit(id, slot, result, &context)
                resume(slot, &context)
            case .subscribe(let room, _):
                // A subscribe that succeeds ends in `joined`.
                self[slot].wait = nil
                tellRosterOfLeave(room, slot, &context)
                let text = "the node that serves room \(room.name) cannot be reached; try again"
                self[slot].fail(id, .unavailable(text), &context)
                resume(slot, &context)
            }
        }
    }

    mutating func joined(callID: UInt64, _ result: JoinResult, _ context: inout RoomContext) {
        guard case .viewer(let ref, let id, .subscribe(let room, let from))? = calls.take(callID),
            let slot = slot(of: ref)
        else { return }
        self[slot].wait = nil
        enter(room, slot, at: result.position)
        let wallMs = context.wallMs
        let data = JSONObject.make {
            $0.add("pools", result.pools) { $1.append(contentsOf: $0.json(nowMs: wallMs)) }
        }
        // SDKs take the reply's offset as their position, and advance it over the replayed events.
        let offset = result.position.offset - UInt64(result.missed?.count ?? 0)
        context.counters.deliveries += UInt64(result.missed?.count ?? 0)
        self[slot].write(&context) {
            $0.subscribed(
                id: id, epoch: result.position.epoch.hexText, offset: offset,
                wasRecovering: from != nil, missed: result.missed, data: data)
        }
        resume(slot, &context)
    }
}

extension ReplyEncoder {
    fileprivate mutating func channelResult(id: UInt32, _ result: RoomResult) {
        switch result {
        case .ok: done(id: id, .publish)
        case .presence(let clients): presence(id: id, clients)
        case .info(let info): presenceStats(id: id, clients: info.members, users: info.users)
        case .history(let position, let publications):
            history(id: id, publications, epoch: position.epoch.hexText, offset: position.offset)
        case .failure(.throttled, let text): error(id: id, .tooFast(text))
        case .failure(.mismatch, _): error(id: id, .unrecoverablePosition)
        case .failure(.full, let text): error(id: id, .overLimit(text))
        case .failure(_, let text): error(id: id, .unavailable(text))
        case .published, .members, .connections, .sent, .offline, .userInfo:
            error(id: id, .unavailable(RoomResult.unexpectedText))
        }
    }

    fileprivate mutating func rpcResult(id: UInt32, _ result: RoomResult) {
        switch result {
        case .members(let cursor, let users):
            let data = JSONObject.make {
                $0.add("users", users) { $1.append(jsonString: $0.bytes) }
                $0.add("cursor", String(cursor))
            }
            rpcResult(id: id, data)
        case .sent(let message, let isRepeat):
            let data = JSONObject.make {
                $0.add("outcome", isRepeat ? "repeat" : "sent")
                $0.add("id", message.hexText)
            }
            rpcResult(id: id, data)
        case .offline: rpcResult(id: id, JSONObject.make { $0.add("outcome", "offline") })
        case .failure(.throttled, let text): error(id: id, .http(429, text))
        case .failure(.mismatch, let text): error(id: id, .http(422, text))
        case .failure(.unknown, let text): error(id: id, .http(504, text))
        case .failure(_, let text): error(id: id, .http(503, text))
        case .ok, .published, .info, .history, .presence, .connections, .userInfo:
            error(id: id, .http(504, RoomResult.unexpectedText))
        }
    }
}
