import EdgeMemory
import EdgeTypes
import RoomTypes
import ViewerProtocol

// The form of calls and results on the bus. Tags are never reused.

extension RoomCall: WireValue {
    init(from reader: inout WireReader) throws {
        let tag = try UInt8(from: &reader)
        guard tag == 11 else {
            try self.init(tag: tag, from: &reader)
            return
        }
        // Only one level, so that no message can nest deeply.
        self = try .asViewer(reader.get(), RoomCall(tag: reader.get(), from: &reader))
    }

    private init(tag: UInt8, from reader: inout WireReader) throws {
        switch tag {
        case 1: self = try .publish(reader.get(), request: reader.get(), data: reader.get())
        case 2: self = try .attach(reader.get(), reader.get())
        case 3:
            self = try .chat(
                reader.get(), reader.get(), reader.get(), text: reader.get(),
                details: reader.details())
        case 4: self = try .info(reader.get())
        case 5:
            self = try .history(
                reader.get(), since: reader.get(), limit: reader.get(), isReversed: reader.get())
        case 6: self = try .visit(reader.get(), reader.get())
        case 7:
            self = try .direct(
                from: reader.get(), to: reader.get(), request: reader.get(), text: reader.get(),
                details: reader.details())
        case 8:
            self = try .deliver(
                from: reader.get(), to: reader.get(), request: reader.get(), body: reader.get(),
                details: reader.details())
        case 9: self = try .userInfo(reader.get())
        case 10: self = try .disconnect(reader.get())
        case 12: self = try .edit(reader.get(), reader.get(), by: reader.get())
        case 13: self = try .messages(reader.get(), reader.get())
        case 14:
            self = try .list(cursor: reader.get(), count: reader.get(), knownVersion: reader.get())
        case 15: self = try .inbox(reader.get(), reader.get())
        case 32: self = try .query(reader.get(), reader.get())
        case 112:
            let request: UInt64 = try reader.get()
            guard request != 0 else { throw MalformedRoomMessage() }
            self = try .chat(
                reader.get(), reader.get(), reader.get(), text: reader.get(),
                details: reader.details(), request: request)
        default: throw MalformedRoomMessage()
        }
    }

    func write(to sink: inout ByteSink) {
        switch self {
        case .publish(let room, let request, let data): sink.put(tag: 1, room, request, data)
        case .attach(let room, let pool): sink.put(tag: 2, room, pool)
        case .chat(let room, let viewer, let user, let text, let details, let request):
            if request == 0 { sink.put(tag: 3) } else { sink.put(tag: 112, request) }
            sink.put(room, viewer, user, text)
            if !details.isEmpty { sink.put(details.info, details.extra) }
        case .info(let room): sink.put(tag: 4, room)
        case .history(let room, let since, let limit, let isReversed):
            sink.put(tag: 5, room, since, limit, isReversed)
        case .visit(let room, let task): sink.put(tag: 6, room, task)
        case .direct(let from, let to, let request, let text, let details):
            sink.put(tag: 7, from, to, request, text)
            if !details.isEmpty { sink.put(details.info, details.extra) }
        case .deliver(let from, let to, let request, let body, let details):
            sink.put(tag: 8, from, to, request, body)
            if !details.isEmpty { sink.put(details.info, details.extra) }
        case .userInfo(let user): sink.put(tag: 9, user)
        case .disconnect(let user): sink.put(tag: 10, user)
        case .asViewer(let user, let call): sink.put(tag: 11, user, call)
        case .edit(let room, let edit, let participant): sink.put(tag: 12, room, edit, participant)
        case .messages(let room, let range): sink.put(tag: 13, room, range)
        case .list(let cursor, let count, let version): sink.put(tag: 14, cursor, count, version)
        case .inbox(let user, let task): sink.put(tag: 15, user, task)
        case .query(let room, let query): sink.put(tag: 32, room, query)
        }
    }
}

extension RoomResult: WireValue {
    init(from reader: inout WireReader) throws {
        let tag = try UInt8(from: &reader)
        guard tag == 97 else {
            try self.init(tag: tag, from: &reader)
            return
        }
        // Only one level, as for calls.
        self = try .shared(reader.get(), RoomResult(tag: reader.get(), from: &reader))
    }

    private init(tag: UInt8, from reader: inout WireReader) throws {
        switch tag {
        case 1: self = .ok
        case 2: self = try .failure(reader.get(), reader.get())
        case 3: self = try .published(offset: reader.get(), isRepeat: reader.get())
        case 4: self = try .info(reader.get())
        case 5: self = try .history(reader.get(), reader.get())
        case 6: self = try .members(cursor: reader.get(), reader.get())
        case 7: self = try .presence(reader.get())
        case 8: self = try .connections(reader.get())
        case 9: self = try .sent(id: reader.get(), isRepeat: reader.get())
        case 11:
            self = try .userInfo(
                connections: reader.get(), nodes: reader.get(), unacknowledged: reader.get())
        case 12: self = try .muted(untilMs: reader.get())
        case 13: self = try .messages(reader.get())
        case 14: self = try .list(reader.get())
        case 32: self = try .json(reader.get())
        case 33: self = .refused
        case 34: self = try .chatPage(cursor: reader.get(), reader.get())
        case 35: self = try .sanctions(cursor: reader.get(), reader.get())
        case 96: self = try .summary(reader.get())
        case 100: self = try .host(reader.get())
        default: throw MalformedRoomMessage()
        }
    }

