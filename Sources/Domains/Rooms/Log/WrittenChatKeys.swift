import EdgeMemory
import EdgeTypes

/// The names of the keys of the chat that a shard's log has lately taken.
///
/// Every replica learns them from the records, so a new primary does not write a resent message
/// again. Snapshots leave them out, and so nothing that `apply` does may depend on them.
struct WrittenChatKeys {
    /// The two generations. The older one is dropped when the newer one is full or old enough.
    private var newer: Set<UInt64> = []
    private var older: Set<UInt64> = []
    private var turnedMs: UnixMs = 0

    /// When the primary must commit `chatKeysTurned`, since backups have no timers.
    var dueMs: UnixMs { newer.isEmpty && older.isEmpty ? .max : turnedMs + RoomTimes.chatKeyMs }

    /// It covers the text, since the room's home may have forgotten the key sooner.
    static func name(of chat: ChatRecord) -> UInt64 {
        let key = ChatKeys.name(of: chat.request, from: chat.user, in: chat.room)
        return chat.text.withUnsafeBytes { Hash64.bytes($0, salt: key) }
    }

    func contains(_ name: UInt64) -> Bool { newer.contains(name) || older.contains(name) }

    mutating func insert(_ name: UInt64, timeMs: UnixMs) {
        if dueMs == .max || newer.count >= RoomLimits.chatKeys { turn(timeMs: timeMs) }
        newer.insert(name)
    }

    mutating func turn(timeMs: UnixMs) { (older, newer, turnedMs) = (newer, [], timeMs) }
}
