import EdgeMachine
import EdgeMemory
import EdgeTypes
import JSON
import RoomTypes
import ViewerProtocol

/// Calls to homes and directories, and the replies that their results become.
extension RoomHub {
    mutating func call(
        _ call: RoomCall, _ purpose: PendingCalls.Purpose, _ context: inout RoomContext
    ) {
        if case .edit(_, .open(let host, _, _, _), _) = call, context.isBanned(host) {
            let text = "user \(host) is banned, and cannot host a room"
            return finish(purpose, .failure(.noPermission, text), &context)
        }
        if let rejection = call.rejection(context.regions) {
            return finish(purpose, .failure(rejection.code, rejection.text), &context)
        }
        if case .list(let cursor, let count, _) = call {
            return share(call, as: .list(.init(cursor: cursor, count: count)), purpose, &context)
        }
        if case .query(let room, .host(let viewer)) = call {
            return findHost(of: room, for: viewer, purpose, &context)
        }
        if case .shell = purpose { endGiftRow(&context) }
        if case .viewer = purpose, let (room, read) = call.sharedRead {
            return share(call, as: .room(room, read), purpose, &context)
        }
        guard calls.hasRoom(for: call.importance) else { return finish(purpose, .busy, &context) }
        send(call, purpose, &context)
    }

    mutating func send(
        _ call: RoomCall, _ purpose: PendingCalls.Purpose, timeoutMs: Int64 = RoomTimes.callMs,
        _ context: inout RoomContext
    ) {
        let caller = calls.add(purpose, timeoutMs: timeoutMs, context)
        let message = RoomMessage.call(caller, call)
        guard let (room, isUrgent) = relaying(of: call, purpose) else {
            return context.send(message, to: .leader(call.shard(of: context.place.shards)))
        }
        context.send(.toHome(room, message, isUrgent: isUrgent), to: context.roster(of: room))
    }

    /// Viewers' calls pass through the room's relay, and so do those that need its latest counts.
    private func relaying(of call: RoomCall, _ purpose: PendingCalls.Purpose) -> (
        room: RoomID, isUrgent: Bool
    )? {
        if case .read(.room(let room, _)) = purpose { return (room, false) }
        if case .viewer(let ref, _, _, _) = purpose, let room = call.author?.room {
            return (room, slot(of: ref).flatMap { self[$0].identity?.isStaff(of: room) } == true)
        }
        return call.countedRoom.map { ($0, true) }
    }

    mutating func finish(
        _ purpose: PendingCalls.Purpose, _ result: RoomResult, _ context: inout RoomContext
    ) {
        switch purpose {
        case .shell(let token, _): context.effects.results.append((token, result))
        case .listPage(let key, let known): finishList(key, known: known, result, &context)
        case .read(let key): finishRead(key, result, &context)
        case .hub(let caller, let sanctions): context.reply(.shared(sanctions, result), to: caller)
        case .viewer(let ref, let id, let command, let sinceNs):
            guard let slot = slot(of: ref) else { return }
            context.effects.finishedCalls.append((command.kind, sinceNs))
            switch command {
            case .publish(let rate):
                var result = result
                if case .failure(let code, _) = result, code == .tryAgain || code == .unknown {
                    if let rate { chatRates.giveBack(rate) }
                    if code == .unknown { result = .chatTimedOut(hasKey: rate != nil) }
                }
                self[slot].write(&context) { [result] in $0.channelResult(id: id, result) }
            case .query: self[slot].write(&context) { $0.channelResult(id: id, result) }
            case .rpc:
                let result = result.limited(to: self[slot].identity?.rooms)
                self[slot].write(&context) { $0.rpcResult(id: id, result) }
            case .connect: admit(id, slot, result, &context)
            case .subscribe(let room, _, _):
                // A subscribe that succeeds ends in `joined`.
                self[slot].wait = nil
                tellRosterOfLeave(room, slot, &context)
                let text = "the node that serves room \(room.name) cannot be reached; try again"
                var error = ReplyError.unavailable(text)
                if case .failure(.noPermission, let text) = result { error = .notAllowed(text) }
                self[slot].fail(id, error, &context)
                resume(slot, &context)
            }
        }
    }

