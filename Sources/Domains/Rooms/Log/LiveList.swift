import EdgeMachine
import EdgeTypes
import RoomTypes

/// One entry of the live list.
public struct LiveRoom: Hashable, Sendable {
    public var room: RoomID
    public var broadcast: Broadcast
    public var members: UInt64 = 0
}

/// A page of the live list, newest first.
public struct LivePage: Hashable, Sendable {
    /// Changes whenever any page may have changed.
    public var version: UInt64
    /// Where the next page begins; 0 after the last.
    public var cursor: UInt64 = 0
    /// Nil if the caller has this version already.
    public var rooms: [LiveRoom]?
}

/// All live rooms of the cluster, in the order of their opening. One shard keeps the list, and the
/// rooms' shards report to it through their outboxes.
struct LiveList {
    static let shard: ShardID = 0

    struct Row: NamedRow {
        let name: RoomID
        /// The sequence of the record that listed the room. A page's cursor is such a number.
        let number: Int64
        var broadcast: Broadcast

        var encodedBytes: Int { name.encodedBytes + 8 + broadcast.encodedBytes }

        func write(to fields: inout FieldWriter) {
            fields.put(name)
            fields.put(number)
            broadcast.write(to: &fields)
        }
    }

    private(set) var rows = NamedTable<Row>()
    /// The slots of the rows by their negated numbers, so that the newest comes first.
    private var order = SortedList<Int64, Int>()
    /// The sequence of the last change, or of the entry at which this node began to serve the list.
    var version: UInt64 = 0

    /// A room that is listed already keeps its place.
    mutating func add(_ room: RoomID, _ broadcast: Broadcast, sequence: UInt64) {
        version = sequence
        if let slot = rows.find(room) { return rows.update(slot) { $0.broadcast = broadcast } }
        let number = Int64(sequence)
        order.insert(-number, rows.put(Row(name: room, number: number, broadcast: broadcast)))
    }

    mutating func remove(_ room: RoomID, sequence: UInt64) {
        guard let slot = rows.find(room) else { return }
        version = sequence
        order.remove(-rows[slot].number)
        rows.remove(slot)
    }

    func page(cursor: UInt64, count: Int) -> LivePage {
        let found = order.page(
            after: cursor == 0 ? nil : -Int64(clamping: cursor), limit: count + 1)
        var bytes = 0
        let listed = found.prefix(count).map { rows[$0.element] }.prefix {
            bytes += $0.encodedBytes
            return bytes <= RoomLimits.listPageBytes
        }
        return LivePage(
            version: version,
            cursor: listed.count < found.count ? UInt64(listed.last?.number ?? 0) : 0,
            rooms: listed.map { LiveRoom(room: $0.name, broadcast: $0.broadcast) })
    }

    mutating func load(_ reader: inout FieldReader) -> Bool {
        let isSound = rows.load(&reader) { reader in
            let (room, number) = (reader.room(), reader.integer())
            guard let room, let broadcast = Broadcast(reading: &reader) else { return nil }
            return Row(name: room, number: number, broadcast: broadcast)
        }
        for slot in rows.slots { order.insert(-rows[slot].number, slot) }
        return isSound
    }
}
