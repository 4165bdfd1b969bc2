import EdgeMemory
import RoomTypes

/// The keys of the chat that one event loop's homes have lately accepted, or hold for review.
///
/// A new home does not know them, and so delivers a repeat. Clients make up for that: they show
/// each `keyHash` of a user once.
struct ChatKeys {
    enum State {
        case inReview
        /// Viewers have the message, but its record is not committed yet.
        case delivered
        case committed
    }

    /// A sender needs only the reply to its latest attempts.
    private static let mostRepeats = 4

    /// The two generations. The older one is dropped when the newer one is full or old enough.
    private var newer: [UInt64: State] = [:]
    private var older: [UInt64: State] = [:]
    private var turnedMs: Int64 = 0
    /// The repeats that wait for the commit of their first copy.
    private var repeats: [UInt64: [Caller]] = [:]

    /// A key counts for one sender in one room.
    static func name(of request: UInt64, from user: RoomUser, in room: RoomID) -> UInt64 {
        Hash64.keyed(room.requestKey(request), salt: user.key)
    }

    var count: Int { newer.count + older.count }

    subscript(name: UInt64) -> State? { newer[name] ?? older[name] }

    /// - Parameter state: nil forgets a message that was not delivered, so that a retry can be.
    /// - Returns: the name of its key; nil if it has none.
    @discardableResult
    mutating func set(_ state: State?, for chat: ChatRecord, nowMs: Int64) -> UInt64? {
        guard chat.request != 0 else { return nil }
        if newer.count >= RoomLimits.chatKeys { turn(nowMs: nowMs) }
        let name = Self.name(of: chat.request, from: chat.user, in: chat.room)
        newer[name] = state
        if state == nil { older[name] = nil }
        return name
    }

    mutating func addRepeat(_ caller: Caller, of name: UInt64) {
        repeats[name] = Array(((repeats[name] ?? []) + [caller]).suffix(Self.mostRepeats))
    }

    /// Ends the wait for a delivered message's record. The key of one that may not be in the log is
    /// forgotten, so that a retry writes it.
    ///
    /// - Returns: the repeats that have waited.
    mutating func settle(_ name: UInt64, isCommitted: Bool) -> [Caller] {
        if !isCommitted {
            (newer[name], older[name]) = (nil, nil)
        } else if let index = newer.index(forKey: name) {
            newer.values[index] = .committed
        } else if let index = older.index(forKey: name) {
            older.values[index] = .committed
        }
        return repeats.isEmpty ? [] : repeats.removeValue(forKey: name) ?? []
    }

    mutating func housekeep(nowMs: Int64) {
        if nowMs - turnedMs >= RoomTimes.chatKeyMs { turn(nowMs: nowMs) }
    }

    private mutating func turn(nowMs: Int64) { (older, newer, turnedMs) = (newer, [:], nowMs) }
}
