import EdgeMachine
import EdgeMemory
import EdgeTypes
import JSON
import RoomTypes

/// What a user is in a room, beyond a viewer.
enum RoomRole: String, Sendable {
    case host
    case moderator = "mod"
}

/// An accepted chat message.
struct ChatRecord: Sendable {
    static let idDigits = 16

    var room: RoomID
    /// Ids sort by time.
    var id: String
    var user: RoomUser
    var text: [UInt8]
    var atMs: UnixMs
    var details = MessageDetails()
    var role: RoomRole?
    /// A hash of the sender's `key`, or 0. The store does not keep it.
    var request: UInt64 = 0

    var hasDetails: Bool { !details.isEmpty || role != nil }
    /// Names the message among those of all rooms.
    var key: String { Self.key(room, id) }

    static func key(_ room: RoomID, _ id: String) -> String { room.name + "/" + id }

    /// At least the size of the record.
    var encodedBytes: Int {
        room.encodedBytes + Self.idDigits + user.encodedBytes + text.count + 20
            + (hasDetails ? details.encodedBytes + 6 : 0)
    }

    func write(to fields: inout FieldWriter) {
        fields.put(room)
        fields.put(blob: Array(id.utf8))
        fields.put(user)
        fields.put(blob: text)
        fields.put(atMs)
        guard hasDetails else { return }
        details.write(to: &fields)
        fields.put(blob: Array((role?.rawValue ?? "").utf8))
    }

    /// The message as viewers get it.
    var json: [UInt8] {
        JSONObject.make {
            $0.add("type", "chat")
            addFields(to: &$0)
            // Only a hash, because the key is a user's text that no filter has seen.
            if request != 0 { $0.add("keyHash", sortableID((request, 16))) }
        }
    }

    /// Tells viewers to remove messages. `ids` is there only if it names more than `id` does.
    static func deletion(of ids: [String]) -> [UInt8] {
        precondition(!ids.isEmpty, "a deletion names a message")
        return JSONObject.make {
            $0.add("type", "delete")
            $0.add("id", ids[0])
            if ids.count > 1 { $0.add("ids", ids) { $1.append(jsonString: Array($0.utf8)) } }
        }
    }

    /// What is personal follows `user` directly, where `Pseudonyms` finds it.
    func addFields(to object: inout JSONObject) {
        object.add("id", id)
        object.add("user", text: user.bytes)
        object.add("text", text: text)
        object.add(details)
        if let role { object.add("role", role.rawValue) }
        object.add("at", atMs)
    }
}

extension ChatRecord {
    init?(_ record: DomainRecord) {
        var reader = FieldReader(record.bytes)
        if record.type == RoomRecordType.keyedChat.rawValue { _ = reader.bits() }
        let (room, id, user) = (reader.room(), reader.string(), reader.user())
        guard let room, let user else { return nil }
        self.init(room: room, id: id, user: user, text: reader.blob(), atMs: reader.integer())
        if reader.hasMore {
            details = MessageDetails(reading: &reader)
            role = RoomRole(rawValue: reader.string())
        }
        guard reader.isComplete else { return nil }
    }

    /// Reads a row of `room_messages` that is joined with its details.
    init?(row: [Projection.Cell]) {
        guard let room = RoomID(row[0].utf8), let user = RoomUser(row[2].utf8) else { return nil }
        self.init(
            room: room, id: row[1].text ?? "", user: user, text: row[3].utf8,
            atMs: row[4].number ?? 0, details: MessageDetails(row, at: 5),
            role: row[7].text.flatMap(RoomRole.init))
    }
}

extension MessageDetails {
    /// Reads two cells. Other programs can write to the store, so their JSON is checked.
    init(_ row: [Projection.Cell], at place: Int) {
        let values = row[place...(place + 1)].map { cell -> [UInt8] in
            cell.utf8.withUnsafeBytes { JSONSlice(validating: $0)?.compacted() } ?? []
        }
        self.init(info: values[0], extra: values[1])
    }
}

extension JSONObject {
    mutating func add(_ details: MessageDetails) {
        if !details.info.isEmpty { add("info", json: details.info) }
        if !details.extra.isEmpty { add("extra", json: details.extra) }
    }
}