    func write(to sink: inout ByteSink) {
        switch self {
        case .ok: sink.put(tag: 1)
        case .failure(let code, let text): sink.put(tag: 2, code, text)
        case .published(let offset, let isRepeat): sink.put(tag: 3, offset, isRepeat)
        case .info(let info): sink.put(tag: 4, info)
        case .history(let position, let publications): sink.put(tag: 5, position, publications)
        case .members(let cursor, let users): sink.put(tag: 6, cursor, users)
        case .presence(let clients): sink.put(tag: 7, clients)
        case .connections(let count): sink.put(tag: 8, count)
        case .sent(let id, let isRepeat): sink.put(tag: 9, id, isRepeat)
        case .userInfo(let connections, let nodes, let unacknowledged):
            sink.put(tag: 11, connections, nodes, unacknowledged)
        case .muted(let untilMs): sink.put(tag: 12, untilMs)
        case .messages(let items): sink.put(tag: 13, items)
        case .list(let page): sink.put(tag: 14, page)
        case .json(let data): sink.put(tag: 32, data)
        case .refused: sink.put(tag: 33)
        case .chatPage(let cursor, let items): sink.put(tag: 34, cursor, items)
        case .sanctions(let cursor, let items): sink.put(tag: 35, cursor, items)
        case .summary(let summary): sink.put(tag: 96, summary)
        case .host(let host): sink.put(tag: 100, host)
        case .shared(let sanctions, let result): sink.put(tag: 97, sanctions, result)
        }
    }
}

extension RosterTask: WireValue {
    init(from reader: inout WireReader) throws {
        switch try UInt8(from: &reader) {
        case 1: self = try .members(cursor: reader.get(), count: reader.get())
        case 2: self = .presence
        case 3: self = try .kick(reader.get())
        case 64: self = try .find(reader.get())
        default: throw MalformedRoomMessage()
        }
    }

    func write(to sink: inout ByteSink) {
        switch self {
        case .members(let cursor, let count): sink.put(tag: 1, cursor, count)
        case .presence: sink.put(tag: 2)
        case .kick(let user): sink.put(tag: 3, user)
        case .find(let user): sink.put(tag: 64, user)
        }
    }
}

extension RosterVisit: WireValue {
    init(from reader: inout WireReader) throws {
        try self.init(
            room: reader.get(), task: reader.get(), remaining: reader.get(), result: reader.get())
    }

    func write(to sink: inout ByteSink) {
        sink.put(room, task, remaining, result)
    }
}

extension RoomInfo: WireValue {
    init(from reader: inout WireReader) throws {
        try self.init(
            members: reader.get(), users: reader.get(), likes: reader.get(), position: reader.get(),
            isLive: reader.get(), broadcast: reader.get(), slowMs: reader.get())
    }

    func write(to sink: inout ByteSink) {
        sink.put(members, users, likes, position, isLive, broadcast, slowMs)
    }
}

extension Publication: WireValue {
    init(from reader: inout WireReader) throws {
        try self.init(offset: reader.get(), data: reader.get())
    }

    func write(to sink: inout ByteSink) {
        sink.put(offset, data)
    }
}

extension ClientInfo: WireValue {
    init(from reader: inout WireReader) throws {
        try self.init(client: reader.get(), user: reader.get(), connectionInfo: reader.get())
    }

    func write(to sink: inout ByteSink) {
        sink.put(client, user, connectionInfo)
    }
}

extension RoomQuery: WireValue {
    init(from reader: inout WireReader) throws {
        switch try UInt8(from: &reader) {
        case 1: self = try .view(reader.get())
        case 2: self = try .top(count: reader.get())
        case 3: self = try .page(reader.get(), cursor: reader.get(), count: reader.get())
        case 64: self = try .roster(reader.get(), reader.get())
        case 65: self = try .shield(sender: reader.get(), recipient: reader.get())
        case 96: self = .summary
        case 97: self = try .shared(reader.get(), users: reader.get())
        case 100: self = try .host(viewer: reader.get())
        default: throw MalformedRoomMessage()
        }
    }

    func write(to sink: inout ByteSink) {
        switch self {
        case .view(let participant): sink.put(tag: 1, participant)
        case .top(let count): sink.put(tag: 2, count)
        case .page(let list, let cursor, let count): sink.put(tag: 3, list, cursor, count)
        case .roster(let user, let task): sink.put(tag: 64, user, task)
        case .shield(let sender, let recipient): sink.put(tag: 65, sender, recipient)
        case .summary: sink.put(tag: 96)
        case .shared(let read, let users): sink.put(tag: 97, read, users)
        case .host(let viewer): sink.put(tag: 100, viewer)
        }
    }
}

extension ListedSanction: WireValue {
    init(from reader: inout WireReader) throws {
        try self.init(user: reader.get(), untilMs: reader.get(), isByOperator: reader.get())
    }

    func write(to sink: inout ByteSink) { sink.put(user, untilMs, isByOperator) }
}

extension WireReader {
    /// Details end their message, and empty ones are left out.
    fileprivate mutating func details() throws -> MessageDetails {
        remaining == 0 ? MessageDetails() : try MessageDetails(info: get(), extra: get())
    }
}

extension RoomQuery.List: WireValue {}
extension ErrorCode: WireValue {}
