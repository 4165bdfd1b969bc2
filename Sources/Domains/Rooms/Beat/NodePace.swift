import EdgeMemory
import EdgeTypes

/// What a room's home asks of one node.
struct NodePace: Hashable, Sendable {
    var beat = RoomBeat()
    /// The node's share of the room's chat; 0 for no limit.
    var chatPerSecond: UInt32 = 0
    /// The `RoomUser.key` of a live room's host, whose calls neither wait nor are shed.
    var hostKey: UInt64?

    var chatRate: RateLimit { RateLimit(perSecond: chatPerSecond, burst: chatPerSecond) }
}

extension NodePace: WireValue {
    init(from reader: inout WireReader) throws {
        let beat = try RoomBeat(ms: reader.get(), gatherMs: reader.get())
        try self.init(
            beat: reader.required(beat), chatPerSecond: reader.get(), hostKey: reader.get())
    }

    func write(to sink: inout ByteSink) {
        sink.put(beat.ms, beat.gatherMs, chatPerSecond, hostKey)
    }
}
