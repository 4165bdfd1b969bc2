import EdgeMachine
import EdgeTypes
import RoomTypes

/// The followers that one host has on this shard.
struct Followers: NamedRow {
    /// The host.
    let name: RoomUser
    /// The sequence of the record that made this row, and told the host's shard of it.
    let registration: Int64
    /// True once the host's shard has answered. From then on it reports every room of the host.
    var isConfirmed = false
    var users = UserSet()
    /// The ids of the notices of the host's open rooms. They are not written with the row.
    var notices: [Int64] = []

    var encodedBytes: Int { name.encodedBytes + 9 + users.encodedBytes }

    func write(to fields: inout FieldWriter) {
        fields.put(name)
        fields.put(registration)
        fields.put(flag: isConfirmed)
        users.write(to: &fields)
    }
}

extension Followers {
    init?(reading reader: inout FieldReader) {
        guard let host = reader.user() else { return nil }
        self.init(name: host, registration: reader.integer(), isConfirmed: reader.flag())
        guard let users = UserSet(reading: &reader) else { return nil }
        self.users = users
    }
}

/// An open room that this shard's followers of its host are told about.
///
/// Inboxes refer to it by its id. Once it is removed, their entries are dead.
struct LiveNotice: NamedRow {
    /// The sequence of the record that began it.
    let name: Int64
    let host: RoomUser
    let room: RoomID
    /// The last follower that has it.
    var cursor: RoomUser?
    var isComplete = false

    var encodedBytes: Int {
        11 + host.encodedBytes + room.encodedBytes + (cursor?.bytes.count ?? 0)
    }

    func write(to fields: inout FieldWriter) {
        fields.put(name)
        fields.put(host)
        fields.put(room)
        fields.put(cursor)
        fields.put(flag: isComplete)
    }
}

extension LiveNotice {
    init?(reading reader: inout FieldReader) {
        let id = reader.integer()
        guard let host = reader.user(), let room = reader.room() else { return nil }
        self.init(
            name: id, host: host, room: room, cursor: reader.user(), isComplete: reader.flag())
    }
}

/// On a host's own shard: the shards that have followers of the host.
struct Audience: NamedRow {
    let name: RoomUser
    var shards: [ShardID] = []

    var encodedBytes: Int { name.encodedBytes + 8 + 8 * shards.count }

    func write(to fields: inout FieldWriter) {
        fields.put(name)
        fields.put(Int64(shards.count))
        for shard in shards { fields.put(Int64(shard)) }
    }
}

extension Audience {
    init?(reading reader: inout FieldReader) {
        guard let host = reader.user() else { return nil }
        let last = Int64(Limits.shards - 1)
        let shards = (0..<reader.integer(in: 1...(last + 1))).map { _ in
            ShardID(reader.integer(in: 0...last))
        }
        self.init(name: host, shards: shards)
    }
}
