import EdgeMemory
import RoomTypes

/// The keys of the chat that one event loop's homes have lately accepted, or hold for review.
///
/// They are not in the log, so a new home does not know them. Clients make up for that: they show
/// each `keyHash` of a user once.
struct ChatKeys {
    enum State { case inReview, delivered }

    /// The two generations. The older one is dropped when the newer one is full or old enough.
    private var newer: [UInt64: State] = [:]
    private var older: [UInt64: State] = [:]
    private var turnedMs: Int64 = 0

    /// A key counts for one sender in one room.
    static func name(of request: UInt64, from user: RoomUser, in room: RoomID) -> UInt64 {
        Hash64.keyed(room.requestKey(request), salt: user.key)
    }

    var count: Int { newer.count + older.count }

    subscript(name: UInt64) -> State? { newer[name] ?? older[name] }

    /// - Parameter state: nil forgets a message that was not delivered, so that a retry can be.
    mutating func set(_ state: State?, for chat: ChatRecord, nowMs: Int64) {
        guard chat.request != 0 else { return }
        if newer.count >= RoomLimits.chatKeys { turn(nowMs: nowMs) }
        let name = Self.name(of: chat.request, from: chat.user, in: chat.room)
        newer[name] = state
        if state == nil { older[name] = nil }
    }

    mutating func housekeep(nowMs: Int64) {
        if nowMs - turnedMs >= RoomTimes.chatKeyMs { turn(nowMs: nowMs) }
    }

    private mutating func turn(nowMs: Int64) { (older, newer, turnedMs) = (newer, [:], nowMs) }
}
