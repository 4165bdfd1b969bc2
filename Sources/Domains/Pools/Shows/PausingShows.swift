import EdgeMemory
import EdgeTypes

/// The rooms whose shows have paused a pool since it last ran.
///
/// A show's pause can end without the pool being told, as when the broadcast ends. So only a room can
/// say whether it still holds the pool; see `ShowCheck`.
struct PausingShows: Sendable {
    static let limit = 256

    private(set) var rooms: [Text64] = []
    /// The sequence of the latest record, so that no reply from before a pause lets the pool run.
    private(set) var sequence: UInt64 = 0

    init() {}

    func hasPlace(for added: [Text64]) -> Bool { Set(rooms + added).count <= Self.limit }

    mutating func add(_ room: Text64, sequence: UInt64) {
        precondition(hasPlace(for: [room]))
        if !rooms.contains(room) { rooms.append(room) }
        self.sequence = sequence
    }

    /// Rooms as INFO and `ShowStop` list them. No room's id has a comma.
    static func text(of rooms: [Text64]) -> String {
        rooms.map(\.description).joined(separator: ",")
    }

    static func rooms(in text: String) -> [Text64] {
        text.split(separator: ",").compactMap { Text64($0.utf8) }
    }

    func write(into sink: inout ByteSink) {
        let text = Array(Self.text(of: rooms).utf8)
        sink.append(integer: sequence)
        sink.append(integer: UInt32(text.count))
        text.withUnsafeBytes { sink.append($0) }
    }

    init(reading reader: inout SnapshotReader) throws(SnapshotReader.Truncated) {
        sequence = try reader.integer()
        let size = try reader.count(limit: Self.limit * (Text64.capacity + 1), itemBytes: 1)
        rooms = Self.rooms(in: String(decoding: try reader.slice(size), as: UTF8.self))
        guard (1...Self.limit).contains(rooms.count) else { throw SnapshotReader.Truncated() }
    }
}
