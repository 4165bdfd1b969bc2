import EdgeMemory
import EdgeTypes
import RoomTypes

/// The bans and mutes of the users who share a read. Each was in force when the home got the read.
///
/// Users are named by `RoomUser.key`, so that all bans of a room fit into one message beside the
/// largest result.
public struct ReaderSanctions: Hashable, Sendable {
    private var banned: Set<UInt64> = []
    /// Only a summary comes with mutes.
    private var muteEndsMs: [UInt64: UnixMs] = [:]

    init() {}

    /// O(users × log sanctions).
    init(of users: [UInt64], for read: RoomRead, bans: Sanctions, mutes: Sanctions, nowMs: UnixMs) {
        if !bans.isEmpty {
            banned = Set(users.filter { bans.end(forKey: $0, nowMs: nowMs) != nil })
        }
        guard read == .summary, !mutes.isEmpty else { return }
        for user in users { muteEndsMs[user] = mutes.end(forKey: user, nowMs: nowMs) }
    }

    func isBanned(_ user: RoomUser) -> Bool { banned.contains(user.key) }

    func muteEndMs(of user: RoomUser) -> UnixMs? { muteEndsMs[user.key] }
}

extension ReaderSanctions: WireValue {
    init(from reader: inout WireReader) throws {
        let bans: [UInt64] = try reader.get()
        let (muted, endsMs): ([UInt64], [UnixMs]) = try (reader.get(), reader.get())
        banned = Set(bans)
        muteEndsMs = Dictionary(zip(muted, endsMs), uniquingKeysWith: max)
        guard banned.sorted() == bans, muteEndsMs.keys.sorted() == muted,
            muted.count == endsMs.count
        else { throw MalformedRoomMessage() }
    }

    func write(to sink: inout ByteSink) {
        let mutes = muteEndsMs.sorted { $0.key < $1.key }
        sink.put(banned.sorted(), mutes.map(\.key), mutes.map(\.value))
    }
}
