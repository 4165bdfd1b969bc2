import EdgeMemory
import EdgeTypes
import RoomTypes

extension GiftHost {
    static func bannedText(_ room: RoomID) -> String { "you are banned from room \(room.name)" }
}

extension GiftHost: WireValue {
    /// Nil if the room is not live.
    init?(of room: borrowing RoomState, isCrowded: Bool) {
        guard room.isLive, let live = room.broadcast else { return nil }
        self.init(
            user: live.host, walletRegion: live.walletRegion, openedMs: live.openedMs,
            isCrowded: isCrowded)
    }

    init(from reader: inout WireReader) throws {
        let name = try [UInt8](from: &reader)
        let region: HomeRegion? = name.isEmpty ? nil : .some(try reader.required(HomeRegion(name)))
        try self.init(
            user: reader.get(), walletRegion: region, openedMs: reader.get(),
            isCrowded: reader.get())
    }

    func write(to sink: inout ByteSink) {
        sink.put(walletRegion?.bytes ?? [], user, openedMs, isCrowded)
    }
}
