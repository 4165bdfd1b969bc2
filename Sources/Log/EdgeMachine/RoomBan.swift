import EdgeTypes

/// A record of the draws that a room sends to every shard: a user is banned from the room, and must
/// not win a draw with that `ROOM`.
public struct RoomBan: Sendable {
    public let room: Text64
    public let user: UserName
    /// 0 lifts the ban.
    public let untilMs: UnixMs

    public static let domain = DomainID(rawValue: 11)
    public static let recordType: UInt8 = 10

    public init(room: Text64, user: UserName, untilMs: UnixMs) {
        (self.room, self.user, self.untilMs) = (room, user, untilMs)
    }

    /// Nil if the user's id is malformed.
    public init?(reading reader: inout FieldReader) {
        room = reader.text()
        guard let user = reader.blob().withUnsafeBytes({ UserName($0) }) else { return nil }
        (self.user, untilMs) = (user, reader.integer(in: 0...Int64.max))
    }

    public func write(to fields: inout FieldWriter) {
        fields.put(room)
        fields.put(blob: user.idBytes)
        fields.put(untilMs)
    }

    public var record: DomainRecord {
        var fields = FieldWriter()
        write(to: &fields)
        return DomainRecord(domain: Self.domain, type: Self.recordType, bytes: fields.bytes)
    }
}
