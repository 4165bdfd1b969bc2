import RoomTypes

/// The pages of the live list that one event loop has served.
///
/// Before a page is served, the list's shard confirms its version, and sends rooms only if the list
/// has changed. All callers that wait for a page share one such check, so a crowd costs the shard one
/// message per event loop and round trip. If the shard cannot be reached, the known page is served.
struct ListCache {
    struct Key: Hashable {
        var cursor: UInt64
        var count: UInt32
    }

    private struct Entry {
        var page: LivePage?
        /// The callers that the check under way is for, and those that came after it was sent.
        var asked: [PendingCalls.Purpose] = []
        var waiting: [PendingCalls.Purpose] = []
    }

    private var entries = SlotMap<Key, Entry>()
    private var callerCount = 0

    var isFull: Bool { callerCount >= RoomLimits.callsPerCore }

    mutating func add(_ purpose: PendingCalls.Purpose, _ key: Key) {
        if entries.count >= RoomLimits.cachedPages, entries.slot(of: key) == nil {
            for slot in entries.slots
            where entries.isUsed(slot) && entries[slot].asked.isEmpty
                && entries.key(at: slot).cursor != 0
            {
                entries.remove(at: slot)
            }
        }
        entries[entries.slot(of: key) { Entry() }].waiting.append(purpose)
        callerCount += 1
    }

    /// The check to send now, if callers wait and none is under way.
    mutating func nextCheck(_ key: Key) -> RoomCall? {
        guard let slot = entries.slot(of: key), entries[slot].asked.isEmpty,
            !entries[slot].waiting.isEmpty
        else { return nil }
        (entries[slot].asked, entries[slot].waiting) = (entries[slot].waiting, [])
        return .list(
            cursor: key.cursor, count: key.count, knownVersion: entries[slot].page?.version ?? 0)
    }

    /// Takes the result of a check, and returns what its callers get.
    mutating func finish(
        _ key: Key, _ result: RoomResult
    ) -> (callers: [PendingCalls.Purpose], result: RoomResult) {
        guard let slot = entries.slot(of: key) else { return ([], result) }
        if case .list(let page) = result, page.rooms != nil { entries[slot].page = page }
        let (callers, page) = (entries[slot].asked, entries[slot].page)
        entries[slot].asked = []
        callerCount -= callers.count
        if entries.count > RoomLimits.cachedPages, entries[slot].waiting.isEmpty {
            entries.remove(at: slot)
        }
        return (callers, page.map(RoomResult.list) ?? .noLeader)
    }
}
