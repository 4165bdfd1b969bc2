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
        /// The gifts of a `GiftRow` ask for the host.
        case backEnd(RoomID, row: UInt64)

        var isForGifts: Bool {
            switch self {
            case .room(_, .host), .backEnd: true
            case .list, .room, .home: false
            }
        }
    }

    struct Reader {
        /// Its id in `PendingCalls`. So it times out by its own age, whichever read it waits for.
        let callID: UInt64
        let call: RoomCall
    }

    /// Gifts of back ends for one room that came in a row, and share a read.
    ///
    /// A row does not wait for the beat, but stays open while the room's previous read is under way.
    /// Any other call of a back end ends it first, so that no command of a pipeline overtakes a gift.
    struct GiftRow {
        private(set) var number: UInt64 = 0
        /// Nil until a gift has joined it.
        var room: RoomID?
        /// The previous row's read, until it has ended.
        private var previous: (room: RoomID, sentMs: Int64)?

        /// True while more gifts may join it. A read that is slow or lost holds no row for long.
        func waits(nowMs: Int64) -> Bool {
            guard let previous, previous.room == room else { return false }
            return nowMs - previous.sentMs < RoomTimes.giftRowMs
        }

        /// Begins the next row, and returns the key of this one's read; nil if it has no gift.
        mutating func end(nowMs: Int64) -> Key? {
            guard let room = room.take() else { return nil }
            (previous, number) = ((room, nowMs), number + 1)
            return .backEnd(room, row: number - 1)
        }

        /// - Returns: true if that was the previous row's read.
        mutating func finishRead(of row: UInt64) -> Bool {
            guard row + 1 == number else { return false }
            previous = nil
            return true
        }
    }

    private var shared = SharedReads<Key, Reader>()
    /// The keys of the users who wait for each next read.
    private var users: [Key: [UInt64]] = [:]
    /// The readers whose read has ended, oldest first.
    private var ready: ArraySlice<(reader: Reader, result: RoomResult)> = []

    var giftRow = GiftRow()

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
        // The home counts gifts by these keys, so a back end's gift has one too.
        guard let user = reader.call.reader?.key ?? (key.isForGifts ? 0 : nil) else { return }
        users[key, default: []].append(user)
    }

    func userCount(of key: Key) -> Int { users[key]?.count ?? 0 }

    /// The users of the read that must start now; nil if none must.
    mutating func begin(_ key: Key, nowNs: UInt64) -> [UInt64]? {
        guard shared.begin(key, nowNs: nowNs) else { return nil }
        return users.removeValue(forKey: key) ?? []
    }

    /// - Returns: the readers who must not wait behind the replies to a crowd.
    mutating func finish(_ key: Key, _ result: RoomResult) -> [Reader] {
        let readers = shared.finish(key)
        precondition(!readers.isEmpty, "a read has ended that did not begin")
        guard !key.isForGifts else { return readers }
        ready += readers.map { ($0, result) }
        return []
    }

    mutating func nextDue(nowNs: UInt64) -> Key? { shared.nextDue(nowNs: nowNs) }

    mutating func popReady() -> (reader: Reader, result: RoomResult)? {
        guard let first = ready.popFirst() else { return nil }
        // An empty slice would keep the results in memory.
        if ready.isEmpty { ready = [] }
        return first
    }
}
