import EdgeTypes
import RoomTypes

/// Calls at the primary of their shard, and the signals with which the log's machines answer them.
extension RoomCore {
    mutating func serve(_ call: RoomCall, _ caller: Caller) {
        switch call {
        case .publish(let room, let request, let data):
            homes.request(.publish(caller, request: request, data: data), room, &context)
        case .edit(let room, .pin(_, []), _): homes.serve(call, room, caller, &context)
        case .query(let room, .shared(let read, let users)):
            serve(read, in: room, users: users, caller)
        case .query(let room, .top(let count)):
            context.ask(.top(caller, room, count: Int(count)), room.shard(of: context.place.shards))
        case .edit(let room, let edit, let participant):
            homes.request(.edit(caller, edit, by: participant), room, &context)
        case .attach(let room, _), .chat(let room, _, _, _, _, _), .query(let room, _),
            .info(let room),
            .history(let room, _, _, _), .visit(let room, _), .messages(let room, _),
            .asViewer(_, .history(let room, _, _, _)), .asViewer(_, .visit(let room, _)),
            .asViewer(_, .messages(let room, _)):
            homes.serve(call, room, caller, &context)
        case .asViewer: context.reply(.failure(.badArgument, RoomResult.unexpectedText), to: caller)
        case .list(let cursor, let count, let known):
            let request = RoomRequest.list(
                caller, cursor: cursor, count: max(1, min(Int(count), RoomLimits.pageEntries)),
                knownVersion: known, countsVersion: liveCounts.version)
            context.ask(request, LiveList.shard)
        case .direct(let sender, let recipient, let request, let text, let details):
            directory.direct(
                from: sender, to: recipient, request: request, text: text, details, caller, &context
            )
        case .deliver(let sender, let recipient, let request, let body, let details):
            context.ask(
                .send(caller, from: sender, to: recipient, request: request, body: body, details),
                of: recipient)
        case .inbox(let user, let task): serve(task, for: user, caller)
        case .userInfo(let user): context.ask(.count(caller, user), of: user)
        case .disconnect(let user):
            let count = directory.perform(.disconnect, for: user, &context)
            context.reply(.connections(count), to: caller)
        }
    }

    private mutating func serve(_ task: InboxTask, for user: RoomUser, _ caller: Caller) {
        switch task {
        case .acknowledge(let seq): context.ask(.acknowledge(caller, user, seq: seq), of: user)
        case .follow(let host, let isOn):
            context.ask(.follow(caller, user, host: host, isOn: isOn), of: user)
        case .block(let other, let isOn):
            context.ask(.block(caller, user, other: other, isOn: isOn), of: user)
        case .settle: context.ask(.settle(caller), of: user)
        case .history(let other, let range, let found):
            StoreRead.beginDirect(to: user, from: other, range, found: found, caller, &context)
        }
    }

    // MARK: Signals

    /// - Returns: the messages that have waited for the signal, and can be dispatched now.
    mutating func take(_ signal: Signal) -> [RoomMessage] {
        let isCommitted = signal.state == .committed
        if signal.state == .refused {
            refused(signal.body)
        } else if let body = signal.body as? InboxSignal {
            if isCommitted { take(body) } else { lost(body) }
        } else if let body = signal.body as? RoomSignal {
            if isCommitted { return take(body, of: signal.shard) }
            lost(body, of: signal.shard)
        } else if let change = signal.body as? PoolChange {
            context.send(
                .poolChanged(PoolName(change.family, change.name.description)),
                to: .node(change.watcher.node, key: change.watcher.core))
        }
        return []
    }

