import EdgeMachine
import EdgeTypes
import RoomTypes

/// A user, and the `info` claim that other users see.
public struct Profile: Hashable, Sendable {
    public var user: RoomUser
    /// Compact JSON, or empty.
    public var info: [UInt8]
}

/// A room's pin, arrivals, top givers and operators' limits. A snapshot leaves out an empty one.
struct RoomDisplay: Equatable, Sendable {
    /// The pinned chat message and its id; both are empty if there is none.
    var pin: [UInt8] = []
    var pinID = ""
    /// The arriving users a second that are announced.
    var entries: Int64 = 0
    /// The slow mode that an operator has set. Moderators cannot go below it.
    var leastSlowMs: Int64 = 0
    /// The profiles of the leaderboard's top.
    var givers: [Profile] = []
    /// From an operator's closing until hosts may open the room again.
    var lock: Range<UnixMs>?

    var isEmpty: Bool {
        pin.isEmpty && entries == 0 && leastSlowMs == 0 && givers.isEmpty && lock == nil
    }

    /// The time until hosts may open the room; 0 if they may.
    func lockLeftMs(nowMs: UnixMs) -> Int64 { max(0, (lock?.upperBound ?? 0) - nowMs) }

    func info(of user: RoomUser) -> [UInt8]? { givers.first { $0.user == user }?.info }

    var encodedBytes: Int {
        givers.reduce(44 + pin.count + pinID.utf8.count) {
            $0 + $1.user.encodedBytes + 2 + $1.info.count
        }
    }

    func write(to fields: inout FieldWriter) {
        fields.put(blob: pin)
        fields.put(blob: Array(pinID.utf8))
        for number in [entries, leastSlowMs, Int64(givers.count)] { fields.put(number) }
        for giver in givers {
            fields.put(giver.user)
            fields.put(blob: giver.info)
        }
        fields.put(lock?.lowerBound ?? 0)
        fields.put(lock?.upperBound ?? 0)
    }
}

extension RoomDisplay {
    init?(reading reader: inout FieldReader) {
        self.init(
            pin: reader.blob(), pinID: reader.string(),
            entries: reader.integer(in: 0...Int64(RoomLimits.entriesPerSecond)),
            leastSlowMs: reader.integer())
        for _ in 0..<reader.integer(in: 0...Int64(Leaderboard.topLimit)) {
            guard let user = reader.user() else { return nil }
            givers.append(Profile(user: user, info: reader.blob()))
        }
        let (sinceMs, untilMs) = (reader.integer(), reader.integer())
        if sinceMs < untilMs { lock = sinceMs..<untilMs }
    }
}
