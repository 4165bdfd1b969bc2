import RoomTypes

/// The members of live rooms, at the node that serves the live list. Homes repeat their counts, and a
/// count that is not repeated expires.
struct LiveCounts {
    private var counts: [RoomID: (members: UInt64, expiresMs: Int64)] = [:]
    private var cleanedMs: Int64 = 0
    /// Changes with any count. It is part of the version of a page.
    private(set) var version: UInt64

    /// - Parameter firstVersion: random, so that pages of another node do not pass for current.
    init(firstVersion: UInt64) { version = firstVersion }

    var isEmpty: Bool { counts.isEmpty }

    mutating func set(_ room: RoomID, members: UInt64, nowMs: Int64) {
        if counts[room]?.members ?? 0 != members { version &+= 1 << 32 }
        let isKept = members > 0 && counts.count < RoomLimits.storedRoomsPerCore
        counts[room] = isKept ? (members, nowMs + 3 * RoomTimes.liveCountMs) : nil
    }

    mutating func housekeep(nowMs: Int64) {
        guard nowMs - cleanedMs >= RoomTimes.liveCountMs else { return }
        cleanedMs = nowMs
        guard counts.values.contains(where: { $0.expiresMs <= nowMs }) else { return }
        counts = counts.filter { $0.value.expiresMs > nowMs }
        version &+= 1 << 32
    }

    /// Adds the counts to a page of the log.
    ///
    /// - Parameter askedAt: this table's version when the log was asked.
    func complete(_ page: LivePage, askedAt: UInt64) -> LivePage {
        var page = page
        page.version &+= askedAt
        page.rooms = page.rooms?.map {
            LiveRoom(room: $0.room, broadcast: $0.broadcast, members: counts[$0.room]?.members ?? 0)
        }
        return page
    }
}