    private mutating func take(_ signal: RoomSignal, of shard: ShardID) -> [RoomMessage] {
        switch signal {
        case .timeWasSetBack(let setBack): context.setBacks[shard] = setBack
        case .loaded(let state, let token, let setBack):
            context.setBacks[shard] = setBack
            return homes.loaded(state.name, state, token: token, &context)
        case .changed(let record, let version, let timeMs, let sequence):
            homes.take(record, after: version, timeMs: timeMs, sequence: sequence, &context)
        case .awaitsPools(let room): homes.load(room, &context)
        case .renewed: return homes.forget([shard], of: context.place.shards)
        case .result(let caller, let result): context.reply(result, to: caller)
        case .attaching(let attachment): context.effects.attachments.append(attachment)
        case .closed(let caller, let host):
            context.send(.call(caller, .inbox(host, .settle)), to: context.directory(of: host))
        case .list(let caller, let page, let countsVersion):
            context.reply(.list(liveCounts.complete(page, askedAt: countsVersion)), to: caller)
        case .erased(let names): homes.rename(names, in: shard)
        case .chatWritten(let receipts): homes.answer(receipts, with: .ok, &context)
        case .chatUnstored(let receipts, let result): dropChat(receipts, result)
        }
        return []
    }

    private mutating func take(_ signal: InboxSignal) {
        switch signal {
        case .done(let caller): context.reply(.ok, to: caller)
        case .failed(let caller, let code, let text):
            context.reply(.failure(code, text), to: caller)
        case .sent(let caller, let id, let isRepeat):
            context.reply(.sent(id: id, isRepeat: isRepeat), to: caller)
        case .counted(let caller, let user, let count):
            context.reply(directory.info(user, unacknowledged: count, context.place), to: caller)
        case .acknowledged(let caller, let user, let isEmpty):
            courier.acknowledged(user, isEmpty: isEmpty, nowMs: context.nowMs)
            context.reply(.ok, to: caller)
        case .arrived(let message, let recipients):
            courier.arrived(message, for: recipients, directory, &context)
        case .page(let page): courier.take(page, directory, &context)
        }
    }

    private mutating func lost(_ signal: RoomSignal, of shard: ShardID) {
        switch signal {
        case .loaded(let state, let token, _): failLoading(state.name, token: token)
        case .changed(let record, _, _, _): homes.forget(record.room)
        case .renewed:
            for message in homes.forget([shard], of: context.place.shards) {
                undeliverable(message)
            }
        case .result(let caller, _), .closed(let caller, _), .list(let caller, _, _):
            context.reply(.timedOut, to: caller)
        case .attaching(let attachment): context.reply(.timedOut, to: attachment.caller)
        case .chatWritten(let receipts): homes.answer(receipts, with: .timedOut, &context)
        case .chatUnstored(let receipts, let result): dropChat(receipts, result)
        case .timeWasSetBack, .erased, .awaitsPools: break
        }
    }

    private mutating func lost(_ signal: InboxSignal) {
        switch signal {
        case .done(let caller), .failed(let caller, _, _), .sent(let caller, _, _),
            .counted(let caller, _, _), .acknowledged(let caller, _, _):
            context.reply(.timedOut, to: caller)
        case .arrived(_, let recipients):
            for (user, _) in recipients where directory.isConnected(user, context.place) {
                courier.catchUp(user, &context)
            }
        case .page(let page): courier.failed(page.user, token: page.token, nowMs: context.nowMs)
        }
    }

    private mutating func refused(_ call: any Sendable) {
        switch call as? InboxCall {
        case .send(let caller, _, _, _, _, _), .acknowledge(let caller, _, _),
            .count(let caller, _),
            .follow(let caller, _, _, _), .block(let caller, _, _, _):
            context.reply(.noLeader, to: caller)
        case .settle(let caller): context.reply(.ok, to: caller)
        case .read(let user, _, let token): courier.failed(user, token: token, nowMs: context.nowMs)
        case nil: break
        }
        switch call as? RoomRequest {
        case .room(let room, _, .load(let token)): failLoading(room, token: token)
        case .batch(let batch): dropChat(batch.receipts, .timedOut)
        case let request: if let caller = request?.caller { context.reply(.noLeader, to: caller) }
        }
    }

    private mutating func dropChat(_ receipts: [ChatReceipt], _ result: RoomResult) {
        context.counters.chatUnstored += UInt64(receipts.count)
        homes.answer(receipts, with: result, &context)
    }

    private mutating func failLoading(_ room: RoomID, token: UInt64) {
        for message in homes.loaded(room, nil, token: token, &context) { undeliverable(message) }
    }
}
