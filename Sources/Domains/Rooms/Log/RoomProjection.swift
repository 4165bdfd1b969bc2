import EdgeMachine
import EdgeTypes
import JSON
import RoomTypes

extension Projection {
    /// The tables of rooms, and the events `room.opened`, `room.closed` and `chat.sent`.
    public static let rooms = Projection(
        domain: RoomRecordType.domain,
        tables: [
            Table(
                "rooms", schema: 11,
                [
                    ("room", .id), ("state", .id), ("host", .user), ("title", .text),
                    ("cover", .text), ("opened_at", .integer), ("closed_at", .integer),
                ]),
            Table(
                "room_events", schema: 11, keyColumns: 3,
                [
                    ("room", .id), ("epoch", .id), ("position", .integer), ("data", .text),
                    ("published_at", .integer),
                ], expiry: .init("published_at")),
            roomMessages, roomMessageDetails,
        ], project: projectRoom,
        abridge: {
            let type = RoomRecordType(rawValue: $0.type)
            return type == .chat || type == .keyedChat ? RoomRecordType.chat.make { _ in } : $0
        }
    ).limitingEvents { event, type in
        let type = RoomRecordType(rawValue: type)
        return (type != .chat && type != .keyedChat) || event == .chatSent
    }

    static let roomMessages = Table(
        "room_messages", schema: 11, keyColumns: 2,
        [("room", .id), ("id", .id), ("sender", .user), ("body", .text), ("sent_at", .integer)],
        expiry: .init("sent_at"))

    /// It has a row only for a message with details.
    static let roomMessageDetails = Table(
        "room_message_details", schema: 16, keyColumns: 2,
        [
            ("room", .id), ("id", .id), ("sender", .user), ("info", .text), ("extra", .text),
            ("sender_role", .text), ("sent_at", .integer),
        ],
        expiry: .init("sent_at"))

    private static func projectRoom(_ record: DomainRecord, _ header: EntryHeader) -> Output? {
        switch RoomRecordType(rawValue: record.type) {
        case .changed: return RoomRecord(record).map { output(of: $0, timeMs: header.timeMs) }
        case .chat, .keyedChat:
            guard !record.bytes.isEmpty else { return Output(isAbridged: true) }
            return ChatRecord(record).map { output(of: $0) }
        case .renewed, .listed, .unlisted, .gifts, .requestsForgotten, .leaderboardTrimmed,
            .userErased, .chatKeysTurned:
            return Output()
        case nil: return nil
        }
    }

    private static func output(of chat: ChatRecord) -> Output {
        let key: [Cell] = [.text(chat.room.name), .text(chat.id)]
        let (sender, time) = (Cell(utf8: chat.user.bytes), Cell.integer(chat.atMs))
        var output = Output([("room_messages", key, [sender, Cell(utf8: chat.text), time])])
        if chat.hasDetails {
            let role = chat.role.map { Cell.text($0.rawValue) } ?? .null
            let cells = [sender] + chat.details.cells + [role, time]
            output.rows.append((roomMessageDetails.name, key, cells))
        }
        let data = JSONObject.text {
            $0.add("room", chat.room.name)
            chat.addFields(to: &$0)
        }
        output.event = (.chatSent, Text64(chat.room.name), data)
        return output
    }

    private static func output(of record: RoomRecord, timeMs: UnixMs) -> Output {
        var output = Output()
        let room = Cell.text(record.room.name)
        if !record.event.isEmpty {
            let key = [room, .text(record.epoch.hexText), .integer(Int64(record.offset))]
            output.rows.append(("room_events", key, [Cell(utf8: record.event), .integer(timeMs)]))
        }
        func add(_ broadcast: Broadcast, closedMs: UnixMs?, event: EventType?) {
            let cells: [Cell] = [
                .text(closedMs == nil ? "live" : "closed"), Cell(utf8: broadcast.host.bytes),
                .text(broadcast.title), .text(broadcast.cover), .integer(broadcast.openedMs),
                closedMs.map(Cell.integer) ?? .null,
            ]
            output.rows.append(("rooms", [room], cells))
            guard let event else { return }
            let data = JSONObject.make {
                $0.add("room", record.room.name)
                $0.add("host", text: broadcast.host.bytes)
                $0.add("title", broadcast.title)
                $0.add("cover", broadcast.cover)
                $0.add("openedAt", broadcast.openedMs)
            }
            output.event = (event, Text64(record.room.name), String(decoding: data, as: UTF8.self))
        }
        switch record.change {
        case .deleted(let id):
            for table in [roomMessages, roomMessageDetails] {
                output.rows.append((table.name, [room, .text(id)], nil))
            }
        case .opened(let broadcast): add(broadcast, closedMs: nil, event: .roomOpened)
        case .retitled(let broadcast): add(broadcast, closedMs: nil, event: nil)
        case .closed(let broadcast): add(broadcast, closedMs: timeMs, event: .roomClosed)
        default: break
        }
        return output
    }
}
