import EdgeMachine
import RoomTypes

/// The callers of one event loop that share reads, from their call until their reply is written.
struct CrowdReads {
    enum Key: Hashable {
        case list(ListCache.Key)
        /// This loop's viewers ask the room's home.
        case room(RoomID, RoomRead)
        /// The room's home is on this loop, and reads for all hubs.
        case home(RoomID, RoomRead)
    }

    struct Reader {
        /// Its id in `PendingCalls`. So it times out by its own age, whichever read it waits for.
        let callID: UInt64
        let call: RoomCall
    }

    private var shared = SharedReads<Key, Reader>()
    /// The keys of the users who wait for each next read.
    private var users: [Key: [UInt64]] = [:]
    /// The readers whose read has ended, oldest first.
    private var ready: ArraySlice<(reader: Reader, result: RoomResult)> = []

    var readerCount: Int { shared.callerCount + ready.count }

    var counts: ReadCounts {
        var counts = shared.counts
        counts.waiting = readerCount
        return counts
    }

    var nextDueMs: Int64 {
        ready.isEmpty ? shared.dueNs.map { Int64(($0 + 999_999) / 1_000_000) } ?? .max : 0
    }

    mutating func add(_ reader: Reader, to key: Key, isPaced: Bool) {
        precondition(!isPaced || readerCount < RoomLimits.readersPerCore)
        shared.add(reader, to: key, isPaced: isPaced)
        if let user = reader.call.reader { users[key, default: []].append(user.key) }
    }

    /// The users of the read that must start now; nil if none must.
    mutating func begin(_ key: Key, nowNs: UInt64) -> [UInt64]? {
        guard shared.begin(key, nowNs: nowNs) else { return nil }
        return users.removeValue(forKey: key) ?? []
    }

    mutating func finish(_ key: Key, _ result: RoomResult) {
        let readers = shared.finish(key)
        precondition(!readers.isEmpty, "a read has ended that did not begin")
        ready += readers.map { ($0, result) }
    }

    mutating func nextDue(nowNs: UInt64) -> Key? { shared.nextDue(nowNs: nowNs) }

    mutating func popReady() -> (reader: Reader, result: RoomResult)? {
        guard let first = ready.popFirst() else { return nil }
        // An empty slice would keep the results in memory.
        if ready.isEmpty { ready = [] }
        return first
    }
}
