import EdgeMemory
import EdgeTypes
import RoomTypes

// The form on the bus of what belongs to moderation, history, inboxes and the live list.

extension RoomEdit: WireValue {
    init(from reader: inout WireReader) throws {
        switch try UInt8(from: &reader) {
        case 1: self = try .open(host: reader.get(), title: reader.get(), cover: reader.get())
        case 2: self = .close()
        case 3: self = try .set(slowMs: reader.get(), rate: reader.get())
        case 4: self = try .mute(reader.get(), seconds: reader.get())
        case 5: self = try .ban(reader.get(), seconds: reader.get())
        case 6: self = try .unban(reader.get())
        case 7: self = try .delete(id: reader.get())
        case 16:
            let name: [UInt8] = try reader.get()
            let region = try reader.required(HomeRegion(name))
            self = try .open(
                host: reader.get(), title: reader.get(), cover: reader.get(), walletRegion: region)
        case 32: self = try .set(slowMs: reader.get(), rate: reader.get(), entries: reader.get())
        case 33: self = try .detach(reader.get())
        case 34: self = try .pin(id: reader.get(), message: reader.get())
        case 35: self = .unpin
        case 36: self = try .close(lockSeconds: UInt32(from: &reader))
        case 64:
            self = try .retract(seen: reader.get(), unseen: reader.get(), isOneEvent: reader.get())
        case 65: self = try .shield(isOn: reader.get())
        default: throw MalformedRoomMessage()
        }
    }

    func write(to sink: inout ByteSink) {
        switch self {
        case .open(let host, let title, let cover, nil): sink.put(tag: 1, host, title, cover)
        case .open(let host, let title, let cover, let region?):
            sink.put(tag: 16, region.bytes, host, title, cover)
        case .close(nil): sink.put(tag: 2)
        case .close(let seconds?): sink.put(tag: 36, seconds)
        case .set(let slowMs, let rate, nil): sink.put(tag: 3, slowMs, rate)
        case .set(let slowMs, let rate, let entries): sink.put(tag: 32, slowMs, rate, entries)
        case .detach(let pool): sink.put(tag: 33, pool)
        case .pin(let id, let message): sink.put(tag: 34, id, message)
        case .unpin: sink.put(tag: 35)
        case .mute(let user, let seconds): sink.put(tag: 4, user, seconds)
        case .ban(let user, let seconds): sink.put(tag: 5, user, seconds)
        case .unban(let user): sink.put(tag: 6, user)
        case .delete(let id): sink.put(tag: 7, id)
        case .retract(let seen, let unseen, let isOneEvent):
            sink.put(tag: 64, seen, unseen, isOneEvent)
        case .shield(let isOn): sink.put(tag: 65, isOn)
        }
    }
}

extension InboxTask: WireValue {
    init(from reader: inout WireReader) throws {
        switch try UInt8(from: &reader) {
        case 1: self = try .acknowledge(seq: reader.get())
        case 2: self = try .follow(host: reader.get(), isOn: reader.get())
        case 3: self = try .block(reader.get(), isOn: reader.get())
        case 4: self = .settle
        case 5: self = try .history(with: reader.get(), reader.get(), found: reader.get())
        default: throw MalformedRoomMessage()
        }
    }

    func write(to sink: inout ByteSink) {
        switch self {
        case .acknowledge(let seq): sink.put(tag: 1, seq)
        case .follow(let host, let isOn): sink.put(tag: 2, host, isOn)
        case .block(let user, let isOn): sink.put(tag: 3, user, isOn)
        case .settle: sink.put(tag: 4)
        case .history(let with, let range, let found): sink.put(tag: 5, with, range, found)
        }
    }
}

extension Participant: WireValue {
    init(from reader: inout WireReader) throws {
        try self.init(user: reader.get(), isModerator: reader.get())
    }

    func write(to sink: inout ByteSink) { sink.put(user, isModerator) }
}

extension Profile: WireValue {
    init(from reader: inout WireReader) throws {
        try self.init(user: reader.get(), info: reader.get())
    }

    func write(to sink: inout ByteSink) { sink.put(user, info) }
}

extension HistoryRange: WireValue {
    init(from reader: inout WireReader) throws {
        try self.init(before: reader.get(), count: reader.get())
    }

    func write(to sink: inout ByteSink) { sink.put(before, count) }
}

extension HistoryItem: WireValue {
    init(from reader: inout WireReader) throws {
        try self.init(id: reader.get(), json: reader.get())
    }

    func write(to sink: inout ByteSink) { sink.put(id, json) }
}

extension Broadcast: WireValue {
    init(from reader: inout WireReader) throws {
        try self.init(
            host: reader.get(), title: reader.get(), cover: reader.get(), openedMs: reader.get())
    }

    func write(to sink: inout ByteSink) { sink.put(host, title, cover, openedMs) }
}

extension LiveRoom: WireValue {
    init(from reader: inout WireReader) throws {
        try self.init(room: reader.get(), broadcast: reader.get(), members: reader.get())
    }

    func write(to sink: inout ByteSink) { sink.put(room, broadcast, members) }
}

extension LivePage: WireValue {
    init(from reader: inout WireReader) throws {
        try self.init(version: reader.get(), cursor: reader.get(), rooms: reader.get())
    }

    func write(to sink: inout ByteSink) { sink.put(version, cursor, rooms) }
}

extension InboxDelivery: WireValue {
    init(from reader: inout WireReader) throws {
        try self.init(
            after: reader.get(), last: reader.get(), items: reader.get(), isResend: reader.get())
    }

    func write(to sink: inout ByteSink) { sink.put(after, last, items, isResend) }
}

extension InboxDelivery.Item: WireValue {
    init(from reader: inout WireReader) throws {
        try self.init(seq: reader.get(), json: reader.get())
    }

    func write(to sink: inout ByteSink) { sink.put(seq, json) }
}

extension Sanctions.Entry: WireValue {
    init(from reader: inout WireReader) throws {
        try self.init(user: reader.get(), untilMs: reader.get())
    }

    func write(to sink: inout ByteSink) { sink.put(user, untilMs) }
}

extension Sanctions: WireValue {
    init(from reader: inout WireReader) throws { try self.init([Entry](from: &reader)) }

    func write(to sink: inout ByteSink) { sink.put(entries) }
}