    mutating func joined(callID: UInt64, _ result: JoinResult, _ context: inout RoomContext) {
        guard
            case .viewer(
                let ref, let id, .subscribe(let room, let from, let mustRecover), let sinceNs)? =
                calls.take(callID),
            let slot = slot(of: ref)
        else { return }
        self[slot].wait = nil
        context.effects.finishedCalls.append((.subscribe, sinceNs))
        // An app may name an offset without its epoch. At the latest offset it has missed nothing.
        if mustRecover, let from, result.missed == nil,
            from != StreamPosition(epoch: 0, offset: result.position.offset)
        {
            tellRosterOfLeave(room, slot, &context)
            self[slot].fail(id, .unrecoveredSubscription, &context)
            return resume(slot, &context)
        }
        enter(room, slot, at: result.position)
        let (wallMs, viewer) = (context.wallMs, self[slot].identity?.participant(in: room))
        let data = JSONObject.make {
            $0.add("pools", result.pools) { $1.append(contentsOf: $0.json(nowMs: wallMs)) }
            guard let view = result.view else { return }
            let state = JSONObject.make {
                view.addFields(for: viewer, mutedUntilMs: result.mutedUntilMs, to: &$0)
            }
            $0.add("room", json: state)
        }
        // SDKs take the reply's offset as their position, and advance it over the replayed events.
        let offset = result.position.offset - UInt64(result.missed?.count ?? 0)
        context.counters.deliveries += UInt64(result.missed?.count ?? 0)
        var rest = (result.missed ?? [])[...]
        let format = self[slot].format
        var first: ReplayCache.Entry?
        if !rest.isEmpty {
            first = replays.encoded(Self.takePiece(of: &rest), as: .field, format, &context)
        }
        let missed: [UInt8]? = result.missed == nil ? nil : first?.bytes ?? []
        self[slot].write(with: first, &context) {
            $0.subscribed(
                id: id, epoch: result.position.epoch.hexText, offset: offset,
                wasRecovering: from != nil, missed: missed, data: data)
        }
        // The rest follows as pushes. Each advances the SDK's position, however slow the link is.
        while !rest.isEmpty {
            let piece = replays.encoded(
                Self.takePiece(of: &rest), as: .pushes(room), format, &context)
            self[slot].write(with: piece, &context) {
                $0.append(encoded: piece.bytes)
                return 0
            }
        }
        resume(slot, &context)
    }

    private static func takePiece(of events: inout ArraySlice<Publication>) -> [Publication] {
        var (piece, bytes) = ([Publication](), 0)
        while bytes < RoomLimits.recoveryBytes, let event = events.popFirst() {
            piece.append(event)
            bytes += event.data.count + RoomLimits.eventOverheadBytes
        }
        return piece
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
        case .failure(.noPermission, let text): error(id: id, .notAllowed(text))
        case .failure(.badArgument, let text): error(id: id, .badRequest(text))
        case .failure(_, let text): error(id: id, .unavailable(text))
        case .muted(let untilMs): error(id: id, .muted(untilMs: untilMs))
        case .refused: error(id: id, .refused)
        case .published, .members, .connections, .sent, .userInfo, .messages, .list, .json,
            .chatPage, .sanctions, .summary, .shared, .host:
            error(id: id, .unavailable(RoomResult.unexpectedText))
        }
    }

    fileprivate mutating func rpcResult(id: UInt32, _ result: RoomResult) {
        switch result.asJSON {
        case .sent(let message, let isRepeat):
            let data = JSONObject.make {
                $0.add("outcome", isRepeat ? "repeat" : "sent")
                $0.add("id", message)
            }
            rpcResult(id: id, data)
        case .ok: rpcResult(id: id, JSONObject.make { _ in })
        case .list(let page): rpcResult(id: id, page.json)
        case .json(let data): rpcResult(id: id, data)
        case .failure(.noPermission, let text): error(id: id, .http(403, text))
        case .failure(.full, let text): error(id: id, .http(507, text))
        case .failure(.throttled, let text): error(id: id, .http(429, text))
        case .failure(.mismatch, let text): error(id: id, .http(422, text))
        case .failure(.unknown, let text): error(id: id, .http(504, text))
        case .failure(.badArgument, let text): error(id: id, .http(400, text))
        case .failure(_, let text): error(id: id, .http(503, text))
        case .published, .info, .history, .presence, .connections, .userInfo, .muted, .refused,
            .chatPage, .sanctions, .summary, .shared, .members, .messages, .host:
            error(id: id, .http(504, RoomResult.unexpectedText))
        }
    }
}

extension RoomResult {
    fileprivate static func chatTimedOut(hasKey: Bool) -> RoomResult {
        let advice =
            hasKey
            ? "retry with the same key" : "without a key, a retry could show the message twice"
        return .failure(.unknown, "the node that serves this room did not reply; \(advice)")
    }

    /// A page of members or messages as viewers get it. Other results stay as they are.
    var asJSON: RoomResult {
        switch self {
        case .members(let cursor, let users):
            let data = JSONObject.make {
                $0.add("users", users) { $1.append(jsonString: $0.bytes) }
                $0.add("cursor", String(cursor))
            }
            return .json(data)
        case .messages(let items):
            let data = JSONObject.make {
                $0.add("messages", items) { $1.append(contentsOf: $0.json) }
            }
            return .json(data)
        default: return self
        }
    }
}

extension LivePage {
    fileprivate var json: [UInt8] {
        JSONObject.make {
            $0.add("cursor", String(cursor))
            $0.add("rooms", rooms ?? []) { live, sink in
                let json = JSONObject.make {
                    $0.add("id", live.room.name)
                    $0.add("title", live.broadcast.title)
                    $0.add("host", text: live.broadcast.host.bytes)
                    $0.add("cover", live.broadcast.cover)
                    $0.add("members", live.members)
                    $0.add("opened", live.broadcast.openedMs)
                }
                sink.append(contentsOf: json)
            }
        }
    }
}
