import EdgeMachine
import EdgeTypes
import JSON
import RoomTypes

extension Projection {
    /// The tables `rooms`, `room_events` and `room_messages`, and the events `room.opened` and
    /// `room.closed`.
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
            roomMessages,
        ], project: projectRoom,
        abridge: {
            $0.type == RoomRecordType.chat.rawValue ? RoomRecordType.chat.make { _ in } : $0
        })

    static let roomMessages = Table(
        "room_messages", schema: 11, keyColumns: 2,
        [("room", .id), ("id", .id), ("sender", .user), ("body", .text), ("sent_at", .integer)],
        expiry: .init("sent_at"))

    private static func projectRoom(_ record: DomainRecord, _ header: EntryHeader) -> Output? {
        switch RoomRecordType(rawValue: record.type) {
        case .changed: return RoomRecord(record).map { output(of: $0, timeMs: header.timeMs) }
        case .chat:
            guard !record.bytes.isEmpty else { return Output(isAbridged: true) }
            guard let chat = ChatRecord(record) else { return nil }
            let cells = [Cell(utf8: chat.user.bytes), Cell(utf8: chat.text), .integer(chat.atMs)]
            return Output([("room_messages", [.text(chat.room.name), .text(chat.id)], cells)])
        case .renewed, .listed, .unlisted, .gifts, .requestsForgotten, .leaderboardTrimmed,
            .userErased:
            return Output()
        case nil: return nil
        }
    }

    private static func output(of record: RoomRecord, timeMs: UnixMs) -> Output {
        var output = Output()
        let room = Cell.text(record.room.name)
        if !record.event.isEmpty {
            let key = [room, .text(record.epoch.hexText), .integer(Int64(record.offset))]
            output.rows.append(("room_events", key, [Cell(utf8: record.event), .integer(timeMs)]))
        }
        func add(_ broadcast: Broadcast, closedMs: UnixMs?, event: String?) {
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
        case .deleted(let id): output.rows.append(("room_messages", [room, .text(id)], nil))
        case .opened(let broadcast): add(broadcast, closedMs: nil, event: "room.opened")
        case .retitled(let broadcast): add(broadcast, closedMs: nil, event: nil)
        case .closed(let broadcast): add(broadcast, closedMs: timeMs, event: "room.closed")
        default: break
        }
        return output
    }
}
